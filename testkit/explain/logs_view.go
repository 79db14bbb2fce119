package explain

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// markTime limits how long reading records delays a state of the page. The next state continues where it has stopped.
const markTime = 500 * time.Millisecond

// MarkCopies returns the function for console.Config.Copies, or nil if events is nil. It is not safe for concurrent use.
func MarkCopies(events *event.Ring) func(context.Context, *kgo.Client, *snapshot.State) {
	if events == nil {
		return nil
	}
	return (&logsView{ring: events, books: map[history.PartitionID]*book{}}).mark
}

// A logsView audits the writes for the page's view of logs. Each audit covers only a window of the events, and books keep the results
// for the batches that have left it. So its cost follows the number of new writes, and a finding outlasts its events.
type logsView struct {
	ring    *event.Ring
	window  window
	books   map[history.PartitionID]*book
	records map[uint64][]fingerprint // of the last audit, by the number of the append event
	settled bool                     // the last audit has read all records that it needed
	stored  map[attemptID]bool       // the attempts whose records an audit has found, in a write that may have left the window
	cleared int64                    // when the newest clear began, in nanoseconds since 1970
}

type shownLogs map[history.PartitionID]*snapshot.Partition

func (v *logsView) mark(ctx context.Context, client *kgo.Client, s *snapshot.State) {
	logs, internal := shownLogs{}, map[string]bool{}
	for _, t := range s.Topics {
		internal[t.Name] = t.Internal
		for i, p := range t.Partitions {
			id := partitionID(t.Name, p.Partition)
			logs[id] = &t.Partitions[i]
			if b := v.books[id]; b != nil && b.topicID != "" && b.topicID != t.ID { // the event of its deletion may be gone
				delete(v.books, id)
				v.settled = false
			}
		}
	}
	for _, b := range v.books {
		b.expected = b.appended
	}
	changed := v.window.read(v.ring, internal, func(e *event.Event) { v.note(e, s.Event) })
	if changed || !v.settled {
		v.audit(ctx, client, s, logs)
	}
	for i, t := range s.Topics {
		if !t.Internal {
			reportTopic(&s.Topics[i], func(partition int32) *book {
				b := v.bookOf(partitionID(t.Name, partition))
				b.topicID = t.ID
				return b
			})
		}
	}
}

func (v *logsView) bookOf(id history.PartitionID) *book {
	if v.books[id] == nil {
		v.books[id] = &book{flagged: map[int64]*flaggedBatch{}}
	}
	return v.books[id]
}

// note applies a new event to the findings of earlier audits. began is the newest event from before the queries of the State.
func (v *logsView) note(e *event.Event, began uint64) {
	if e.Deletes(e.Topic) {
		maps.DeleteFunc(v.books, func(id history.PartitionID, _ *book) bool { return e.Deletes(id.Topic) })
	}
	if e.Kind == event.Broker && e.State == "clear" {
		v.cleared = e.At - int64(e.Took)
		for _, b := range v.books {
			b.clear()
		}
	}
	if end := max(e.Offset, e.LogEndOffset); (e.Kind == event.Append || e.Kind == event.Advance) && end >= 0 {
		b := v.bookOf(partitionID(e.Topic, e.Partition))
		if e.LeaderEpoch > b.epoch {
			b.cut(e, end)
		}
		if e.Kind == event.Advance && e.LeaderEpoch == b.epoch {
			b.replicated = e.HighWatermark
		}
		if e.Kind == event.Append && e.LeaderEpoch == b.epoch {
			b.appended = max(b.appended, e.LastOffset+1)
			if e.N <= began {
				b.expected = b.appended
			}
		}
	}
}

// audit audits the window, enters the results in the books, and removes the events that are no longer needed.
func (v *logsView) audit(ctx context.Context, client *kgo.Client, s *snapshot.State, logs shownLogs) {
	ctx, cancel := context.WithTimeout(ctx, markTime)
	defer cancel()
	kept, awaited := map[uint64][]fingerprint{}, map[*write]bool{} // awaited has the suspects that cannot be read yet
	a := audit(history.New(v.window.events), func(string) bool { return true }, func(writes []*write) (err error) {
		p := logs[writes[0].PartitionID()]
		if p != nil {
			err = v.load(ctx, client, s, p, writes)
		}
		for _, w := range writes {
			if kept[w.N] = w.records; w.records == nil && (p == nil || w.LastOffset >= p.HighWatermark) {
				awaited[w] = true
			}
		}
		return err
	})
	isOpen := func(w *write) bool { return awaited[w] || a.Unchecked[w.Topic] != "" }
	staying := v.window.selectFrom(a, func(w *write) bool {
		p := logs[w.PartitionID()]
		return isOpen(w) && (p == nil || w.LastOffset >= p.LogStartOffset)
	})
	for _, b := range v.books {
		b.provisional = findings{}
	}
	v.enterWrites(a, staying, isOpen)
	v.enterCopies(a)
	v.enterAttempts(a, staying)
	for id, b := range v.books {
		if b.limit(); logs[id] == nil && b.isEmpty() { // clients can name any topic
			delete(v.books, id)
		}
	}
	v.records, v.settled = kept, len(awaited) == 0 && len(a.Unchecked) == 0
	staying.apply()
}

