package broker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/sleep"
	"github.com/oncelog/oncelog/replication"
)

// A shareItem is one partition of a ShareFetch as it was last looked at.
type shareItem struct {
	part      share.SessionPartition
	topic     *topic // nil: unknown here
	partition *replication.Partition
	shared    *share.Partition // what the group has of it, once it was looked at
	missing   error            // the client may not read the topic
	err       error
	leader    currentLeader // where err may tell of it

	ack      *shareAck        // the request's acknowledgements for the partition; nil: none
	acquired []delivery.Batch // the records that the member gets
	start    int              // where their batches start in shareFetchReply.batches
	sent     int              // the size of these batches in bytes
}

// A shareFetchReply is the response to a ShareFetch. share_fetch_acquire.go fills it, and share_fetch_encode.go encodes it.
type shareFetchReply struct {
	b        *Broker
	request  *protocol.Request
	version  int16
	fetch    share.Fetch
	records  int64 // that the member takes
	maxBytes int
	minBytes int64

	items   []shareItem // the partitions of the session; after finish, those of the response
	acks    []shareAck
	moved   []<-chan struct{} // what wait waits for
	batches []byte            // the record batches of all items, in a buffer of the pool
}

// shareFetchReplies holds those that were sent, for the room of their lists.
var shareFetchReplies = sync.Pool{New: func() any { return new(shareFetchReply) }}

// emptyShareFetch lets a request be used again.
func emptyShareFetch(r *kmsg.ShareFetchRequest) {
	clear(r.Topics)
	clear(r.ForgottenTopicsData)
	*r = kmsg.ShareFetchRequest{Topics: r.Topics[:0], ForgottenTopicsData: r.ForgottenTopicsData[:0]}
}

// shareFetch: v1-2
//
//   - The member gets the batches with its records as they are stored, and a list of the records that it has.
//   - What the request acknowledges is stored meanwhile. A record that it releases comes back in a later answer, unless there is no other.
//   - Waits for MinBytes; it is woken when records are committed, or come back from other members.
//   - A session remembers the partitions. It ends with epoch -1 or the connection: others get the member's records.
//   - First come records of the partition that gave none for the longest time.
//
// Versions: v2 acquires by record (KIP-1206) and renews locks (KIP-1222). v0 was that of a preview.
func (b *Broker) shareFetch(ctx context.Context, req *kmsg.ShareFetchRequest) (protocol.Reply, error) {
	permissions := b.permissionsOf(ctx)
	group, member, err := b.shareMember(permissions, req.GroupID, req.MemberID)
	if err != nil {
		return nil, err
	}
	acks := shareAcksOf(req)
	if err := checkShareFetch(req, len(acks) > 0); err != nil {
		return nil, err
	}
	maxWait := time.Duration(req.MaxWaitMillis) * time.Millisecond
	waiting, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	session, err := b.shares.UseSession(ctx, group, member, req.ShareSessionEpoch, shareCaller(ctx), func() { stop(errSessionGoesOn) })
	if errors.Is(err, kerr.ShareSessionLimitReached) {
		sleep.For(ctx, maxWait) // else the client asks again at once
	}
	if err != nil {
		return nil, err
	}
	defer b.shares.ReturnSession(session)
	if !share.IsFinal(req.ShareSessionEpoch) {
		if err := b.updateSession(session, req); err != nil {
			b.shares.CloseSession(group, member)
			return nil, err
		}
	}
	r := shareFetchReplies.Get().(*shareFetchReply)
	r.begin(ctx, b, req, member, b.shareSettings(group))
	r.acks = acks
	b.acknowledge(ctx, permissions, group, member, acks, req.IsRenewAck)
	if share.IsFinal(req.ShareSessionEpoch) {
		awaitStored(ctx, acks)
		b.shares.CloseSession(group, member)
	} else if !req.IsRenewAck { // renewed locks must not end while the client waits for records
		r.list(session, permissions)
		r.track(group, member)
	}
	err = r.wait(waiting, group, maxWait)
	awaitStored(ctx, acks)
	if errors.Is(err, errSessionGoesOn) {
		r.release()
		return nil, err
	}
	r.finish(session)
	return r, nil
}

// errSessionGoesOn ends a ShareFetch that waits while the member sends the next request on another connection.
var errSessionGoesOn = fmt.Errorf("another request of the share session came meanwhile: %w", kerr.InvalidShareSessionEpoch)

