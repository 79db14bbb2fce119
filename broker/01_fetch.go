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

	"github.com/oncelog/oncelog/broker/internal/fetching"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/budget"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A fetchReply is a Fetch that has waited enough. Its records are read when it
// is encoded, into the buffer that is sent.
type fetchReply struct {
	b          *Broker
	conn       *protocol.Conn
	request    *protocol.Request
	version    int16
	committed  bool   // read_committed
	rack       string // of the consumer
	minBytes   int
	maxBytes   int
	plan       fetchPlan
	items      []fetchItem
	postponed  bool  // there is no memory for its first batch, so it gets no records
	failure    error // of the whole request
	tracked    fetching.Fetch
	atFollower bool // another broker leads one of the partitions

	chosen  []*fetchItem      // those that are answered
	moved   []<-chan struct{} // what wait waits for
	aborted []log.AbortedTxn  // of the records that were read last

	// measured is how many bytes the last reading found, -1 before; sizes is how many
	// bytes of the logs this reader could see then.
	measured int
	sizes    int64
}

// fetchReplies holds those that were encoded, for the room of their lists.
var fetchReplies = sync.Pool{New: func() any { return new(fetchReply) }}

// emptyFetch lets a request be used again.
func emptyFetch(r *kmsg.FetchRequest) {
	clear(r.Topics)
	clear(r.ForgottenTopics)
	*r = kmsg.FetchRequest{Topics: r.Topics[:0], ForgottenTopics: r.ForgottenTopics[:0]}
}

// fetch: v4-18
//
//   - Stored batches are answered as they are, the first one whole even if it is
//     larger than the limits.
//   - Waits for MinBytes below the high watermark, or the last stable offset for
//     readers of committed data; it is woken by their moves, not by appends.
//   - Between the high watermark and the log end the answer is empty, not
//     OFFSET_OUT_OF_RANGE.
//   - From v11 on, followers serve too (fetch_follower.go), and a leader may send
//     the consumer to one (fetch_redirect.go).
//
// Versions: v4 isolation level; v5 log start; v7 sessions (KIP-227); v9 leader epochs (KIP-320); v11 rack (KIP-392); v12 diverging epoch; v13 topic ids (KIP-516); v15 replica state; v16 node endpoints (KIP-951).
func (b *Broker) fetch(ctx context.Context, req *kmsg.FetchRequest) (protocol.Reply, error) {
	r := fetchReplies.Get().(*fetchReply)
	r.request = protocol.RequestFrom(ctx)
	r.b, r.conn, r.version, r.committed, r.measured = b, r.request.Conn, req.Version, req.IsolationLevel == readCommitted, -1
	r.maxBytes = int(min(max(req.MaxBytes, 0), b.settings().fetchMaxBytes))
	r.maxBytes = b.quotas.consumerWindow(r.request, r.maxBytes)
	r.minBytes = min(int(req.MinBytes), r.maxBytes) // as KafkaApis does: more never comes
	r.maxBytes = min(r.maxBytes, max(r.minBytes, replyLimit(b.server.writing.Load())))
	f, err := b.sessions.useSession(req, b.settings().fetchSessionSlots)
	if err != nil {
		r.failure = err
		return r, nil
	}
	r.plan, r.rack = f, req.Rack
	r.items = slices.Grow(r.items, len(f.parts))[:len(f.parts)]
	if req.ReplicaID >= 0 || req.ReplicaState.ID >= 0 {
		r.refuseAll(fmt.Errorf("clients cannot fetch as a replica: %w", kerr.NotLeaderForPartition))
		return r, nil
	}
	r.checkPermissions(b.permissionsOf(ctx))
	r.renewLeases()
	r.wait(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
	r.findLeaders(ctx)
	r.reserveResponse(ctx)
	return r, nil
}

const (
	// largestReply bounds the records of one answer, whatever the client would
	// take: larger ones are no faster and cost memory. It leaves room for the rest
	// of the answer within a buffer of 8 MiB.
	largestReply = 8<<20 - 128<<10
	// smallestReply is what an answer may hold however many wait to be read.
	smallestReply = 256 << 10
	// replyBudget is about what all answers together hold that their peers have
	// not read yet.
	replyBudget = 256 << 20
)

// replyLimit is how many bytes of records an answer may hold, when answers with
// so many bytes wait for their peers. A first batch goes out whole all the same,
// and a client that asks for more as the least is given it.
func replyLimit(writing int64) int {
	return int(min(max((replyBudget-writing)/16, smallestReply), largestReply))
}

func (r *fetchReply) refuseAll(err error) {
	for i, part := range r.plan.parts {
		r.items[i] = fetchItem{part: part, err: err, leader: currentLeader{-1, -1}}
	}
}

// wait looks at the partitions until the answer is worth sending.
func (r *fetchReply) wait(ctx context.Context, maxWait time.Duration) {
	began := time.Now()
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
			timer = time.NewTimer(maxWait)
			defer timer.Stop()
			r.tracked.Poll(timer)
			r.emitReaders()
		}
		if !r.waitForMove(ctx, timer) {
			return
		}
		waits = r.checkItems(ctx, began, maxWait)
	}
}

