package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A fetchState holds what a broker remembers from one fetch to the next.
type fetchState struct {
	sessions       *sessionCache
	fetchers       fetching.Tracker
	history        *fetching.History // nil if events are off
	pausedReplicas replicaPauses
	readerEvents   readerEventLimit
}

// A fetchReply holds the state of a Fetch request until its response is encoded. The records are read during encoding,
// directly into the send buffer.
type fetchReply struct {
	b          *core
	conn       *protocol.Conn
	request    *protocol.Request
	version    int16
	committed  bool   // read_committed
	rack       string // the consumer's rack
	minBytes   int
	maxBytes   int
	bufferSize int   // the capacity that the response needs; reserveResponse sets it
	askedBytes int32 // MaxBytes of the request
	plan       fetchPlan
	items      []fetchItem
	postponed  bool  // there is no memory for the first batch, so the response has no records
	failure    error // error of the whole request
	tracked    fetching.Fetch
	atFollower bool // another broker leads one of the partitions
	inspects   bool // the client is one of oncelog's tools, not a consumer
	recorded   bool // the history has the fetch offsets

	deadline time.Time // ends all waits for other brokers; see peerGrace

	chosen  []*fetchItem      // the items that the response includes
	moved   []<-chan struct{} // the channels that wait blocks on
	aborted []log.AbortedTxn  // aborted transactions of the records that were read last

	// measured is the number of bytes that the last countBytes found, or -1 before the first. sizes is the number of log
	// bytes that were visible to this consumer at that time.
	measured int
	sizes    int64
}

// fetchReplies pools replies after they are encoded, to reuse the capacity of their slices.
var fetchReplies = sync.Pool{New: func() any { return new(fetchReply) }}

// resetFetchRequest resets r for reuse and keeps the capacity of its topic lists.
func resetFetchRequest(r *kmsg.FetchRequest) {
	clear(r.Topics)
	clear(r.ForgottenTopics)
	*r = kmsg.FetchRequest{Topics: r.Topics[:0], ForgottenTopics: r.ForgottenTopics[:0]}
}

