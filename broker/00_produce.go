package broker

import (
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
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// adminClientID is the only client id that may write to internal topics. Source: AdminUtils of Kafka.
const adminClientID = "__admin_client"

// A producePartition is one partition's part of a Produce request.
type producePartition struct {
	name      string
	id        cluster.UUID // v13+
	topic     *topic
	partition *replication.Partition
	number    int32
	batch     record.Batch
	verified  verification
	behind    server.Failure // the failed batch that this one follows on its connection, if any
	err       error
	fromLog   bool // in Kafka, the partition's log would return err
	done      replication.Appended
	leader    currentLeader // set if the error response must name the leader
	event     *event.Event  // points into the reply's events; nil if the partition has no event
}

// A produceReply holds a Produce request and the outcome for each of its partitions, in request order.
type produceReply struct {
	b      *core
	req    *kmsg.ProduceRequest
	conn   *protocol.Conn
	all    []producePartition
	events []event.Event // one for each batch that is appended, if events are recorded

	throttle time.Duration // how long the client is throttled
}

// produceReplies pools replies after they are encoded, to reuse the capacity of their slices.
var produceReplies = sync.Pool{New: func() any { return new(produceReply) }}

// newProduceReply returns a pooled reply with one entry for each partition of req.
func (b *core) newProduceReply(req *kmsg.ProduceRequest) *produceReply {
	r := produceReplies.Get().(*produceReply)
	r.b, r.req = b, req
	count := 0
	for i := range req.Topics {
		count += len(req.Topics[i].Partitions)
	}
	r.all = slices.Grow(r.all, count)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			r.all = append(r.all, producePartition{name: t.Topic, id: t.TopicID, number: t.Partitions[j].Partition, batch: t.Partitions[j].Records})
		}
	}
	return r
}

// release returns the reply to its pool, unless it has grown too large. The caller must not use it afterwards.
func (r *produceReply) release() {
	if cap(r.all) > maxPooledPartitions {
		return
	}
	clear(r.all)
	clear(r.events)
	*r = produceReply{all: r.all[:0], events: r.events[:0]}
	produceReplies.Put(r)
}

// resetProduceRequest resets r for reuse and keeps the capacity of its topic list.
func resetProduceRequest(r *kmsg.ProduceRequest) {
	clear(r.Topics)
	*r = kmsg.ProduceRequest{Topics: r.Topics[:0]}
}

// Produce: v3-13
//
// produce validates the request's record batches, appends them to their partitions, and returns each partition's offset or error.
//
//   - Each partition takes one batch of magic 2, which is stored as sent unless the topic's settings require a rewrite.
//   - With acks=1 the broker responds once the leader has stored the batch, with acks=all once the batch is committed.
//   - If a partition is named twice, only its last batch counts, as in Kafka.
//   - A batch that is in flight behind one with a retriable error can get the same error; see produce_order.go.
//   - With acks=0 there is no response; an error closes the connection.
//
// Versions: v3 transactional id; v7 zstd; v8 record errors (KIP-467); v9 flexible; v10 current leader (KIP-951); v11 TRANSACTION_ABORTABLE, v12 implicit adds (KIP-890); v13 topic ids (KIP-516).
func (b *core) produce(ctx context.Context, req *kmsg.ProduceRequest) (protocol.Reply, error) {
	// The stages, and the fields of producePartition that each one sets. A batch that has an error is not appended.
	//
	//	newProduceReply     name, id, number, batch
	//	authorizeProduce    err
	//	checkProduce        topic, partition, batch (if it is rewritten), err, fromLog
	//	verifyProduce       verified, err
	//	prepareEvents       event
	//	markBehindFailures  behind
	//	append              done, err, fromLog, verified (if it verifies again); it calls checkOrder before each attempt
	//	recordFailures      none; it notes the outcomes for the next requests of the connection
	//	emitRefused         none; it emits an event for each error
	//	findLeaders         leader
	if req.Version < 3 {
		return nil, fmt.Errorf("version %d of Produce is not supported, because it has the old message format: %w", req.Version, protocol.ErrClose) // advertised for librdkafka (KAFKA-18659)
	}
	if mayRepeat(req.Topics) {
		req.Topics = lastOfEach(req.Topics, func(t *kmsg.ProduceRequestTopic) (topicKey, *[]kmsg.ProduceRequestTopicPartition) {
			return topicKey{t.Topic, t.TopicID}, &t.Partitions
		}, func(p *kmsg.ProduceRequestTopicPartition) int32 { return p.Partition })
	}
	r := b.newProduceReply(req)
	set, permissions := b.topics.load(), b.permissionsOf(ctx)
	authorizeProduce(permissions, set, req, r.all)
	for i := range r.all {
		if r.all[i].err == nil {
			b.checkProduce(ctx, set, req, &r.all[i])
		}
	}
	b.verifyProduce(ctx, req, r.all)
	r.prepareEvents(ctx)
	failures := server.FailedBatchesOf(ctx)
	markBehindFailures(failures, r.all)
	b.append(ctx, req, r.all)
	recordFailures(failures, r.all)
	r.emitRefused(ctx)
	request := protocol.RequestFrom(ctx)
	if request.Conn != nil && request.Conn.Throttle != nil {
		r.throttle = request.Conn.Throttle(request, 0)
	}
	if req.Acks != 0 {
		r.conn = request.Conn
		r.findLeaders(ctx)
		return r, nil
	}
	defer r.release()
	if request.Conn != nil {
		request.Conn.Abandoned.Store(false) // no response is due
	}
	failed := false
	for i := range r.all {
		if err := r.all[i].err; err != nil {
			b.logUnexpected("produce failed", err)
			failed = true
		}
	}
	if failed {
		return nil, fmt.Errorf("produce with acks=0 failed: %w", protocol.ErrClose)
	}
	return nil, nil
}

