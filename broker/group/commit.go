package group

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
)

// A commit is the valid part of an OffsetCommit or TxnOffsetCommit request: the offsets to write, and pointers to their
// error codes in the response.
type commit struct {
	partitions []partition
	offsets    []committed
	codes      []*int16 // error codes in the response, for all partitions that exist
	stored     func()   // reports that the offsets are stored, also if the request has timed out before
}

// add validates the offset o for partition index of a topic with count partitions. It adds a valid offset to the
// commit, and otherwise sets *code. As in Kafka, a rejection of the whole commit overrides the error for metadata that
// is too long. Any offset may be committed, even a negative one: kafkajs commits -1 or -2 to restart at the end or the
// start.
//
// Errors, stored in code: OffsetMetadataTooLarge, UnknownTopicOrPartition.
func (b *commit) add(config *Config, topic string, id [16]byte, count, index int32, o committed, metadata *string, code *int16) {
	if metadata != nil {
		o.metadata = *metadata
	}
	if index < 0 || index >= count {
		*code = kerr.UnknownTopicOrPartition.Code
		return
	}
	b.codes = append(b.codes, code)
	if tooLong(o.metadata, config.OffsetMetadataMaxSize) {
		*code = kerr.OffsetMetadataTooLarge.Code
		return
	}
	o.topicID = id
	b.partitions = append(b.partitions, partition{topic, index})
	b.offsets = append(b.offsets, o)
}

// tooLong reports whether s is longer than limit UTF-16 code units, which is how Kafka counts, or has more bytes than
// the int16 length of the stored format allows.
func tooLong(s string, limit int) bool {
	return len(s) > math.MaxInt16 || len(s) > limit && len(utf16.Encode([]rune(s))) > limit
}

// ofMember returns the committing member and the commit's partitions in the form that a KIP-848 consumer group validates.
func (b *commit) ofMember(memberID string, instance *string, epoch int32, version int16) consumer.Commit {
	c := consumer.Commit{MemberID: memberID, InstanceID: instance, Epoch: epoch, Version: version}
	for i, p := range b.partitions {
		c.Partitions = append(c.Partitions, consumer.Partition{Topic: b.offsets[i].topicID, Index: p.index})
	}
	return c
}

// refuse sets err as the response's error code for every partition that exists.
func (b *commit) refuse(err *kerr.Error) {
	for _, code := range b.codes {
		*code = err.Code
	}
}

// encode returns the offset records to append for the commit, with the coordinator's time now as their commit time.
func (b *commit) encode(group string, now time.Time) (w shard.Write, err error) {
	w.Records, w.Limited = make([]record.Record, len(b.offsets)), true
	w.CommittedLate = b.stored
	for i, o := range b.offsets {
		o.commitMs = now.UnixMilli()
		if w.Records[i], err = offsetRecord(group, b.partitions[i], o, now); err != nil {
			return shard.Write{}, err
		}
	}
	return w, nil
}

// OffsetCommit stores offsets for a member in its generation or, with generation -1, for a standalone consumer in an
// empty group. It counts as a heartbeat. It returns once the offsets are committed, or with CoordinatorNotAvailable after
// OffsetCommitTimeout. They may then still take effect, but before those of any later call.
//
// Errors, per partition: UnknownTopicID, UnknownTopicOrPartition,
// OffsetMetadataTooLarge, UnknownServerError if the offsets exceed max.message.bytes,
// IllegalGeneration, UnknownMemberID, FencedInstanceID, RebalanceInProgress,
// GroupIDNotFound (v9+), StaleMemberEpoch for a member of the new protocol, and those
// of the shard.
func (c *Coordinator) OffsetCommit(ctx context.Context, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) error {
	b := c.readCommit(req, resp)
	if len(b.codes) == 0 {
		return nil
	}
	b.stored = c.commitEmitter(ctx, b, req.Group, req.MemberID, req.Generation, nil)
	err := c.update(ctx, req.Group, func(v *view, now time.Time) (shard.Write, error) {
		if g := v.consumers[req.Group]; g != nil {
			if err := g.CheckCommit(b.ofMember(req.MemberID, req.InstanceID, req.Generation, req.Version)); err != nil {
				return shard.Write{}, err
			}
			return b.encode(req.Group, now)
		}
		g := v.groups[req.Group]
		if g == nil {
			if err := unknownGroup(req.Generation, req.Version >= 9); err != nil {
				return shard.Write{}, c.afterReset(err)
			}
			return b.encode(req.Group, now)
		}
		if err := g.checkCommit(req.MemberID, req.InstanceID, req.Generation, false); err != nil {
			return shard.Write{}, g.refusal(err, req.MemberID, req.Generation)
		}
		if m := g.members[req.MemberID]; m != nil && (g.state == Stable || g.state == PreparingRebalance) {
			transition{group: g, config: &c.config, now: now}.renewSession(m)
		}
		return b.encode(req.Group, now)
	})
	if err != nil {
		c.emitRefusal(ctx, req.Group, req.MemberID, req.Generation, nil, err)
		b.refuse(c.clientError(err))
		return nil
	}
	b.stored()
	return nil
}