// Fetch: v4-18
//
// fetch waits for records in the requested partitions and returns a reply that reads them when it is encoded. It
// rejects fetches by replicas.
//
//   - Batches are returned as they are stored. The first one is returned whole even if it is larger than the limits.
//   - The request waits for MinBytes below the high watermark, or below the last stable offset with read_committed. It
//     wakes when these offsets advance, not on appends.
//   - For an offset between the high watermark and the log end, the response is empty, not OFFSET_OUT_OF_RANGE.
//   - If a topic is created or recreated during the wait, a request that names it gets UNKNOWN_TOPIC_OR_PARTITION.
//   - From v11 on, followers serve too (fetch_follower.go), and a leader may send
//     the consumer to one (fetch_redirect.go).
//
// Versions: v4 isolation level; v5 log start; v7 sessions (KIP-227); v9 leader epochs (KIP-320); v11 rack (KIP-392); v12 diverging epoch; v13 topic ids (KIP-516); v15 replica state; v16 node endpoints (KIP-951).
func (b *core) fetch(ctx context.Context, req *kmsg.FetchRequest) (protocol.Reply, error) {
	r := fetchReplies.Get().(*fetchReply)
	r.request = protocol.RequestFrom(ctx)
	r.b, r.conn, r.version, r.committed, r.measured = b, r.request.Conn, req.Version, req.IsolationLevel == readCommitted, -1
	r.askedBytes, r.maxBytes = req.MaxBytes, int(min(max(req.MaxBytes, 0), b.settings().FetchMaxBytes))
	r.maxBytes = b.server.Quotas().ConsumerWindow(r.request, r.maxBytes)
	r.minBytes = min(int(req.MinBytes), r.maxBytes) // as in KafkaApis: the response never exceeds maxBytes
	r.maxBytes = min(r.maxBytes, max(r.minBytes, largestReply))
	f, err := b.fetches.sessions.useSession(req, b.settings().FetchSessionSlots)
	if err != nil {
		r.failure = err
		return r, nil
	}
	r.plan, r.rack = f, req.Rack
	r.inspects = b.fetches.history != nil && fetching.IsInspection(req)
	r.items = slices.Grow(r.items, len(f.parts))[:len(f.parts)]
	if req.ReplicaID >= 0 || req.ReplicaState.ID >= 0 {
		r.refuseAll(fmt.Errorf("clients cannot fetch as a replica: %w", kerr.NotLeaderForPartition))
		return r, nil
	}
	r.checkPermissions(b.permissionsOf(ctx))
	r.renewLeases()
	r.wait(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	r.tracked.SetEndsSession(req.SessionID != 0 && req.SessionEpoch == -1)
	r.findLeaders(ctx)
	r.reserveResponse(ctx)
	return r, nil
}

func (r *fetchReply) refuseAll(err error) {
	for i, part := range r.plan.parts {
		r.items[i] = fetchItem{part: part, err: err, leader: currentLeader{-1, -1}}
	}
}

// wait checks the partitions and blocks until the response should be sent: MinBytes are available, a partition has an
// error or a redirect, or maxWait has passed.
func (r *fetchReply) wait(ctx context.Context, maxWait time.Duration) {
	began := time.Now()
	r.deadline = began.Add(max(maxWait, 0) + peerGrace)
	waits := r.checkItems(ctx, began, maxWait)
	if r.track(ctx, maxWait) {
		maxWait = min(maxWait, fetching.HeldPoll)
		waits = r.checkItems(ctx, began, maxWait)
	}
	if r.redirect(ctx) {
		return
	}
	var timer *time.Timer
	for waits && len(r.moved) > 0 && !r.hasMinBytes(ctx) {
		if timer == nil {
			timer = time.NewTimer(maxWait - time.Since(began))
			defer timer.Stop()
			r.tracked.Poll(timer)
			r.emitReaders()
			r.recordFetch()
		}
		if !r.waitForMove(ctx, timer) {
			return
		}
		waits = r.checkItems(ctx, began, maxWait)
	}
}

// checkItems refreshes the state of every partition of a fetch that arrived at began. It reports whether the fetch may
// keep waiting for records, which it may not if maxWait is 0 or a known partition has an error.
func (r *fetchReply) checkItems(ctx context.Context, began time.Time, maxWait time.Duration) (waits bool) {
	ctx, cancel := r.limitLeaseWait(ctx)
	defer cancel()
	set := r.b.topics.load()
	r.moved = r.moved[:0]
	waits = maxWait > 0
	for i, part := range r.plan.parts {
		item := &r.items[i]
		was, isAgain, earlier := item.partition != nil, item.part != nil, item.topic
		*item = fetchItem{part: part, missing: item.missing, held: item.held, leader: currentLeader{-1, -1}}
		if item.err = item.missing; item.err != nil {
			continue
		}
		item.topic, item.partition, item.err = part.findReplica(set, r.version >= 13)
		if t := item.topic; isAgain && r.version < 13 && t != nil && (earlier == nil || earlier.ID != t.ID) {
			// The offset, and what track has decided, belong to another topic with this name.
			item.topic, item.partition, waits = nil, nil, false
			item.err = fmt.Errorf("topic %s was created during the fetch: %w", t.Name, kerr.UnknownTopicOrPartition)
		}
		if item.err != nil {
			if was || item.topic != nil {
				waits = false // the replica was removed meanwhile, or is on another broker
			}
			continue // as in Kafka, a topic that was unknown from the start does not end the wait
		}
		if waits {
			awaitLeader(ctx, item.partition, min(maxWait, awaitLeaderTime)-time.Since(began))
			r.moved = append(r.moved, item.partition.Moved())
		}
		r.checkItem(ctx, item)
		r.checkMaxBytes(item)
		waits = waits && item.isValid()
		r.atFollower = r.atFollower || item.atFollower
	}
	return waits
}

// checkPermissions records an authorization error for each partition whose topic the client may not read.
func (r *fetchReply) checkPermissions(p *access.Permissions) {
	if p == nil {
		return
	}
	for i, part := range r.plan.parts {
		if err := p.RequireTopic(acl.Read, part.key.name, part.key.id, r.version >= 13); !errors.Is(err, kerr.UnknownTopicID) {
			r.items[i].missing = err
		}
	}
}

// findReplica returns the topic and local replica of p, looked up by topic id if byID is set and otherwise by name. A
// fetch by topic id remembers the topic's name, and if the id disappears, the error depends on whether the name still
// exists, as in Kafka.
//
// Errors: those of topicSet.resolve; INCONSISTENT_TOPIC_ID if the topic was recreated.
func (p *fetchPartition) findReplica(set *topicSet, byID bool) (*topic, *replication.Partition, error) {
	t, partition, err := set.resolve(p.key.name, p.key.id, byID, p.key.partition)
	switch {
	case !byID:
	case t != nil:
		p.topicName = t.Name
	case p.topicName != "" && errors.Is(err, kerr.UnknownTopicID):
		if t, _, err = set.resolve(p.topicName, cluster.UUID{}, false, p.key.partition); err == nil {
			err = fmt.Errorf("topic %s now has id %v, not %v: %w", t.Name, t.ID, p.key.id, kerr.InconsistentTopicID)
		}
		return t, nil, err
	}
	return t, partition, err
}

// findLeaders looks up the leaders of the requested partitions that have no replica on this node. For a consumer that
// may have been redirected, it also queries other nodes about partitions whose local replica knows no leader.
func (r *fetchReply) findLeaders(ctx context.Context) {
	var away, lost []wantedLeader
	for i := range r.items {
		item := &r.items[i]
		wanted := wantedLeader{item.topic, item.part.key.partition, &item.leader}
		switch needed := r.isLeaderNeeded(item.err) && item.leader.id < 0; {
		case needed && item.topic.isHere(int(wanted.partition), r.b.nodeID()):
			lost = append(lost, wanted)
		case needed || r.version >= leaderHintFetch && isLeaderError(item.err) && item.partition == nil:
			away = append(away, wanted)
		}
	}
	if len(lost)+len(away) == 0 {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, r.deadline)
	defer cancel()
	if len(lost) > 0 {
		r.b.askForLeaders(ctx, lost)
	}
	if len(away) > 0 {
		r.b.findLeaders(ctx, away)
	}
}

// hasMinBytes reports whether the fetch can stop waiting because at least MinBytes of records are available, or because
// there is no memory to count them.
func (r *fetchReply) hasMinBytes(ctx context.Context) bool {
	if r.minBytes <= 0 {
		return true
	}
	any, size := false, int64(0)
	for i := range r.items {
		item := &r.items[i]
		if !item.available() {
			continue
		}
		if r.minBytes == 1 {
			return true
		}
		any = true
		size += item.partition.Log().Size()
	}
	if !any {
		return false
	}
	if r.measured >= 0 && size >= r.sizes && int64(r.measured)+size-r.sizes < int64(r.minBytes) {
		return false // too few even with all bytes that have become visible since
	}
	s := r.measure()
	if s.first > largestReply || int64(s.largest) > r.b.settings().ResponseMaxBytes {
		return true // avoid reading a large batch twice, or more than a response can hold
	}
	scratch, err := r.b.server.ReserveBuffers(ctx, 1, s.largest, s.largest)
	defer budget.From(ctx).Release() // the request may go on waiting
	if err != nil {
		return true // not enough memory to count
	}
	r.sizes = r.visibleSize()
	r.measured = r.countBytes(scratch)
	return r.measured >= r.minBytes
}

// visibleSize returns the total size in bytes of the parts of the logs that this consumer may read. It may underestimate slightly.
func (r *fetchReply) visibleSize() (size int64) {
	for i := range r.items {
		item := &r.items[i]
		if !item.available() {
			continue
		}
		before, err := item.partition.Log().SizeBefore(item.limit)
		if err != nil {
			item.err = r.b.readError(item, err)
		}
		size += before
	}
	return size
}

// countBytes reads the records that the response would contain and returns their size. It stops once it reaches MinBytes.
// It reads each partition into one buffer of scratchSize bytes.
func (r *fetchReply) countBytes(scratchSize int) int {
	scratch := r.b.server.Buffers().Take(scratchSize)
	left, total := r.maxBytes, 0
	for i := range r.items {
		item := &r.items[i]
		if !item.available() || total >= r.minBytes {
			continue
		}
		scratch = r.read(scratch[:0], item, left, total == 0)
		total += len(scratch)
		left = max(0, left-len(scratch))
	}
	r.b.server.Buffers().Put(scratch)
	return total
}

// read appends at most left bytes of an item's records to dst, and lists their aborted transactions in r.aborted. If
// first is set, the first batch is read even if it exceeds the limits. A read error is stored in item.err.
func (r *fetchReply) read(dst []byte, item *fetchItem, left int, first bool) []byte {
	requested := &item.part.requested
	maxBytes := min(int(max(requested.PartitionMaxBytes, 0)), left)
	r.aborted, item.cut = r.aborted[:0], 0
	if maxBytes == 0 && !first {
		return dst
	}
	var read []byte
	var err error
	if r.committed {
		read, r.aborted, err = item.view.ReadCommitted(dst, r.aborted, requested.FetchOffset, item.limit, maxBytes, first)
	} else {
		read, err = item.view.Read(dst, requested.FetchOffset, item.limit, maxBytes, first)
	}
	if err != nil {
		item.err = r.b.readError(item, err)
		return dst
	}
	item.takeOffsets() // the read may have moved the view
	if r.b.strict != nil {
		return r.appendCutBatch(read, len(dst), item, maxBytes)
	}
	return read
}