// mayRepeat reports whether a request might name a partition twice. False positives are possible. The check lets
// ordinary requests avoid the map that lastOfEach allocates.
func mayRepeat(topics []kmsg.ProduceRequestTopic) bool {
	const fewTopics, lowPartitions = 64, 1 << 12
	if len(topics) > fewTopics {
		return true
	}
	for i := range topics {
		for j := range i {
			if topics[i].TopicID == topics[j].TopicID && topics[i].Topic == topics[j].Topic {
				return true
			}
		}
		var seen [lowPartitions / 64]uint64
		for j := range topics[i].Partitions {
			n := uint32(topics[i].Partitions[j].Partition) % lowPartitions
			if seen[n/64]&(1<<(n%64)) != 0 {
				return true
			}
			seen[n/64] |= 1 << (n % 64)
		}
	}
	return false
}

// checkProduce resolves the partition of p, validates its batch, and rewrites the batch if the topic's settings require
// it. It stores any error in p.err.
func (b *core) checkProduce(ctx context.Context, set *topicSet, req *kmsg.ProduceRequest, p *producePartition) {
	p.topic, p.partition, p.err = set.resolve(p.name, p.id, req.Version >= 13, p.number)
	if known := p.topic != nil; known && (req.Acks < -1 || req.Acks > 1) {
		p.err = fmt.Errorf("acks must be 0, 1 or -1 (all), not %d: %w", req.Acks, kerr.InvalidRequiredAcks)
	}
	if p.err != nil {
		return
	}
	if p.topic.Internal && protocol.RequestFrom(ctx).ClientName() != adminClientID {
		p.err = fmt.Errorf("clients cannot write to the internal topic %s: %w", p.topic.Name, kerr.InvalidTopicException)
		return
	}
	now := time.Now().UnixMilli()
	limits := p.topic.settings.RecordLimits(now)
	limits.NoZstd, limits.MaxRecord = req.Version < 7, int(b.settings().MaxDecompressedRecord)
	if b.decompressing.acquire(p.batch) {
		defer b.decompressing.release()
	}
	limits.Budget, limits.Decompressed = b.decompressing.memory, b.decompressing.largest
	batch, info, err := record.Validate(p.batch, limits)
	if err != nil {
		b.warnOfLargeBatch(p.topic.Name, p.batch, limits, err)
		var invalid *record.Invalid
		p.err = err
		p.fromLog = !errors.As(err, &invalid) || !invalid.Framing
		return
	}
	target := p.topic.settings.RecordTarget(now + set.image.Ahead().Milliseconds())
	target.Budget = b.decompressing.memory
	if batch, p.err = record.Rewrite(batch, info, target); p.err != nil {
		p.fromLog = true
		return
	}
	p.batch = batch
}

