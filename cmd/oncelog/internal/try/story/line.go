// Package story describes what a program did in one run of oncelog try: its requests with their responses, and the events
// of its process. step.go identifies a request at which a failure can be injected, records.go names records,
// and partial.go splits a Produce that failed in part.
package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
)

// The API names of lines and steps that are not Kafka requests.
const (
	APIRequest = "Request" // a step at a service of --uses
	APICall    = "Call"    // an HTTP request to a service of --calls
	APIPost    = "Post"    // an HTTP request of oncelog to the program
)

// A Line is one entry in the story of a run: a request of the program with its response, or an event of the program's
// process. Lookups and empty polls have no line, and a Produce that failed in part has two.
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

	SameRequest  bool `json:"same_request,omitempty"`  // Produce: the previous line has the served partitions of this request
	TV1          bool `json:"tv1,omitempty"`           // EndTxn: it belongs to the older transaction protocol
	NoGeneration bool `json:"no_generation,omitempty"` // TxnOffsetCommit: it lacks the member's generation

	// Fields of a request outside Kafka. Nothing else of its bytes is kept.
	Service        string `json:"service,omitempty"` // as in Step
	Word           string `json:"word,omitempty"`
	Target         string `json:"target,omitempty"`          // the path of a call, such as /orders/{id}, or the table of a SQL write
	Record         string `json:"record,omitempty"`          // the key of the input record that it names
	IdempotencyKey string `json:"idempotency_key,omitempty"` // of a call

	// The fault that hit the request.
	Act      fault.Act `json:"fault_act,omitempty"`   // "" if no fault hit it
	Hangs    bool      `json:"fault_hangs,omitempty"` // the connection stays open, so the program waits for a response
	HeldBack bool      `json:"held_back,omitempty"`   // held in a repeated run, because the original run had not sent it before its failure
	Fault    string    `json:"fault,omitempty"`       // the rule as text

	AtResponse bool `json:"fault_at_response,omitempty"` // the broker served the request, and an error replaced its response

	Joins      bool `json:"joins,omitempty"` // it joins a group
	Rebalances bool `json:"-"`               // its response changes the assignment of a member of the new group protocol

	EmptyPoll    bool     `json:"-"` // a lookup, a poll without records, or a commit of unchanged offsets
	Steps        []Step   `json:"-"` // the steps that the request counts as, one for each topic
	Writes       []Step   `json:"-"` // a WriteStep with a target for each of its writes that the relay can make fail
	Unrecognized []string `json:"-"` // its commands and functions that may write, but that the relay cannot make fail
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
	Stalled     Change = "stalled"
)

// changes describes each Change in words.
var changes = map[Change]string{
	Started:     "starts",
	Killed:      "is killed",
	Interrupted: "is asked to end",
	Paused:      "is paused, and removed from its group",
	Resumed:     "goes on",
	Exited:      "ends",
	Stalled:     "is stopped, because it makes no progress",
}

// Changed returns the line's process event as a phrase without a subject, such as "is killed (SIGKILL)".
func (l *Line) Changed() string { return fmt.Sprintf("%s (%s)", changes[l.Change], l.Detail) }

// HitBy records in l the fault rule that hit its request.
func (l *Line) HitBy(rule *fault.Rule) {
	l.Fault = rule.String()
	l.Act = rule.Act
	l.Hangs = rule.Then == "hang"
	l.AtResponse = rule.Act == fault.Error && rule.At == "response"
	l.HeldBack = rule.Act == fault.Hold && rule.Times == 0 // the rules of failures hit only once
}