// checkShareFetch checks what a request asks for at the same time.
//
// Errors: INVALID_REQUEST. Source: KafkaApis.handleShareFetchRequest.
func checkShareFetch(req *kmsg.ShareFetchRequest, acknowledges bool) error {
	switch {
	case req.ShareAcquireMode < 0 || req.ShareAcquireMode > 1:
		return refuse(kerr.InvalidRequest, "Unknown share acquire mode id: %d", req.ShareAcquireMode)
	case req.IsRenewAck && (req.MaxBytes != 0 || req.MinBytes != 0 || req.MaxRecords != 0 || req.MaxWaitMillis != 0):
		return refuse(kerr.InvalidRequest, "maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true.")
	case req.ShareSessionEpoch == 0 && acknowledges:
		return refuse(kerr.InvalidRequest, "The request that begins a share session cannot acknowledge records.")
	}
	return nil
}

// shareAcksOf lists what a request says of records.
func shareAcksOf(req *kmsg.ShareFetchRequest) (all []shareAck) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if len(p.AcknowledgementBatches) == 0 {
				continue
			}
			a := shareAck{id: t.TopicID, partition: p.Partition}
			for _, batch := range p.AcknowledgementBatches {
				a.acks = append(a.acks, delivery.Ack{First: batch.FirstOffset, Last: batch.LastOffset, Types: batch.AcknowledgeTypes})
			}
			all = append(all, a)
		}
	}
	return all
}

// spareSessionPartitions is how many more partitions than the cluster a share session may have. A client can name partitions that
// were deleted, or that this broker does not know yet.
const spareSessionPartitions = 1000

// updateSession adds and removes the partitions that a request names.
//
// Errors: INVALID_REQUEST if the session grows past its limit.
func (b *Broker) updateSession(s *share.Session, req *kmsg.ShareFetchRequest) error {
	before := len(s.Partitions)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			s.Add(t.TopicID, p.Partition)
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, partition := range t.Partitions {
			s.Remove(t.TopicID, partition)
		}
	}
	if len(s.Partitions) <= max(before, spareSessionPartitions) {
		return nil
	}
	limit := spareSessionPartitions
	for _, t := range b.topics.load().ids {
		limit += len(t.partitions)
	}
	if len(s.Partitions) > limit {
		return refuse(kerr.InvalidRequest, "A share session can have at most %d partitions, %d more than the cluster.",
			limit, spareSessionPartitions)
	}
	return nil
}

// begin notes what the request asks for.
func (r *shareFetchReply) begin(ctx context.Context, b *Broker, req *kmsg.ShareFetchRequest, member string, s share.Settings) {
	r.b, r.request = b, protocol.RequestFrom(ctx)
	r.version = req.Version
	r.maxBytes = b.quotas.consumerWindow(r.request, int(min(max(req.MaxBytes, 0), b.settings().fetchMaxBytes)))
	r.minBytes = int64(min(int(req.MinBytes), r.maxBytes))
	r.maxBytes = min(r.maxBytes, replyLimit(b.server.writing.Load()))
	r.records = int64(req.MaxRecords)
	r.fetch.Settings, r.fetch.Member = s, member
	r.fetch.Exact = req.ShareAcquireMode == 1
	if r.fetch.BatchSize = 0; !r.fetch.Exact {
		r.fetch.BatchSize = int64(max(req.BatchSize, 1))
	}
	r.fetch.Grow, r.fetch.Cause = r.grow, b.deliveryCause(ctx)
}

// list adds an item for each partition of the session, in the order in which they get to deliver records.
func (r *shareFetchReply) list(s *share.Session, p *clientPermissions) {
	for _, part := range s.Turns() {
		r.items = append(r.items, shareItem{part: part, missing: p.requireTopic(acl.Read, "", part.Topic, true)})
	}
}

// finish records the outcome in the session, and leaves in r.items the partitions that the response names.
func (r *shareFetchReply) finish(s *share.Session) {
	for i := range r.items {
		item, part := &r.items[i], &s.Partitions[i]
		part.Answer = item.err != nil
		if item.sent > 0 {
			s.Gave(part)
		}
	}
	r.attachAcks()
	r.items = slices.DeleteFunc(r.items, func(item shareItem) bool {
		return item.sent == 0 && item.err == nil && item.ack == nil && !item.part.Answer
	})
}