var errNoTransactionalID = fmt.Errorf("the request has transactional records, but no transactional id: %w", kerr.TransactionalIDAuthorizationFailed)

// verifyProduce verifies the transactional batches with their transaction coordinator (KIP-890), and sets the err of
// each and its verification, which the append checks. If there is a transactional batch but no
// transactional id, all partitions of the request fail.
func (b *core) verifyProduce(ctx context.Context, req *kmsg.ProduceRequest, all []producePartition) {
	var batches []txnBatch
	var which []int
	for i := range all {
		p := &all[i]
		if p.err != nil && !p.mayBeSplit(req.Version) || !isTransactional(*p) {
			continue
		}
		if req.TransactionID == nil {
			for j := range all {
				all[j].err = errNoTransactionalID
			}
			return
		}
		if p.batch.ProducerID() < 0 {
			continue // without a producer id, it belongs to no transaction
		}
		which = append(which, i)
		batches = append(batches, p.txnBatch(req))
	}
	if len(batches) == 0 {
		return
	}
	for i, err := range b.verifyTxns(ctx, batches) {
		p := &all[which[i]]
		p.err, p.verified = cmp.Or(p.err, err), batches[i].verification
	}
}

// mayBeSplit reports whether p's batch is too large, in a request of TV1. Java's client then sends it again in parts. So it is
// verified nevertheless, as in Kafka, and its guard keeps a later batch from opening the transaction.
func (p *producePartition) mayBeSplit(version int16) bool {
	return version < 12 && errors.Is(p.err, kerr.MessageTooLarge)
}

// append appends the batches that have no error yet, concurrently, and waits for as many replicas as req.Acks requires.
// A single partition is handled in the connection's own goroutine.
func (b *core) append(ctx context.Context, req *kmsg.ProduceRequest, all []producePartition) {
	var deadline time.Time
	if req.Acks == -1 {
		deadline = time.Now().Add(time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond)
	}
	var others *server.Tasks
	last := -1
	for i := range all {
		if all[i].err != nil {
			continue
		}
		if last >= 0 {
			if others == nil {
				others = new(server.Tasks)
				defer others.Wait()
			}
			b.startAppendOne(ctx, others, req, deadline, &all[last])
		}
		last = i
	}
	if last >= 0 {
		b.appendOne(ctx, req, deadline, &all[last])
	}
}

// startAppendOne appends the batch of p in a new goroutine that others tracks. It is separate from append so that a
// request for one partition does not allocate the closure.
func (b *core) startAppendOne(
	ctx context.Context, others *server.Tasks, req *kmsg.ProduceRequest, deadline time.Time, p *producePartition,
) {
	others.Start(func() { b.appendOne(ctx, req, deadline, p) })
}

// maxVerifyAttempts is the maximum number of attempts to append a batch. If its transaction ends between its verification and the
// append, the batch is verified again before each retry.
const maxVerifyAttempts = 3

// appendOne appends the batch of p to its partition and stores the outcome in p. A non-zero deadline limits only the
// wait for other replicas, as in Kafka.
func (b *core) appendOne(ctx context.Context, req *kmsg.ProduceRequest, deadline time.Time, p *producePartition) {
	since := server.BeginWait(ctx)
	defer server.EndWait(ctx, since)
	for attempt := 1; ; attempt++ {
		b.appendAcrossTerms(ctx, req, deadline, p)
		if p.err == nil || attempt == maxVerifyAttempts {
			break
		}
		if mayVerify := p.isTV2(req.Version) || p.verified.wasSkipped(); !mayVerify || !errors.Is(p.err, replication.ErrGuardGone) {
			break
		}
		if p.err = b.verifyAgain(ctx, req, p); p.err != nil {
			return
		}
	}
	_, isBehind := errors.AsType[behindError](p.err)
	p.fromLog = !isBehind
	switch {
	case p.err == nil:
		p.topic.counters.produced(p.batch)
	case p.isOutOfOrderByOutage():
		p.err = behindError{p.behind}
	case errors.Is(p.err, replication.ErrGuardGone) && p.partition.Leadership() != p.verified.leadership:
		p.err = fmt.Errorf("the leader changed while the transaction was verified: %w", kerr.NotLeaderForPartition)
	case errors.Is(p.err, replication.ErrGuardGone) && req.Version == 11:
		p.err = fmt.Errorf("the transaction has already ended: %w", kerr.TransactionAbortable)
	case errors.Is(p.err, context.Canceled) && errors.Is(p.err, kerr.RequestTimedOut) && b.isClosing():
		p.err = fmt.Errorf("the broker was stopping: %w", kerr.RequestTimedOut)
	}
}

