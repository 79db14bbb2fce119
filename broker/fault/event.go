package fault

import (
	"cmp"
	"encoding/binary"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/protocol"
)

// An Event holds the fields of a request that rules can match.
type Event struct {
	Key             int16    `json:"key"`
	Version         int16    `json:"version"`
	Conn            int64    `json:"connection"`  // the client's connection, numbered by the proxy
	Port            int32    `json:"client_port"` // the source port that the broker sees; 0 if unknown
	Correlation     int32    `json:"correlation"` // the request's correlation ID; -1 for none
	Node            int32    `json:"node"`        // the target broker; -1 if not known yet
	ClientID        string   `json:"client"`      // "" for none
	Groups          []string `json:"groups,omitempty"`
	TransactionalID string   `json:"txid,omitempty"`
	ProducerID      int64    `json:"pid"` // -1 for none
	ProducerEpoch   int16    `json:"epoch"`
	Parts           []Part   `json:"parts,omitempty"`
	Acknowledges    bool     `json:"acknowledges,omitempty"` // it acknowledges records of a share group, which ShareFetch can do, too

	// DigestsWithoutHeaders is for the field of this name in the event of a hit that has Digests. No rule matches it.
	DigestsWithoutHeaders string `json:"-"`
	// Member is the ID of the group member that sends the request, or "". No rule matches it.
	Member string `json:"-"`

	byID      bool // it requests a schema by its ID from a schema registry
	forgotten int  // the number of parts, at the end, that a Fetch only removes from its session

	//lint:ignore U1000 package decision calls its promoted method
	decisionHolder
}

// A decisionHolder lets the proxy ask Set.Decide about one request several times; see decision.Attach.
type decisionHolder = decision.Holder

// A Part is one topic, or partition of it, that a request names.
type Part struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"` // -1 for the whole topic
	// From the header of the record batch in a Produce request; -1 otherwise.
	ProducerID    int64 `json:"pid"`
	ProducerEpoch int16 `json:"epoch"`
	Sequence      int32 `json:"seq"`
}

// API returns the name of the request's API, or "" if the event is not a request.
func (e *Event) API() string {
	if e.Key < 0 {
		return ""
	}
	return nameOf(e.Key)
}

// requested returns the parts of e, without those that a Fetch only removes from its session.
func (e *Event) requested() []Part { return e.Parts[:max(len(e.Parts)-e.forgotten, 0)] }

// event returns a synthetic Event with the node, topic, partition and transactional ID of m, for a rule that acts
// without a request.
func (m *Match) event() Event {
	e := Event{Key: -1, Version: -1, Conn: -1, Correlation: -1, TransactionalID: m.Transactional, ProducerID: -1, ProducerEpoch: -1}
	e.Node = protocol.ValueOr(m.Node, -1)
	if m.Topic != "" || m.Partition != nil {
		e.Parts = []Part{{Topic: m.Topic, Partition: protocol.ValueOr(m.Partition, -1), ProducerID: -1, ProducerEpoch: -1, Sequence: -1}}
	}
	return e
}

// Describe sets e's topics, partitions, groups, transactional ID and producer from the request r. topic returns the
// name for a topic ID, or "" if it is unknown.
//
// kmsg uses the same field names in nearly all requests, so one walk by reflection handles them all.
func (e *Event) Describe(r kmsg.Request, topic func(id [16]byte) string) {
	e.ProducerID, e.ProducerEpoch = -1, -1
	d := description{event: e, topic: topic}
	d.walk(reflect.ValueOf(r).Elem(), Part{Partition: -1, ProducerID: -1, ProducerEpoch: -1, Sequence: -1})
	switch r := r.(type) {
	case *kmsg.FindCoordinatorRequest:
		d.coordinator(r)
	case *kmsg.FetchRequest:
		removed := description{event: new(Event), topic: topic}
		for _, t := range r.ForgottenTopics {
			removed.walk(reflect.ValueOf(t), Part{})
		}
		e.forgotten = len(removed.event.Parts)
	case *kmsg.DeleteTopicsRequest:
		for _, name := range r.TopicNames {
			e.Parts = append(e.Parts, Part{Topic: name, Partition: -1, ProducerID: -1, ProducerEpoch: -1, Sequence: -1})
		}
	}
	if e.ProducerID < 0 && len(e.Parts) > 0 { // of a Produce
		e.ProducerID, e.ProducerEpoch = e.Parts[0].ProducerID, e.Parts[0].ProducerEpoch
	}
}