// A Part is the portion of a request that concerns one partition.
type Part struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`         // OffsetCommit: the next to read; Fetch and acknowledgements: the first record
	Last      int64    `json:"last,omitempty"` // of the records that are acknowledged
	Ack       Ack      `json:"ack,omitempty"`  // the acknowledgement type; "" if the part is not an acknowledgement
	Keys      []string `json:"keys,omitempty"` // of the records that were written or read; the first 100, or all of a backlog
	Records   int      `json:"records,omitempty"`

	Offsets map[int]int64  `json:"offsets,omitempty"` // by index in Keys, of the records that follow a transaction marker
	Inputs  map[int]string `json:"inputs,omitempty"`  // by index in Keys: the input record that a written record names only in its value

	Batch    *NumberedBatch `json:"batch,omitempty"`    // of Produce; nil without idempotence
	Rejected string         `json:"rejected,omitempty"` // of Produce: the error with which the broker refused to append it
	Failed   bool           `json:"-"`                  // of Produce, for Split: it got an error, or a rule selected it for one
}

// Names returns p.Keys, in which each written record that names an input record only in its value has that record's key.
func (p *Part) Names() []string {
	if len(p.Inputs) == 0 {
		return p.Keys
	}
	names := make([]string, len(p.Keys))
	for i, key := range p.Keys {
		names[i] = cmp.Or(p.Inputs[i], key)
	}
	return names
}

// Topics returns the distinct topics of the logged request, or a single "" if it has none.
func (l *Line) Topics() (names []string) {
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

// Commits reports whether the request commits offsets, also in a transaction, or acknowledges records of a share group.
func (l *Line) Commits() bool {
	return l.API == "OffsetCommit" || l.API == "TxnOffsetCommit" || l.Acknowledges()
}

// Finishes reports whether this part of a commit or acknowledgement marks the record at offset as done.
func (p *Part) Finishes(offset int64) bool {
	if p.Ack == "" {
		return p.Offset > offset
	}
	return p.Ack.Finishes() && p.Offset <= offset && offset <= p.Last
}

// HasRecords reports whether the logged request is a Fetch or ShareFetch that returned records.
func (l *Line) HasRecords() bool { return IsFetch(l.API) && len(l.Parts) > 0 && !l.Acknowledges() }

// IsFetch reports whether api reads records.
func IsFetch(api string) bool { return api == "Fetch" || api == "ShareFetch" }

// StepAPI returns the API name under which the request is counted when failures are aimed at requests, or "" if it is
// not counted. Acknowledgements count as ShareAcknowledge, whichever request carries them.
func (l *Line) StepAPI() string {
	switch {
	case l.Acknowledges():
		return "ShareAcknowledge"
	case l.API == "ShareAcknowledge": // it only ends the session
		return ""
	}
	return l.API
}

// AsksForEnd reports whether the line is a ListOffsets request for the latest offset of a partition.
func (l *Line) AsksForEnd() bool {
	return l.API == "ListOffsets" && slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Offset == -1 })
}

// AwaitsOffsets reports whether the line is an OffsetFetch that must be repeated, because a transaction has pending offsets.
func (l *Line) AwaitsOffsets() bool {
	return l.API == "OffsetFetch" && slices.Contains(l.Codes, "UNSTABLE_OFFSET_COMMIT")
}

// ExpectsResponse reports whether the request gets a response, which all do except Produce with acks=0.
func (l *Line) ExpectsResponse() bool { return l.API != "Produce" || l.Acks != 0 }

// OK reports whether the request got a response without an error.
func (l *Line) OK() bool { return l.AnsweredMs > 0 && len(l.Codes) == 0 }

// Failed reports whether the request got an error code, or was hit by a fault that the program could notice, such as a
// lost connection.
func (l *Line) Failed() bool {
	lost := l.Act != "" && l.Act != fault.Hold && !l.Hangs
	return lost || len(l.Codes) > 0
}

// GotServiceError reports whether a fault made a service of --uses respond to the request with an error.
func (l *Line) GotServiceError() bool {
	return l.API == APIRequest && l.Act == fault.Error && len(l.Codes) > 0
}

// Unsent reports whether a fault kept the request from reaching the broker.
func (l *Line) Unsent() bool {
	rejected := l.API == "Produce" && l.Act == fault.Error && !l.AtResponse // also if no response shows it
	return l.Act == fault.Drop || rejected || l.HeldBack && l.AnsweredMs == 0
}

// StoredDespiteError reports whether the request's only error is the one that a fault has put into its response.
func (l *Line) StoredDespiteError() bool { return l.AtResponse && len(l.Codes) == 1 }

// Precedes reports whether the commit l happened before the Produce request write. A client does not wait for a write
// with acks=0, so a commit that follows it on another connection can overtake it. In that case the commit's response
// must also precede the write.
func (l *Line) Precedes(write *Line) bool {
	if write.ExpectsResponse() {
		return l.Ms < write.Ms
	}
	return l.AnsweredMs > 0 && l.AnsweredMs < write.Ms
}

// Name returns the API name of a Kafka request, or a short description of a request outside Kafka.
func (l *Line) Name() string {
	if l.Service == "" {
		return l.API
	}
	name := cmp.Or(l.Word, "request") + " to " + l.Service
	if l.API == APIPost {
		name = "POST from oncelog"
	}
	if l.Record != "" {
		name += ": " + InLine(l.Record)
	}
	if l.IdempotencyKey != "" {
		name += ", Idempotency-Key " + InLine(l.IdempotencyKey)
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
	b.WriteString(l.Name())
	if l.SameRequest {
		b.WriteString(" (same request)")
	}
	const maxParts = 4
	for i, p := range l.Parts {
		if i == maxParts {
			fmt.Fprintf(&b, "; and %d more", len(l.Parts)-i)
			break
		}
		if i > 0 {
			b.WriteString(";")
		}
		fmt.Fprintf(&b, " %s-%d", p.Topic, p.Partition)
		if p.Records > 0 {
			b.WriteString(": " + ListOf(p.Keys, p.Records))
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
	case l.AnsweredMs == 0 && l.ExpectsResponse():
		b.WriteString(" → no response")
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

// IsHeartbeat reports whether api is the heartbeat of one of the group protocols.
func IsHeartbeat(api string) bool {
	return api == "Heartbeat" || api == "ConsumerGroupHeartbeat" || api == "ShareGroupHeartbeat"
}

// IsPoll reports whether requests of api change nothing for any record.
func IsPoll(api string) bool { return slices.Contains(polls, api) }

// Served reports whether the request got a response and is not part of the handshake, which shows that the client got
// past any login.
func (l *Line) Served() bool {
	return l.AnsweredMs > 0 && !slices.Contains([]string{"ApiVersions", "SASLHandshake", "SASLAuthenticate"}, l.API)
}

// A NumberedBatch is a batch of an idempotent producer.
type NumberedBatch struct {
	ID      BatchID `json:"id"`
	Content uint64  `json:"content,string"` // a hash of the keys and values, which is the same in a retry
}

// A BatchID holds the fields that a broker compares to detect duplicates in a partition.
type BatchID struct {
	Producer int64 `json:"producer"`
	Epoch    int16 `json:"epoch"`
	First    int32 `json:"first_sequence"`
	Last     int32 `json:"last_sequence"`
}

// Delivers reports whether the line is a fetch or a POST that gave the program a record with this key.
func (l *Line) Delivers(key string) bool {
	return l.API == APIPost && l.Record == key ||
		l.HasRecords() && slices.ContainsFunc(l.Parts, func(p Part) bool { return slices.Contains(p.Keys, key) })
}

// This file handles programs that read with a share group (KIP-932). They commit no offsets: they acknowledge records,
// in a ShareAcknowledge or with their next ShareFetch.

// An Ack is the type of a share group acknowledgement.
type Ack string

// The acknowledgement types.
const (
	Accept  Ack = "accept"
	Reject  Ack = "reject"
	Release Ack = "release"
	Renew   Ack = "renew"
	Gap     Ack = "gap" // there is no record at this offset
)

// Finishes reports whether the acknowledgement is final, so that the group does not deliver the record again.
func (a Ack) Finishes() bool { return a == Accept || a == Reject || a == Gap }

// Acknowledges reports whether the request acknowledges records of a share group.
func (l *Line) Acknowledges() bool { return len(l.Parts) > 0 && l.Parts[0].Ack != "" }

// Retries reports whether l is the same instance's retry of the request failed. A Produce must repeat one of its
// records, because others may have been in flight already, or belong to another partition.
func (l *Line) Retries(failed *Line) bool {
	if failed.Acknowledges() { // or it gets the records again
		return l.Program == failed.Program && (l.API == "ShareFetch" || l.Acknowledges())
	}
	if l.Program != failed.Program || l.API != failed.API || l.Service != failed.Service {
		return false
	}
	if failed.API == APIRequest && failed.Act == fault.Error { // a ROLLBACK may come long before the retry
		return l.Record == failed.Record && !l.ServiceStep().OnlyReads()
	}
	return l.API != "Produce" || slices.ContainsFunc(l.Parts, func(p Part) bool {
		return slices.ContainsFunc(failed.Parts, func(f Part) bool {
			earlier := f.Names()
			return p.Topic == f.Topic && slices.ContainsFunc(p.Names(), func(key string) bool { return slices.Contains(earlier, key) })
		})
	})
}

// IsWork reports whether the request may carry a result: it is a Produce, or goes to a service and names a record.
func (l *Line) IsWork() bool {
	return l.API == "Produce" || l.API != APIPost && l.Record != "" && !l.EmptyPoll
}

// BelongsToRecord reports whether a request to a service names a record, or has a command that changes data by itself. The
// latter covers keys that are sent in a binary form.
func (l *Line) BelongsToRecord() bool {
	step := l.ServiceStep()
	controlsSession := slices.Contains([]string{"SET", "SAVEPOINT", "RELEASE", "COMMIT"}, step.Word)
	changesData := step.IsNamed() && !step.OnlyReads() && !controlsSession
	return l.Record != "" || changesData
}
