package event

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// MarshalJSON encodes the event as a JSON object, omitting the fields that are unset.
func (e Event) MarshalJSON() ([]byte, error) { return e.AppendJSON(nil), nil }

// AppendJSON appends the event as a JSON object, in schema SchemaVersion.
func (e *Event) AppendJSON(dst []byte) []byte {
	w := writer{append(dst, `{"n":`...)}
	w.b = strconv.AppendUint(w.b, e.N, 10)
	w.text("at", time.Unix(0, e.At).UTC().Format("2006-01-02T15:04:05.000000Z"))
	w.text("kind", e.Kind.String())
	w.number("node", int64(e.Node), -1)
	w.text("client", e.Client)
	w.text("software", e.Software)
	w.number("connection", e.Conn, -1)
	w.number("client_port", int64(e.Port), 0)
	w.number("correlation", int64(e.Correlation), -1)
	w.number("api", int64(e.API), -1)
	w.number("code", int64(e.Code), 0)
	w.number("real_code", int64(e.RealCode), 0)
	w.number("took_us", e.Took.Microseconds(), 0)
	w.text("topic", e.Topic)
	w.number("partition", int64(e.Partition), -1)
	w.text("group", e.Group)
	w.text("txid", e.TransactionalID)
	w.number("pid", e.ProducerID, -1)
	w.number("epoch", int64(e.ProducerEpoch), -1)
	w.number("seq", int64(e.Sequence), -1)
	w.number("last_seq", int64(e.LastSequence), -1)
	w.number("want_seq", int64(e.WantSequence), -1)
	w.number("offset", e.Offset, -1)
	w.number("last_offset", e.LastOffset, -1)
	w.number("hw", e.HighWatermark, -1)
	w.number("lso", e.LastStableOffset, -1)
	w.number("leo", e.LogEndOffset, -1)
	w.number("leader", int64(e.Leader), -1)
	w.number("leader_epoch", int64(e.LeaderEpoch), -1)
	w.number("generation", int64(e.Generation), -1)
	w.number("deliveries", int64(e.Deliveries), 0)
	w.number("lock_ms", int64(e.LockMillis), 0)
	w.number("replica", int64(e.Replica), -1)
	w.text("rack", e.Rack)
	w.text("principal", e.Principal)
	w.text("operation", e.Operation)
	w.text("resource", e.Resource)
	w.text("member", e.Member)
	w.text("replaces", e.Replaces)
	w.text("assignor", e.Assignor)
	w.flag("assigned", e.Assigned)
	w.text("action", e.Action)
	w.text("dead_letter_topic", e.DeadLetterTopic)
	w.number("dead_letter_partition", int64(e.DeadLetterPartition), -1)
	w.number("dead_letter_offset", e.DeadLetterOffset, -1)
	w.text("rule", e.Rule)
	w.text("outcome", e.Outcome)
	w.flag("lasting", e.Lasting)
	w.number("for_ms", int64(e.ForMillis), 0)
	w.text("forwarded", string(e.Forwarded))
	w.text("delivered", string(e.Delivered))
	w.text("rejected", e.Rejected)
	w.text("served", e.Served)
	w.text("digests", e.Digests)
	w.text("digests_without_headers", e.DigestsWithoutHeaders)
	w.text("abandoned", e.Abandoned)
	w.text("from", e.From)
	w.text("state", e.State)
	w.text("reason", e.Reason)
	w.text("client_reason", e.ClientReason)
	w.text("text", e.String())
	return append(w.b, '}')
}

// A writer appends members to a JSON object that already has its first member.
type writer struct{ b []byte }

func (w *writer) name(name string) {
	w.b = append(append(append(w.b, `,"`...), name...), `":`...)
}

func (w *writer) number(name string, n, none int64) {
	if n != none {
		w.name(name)
		w.b = strconv.AppendInt(w.b, n, 10)
	}
}

func (w *writer) flag(name string, is bool) {
	if is {
		w.name(name)
		w.b = append(w.b, "true"...)
	}
}

func (w *writer) text(name, s string) {
	if s == "" {
		return
	}
	w.name(name)
	quoted, err := json.Marshal(s)
	if err != nil {
		panic(err) // marshaling a string cannot fail
	}
	w.b = append(w.b, quoted...)
}

// fields is an Event without its UnmarshalJSON method.
type fields Event

// UnmarshalJSON decodes an event that MarshalJSON encoded.
func (e *Event) UnmarshalJSON(b []byte) error {
	read := struct {
		At   time.Time `json:"at"`
		Kind string    `json:"kind"`
		Took int64     `json:"took_us"`
		fields
	}{fields: fields(Of(0))}
	if err := json.Unmarshal(b, &read); err != nil {
		return err
	}
	kind, err := KindOf(read.Kind)
	if err != nil {
		return err
	}
	*e = Event(read.fields)
	e.At = read.At.UnixNano()
	e.Kind = kind
	e.Took = time.Duration(read.Took) * time.Microsecond
	return nil
}

// KindOf returns the kind with the given name, such as "append", or an error if there is none.
func KindOf(name string) (Kind, error) {
	if i := slices.Index(kindNames[:], name); i > 0 {
		return Kind(i), nil
	}
	return 0, fmt.Errorf("%q is no kind of event; use one of %q", name, kindNames[1:])
}