// unknownGroup returns the error for a commit to a group that does not exist, or nil for a standalone commit (negative
// generation), which creates the group. hasNotFound is false for older request versions, which lack GROUP_ID_NOT_FOUND.
func unknownGroup(generation int32, hasNotFound bool) error {
	switch {
	case generation < 0:
		return nil
	case hasNotFound:
		return kerr.GroupIDNotFound
	default:
		return kerr.IllegalGeneration
	}
}

// readCommit validates the topics and partitions of a request, adds an entry for each to resp, and returns the offsets
// that can be stored.
func (c *Coordinator) readCommit(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) *commit {
	expireMs := int64(-1)
	if req.RetentionTimeMillis >= 0 && req.Version <= 4 {
		expireMs = c.now().UnixMilli() + req.RetentionTimeMillis
	}
	b := &commit{}
	resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))
	for i, requested := range req.Topics {
		topic := &resp.Topics[i]
		topic.Default()
		topic.Topic, topic.TopicID = requested.Topic, requested.TopicID
		name, id, count, unknown := c.topic(requested.Topic, requested.TopicID, req.Version >= 10)
		topic.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(requested.Partitions))
		for j, p := range requested.Partitions {
			result := &topic.Partitions[j]
			result.Default()
			result.Partition = p.Partition
			if unknown != nil {
				result.ErrorCode = unknown.Code
				continue
			}
			o := committed{offset: p.Offset, leaderEpoch: p.LeaderEpoch, expireMs: expireMs}
			b.add(&c.config, name, id, count, p.Partition, o, p.Metadata, &result.ErrorCode)
		}
	}
	return b
}

// topic looks up a topic by id if byID is set, otherwise by name. It returns the topic's name, id and number of partitions.
//
// Errors: UnknownTopicID, UnknownTopicOrPartition.
func (c *Coordinator) topic(name string, id [16]byte, byID bool) (string, [16]byte, int32, *kerr.Error) {
	if byID {
		name, count, ok := c.config.Topics.ByID(id)
		if !ok {
			return "", id, 0, kerr.UnknownTopicID
		}
		return name, id, count, nil
	}
	id, count, ok := c.config.Topics.ByName(name)
	if !ok {
		return name, id, 0, kerr.UnknownTopicOrPartition
	}
	return name, id, count, nil
}

// update calls decide with the locked state of the group's partition of __consumer_offsets, and appends the records
// that it returns there. It waits at most OffsetCommitTimeout, for other writers of the same group and for the commit together.
func (c *Coordinator) update(ctx context.Context, group string, decide func(v *view, now time.Time) (shard.Write, error)) error {
	s, err := c.partitionOf(group)
	if err != nil {
		return err
	}
	ctx, cancel := limitWait(ctx, c.config.OffsetCommitTimeout)
	defer cancel()
	_, err = s.shard.Update(ctx, group, func(v *view, _ int32) (shard.Write, error) { return decide(v, v.now()) })
	return err
}

