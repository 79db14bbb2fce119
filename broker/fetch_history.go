package broker

import (
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file connects requests to the history of fetches (decision 0512). The history is nil if events are off.

// isRecorded reports whether the fetch belongs in the history.
func (r *fetchReply) isRecorded() bool {
	return r.b.fetches.history != nil && !r.inspects && r.tracked != fetching.Fetch{}
}

// recordFetch adds each partition's position to the history, with the offsets that the response has so far.
func (r *fetchReply) recordFetch() {
	if !r.isRecorded() {
		return
	}
	s := r.tracked.Source(r.conn.ID)
	s.Committed = r.committed
	for i := range r.items {
		item := &r.items[i]
		if item.sent > 0 || !r.recorded && item.isValid() && item.limit >= 0 && !item.redirected {
			s.Topic, s.Partition = item.topic.ID, item.part.key.partition
			s.LogStart, s.LeaderEpoch = item.start, item.leader.epoch
			r.b.fetches.history.Sent(&s, item.part.requested.FetchOffset, item.sentEnd)
		}
	}
	r.recorded = true
}

// endOfBatches returns the offset after the last whole batch, or 0 if there is none.
func endOfBatches(batches []byte) (end int64) {
	for {
		batch, err := record.Peek(batches)
		if err != nil { // the rest is empty or cut off, and clients ignore it
			return end
		}
		end, batches = batch.NextOffset(), batches[batch.Size():]
	}
}

// recordFetch adds the records that the member has acquired to the history.
func (r *shareFetchReply) recordFetch(group string) {
	if r.b.fetches.history == nil || r.request.Conn == nil {
		return
	}
	s := fetching.Source{Conn: r.request.Conn.ID, Client: r.request.ClientName(), Group: group, Member: r.fetch.Member, At: fetching.Now()}
	for i := range r.items {
		item := &r.items[i]
		s.Topic, s.Partition = item.part.Topic, item.part.Partition
		for _, acquired := range item.acquired {
			r.b.fetches.history.Sent(&s, acquired.First, acquired.Last+1)
		}
	}
}

// A groupRecorder adds the partitions of one request about a group to the history.
type groupRecorder struct {
	history *fetching.History
	image   *cluster.Image
	source  fetching.Source
}

// groupRecorder returns a recorder for the request in ctx. ok is false if the broker keeps no history.
func (b *core) groupRecorder(ctx context.Context, group, member string) (g groupRecorder, ok bool) {
	r := protocol.RequestFrom(ctx)
	if b.fetches.history == nil || r.Conn == nil {
		return g, false
	}
	source := b.fetches.fetchers.Source(r.Conn.ID, r.ClientName())
	source.Group, source.Member = group, member
	return groupRecorder{b.fetches.history, b.image(), source}, true
}

// note adds an entry for a partition, if it exists. The topic is given by name or by id.
func (g *groupRecorder) note(kind fetching.Kind, name string, id [16]byte, partition int32, offset int64) {
	t, exists := g.image.TopicByID(id)
	if !exists {
		t, exists = g.image.Topic(name)
	}
	if exists && partition >= 0 && int(partition) < len(t.Partitions) {
		g.source.Topic, g.source.Partition = t.ID, partition
		g.history.Note(&g.source, kind, offset)
	}
}

// commits records the offsets that were stored. resp must list the partitions of req, in the same order.
func (g *groupRecorder) commits(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	for i, t := range resp.Topics {
		for j, p := range t.Partitions {
			if p.ErrorCode == 0 {
				g.note(fetching.Committed, t.Topic, t.TopicID, p.Partition, req.Topics[i].Partitions[j].Offset)
			}
		}
	}
}

// recordLookups adds an OffsetFetch to the history if it may be a consumer's, which names one group and its partitions.
func (b *core) recordLookups(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	g, ok := b.groupRecorder(ctx, req.Group, "")
	switch {
	case !ok:
	case len(req.Topics) > 0 && resp.ErrorCode == 0: // before v8
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					g.note(fetching.LookedUp, t.Topic, [16]byte{}, p.Partition, p.Offset)
				}
			}
		}
	case len(req.Groups) == 1 && len(req.Groups[0].Topics) > 0 && len(resp.Groups) == 1 && resp.Groups[0].ErrorCode == 0:
		g.source.Group = req.Groups[0].Group
		for _, t := range resp.Groups[0].Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					g.note(fetching.LookedUp, t.Topic, t.TopicID, p.Partition, p.Offset)
				}
			}
		}
	}
}

// updateHistory drops deleted topics from the history, and marks those whose fetches an earlier run of this broker, or a
// broker that has left, may have served. isFirst is true for the metadata with which the broker starts.
func (b *core) updateHistory(old, image *cluster.Image, isFirst bool) {
	if b.fetches.history == nil {
		return
	}
	b.fetches.history.Retain(func(id [16]byte) bool {
		_, exists := b.image().TopicByID(id) // the newest, in which a groupRecorder has found its topics
		return exists
	})
	left := ""
	for _, node := range old.Brokers() {
		if _, registered := image.Broker(node.ID); !registered {
			left = fmt.Sprintf("broker %d has left the cluster", node.ID)
		}
	}
	if !isFirst && b.caughtUp && left == "" {
		return
	}
	for _, t := range image.Topics() {
		if _, known := old.TopicByID(t.ID); !known && (isFirst || !b.caughtUp) {
			b.fetches.history.MarkIncomplete(t.ID, fmt.Sprintf("the history of broker %d begins at its last start", b.nodeID()))
		} else if left != "" {
			b.fetches.history.MarkIncomplete(t.ID, left)
		}
	}
}

// reportHistory returns this broker's history of the requested topics. It names the clients of all groups, so it
// requires the permission that ListGroups needs to list them all.
func (b *core) reportHistory(ctx context.Context, topics []kmsg.DescribeProducersRequestTopic) fetching.HistoryReport {
	set, permissions := b.topics.load(), b.permissionsOf(ctx)
	report := fetching.HistoryReport{Node: b.nodeID(), Topics: map[string]fetching.TopicHistory{}}
	switch {
	case b.fetches.history == nil:
		return fetching.HistoryReport{Error: "it keeps none without the setting oncelog.events"}
	case !permissions.May(acl.Describe, acl.Cluster, acl.ClusterName):
		return fetching.HistoryReport{Error: "you need the permission to describe the cluster"}
	}
	for _, node := range set.image.Brokers() {
		report.Brokers = append(report.Brokers, node.ID)
	}
	size := 0
	for _, requested := range topics {
		t := set.names[requested.Topic]
		if _, repeated := report.Topics[requested.Topic]; repeated || t == nil || !permissions.May(acl.Read, acl.Topic, t.Name) {
			continue
		}
		size += b.fetches.history.Size(t.ID)
		if err := budget.From(ctx).Reserve(2 * int64(size)); err != nil { // the entries, and their JSON
			report.Topics[t.Name] = fetching.TopicHistory{Missing: err.Error(), Since: math.MaxInt64}
			break
		}
		report.Topics[t.Name] = b.fetches.history.Topic(t.ID)
	}
	return report
}
