package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
)

// A Line is one thing that happened in a run: a request of the program and what it was
// answered, or something that was done to the program. Requests that only ask or poll and
// get nothing have no line.
type Line struct {
	Ms      float64 `json:"ms"`                // since the run began
	Program int     `json:"program,omitempty"` // the start of the program that sent it, from 1

	// What happened to the program. Lines of requests have none of these.
	Change Change `json:"change,omitempty"`
	Detail string `json:"detail,omitempty"` // such as the signal or the exit code
	Text   string `json:"text,omitempty"`   // all of it, for people

	API         string   `json:"api,omitempty"`
	Port        int32    `json:"client_port,omitempty"` // of the connection, as event.Event has it
	Group       string   `json:"group,omitempty"`
	Txid        string   `json:"txid,omitempty"`
	ProducerID  int64    `json:"pid,omitempty"`              // -1: a producer without idempotence
	Acks        int16    `json:"acks,omitempty"`             // of Produce
	Uncommitted bool     `json:"read_uncommitted,omitempty"` // Fetch: it reads open and aborted transactions, too
	Abort       bool     `json:"abort,omitempty"`            // of EndTxn
	AnsweredMs  float64  `json:"answered_ms,omitempty"`      // 0: there was no answer
	Codes       []string `json:"codes,omitempty"`            // the errors of the answer
	Parts       []Part   `json:"parts,omitempty"`

	// Of a request outside Kafka. Nothing else of its bytes is kept.
	Service        string `json:"service,omitempty"` // as in Step
	Word           string `json:"word,omitempty"`
	Record         string `json:"record,omitempty"`          // the key of the input record that it names
	IdempotencyKey string `json:"idempotency_key,omitempty"` // of a call

	// The fault that hit the request.
	Act      fault.Act `json:"fault_act,omitempty"`   // "": none
	Hangs    bool      `json:"fault_hangs,omitempty"` // the connection stays open, so the program waits for an answer
	HeldBack bool      `json:"held_back,omitempty"`   // the run is repeated, and had not sent this request when it failed at first
	Fault    string    `json:"fault,omitempty"`       // the rule, for people

	joins      bool // it joins a group
	rebalances bool // its answer changes the partitions of a member of the new group protocol

	emptyPoll bool   // it only asked or polled, and got nothing; or it committed what was committed
	steps     []Step // that the request is, one for each topic
}

// A Change is what happened to a program.
type Change string

// The changes.
const (
	Started     Change = "started"
	Killed      Change = "killed"
	Interrupted Change = "interrupted" // it was asked to end
	Paused      Change = "paused"      // until its session had timed out
	Resumed     Change = "resumed"
	Exited      Change = "exited"
)

// changes say in words what happened to a program.
var changes = map[Change]string{
	Started:     "starts",
	Killed:      "is killed",
	Interrupted: "is asked to end",
	Paused:      "is paused until its session has timed out",
	Resumed:     "goes on",
	Exited:      "ends",
}

// changed says in words what happened to the program, without a subject.
func (l *Line) changed() string { return fmt.Sprintf("%s (%s)", changes[l.Change], l.Detail) }

// hitBy notes the rule that a request met.
func (l *Line) hitBy(rule *fault.Rule) {
	l.Fault = rule.String()
	l.Act = rule.Act
	l.Hangs = rule.Then == "hang"
	l.HeldBack = rule.Act == fault.Hold && rule.Times == 0 // the rules of failures hit only once
}