// load sets the records of writes to p, from the last audit or else from the leader.
func (v *logsView) load(ctx context.Context, client *kgo.Client, s *snapshot.State, p *snapshot.Partition, writes []*write) error {
	var unread []*write
	for _, w := range writes {
		w.records = v.records[w.N]
		if w.records == nil && w.LastOffset >= p.LogStartOffset && w.LastOffset < p.HighWatermark {
			unread = append(unread, w)
		}
	}
	if len(unread) == 0 {
		return nil
	}
	if !slices.ContainsFunc(s.Nodes, func(n snapshot.Node) bool { return n.ID == p.Leader && n.State == "up" }) {
		return kerr.LeaderNotAvailable
	}
	// The client's cached metadata can be of a deleted topic with this name.
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &writes[0].Topic}}
	response, err := request.RequestWith(ctx, client.Broker(int(p.Leader)))
	if err != nil || len(response.Topics) != 1 {
		return cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	leader := kadm.PartitionDetail{Topic: writes[0].Topic, Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch}
	topic := kadm.TopicDetail{Topic: leader.Topic, ID: response.Topics[0].TopicID, Partitions: kadm.PartitionDetails{p.Partition: leader}}
	return readWrites(ctx, client, topic, unread)
}

// findingsOf returns the place for the findings about e, which depends on whether the next audit sees it again.
func (v *logsView) findingsOf(e *history.Event, staying *selection) *findings {
	b := v.bookOf(e.PartitionID())
	if staying.has(e) {
		return &b.provisional
	}
	return &b.final
}

// isOneWay reports whether the request of e has acks=0.
func isOneWay(e *history.Event) bool {
	return e.Request != nil && slices.ContainsFunc(e.Request.Events, func(o *history.Event) bool { return o.Action == event.NoResponse })
}

// enterWrites enters the status of each write, or that it is lost.
func (v *logsView) enterWrites(a *Audit, staying *selection, isOpen func(*write) bool) {
	onlyEqual := map[*history.Event]bool{}
	for _, c := range a.Copies {
		onlyEqual[c.later] = onlyEqual[c.later] || !c.proven()
	}
	withoutResponse := []history.Failure{history.ResponseLost, history.ClientGaveUp, history.BrokerFailed}
	for _, writes := range a.writes {
		for _, w := range writes {
			f, isTwoWay := v.findingsOf(w.Event, staying), !isOneWay(w.Event)
			switch {
			case w.TruncatedBy == nil:
				f.add(run{w.Offset, w.LastOffset, w.LeaderEpoch, status{
					checked: !isOpen(w) && !onlyEqual[w.Event] && !staying.displaces(w), acknowledged: isTwoWay && w.Acknowledged,
					unanswered: isTwoWay && !w.Acknowledged && slices.Contains(withoutResponse, w.Outcome().Failure),
				}})
			case isTwoWay && isLost(w.Batch) && w.At >= v.cleared:
				f.lost = append(f.lost, snapshot.Loss{
					Offset: w.Offset, LastOffset: w.LastOffset, LeaderEpoch: w.LeaderEpoch, Replicated: w.Replicated, Event: max(w.N, w.TruncatedBy.N),
				})
			}
		}
	}
}

// enterCopies enters the batches that have copies, or were mistaken for others. They stay when their originals leave the window.
func (v *logsView) enterCopies(a *Audit) {
	copies, mistaken := map[*history.Event][]snapshot.Repeat{}, map[*history.Event]int{}
	for _, c := range a.Copies {
		if c.proven() {
			repeat := snapshot.Repeat{Offset: c.Second, Count: c.Count, OfPartition: c.FirstPartition, OfOffset: c.First}
			copies[c.later] = append(copies[c.later], repeat)
		}
	}
	for _, one := range a.attempts {
		if one.isMistaken() && one.At >= v.cleared {
			mistaken[one.write]++
		}
	}
	entry := func(e *history.Event) *flaggedBatch {
		b := v.bookOf(e.PartitionID())
		if b.flagged[e.Offset] == nil {
			b.flagged[e.Offset] = &flaggedBatch{Base: e.Offset, Last: e.LastOffset, epoch: e.LeaderEpoch}
		}
		return b.flagged[e.Offset]
	}
	for e, found := range copies {
		entry(e).Copies = found
	}
	for e, n := range mistaken {
		entry(e).falseRetries = max(entry(e).falseRetries, n)
	}
}

// maxDigests is the number of records up to which an event names all records of a batch.
const maxDigests = 128

// enterAttempts enters the records that were sent in vain. Only with acks=0 are they known to be sent once.
func (v *logsView) enterAttempts(a *Audit, staying *selection) {
	stored, fates := map[attemptID]bool{}, map[*history.Attempt]fate{} // an audit traces only the newest attempts
	for _, one := range a.attempts {
		fates[one.Attempt] = one.fate
	}
	for _, one := range a.history.Attempts {
		id := attemptID{one.N, one.PartitionID()}
		switch {
		case one.Result == history.TakenForRetry || one.Partition < 0 || one.At < v.cleared:
		case isOneWay(one.Event) && len(one.Records) > 0 && len(one.Records) < maxDigests:
			v.findingsOf(one.Event, staying).dropped += int64(len(one.Records))
		case fates[one] == fateStored || v.stored[id]:
			stored[id] = true
		default:
			v.findingsOf(one.Event, staying).unsure = true
		}
	}
	v.stored = stored
}

// An attemptID identifies an attempt across audits.
type attemptID struct {
	event uint64
	history.PartitionID
}
