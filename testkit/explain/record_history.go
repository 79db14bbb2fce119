package explain

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

const (
	// historyTime is the timeout for building one history, including the comparison with other records.
	historyTime = 15 * time.Second
	// maxHistories is how many histories are built concurrently. Each holds a copy of the events and a decompressed batch.
	maxHistories = 2
)

// A RecordHistory is what is known about one record.
type RecordHistory struct {
	Writer      recordWriter   `json:"writer"`
	Copies      *recordCopies  `json:"copies,omitempty"` // absent with copies=false
	Transaction recordOutcome  `json:"transaction"`
	Groups      []groupReading `json:"groups"`     // those with offsets or members in the topic, and those whose offsets are unknown
	AllGroups   bool           `json:"all_groups"` // if false, some groups may be missing
	Sent        *Sent          `json:"sent"`
}

type recordWriter struct {
	Client          string `json:"client,omitempty"`
	User            string `json:"user,omitempty"`      // absent if the client did not log in, or with Unknown
	StoredMs        int64  `json:"stored_ms,omitempty"` // when the leader stored it, since 1970
	ProducerID      int64  `json:"producer_id"`         // -1 if the producer was not idempotent
	TransactionalID string `json:"transactional_id,omitempty"`
	Origin          string `json:"origin,omitempty"`  // the original record, if a broker wrote this one as a dead letter
	Unknown         string `json:"unknown,omitempty"` // why the client, the user and the time are not known
}

type recordOutcome struct {
	State string `json:"state"` // "none", "open", "committed", "aborted", or "ended" if the outcome is not known
	Text  string `json:"text"`
	Do    string `json:"do,omitempty"`
	Held  bool   `json:"held,omitempty"` // an open transaction keeps read_committed consumers from the record, which is not aborted
}

// RecordHistories returns the function for console.Config.History, which builds the RecordHistory of one record, or
// returns nil if there is no such record. options configure the connection to the cluster; events may be nil.
func RecordHistories(options []kgo.Opt, events *event.Ring) func(context.Context, *snapshot.TopicOverview, int32, int64, bool) (any, error) {
	working := make(chan struct{}, maxHistories)
	return func(ctx context.Context, topic *snapshot.TopicOverview, partition int32, offset int64, copies bool) (any, error) {
		select {
		case working <- struct{}{}:
			defer func() { <-working }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		client, err := newClient(options)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(ctx, historyTime)
		defer cancel()
		stretch, err := ReadStretch(ctx, client, topic.Name, partition, offset, offset)
		if errors.As(err, new(noSuchError)) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		b := stretch.holding(offset)
		if !stretch.has(b, offset) || b.control != "" {
			return nil, nil
		}
		all := history.New(events.Kept()).SinceCreated(stretch.id())
		stretch.sent = readFetchHistories(ctx, client, topic.Name).of(topic.Name, partition, all).sent(stretch, offset)
		h := historian{*newRecordNarrator(all, stretch, b, stretch.appendEvent(all, b)), client, topic, offset}
		found := &RecordHistory{Writer: h.writer(ctx, events != nil), Transaction: h.outcome(), Groups: h.groups(), AllGroups: topic.AllGroups}
		found.Sent = stretch.sent
		if copies {
			stretch.check(ctx, client, all)
			found.Copies = h.copies(ctx)
		}
		return found, nil
	}
}

// A historian builds the history of the record at offset, which is in the batch of its narrator.
type historian struct {
	recordNarrator
	client   *kgo.Client
	overview *snapshot.TopicOverview
	offset   int64
}

// part returns a new, empty text builder for one section of a record's history, whose sentences refer to the single
// record instead of its batch.
func (h *historian) part() *recordNarrator {
	one := *h.b
	one.first, one.last = h.offset, h.offset
	return newRecordNarrator(h.history, h.Stretch, &one, h.write)
}

func (h *historian) writer(ctx context.Context, hasEvents bool) recordWriter {
	n := h.part()
	n.origin(h.offset)
	w := recordWriter{ProducerID: h.b.producer, Origin: n.answer().Text}
	switch {
	case h.write != nil:
		e := h.write
		w.Client, w.User = e.Client, e.Principal
		w.TransactionalID = e.TransactionalID
		w.StoredMs = time.Unix(0, e.At).UnixMilli()
	case hasEvents:
		w.Unknown = "The client is no longer known. Only the broker's events name it: it keeps the newest, and none across a restart."
	default:
		w.Unknown = "The client and its user are not known. A Kafka log does not store them, and this console gets no events from the broker."
	}
	if h.b.transactional && w.TransactionalID == "" {
		w.TransactionalID = h.transactionalID()
	}
	if h.b.transactional && w.TransactionalID == "" {
		// After an error the list is incomplete, and the id may stay unknown. The producer id still names the transaction.
		listed, _ := kadm.NewClient(h.client).ListTransactions(ctx, []int64{h.b.producer}, nil)
		for _, t := range listed {
			if t.ProducerID == h.b.producer {
				w.TransactionalID = t.TxnID
			}
		}
	}
	return w
}

func (h *historian) outcome() recordOutcome {
	n := h.part()
	n.readers()
	answer := n.answer()
	state := h.stateOf(h.b)
	return recordOutcome{state, answer.Text, answer.Do, h.offset >= h.LastStable && h.offset < h.HighWatermark && state != "aborted"}
}

// stateOf returns the state of a batch's transaction, as in a recordOutcome: "none", "open", "committed", "aborted", or
// "ended" if the outcome is not known.
func (s *Stretch) stateOf(b *stored) string {
	switch {
	case !b.transactional:
		return "none"
	case b.marker == nil && b.last >= s.LastStable:
		return "open"
	case b.marker == nil || b.marker.control == "end":
		return "ended"
	case b.marker.control == "abort":
		return "aborted"
	}
	return "committed"
}