// newAppend returns the append of p's batch, or an error if the batch would overtake a failed one.
func (p *producePartition) newAppend(ctx context.Context, req *kmsg.ProduceRequest, deadline time.Time) (replication.Append, error) {
	isTV2 := p.isTV2(req.Version)
	leaderEpoch, err := p.checkOrder(isTV2)
	if err != nil {
		return replication.Append{}, err
	}
	return replication.Append{
		Batch: p.batch, Acks: req.Acks, Guard: p.verified.guard, TV2: isTV2, MinInSync: p.topic.minInSync(p.number),
		Epoch: leaderEpoch, Deadline: deadline, Event: p.event, Lease: protocol.LeaseFrom(ctx),
	}, nil
}

// isTV2 reports whether p's batch belongs to a transaction of TV2, given the version of its request.
func (p *producePartition) isTV2(version int16) bool {
	return p.batch.IsTransactional() && version >= 12
}

// verifyAgain repeats the transaction verification for a batch whose append lacked a valid guard, and stores
// the result in p.verified.
func (b *core) verifyAgain(ctx context.Context, req *kmsg.ProduceRequest, p *producePartition) error {
	again := []txnBatch{p.txnBatch(req)}
	err := b.verifyTxns(ctx, again)[0]
	p.verified = again[0].verification
	return err
}

// txnBatch returns the transactional id, producer, first sequence and partition of p's batch, for verification with the
// transaction coordinator.
func (p *producePartition) txnBatch(req *kmsg.ProduceRequest) txnBatch {
	return txnBatch{
		transactionalID: *req.TransactionID, producerID: p.batch.ProducerID(), producerEpoch: p.batch.ProducerEpoch(), firstSequence: p.batch.BaseSequence(),
		topic: p.topic, partition: p.number, version: req.Version,
	}
}

// findLeaders looks up the current leader of each partition that failed with a leadership error, so that the response
// can name it (KIP-951).
func (r *produceReply) findLeaders(ctx context.Context) {
	var away []wantedLeader
	for i := range r.all {
		p := &r.all[i]
		switch {
		case r.req.Version < leaderHintProduce || !isLeaderError(p.err):
		case p.partition != nil:
			p.leader = localLeader(p.partition.Leadership())
		default:
			away = append(away, wantedLeader{p.topic, p.number, &p.leader})
		}
	}
	if len(away) > 0 {
		r.b.findLeaders(ctx, away)
	}
}

// authorizeProduce sets an authorization error on each partition that the client may not write to. It runs before all other
// checks, because Kafka does not reveal whether a topic exists to clients that may not write to it.
func authorizeProduce(p *access.Permissions, set *topicSet, req *kmsg.ProduceRequest, all []producePartition) {
	if p == nil {
		return
	}
	var whole error
	if slices.ContainsFunc(all, isTransactional) {
		if id := req.TransactionID; id == nil {
			whole = errNoTransactionalID
		} else if !p.May(acl.Write, acl.TransactionalID, *id) {
			whole = p.Missing(acl.Write, acl.TransactionalID, *id)
		}
	}
	for i := range all {
		one := &all[i]
		name, known := one.name, true
		if req.Version >= 13 {
			var t *topic
			if t, known = set.ids[one.id]; known {
				name = t.Name
			}
		}
		switch {
		case whole != nil:
			one.err = whole
		case known && !p.May(acl.Write, acl.Topic, name):
			one.err = p.Missing(acl.Write, acl.Topic, name)
		}
	}
}

func isTransactional(p producePartition) bool {
	header, err := record.Peek(p.batch)
	return err == nil && header.IsTransactional()
}
