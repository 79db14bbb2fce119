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

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
)

// A shareItem is the state of one partition of a ShareFetch as of its last check.
type shareItem struct {
	part      share.SessionPartition
	topic     *topic // nil if unknown on this node
	partition *replication.Partition
	shared    *share.Partition // the group's state for the partition; nil until it is first needed
	missing   error            // set if the client may not read the topic
	err       error
	leader    currentLeader // set if err is a leadership error

	ack      *shareAck        // the request's acknowledgements for the partition; nil if none
	acquired []delivery.Batch // the records that the member gets
	start    int              // where their batches start in shareFetchReply.batches
	sent     int              // the size of these batches in bytes
}

// A shareFetchReply is the response to a ShareFetch. share_fetch_acquire.go fills it, and share_fetch_encode.go encodes it.
type shareFetchReply struct {
	b        *core
	request  *protocol.Request
	version  int16
	fetch    share.Fetch
	records  int64 // maximum number of records that the member accepts
	maxBytes int
	minBytes int64

	items   []shareItem // the partitions of the session; after finish, those of the response
	acks    []shareAck
	moved   []<-chan struct{} // the channels that wait blocks on
	batches []byte            // the record batches of all items, in a buffer of the pool
}

// shareFetchReplies pools replies after they are sent, to reuse the capacity of their slices.
var shareFetchReplies = sync.Pool{New: func() any { return new(shareFetchReply) }}

// resetShareFetchRequest resets r for reuse and keeps the capacity of its topic lists.
func resetShareFetchRequest(r *kmsg.ShareFetchRequest) {
	clear(r.Topics)
	clear(r.ForgottenTopicsData)
	*r = kmsg.ShareFetchRequest{Topics: r.Topics[:0], ForgottenTopicsData: r.ForgottenTopicsData[:0]}
}

// ShareFetch: v1-2
//
// shareFetch applies a share group member's acknowledgements, and acquires and returns records for the member.
//
//   - The member gets the batches that contain its records, as they are stored, and a list of the records that it has acquired.
//   - The request's acknowledgements are stored concurrently. A record that it releases is redelivered in a later
//     response, unless no other record is available.
//   - The request waits for MinBytes. It wakes when records are committed, or are released by other members.
//   - A session remembers the partitions. It ends with epoch -1 or with the connection, which releases the member's
//     records to other members.
//   - Records come first from the partition that has delivered none for the longest time.
//
// Versions: v2 acquires by record (KIP-1206) and renews locks (KIP-1222). v0 was that of a preview.
func (b *core) shareFetch(ctx context.Context, req *kmsg.ShareFetchRequest) (protocol.Reply, error) {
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
	session, err := b.shares.UseSession(ctx, group, member, req.ShareSessionEpoch, shareCaller(ctx), func() { stop(errSessionSuperseded) })
	if errors.Is(err, kerr.ShareSessionLimitReached) {
		sleep.For(ctx, maxWait) // otherwise the client would retry immediately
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
	r.init(ctx, b, req, member, b.shareSettings(group))
	r.acks = acks
	b.acknowledge(ctx, permissions, group, member, acks, req.IsRenewAck)
	if share.IsFinal(req.ShareSessionEpoch) {
		awaitStored(ctx, acks)
		b.shares.CloseSession(group, member)
	} else if !req.IsRenewAck { // renewed locks must not expire while the client waits for records
		r.list(session, permissions)
		r.track(group, member)
	}
	err = r.wait(waiting, group, maxWait)
	awaitStored(ctx, acks)
	if errors.Is(err, errSessionSuperseded) {
		r.release()
		return nil, err
	}
	r.finish(session)
	r.recordFetch(group)
	return r, nil
}

// errSessionSuperseded ends a waiting ShareFetch when the member sends its next request on another connection.
var errSessionSuperseded = fmt.Errorf("another request of the share session came meanwhile: %w", kerr.InvalidShareSessionEpoch)

// checkShareFetch rejects an unknown acquire mode and invalid combinations of fields. acknowledges is whether the
// request contains acknowledgements.
//
// Errors: INVALID_REQUEST. Source: KafkaApis.handleShareFetchRequest.
func checkShareFetch(req *kmsg.ShareFetchRequest, acknowledges bool) error {
	switch {
	case req.ShareAcquireMode < 0 || req.ShareAcquireMode > 1:
		return kafkaerr.New(kerr.InvalidRequest, "Unknown share acquire mode id: %d", req.ShareAcquireMode)
	case req.IsRenewAck && (req.MaxBytes != 0 || req.MinBytes != 0 || req.MaxRecords != 0 || req.MaxWaitMillis != 0):
		return kafkaerr.New(kerr.InvalidRequest, "maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true.")
	case req.ShareSessionEpoch == 0 && acknowledges:
		return kafkaerr.New(kerr.InvalidRequest, "The request that begins a share session cannot acknowledge records.")
	}
	return nil
}

// shareAcksOf returns the acknowledgements of a ShareFetch request, one entry for each partition that has any.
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

// updateSession adds the request's partitions to the share session and removes its forgotten ones.
//
// Errors: INVALID_REQUEST if the session grows past its limit.
func (b *core) updateSession(s *share.Session, req *kmsg.ShareFetchRequest) error {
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
		return kafkaerr.New(kerr.InvalidRequest, "A share session can have at most %d partitions, %d more than the cluster.",
			limit, spareSessionPartitions)
	}
	return nil
}

