package explain

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// markTime limits how long reading records delays a state of the page. The next state continues where it has stopped.
const markTime = 500 * time.Millisecond

// MarkCopies returns the function for console.Config.Copies, or nil if events is nil. It is not safe for concurrent use.
func MarkCopies(events *event.Ring) func(context.Context, *kgo.Client, *console.State) {
	if events == nil {
		return nil
	}
	return (&logsView{ring: events}).mark
}

// A logsView audits the newest batches for the page's view of logs. It reads each batch once.
type logsView struct {
	ring    *event.Ring
	records map[uint64][]fingerprint // of the last audit, by the number of the append event
}

type shownLogs map[console.TopicAndPart]*console.Partition

func (l shownLogs) of(topic string, partition int32) *console.Partition {
	return l[console.TopicAndPart{Topic: topic, Partition: partition}]
}

func (v *logsView) mark(ctx context.Context, client *kgo.Client, s *console.State) {
	ctx, cancel := context.WithTimeout(ctx, markTime)
	defer cancel()
	logs, topics := shownLogs{}, map[string]bool{}
	for _, t := range s.Topics {
		topics[t.Name] = !t.Internal
		for i, p := range t.Partitions {
			if !t.Internal && len(p.Batches) > 0 {
				logs[console.TopicAndPart{Topic: t.Name, Partition: p.Partition}] = &t.Partitions[i]
			}
		}
	}
	kept := map[uint64][]fingerprint{}
	a := audit(history.New(v.eventsOf(logs)), func(topic string) bool { return topics[topic] }, func(writes []*write) error {
		err := v.load(ctx, client, s, logs.of(writes[0].Topic, writes[0].Partition), writes)
		for _, w := range writes {
			kept[w.N] = w.records
		}
		return err
	})
	v.records = kept
	logs.mark(a)
}

// eventsOf returns the events that an audit of the shown batches needs, and of the searchOffsets before them.
func (v *logsView) eventsOf(logs shownLogs) (all []event.Event) {
	requests := map[event.RequestID]bool{}
	buffer := make([]event.Event, 128)
	for after, last := uint64(0), v.ring.Last(); after < last && len(logs) > 0; {
		n, _ := v.ring.Read(after, buffer)
		for i := range buffer[:n] {
			e := &buffer[i]
			if e.Deletes(e.Topic) {
				all = slices.DeleteFunc(all, func(old event.Event) bool { return old.Topic != "" && e.Deletes(old.Topic) })
			}
			id, _ := e.RequestID()
			needed := e.Kind == event.Fault || e.Kind == event.Broker
			if e.Kind == event.Append || e.Kind == event.Duplicate {
				p := logs.of(e.Topic, e.Partition)
				if needed = p != nil && e.LastOffset >= p.Batches[0].Base-searchOffsets; needed {
					requests[id] = true
				}
			}
			needed = needed || e.Kind == event.Refused && e.API == kmsg.Produce.Int16() // for the other batches of its request
			if isResponse := e.Kind == event.Request && requests[id]; needed || isResponse {
				all = append(all, *e)
			}
			after = e.N
		}
	}
	slices.SortStableFunc(all, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	return all
}

// load sets the records of writes to p, from the last audit or else from the leader.
func (v *logsView) load(ctx context.Context, client *kgo.Client, s *console.State, p *console.Partition, writes []*write) error {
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
	if !slices.ContainsFunc(s.Nodes, func(n console.Node) bool { return n.ID == p.Leader && n.State == "up" }) {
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

// mark notes the results of an audit in the batches.
func (l shownLogs) mark(a *Audit) {
	for _, batch := range a.history.Batches {
		if b := l.batchOf(batch.Event); b != nil {
			b.Checked = a.Unchecked[batch.Topic] == ""
		}
	}
	for _, c := range a.Copies {
		switch b := l.batchOf(c.later); {
		case b == nil:
		case c.proven():
			b.Copies = append(b.Copies, console.Repeat{Offset: c.Second, Count: c.Count, OfPartition: c.FirstPartition, OfOffset: c.First})
		default:
			b.Checked = false
		}
	}
	for _, one := range a.attempts {
		if !one.isMistaken() {
			continue
		}
		if b := l.batchOf(one.write); b != nil {
			b.Mistaken++
		}
	}
}

// batchOf returns the shown batch that the event e has appended, or nil.
func (l shownLogs) batchOf(e *history.Event) *console.Batch {
	batches := l.of(e.Topic, e.Partition).Batches
	if i := slices.IndexFunc(batches, func(b console.Batch) bool { return b.Base == e.Offset && b.LeaderEpoch == e.LeaderEpoch }); i >= 0 {
		return &batches[i]
	}
	return nil
}