type description struct {
	event *Event
	topic func(id [16]byte) string
}

// walk adds the topics, partitions and other identifiers in the request struct v and its nested structs to the event.
// at holds the enclosing topic and partition.
func (d *description) walk(v reflect.Value, at Part) {
	named, added := d.readFields(v, &at), false
	for i := range v.NumField() {
		f := v.Field(i)
		if f.Kind() != reflect.Slice {
			continue
		}
		partitions := at.Topic != "" && v.Type().Field(i).Name == "Partitions"
		d.event.Acknowledges = d.event.Acknowledges || v.Type().Field(i).Name == "AcknowledgementBatches" && f.Len() > 0
		switch f.Type().Elem().Kind() {
		case reflect.Struct:
			for j := range f.Len() {
				d.walk(f.Index(j), at)
			}
		case reflect.Int32:
			if !partitions {
				continue
			}
			for j := range f.Len() {
				part := at
				part.Partition = int32(f.Index(j).Int())
				d.event.Parts = append(d.event.Parts, part)
			}
		default:
			continue
		}
		added = added || partitions && f.Len() > 0
	}
	if named && !added {
		d.event.Parts = append(d.event.Parts, at)
	}
}

// readFields copies the known identifier fields of the struct v into the event and into at. It reports whether v names
// a topic or a partition.
func (d *description) readFields(v reflect.Value, at *Part) (named bool) {
	e := d.event
	for i := range v.NumField() {
		f := v.Field(i)
		switch name := v.Type().Field(i).Name; name {
		case "Group", "GroupID":
			if group := text(f); group != "" {
				e.Groups = append(e.Groups, group)
			}
		case "Groups", "GroupIDs":
			if f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.String {
				for j := range f.Len() {
					e.Groups = append(e.Groups, f.Index(j).String())
				}
			}
		case "MemberID":
			e.Member = cmp.Or(e.Member, text(f)) // a SyncGroup request goes on to list the other members
		case "TransactionID", "TransactionalID":
			if id := text(f); id != "" {
				e.TransactionalID = id
			}
		case "ProducerID":
			e.ProducerID = f.Int()
		case "ProducerEpoch":
			e.ProducerEpoch = int16(f.Int())
		case "Topic":
			if t := text(f); t != "" {
				at.Topic, named = t, true
			}
		case "TopicID":
			if id, ok := f.Interface().([16]byte); ok && id != [16]byte{} && at.Topic == "" {
				at.Topic = d.topic(id)
				named = named || at.Topic != ""
			}
		case "Partition":
			if at.Topic != "" && f.Kind() == reflect.Int32 {
				at.Partition, named = int32(f.Int()), true
			}
		case "Records":
			if f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Uint8 {
				at.batch(f.Bytes())
			}
		}
	}
	return named
}

// text returns the value of a string or *string, or "" for nil and for other types.
func text(v reflect.Value) string {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return ""
		}
		v = v.Elem()
	}
	if v.Kind() != reflect.String {
		return ""
	}
	return v.String()
}

// batch sets p's producer ID, epoch and base sequence from the header of the record batch b (KIP-98). It does nothing
// if b is not a v2 batch.
func (p *Part) batch(b []byte) {
	const header, magic = 61, 16
	if len(b) < header || b[magic] != 2 {
		return
	}
	p.ProducerID = int64(binary.BigEndian.Uint64(b[43:]))
	p.ProducerEpoch = int16(binary.BigEndian.Uint16(b[51:]))
	p.Sequence = int32(binary.BigEndian.Uint32(b[53:]))
}

// coordinator adds the keys of a FindCoordinator request to the event: as groups for type 0, and as the transactional
// ID for type 1.
func (d *description) coordinator(r *kmsg.FindCoordinatorRequest) {
	keys := r.CoordinatorKeys
	if r.Version < 4 {
		keys = []string{r.CoordinatorKey}
	}
	for _, key := range keys {
		switch r.CoordinatorType {
		case 0:
			d.event.Groups = append(d.event.Groups, key)
		case 1:
			d.event.TransactionalID = key
		}
	}
}