// attachAcks gives each of r.acks an item: that of its partition, or a new one.
func (r *shareFetchReply) attachAcks() {
	compare := func(a, b shareAck) int {
		return cmp.Or(bytes.Compare(a.id[:], b.id[:]), cmp.Compare(a.partition, b.partition))
	}
	slices.SortStableFunc(r.acks, compare)
	for i := range r.items {
		item := &r.items[i]
		if j, ok := slices.BinarySearchFunc(r.acks, shareAck{id: item.part.Topic, partition: item.part.Partition}, compare); ok {
			item.ack, r.acks[j].attached = &r.acks[j], true
		}
	}
	for i := range r.acks {
		if a := &r.acks[i]; !a.attached {
			r.items = append(r.items, shareItem{part: share.SessionPartition{Topic: a.id, Partition: a.partition}, ack: a})
		}
	}
}

// wait looks at the partitions until the answer is worth sending. If ctx ends meanwhile, the member gets no records, and the error
// says why.
func (r *shareFetchReply) wait(ctx context.Context, group string, maxWait time.Duration) error {
	if !r.look(ctx, group, false) || r.records <= 0 || r.maxBytes <= 0 || maxWait <= 0 {
		r.minBytes = 0
		r.acquire(ctx)
		return nil
	}
	if r.acquire(ctx) {
		return nil
	}
	timer := time.NewTimer(maxWait)
	defer timer.Stop()
	for {
		// What to wait for is asked first: nothing can come unseen between the look and the wait.
		waits := r.look(ctx, group, true)
		if r.acquire(ctx) || !waits {
			return nil
		}
		since := beginWait(ctx)
		woken := waitAny(ctx, timer, r.moved)
		endWait(ctx, since)
		if !woken {
			gone := context.Cause(ctx)
			if gone != nil {
				r.records = 0 // nobody is there to get them
			}
			r.minBytes = 0
			r.acquire(ctx)
			return gone
		}
	}
}

// look finds the partitions. It says whether it is worth to wait for records.
func (r *shareFetchReply) look(ctx context.Context, group string, watch bool) (waits bool) {
	set := r.b.topics.load()
	r.moved = r.moved[:0]
	var away []wantedLeader
	waits = true
	healthy := false
	for i := range r.items {
		item := &r.items[i]
		item.leader = currentLeader{-1, -1}
		if item.err = item.missing; item.err != nil {
			continue
		}
		item.topic, item.partition, item.err = set.resolve("", item.part.Topic, true, item.part.Partition)
		if item.err != nil {
			if isLeaderError(item.err) {
				away = append(away, wantedLeader{item.topic, item.part.Partition, &item.leader})
			}
			continue
		}
		if watch {
			r.moved = append(r.moved, item.partition.Moved())
		}
		if l := item.partition.Leadership(); l.Leader < 0 || l.Leader == r.b.nodeID() && !l.Ready && !l.Stranded {
			select {
			case <-item.partition.Moved(): // the replica is closed, so waiting would return at once, again and again
			default:
				healthy = true // a leader is being elected
				continue
			}
		}
		if item.leader, item.err = r.b.shareLeader(item.partition); item.err != nil {
			waits = false
			continue
		}
		healthy = true
		if item.shared == nil {
			item.shared = r.b.shares.Partition(delivery.Key{Group: group, Topic: item.part.Topic, Partition: item.part.Partition}, item.partition)
		}
		if watch {
			r.moved = append(r.moved, item.shared.Changed())
		}
	}
	if len(away) > 0 {
		r.b.findLeaders(ctx, away)
		waits = false
	}
	return waits && healthy
}

// Outcome is the first error of a partition.
func (r *shareFetchReply) Outcome() protocol.Outcome {
	o := protocol.Outcome{Idle: len(r.acks) == 0}
	for i := range r.acks {
		if err := r.acks[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
	}
	for i := range r.items {
		if err := r.items[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
		o.Idle = o.Idle && r.items[i].sent == 0
	}
	return o
}

// release returns the reply and its buffer to their pools.
func (r *shareFetchReply) release() {
	r.b.buffers.put(r.batches)
	clear(r.items)
	clear(r.moved)
	*r = shareFetchReply{items: r.items[:0], moved: r.moved[:0], fetch: r.fetch.Reset()}
	shareFetchReplies.Put(r)
}