// init initializes the reply with the request's limits and acquire mode, the member, and the group's settings s.
func (r *shareFetchReply) init(ctx context.Context, b *core, req *kmsg.ShareFetchRequest, member string, s share.Settings) {
	r.b, r.request = b, protocol.RequestFrom(ctx)
	r.version = req.Version
	r.maxBytes = b.server.Quotas().ConsumerWindow(r.request, int(min(max(req.MaxBytes, 0), b.settings().FetchMaxBytes)))
	r.minBytes = int64(min(int(req.MinBytes), r.maxBytes))
	r.maxBytes = min(r.maxBytes, largestReply)
	r.records = int64(req.MaxRecords)
	r.fetch.Settings, r.fetch.Member = s, member
	r.fetch.Exact = req.ShareAcquireMode == 1
	if r.fetch.BatchSize = 0; !r.fetch.Exact {
		r.fetch.BatchSize = int64(max(req.BatchSize, 1))
	}
	r.fetch.Grow, r.fetch.Cause = r.grow, b.deliveryCause(ctx)
}

// list adds an item for each partition of the session, in the round-robin order in which they deliver records. Topics
// that the client may not read get an authorization error.
func (r *shareFetchReply) list(s *share.Session, p *access.Permissions) {
	for _, part := range s.Turns() {
		r.items = append(r.items, shareItem{part: part, missing: p.RequireTopic(acl.Read, "", part.Topic, true)})
	}
}

// finish records in the share session which partitions delivered records or failed. It leaves in r.items only the
// partitions that the response must name, such as those with records, an error or acknowledgements.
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

// attachAcks links each of the request's acknowledgements to the entry of its partition in r.items, and adds an entry
// if there is none.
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

// wait acquires records for the member, and blocks until there are enough to respond, a partition's error ends the
// wait, or maxWait has passed. If ctx is done first, the member gets no records, and wait returns the context's cause.
func (r *shareFetchReply) wait(ctx context.Context, group string, maxWait time.Duration) error {
	if !r.checkItems(ctx, group, false) || r.records <= 0 || r.maxBytes <= 0 || maxWait <= 0 {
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
		// Collect the channels before acquiring, so that no change between the attempt and the wait is missed.
		waits := r.checkItems(ctx, group, true)
		if r.acquire(ctx) || !waits {
			return nil
		}
		since := server.BeginWait(ctx)
		woken := waitAny(ctx, timer, r.moved)
		server.EndWait(ctx, since)
		if !woken {
			gone := context.Cause(ctx)
			if gone != nil {
				r.records = 0 // no client is left to receive them
			}
			r.minBytes = 0
			r.acquire(ctx)
			return gone
		}
	}
}

// checkItems resolves each item's partition and checks its leadership. If watch is set, it collects the channels that
// signal changes in r.moved. It reports whether the request may wait for records.
func (r *shareFetchReply) checkItems(ctx context.Context, group string, watch bool) (waits bool) {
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
			case <-item.partition.Moved(): // the replica is closed, so waiting would spin
			default:
				healthy = true // a leader is being elected
				continue
			}
		}
		key := delivery.Key{Group: group, Topic: item.part.Topic, Partition: item.part.Partition}
		if item.leader, item.err = r.b.shareLeaderFor(key, item.partition); item.err != nil {
			waits = false
			continue
		}
		healthy = true
		if item.shared == nil {
			item.shared = r.b.shares.Partition(key, item.partition)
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

// Outcome returns the first error of an acknowledgement or a partition. Without one, it reports whether the request was
// idle: it neither acknowledged nor delivered records.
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
	r.b.server.Buffers().Put(r.batches)
	clear(r.items)
	clear(r.moved)
	*r = shareFetchReply{items: r.items[:0], moved: r.moved[:0], fetch: r.fetch.Reset()}
	shareFetchReplies.Put(r)
}
