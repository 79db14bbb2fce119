package explain

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// Evidence is everything that could be learned about a transactional id.
type Evidence struct {
	ID        string
	Now       time.Time
	Partition int32 // of __transaction_state; -1 if unknown
	// Described is the coordinator's description, or nil if it does not know the id.
	Described *kadm.DescribedTransaction
	Records   []Record      // from __transaction_state, oldest first
	Events    []event.Event // oldest first
	Told      bool          // whether any broker provided its events
	Held      []Held
	Expires   time.Duration // transactional.id.expiration.ms; 0 if unknown
	Unknown   []string      // what could not be learned, and why
}

// A Record is a record of __transaction_state. Compaction keeps only the newest for each id.
type Record struct {
	Offset      int64
	At          time.Time
	Transaction *txn.Transaction // nil if the id was deleted
}

// Held is a partition of the open transaction, where it can hold back read_committed consumers.
type Held struct {
	Topic         string `json:"topic"`
	Partition     int32  `json:"partition"`
	First         int64  `json:"first_offset"` // first offset of the transaction; -1 if it has written nothing there
	LastStable    int64  `json:"last_stable_offset"`
	HighWatermark int64  `json:"high_watermark"`
}

// A History is the explained history and current state of a transactional id, as Tell returns it.
type History struct {
	ID            string   `json:"transactional_id"`
	State         string   `json:"state"` // Kafka's name; "Unknown" when no coordinator knows the id
	Coordinator   int32    `json:"coordinator"`
	Partition     int32    `json:"partition"` // of __transaction_state
	ProducerID    int64    `json:"producer_id"`
	ProducerEpoch int16    `json:"producer_epoch"`
	TimeoutMs     int64    `json:"timeout_ms"`
	LeftMs        int64    `json:"left_ms,omitempty"` // remaining timeout, while a transaction is open
	History       []Step   `json:"history"`
	Held          []Held   `json:"held"`
	Next          []string `json:"next"`
	Unknown       []string `json:"unknown,omitempty"`
}

// A Step is one entry in the history of a transactional id.
type Step struct {
	At     time.Time `json:"at"`
	What   string    `json:"what"` // the client's request, or the coordinator's own action
	Client string    `json:"client,omitempty"`
	Text   string    `json:"text"`
	Fences string    `json:"fences,omitempty"` // the producer that can no longer write
	Times  int       `json:"times"`            // number of consecutive repetitions
	Cause  Cause     `json:"cause,omitempty"`  // of a rejection
	Since  *Step     `json:"since,omitempty"`  // the step that is the cause
	Do     string    `json:"do,omitempty"`     // what the client should do
}

// unknownState is the state of an id that no coordinator knows.
const unknownState = "Unknown"

// Tell builds the history of a transactional id from the evidence: the current state, the steps so far, and what happens next.
func Tell(k Evidence) History {
	happened, filled := k.mergedEvents()
	s := History{
		ID: k.ID, State: unknownState, Coordinator: -1, Partition: k.Partition, ProducerID: txn.NoProducerID, ProducerEpoch: txn.NoProducerEpoch,
		History: buildSteps(happened), Held: append([]Held{}, k.Held...), Unknown: slices.Clone(k.Unknown),
	}
	if d := k.Described; d != nil {
		s.State, s.Coordinator, s.ProducerID, s.ProducerEpoch = d.State, d.Coordinator, d.ProducerID, d.ProducerEpoch
		s.TimeoutMs = int64(d.TimeoutMillis)
		if s.State == txn.Ongoing.String() {
			s.LeftMs = max(0, d.StartTimestamp+s.TimeoutMs-k.Now.UnixMilli())
		}
	}
	s.Next = k.next(&s)
	switch {
	case k.Told && filled:
		s.Unknown = append(s.Unknown, "the client, where none is named: the brokers no longer keep the events of that time, and __transaction_state has no client names")
	case !k.Told:
		s.Unknown = append(s.Unknown, "the clients, and rejected requests: only an oncelog broker that keeps its events can tell")
	}
	return s
}

// mergedEvents returns the brokers' events merged, in order, with events derived from those __transaction_state records
// that no event covers, such as older ones. filled reports whether there were any such records.
func (k *Evidence) mergedEvents() (all []event.Event, filled bool) {
	covered := map[int64]bool{}
	for i := range k.Events {
		covered[recorded(&k.Events[i])] = true
	}
	old := slices.DeleteFunc(fromRecords(k.ID, k.Records), func(e event.Event) bool { return covered[e.Offset] })
	filled = len(old) > 0
	for i, e := range k.Events {
		until := k.recordedFrom(i)
		for len(old) > 0 && old[0].Offset < until && old[0].At <= e.At {
			all, old = append(all, old[0]), old[1:]
		}
		all = append(all, e)
	}
	return append(all, old...), filled
}

// recorded returns the offset of the __transaction_state record that an event is about, or -1 if it is not a Transaction event.
func recorded(e *event.Event) int64 {
	if e.Kind == event.Transaction {
		return e.Offset
	}
	return -1
}

// recordedFrom returns the __transaction_state offset of the first event at or after index i that has one, or
// math.MaxInt64 if none does.
func (k *Evidence) recordedFrom(i int) int64 {
	for ; i < len(k.Events); i++ {
		if offset := recorded(&k.Events[i]); offset >= 0 {
			return offset
		}
	}
	return math.MaxInt64
}

// isResumed reports whether a transaction event means that a new coordinator has resumed the transaction: it has no
// request and no change of state.
func isResumed(e *event.Event) bool { return e.API < 0 && e.From == e.State }