// A Part is what a request does with one partition.
type Part struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`         // OffsetCommit: the next to read; Fetch and acknowledgements: the first record
	Last      int64    `json:"last,omitempty"` // of the records that are acknowledged
	Ack       Ack      `json:"ack,omitempty"`  // what the program says of them; "": it is no acknowledgement
	Keys      []string `json:"keys,omitempty"` // of the records that were written or read; the first 100
	Records   int      `json:"records,omitempty"`

	batch *numberedBatch // of Produce; nil without idempotence
}

// topics are those that the line names, once each; "" where it names none.
func (l *Line) topics() (names []string) {
	for _, p := range l.Parts {
		if !slices.Contains(names, p.Topic) {
			names = append(names, p.Topic)
		}
	}
	if len(names) == 0 {
		return []string{""}
	}
	return names
}

// commits says that the program tells which records are done: it commits offsets, also in a transaction, or acknowledges records.
func (l *Line) commits() bool {
	return l.API == "OffsetCommit" || l.API == "TxnOffsetCommit" || l.acknowledges()
}

// finishes says that a commit covers a record.
func (p *Part) finishes(offset int64) bool {
	if p.Ack == "" {
		return p.Offset > offset
	}
	return p.Ack.finishes() && p.Offset <= offset && offset <= p.Last
}

// hasRecords says that the program got records.
func (l *Line) hasRecords() bool { return isFetch(l.API) && len(l.Parts) > 0 && !l.acknowledges() }

func isFetch(api string) bool { return api == "Fetch" || api == "ShareFetch" }

// stepAPI is how steps call the request; "": they leave it out. Acknowledgements are a ShareAcknowledge, whatever request has them.
func (l *Line) stepAPI() string {
	switch {
	case l.acknowledges():
		return "ShareAcknowledge"
	case l.API == "ShareAcknowledge": // it only ends the session
		return ""
	}
	return l.API
}

// asksForEnd says that the program wants to know where a topic ends, to begin there.
func (l *Line) asksForEnd() bool {
	return l.API == "ListOffsets" && slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Offset == -1 })
}

// wantsAnswer says that the broker answers such a request.
func (l *Line) wantsAnswer() bool { return l.API != "Produce" || l.Acks != 0 }

// OK says that the request was answered, and without an error.
func (l *Line) OK() bool { return l.AnsweredMs > 0 && len(l.Codes) == 0 }

// name is the API of a request, or what is known about one outside Kafka.
func (l *Line) name() string {
	if l.Service == "" {
		return l.API
	}
	name := cmp.Or(l.Word, "request") + " to " + l.Service
	if l.API == apiPost {
		name = "POST from oncelog"
	}
	if l.Record != "" {
		name += ": " + inLine(l.Record)
	}
	if l.IdempotencyKey != "" {
		name += ", Idempotency-Key " + inLine(l.IdempotencyKey)
	}
	return name
}

// String is the line without its time.
func (l *Line) String() string {
	if l.API == "" {
		return l.Text
	}
	var b strings.Builder
	b.WriteString(l.name())
	for i, p := range l.Parts[:min(len(l.Parts), 4)] {
		if i > 0 {
			b.WriteString(";")
		}
		fmt.Fprintf(&b, " %s-%d", p.Topic, p.Partition)
		if p.Records > 0 {
			b.WriteString(": " + listOf(p.Keys, p.Records))
		} else if p.Ack != "" {
			fmt.Fprintf(&b, " %s offsets %d-%d", p.Ack, p.Offset, p.Last)
		} else if p.Offset >= 0 {
			fmt.Fprintf(&b, " offset %d", p.Offset)
		}
	}
	if l.Txid != "" {
		b.WriteString(" of " + l.Txid)
	}
	switch {
	case l.API != "EndTxn":
	case l.Abort:
		b.WriteString(": abort")
	default:
		b.WriteString(": commit")
	}
	switch {
	case len(l.Codes) > 0:
		b.WriteString(" → " + strings.Join(l.Codes, ", "))
	case l.AnsweredMs == 0 && l.wantsAnswer():
		b.WriteString(" → no answer")
	}
	if l.Fault != "" {
		b.WriteString(" (" + l.Fault + ")")
	}
	return b.String()
}

// polls are requests that change nothing for any record. They do not keep a run going. Others
// may change nothing, too: offsets.sent finds them.
var polls = []string{
	"ApiVersions", "Metadata", "FindCoordinator", "ListOffsets", "OffsetFetch", "OffsetForLeaderEpoch", "Fetch", "ShareFetch",
	"Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat",
	"DescribeGroups", "ListGroups", "DescribeConfigs", "DescribeCluster", "GetTelemetrySubscriptions", "PushTelemetry",
	"SASLHandshake", "SASLAuthenticate",
}

// isHeartbeat says that members of a group send such requests all the time, in each protocol.
func isHeartbeat(api string) bool {
	return api == "Heartbeat" || api == "ConsumerGroupHeartbeat" || api == "ShareGroupHeartbeat"
}

func isPoll(api string) bool { return slices.Contains(polls, api) }