// TxnOffsetCommit stores offsets as part of a producer's transaction: they are not visible until its commit marker.
// From version 3 on, the request may carry the member and generation, which fences zombies (KIP-447).
//
// Errors, per partition: UnknownTopicID, UnknownTopicOrPartition, OffsetMetadataTooLarge, InvalidGroupID,
// IllegalGeneration, GroupIDNotFound and StaleMemberEpoch (v6+), UnknownMemberID, FencedInstanceID, those of
// Config.Verify, InvalidProducerEpoch and those of the shard.
func (c *Coordinator) TxnOffsetCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) error {
	b := c.readTxnCommit(req, resp)
	if len(b.codes) == 0 {
		return nil
	}
	b.stored = c.commitEmitter(ctx, b, req.Group, req.MemberID, req.Generation, req)
	if err := c.txnCommit(ctx, req, b); err != nil {
		c.emitRefusal(ctx, req.Group, req.MemberID, req.Generation, req, err)
		refused := c.clientError(err)
		if req.Version < 2 && refused == kerr.CoordinatorLoadInProgress {
			refused = kerr.CoordinatorNotAvailable // old clients do not handle CoordinatorLoadInProgress
		}
		b.refuse(refused)
		return nil
	}
	b.stored()
	return nil
}

func (c *Coordinator) txnCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, b *commit) error {
	if req.Group == "" {
		return kerr.InvalidGroupID
	}
	if c.config.Verify == nil {
		return kerr.CoordinatorNotAvailable
	}
	s, err := c.partitionOf(req.Group)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		if err := s.shard.Answer(ctx, func(*view) {}); err != nil { // only a leader can issue a guard
			return err
		}
		epoch := s.shard.Epoch()
		err := c.verifiedCommit(ctx, req, b, s)
		switch {
		case !errors.Is(err, replication.ErrGuardGone):
			return err
		case epoch < 0 || s.shard.Epoch() != epoch:
			return fmt.Errorf("the coordinator changed while the transaction was verified: %w", kerr.NotCoordinator)
		case req.Version == 4:
			return fmt.Errorf("the transaction has already ended: %w", kerr.TransactionAbortable)
		case req.Version < 4 || attempt == maxVerifications:
			return err
		}
	}
}

// maxVerifications limits the attempts to verify a commit when a marker arrives between the transaction coordinator's
// response and the append.
const maxVerifications = 3

// verifiedCommit makes one attempt at a TxnOffsetCommit: it verifies the transaction with its coordinator, validates
// the member, and appends the offsets as a transactional batch.
func (c *Coordinator) verifiedCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, b *commit, s *servedPartition) error {
	guard, err := c.config.Verify(ctx, req, s.index, s.shard.Guard)
	if err != nil {
		return err
	}
	return c.update(ctx, req.Group, func(v *view, now time.Time) (shard.Write, error) {
		g := v.groups[req.Group]
		switch modern := v.consumers[req.Group]; {
		case modern != nil:
			of := b.ofMember(req.MemberID, req.InstanceID, req.Generation, req.Version)
			of.Transactional = true
			if err := modern.CheckCommit(of); err != nil {
				return shard.Write{}, err
			}
		case g == nil:
			if err := unknownGroup(req.Generation, req.Version >= 6); err != nil {
				return shard.Write{}, c.afterReset(err)
			}
		default:
			if err := g.checkCommit(req.MemberID, req.InstanceID, req.Generation, true); err != nil {
				return shard.Write{}, g.refusal(err, req.MemberID, req.Generation)
			}
		}
		w, err := b.encode(req.Group, now)
		w.Transactional = true
		w.TV2 = req.Version >= 5
		w.Guard = guard
		w.ProducerID, w.ProducerEpoch = req.ProducerID, req.ProducerEpoch
		return w, err
	})
}

func (c *Coordinator) readTxnCommit(req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) *commit {
	b := &commit{}
	resp.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(req.Topics))
	for i, requested := range req.Topics {
		topic := &resp.Topics[i]
		topic.Default()
		topic.Topic, topic.TopicID = requested.Topic, requested.TopicID
		name, id, count, unknown := c.topic(requested.Topic, requested.TopicID, req.Version >= 6)
		topic.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(requested.Partitions))
		for j, p := range requested.Partitions {
			result := &topic.Partitions[j]
			result.Default()
			result.Partition = p.Partition
			if unknown != nil {
				result.ErrorCode = unknown.Code
				continue
			}
			o := committed{offset: p.Offset, leaderEpoch: p.LeaderEpoch, expireMs: -1}
			b.add(&c.config, name, id, count, p.Partition, o, p.Metadata, &result.ErrorCode)
		}
	}
	return b
}