// checkItems looks at all partitions once. It reports whether the fetch may wait.
func (r *fetchReply) checkItems(ctx context.Context, began time.Time, maxWait time.Duration) (waits bool) {
	set := r.b.topics.load()
	r.moved = r.moved[:0]
	waits = maxWait > 0
	for i, part := range r.plan.parts {
		item := &r.items[i]
		was := item.partition != nil
		*item = fetchItem{part: part, missing: item.missing, held: item.held, leader: currentLeader{-1, -1}}
		if item.err = item.missing; item.err != nil {
			continue
		}
		item.topic, item.partition, item.err = part.findReplica(set, r.version >= 13)
		if item.err != nil {
			if was || item.topic != nil {
				waits = false // it went meanwhile, or another broker has it
			}
			continue // a topic that was not there from the start ends no wait, as in Kafka
		}
		if waits {
			awaitLeader(ctx, item.partition, min(maxWait, awaitLeaderTime)-time.Since(began))
			r.moved = append(r.moved, item.partition.Moved())
		}
		r.checkItem(ctx, item)
		waits = waits && item.isValid()
		r.atFollower = r.atFollower || item.atFollower
	}
	return waits
}

// checkPermissions notes which topics the client may not read.
func (r *fetchReply) checkPermissions(p *clientPermissions) {
	if p == nil {
		return
	}
	for i, part := range r.plan.parts {
		if err := p.requireTopic(acl.Read, part.key.name, part.key.id, r.version >= 13); !errors.Is(err, kerr.UnknownTopicID) {
			r.items[i].missing = err
		}
	}
}

// findReplica is resolve for a fetch. One by topic id remembers the topic's name, and is told
// what has become of that, as in Kafka.
//
// Errors: those of resolve; INCONSISTENT_TOPIC_ID when the topic was made again.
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

// findLeaders finds who leads the partitions that are not on this node. For a consumer that may have been redirected, it also
// asks for those whose replica here knows no leader.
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
	if len(lost) > 0 {
		r.b.askForLeaders(ctx, lost)
	}
	if len(away) > 0 {
		r.b.findLeaders(ctx, away)
	}
}

// hasMinBytes says whether MinBytes can be answered.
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
		return false // not even with all that the reader could not see then
	}
	if r.largeFirstBatch() > 0 {
		return true // it is not read twice
	}
	if r.minBytes > largestReply {
		defer budget.From(ctx).Release() // the request may go on waiting
	}
	if r.b.reserveRecords(ctx, r.minBytes) != nil {
		return true // there is no memory for so much
	}
	r.sizes = r.visibleSize()
	r.measured = r.countBytes()
	return r.measured >= r.minBytes
}

// visibleSize is how many bytes the logs have that this reader may see, or somewhat less.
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

// countBytes reads what would be answered and counts it, up to MinBytes.
func (r *fetchReply) countBytes() int {
	scratch := r.b.buffers.take(r.minBytes)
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
	r.b.buffers.put(scratch)
	return total
}

// read appends an item's records to dst, and lists their aborted transactions in r.aborted. What goes wrong
// becomes the item's error.
func (r *fetchReply) read(dst []byte, item *fetchItem, left int, first bool) []byte {
	asked := &item.part.asked
	most := min(int(max(asked.PartitionMaxBytes, 0)), left)
	r.aborted = r.aborted[:0]
	if most == 0 && !first {
		return dst
	}
	var read []byte
	var err error
	if r.committed {
		read, r.aborted, err = item.view.ReadCommitted(dst, r.aborted, asked.FetchOffset, item.limit, most, first)
	} else {
		read, err = item.view.Read(dst, asked.FetchOffset, item.limit, most, first)
	}
	if err != nil {
		item.err = r.b.readError(item, err)
		return dst
	}
	item.takeOffsets() // the read may have moved the view
	return read
}
