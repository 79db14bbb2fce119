package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
)

// A Line is one entry in the story of a run: a request of the program with its response, or an event of the program's
// process. Lookups and empty polls have no line.
type Line struct {
	Ms      float64 `json:"ms"`                // since the run began
	Program int     `json:"program,omitempty"` // the number of the instance that sent it, from 1

	// The process event. Lines of requests have none of these fields.
	Change Change `json:"change,omitempty"`
	Detail string `json:"detail,omitempty"` // such as the signal or the exit code
	Text   string `json:"text,omitempty"`   // the event as a sentence

	API         string   `json:"api,omitempty"`
	Port        int32    `json:"client_port,omitempty"` // of the connection, as in event.Event
	Group       string   `json:"group,omitempty"`
	Txid        string   `json:"txid,omitempty"`
	ProducerID  int64    `json:"pid,omitempty"`              // -1 for a producer without idempotence
	Acks        int16    `json:"acks,omitempty"`             // of Produce
	Uncommitted bool     `json:"read_uncommitted,omitempty"` // Fetch: it reads open and aborted transactions, too
	Abort       bool     `json:"abort,omitempty"`            // of EndTxn
	AnsweredMs  float64  `json:"answered_ms,omitempty"`      // 0 if there was no response
	Codes       []string `json:"codes,omitempty"`            // the error codes of the response
	Parts       []Part   `json:"parts,omitempty"`

	// Fields of a request outside Kafka. Nothing else of its bytes is kept.
	Service        string `json:"service,omitempty"` // as in Step
	Word           string `json:"word,omitempty"`
	Record         string `json:"record,omitempty"`          // the key of the input record that it names
	IdempotencyKey string `json:"idempotency_key,omitempty"` // of a call

	// The fault that hit the request.
	Act      fault.Act `json:"fault_act,omitempty"`   // "" if no fault hit it
	Hangs    bool      `json:"fault_hangs,omitempty"` // the connection stays open, so the program waits for a response
	HeldBack bool      `json:"held_back,omitempty"`   // held in a repeated run, because the original run had not sent it before its failure
	Fault    string    `json:"fault,omitempty"`       // the rule as text

	joins      bool // it joins a group
	rebalances bool // its response changes the assignment of a member of the new group protocol

	emptyPoll bool   // a lookup, a poll without records, or a commit of unchanged offsets
	steps     []Step // the steps that the request counts as, one for each topic
}

// A Change is an event in the life cycle of the program's process.
type Change string

// The changes.
const (
	Started     Change = "started"
	Killed      Change = "killed"
	Interrupted Change = "interrupted" // it was sent SIGTERM
	Paused      Change = "paused"      // until its session had timed out
	Resumed     Change = "resumed"
	Exited      Change = "exited"
)

// changes describes each Change in words.
var changes = map[Change]string{
	Started:     "starts",
	Killed:      "is killed",
	Interrupted: "is asked to end",
	Paused:      "is paused until its session has timed out",
	Resumed:     "goes on",
	Exited:      "ends",
}

// changed returns the line's process event as a phrase without a subject, such as "is killed (SIGKILL)".
func (l *Line) changed() string { return fmt.Sprintf("%s (%s)", changes[l.Change], l.Detail) }

// hitBy records in l the fault rule that hit its request.
func (l *Line) hitBy(rule *fault.Rule) {
	l.Fault = rule.String()
	l.Act = rule.Act
	l.Hangs = rule.Then == "hang"
	l.HeldBack = rule.Act == fault.Hold && rule.Times == 0 // the rules of failures hit only once
}

// A Part is the portion of a request that concerns one partition.
type Part struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`         // OffsetCommit: the next to read; Fetch and acknowledgements: the first record
	Last      int64    `json:"last,omitempty"` // of the records that are acknowledged
	Ack       Ack      `json:"ack,omitempty"`  // the acknowledgement type; "" if the part is not an acknowledgement
	Keys      []string `json:"keys,omitempty"` // of the records that were written or read; the first 100
	Records   int      `json:"records,omitempty"`

	batch *numberedBatch // of Produce; nil without idempotence
}

// topics returns the distinct topics of the logged request, or a single "" if it has none.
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

// commits reports whether the request commits offsets, also in a transaction, or acknowledges records of a share group.
func (l *Line) commits() bool {
	return l.API == "OffsetCommit" || l.API == "TxnOffsetCommit" || l.acknowledges()
}

// finishes reports whether this part of a commit or acknowledgement marks the record at offset as done.
func (p *Part) finishes(offset int64) bool {
	if p.Ack == "" {
		return p.Offset > offset
	}
	return p.Ack.finishes() && p.Offset <= offset && offset <= p.Last
}

// hasRecords reports whether the logged request is a Fetch or ShareFetch that returned records.
func (l *Line) hasRecords() bool { return isFetch(l.API) && len(l.Parts) > 0 && !l.acknowledges() }

func isFetch(api string) bool { return api == "Fetch" || api == "ShareFetch" }

// stepAPI returns the API name under which the request is counted when failures are aimed at requests, or "" if it is
// not counted. Acknowledgements count as ShareAcknowledge, whichever request carries them.
func (l *Line) stepAPI() string {
	switch {
	case l.acknowledges():
		return "ShareAcknowledge"
	case l.API == "ShareAcknowledge": // it only ends the session
		return ""
	}
	return l.API
}

// asksForEnd reports whether the line is a ListOffsets request for the latest offset of a partition.
func (l *Line) asksForEnd() bool {
	return l.API == "ListOffsets" && slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Offset == -1 })
}

// expectsResponse reports whether the request gets a response, which all do except Produce with acks=0.
func (l *Line) expectsResponse() bool { return l.API != "Produce" || l.Acks != 0 }

// OK reports whether the request got a response without an error.
func (l *Line) OK() bool { return l.AnsweredMs > 0 && len(l.Codes) == 0 }

// name returns the API name of a Kafka request, or a short description of a request outside Kafka.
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

// String describes the logged request with its partitions, errors and injected fault, or the logged process event,
// without its time.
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
	case l.AnsweredMs == 0 && l.expectsResponse():
		b.WriteString(" → no answer")
	}
	if l.Fault != "" {
		b.WriteString(" (" + l.Fault + ")")
	}
	return b.String()
}

// polls are the APIs that change nothing for any record, so they do not keep a run going. Other requests may change
// nothing, too: offsets.noteRequest finds them.
var polls = []string{
	"ApiVersions", "Metadata", "FindCoordinator", "ListOffsets", "OffsetFetch", "OffsetForLeaderEpoch", "Fetch", "ShareFetch",
	"Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat",
	"DescribeGroups", "ListGroups", "DescribeConfigs", "DescribeCluster", "GetTelemetrySubscriptions", "PushTelemetry",
	"SASLHandshake", "SASLAuthenticate",
}

// isHeartbeat reports whether api is the heartbeat of one of the group protocols.
func isHeartbeat(api string) bool {
	return api == "Heartbeat" || api == "ConsumerGroupHeartbeat" || api == "ShareGroupHeartbeat"
}

func isPoll(api string) bool { return slices.Contains(polls, api) }
