package broker

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

const (
	// deadLetterVersion is the lowest share.version at which share groups write dead letters.
	deadLetterVersion = 2
	// largestPeerLetter limits a batch of dead letters in a cluster, because a call between brokers can have at most 8 MiB.
	largestPeerLetter = 8_000_000
	// deadLetterHead is the size of the topic id and the partition, which precede the batch in such a call.
	deadLetterHead = 16 + 4
)

// deadLetters writes to dead-letter topics. The broker itself is the writer, so no ACL or quota applies.
type deadLetters struct{ b *core }

var _ deadletter.Writer = deadLetters{}

// Target implements deadletter.Writer. It returns the dead-letter partition for s, a share group and the partition that
// it reads, and creates the topic if that is allowed. It returns a deadletter.Refusal if the settings forbid the write
// even in the controller's newest metadata.
func (d deadLetters) Target(ctx context.Context, s deadletter.Source) (deadletter.Target, error) {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	target, err := d.target(ctx, s)
	if deadletter.AsRefusal(err) == nil {
		return target, err
	}
	// This broker may not know a new topic or setting yet, so only the controller's metadata justifies dropping dead letters.
	if err := d.b.metadata.CatchUp(ctx); err != nil {
		return target, fmt.Errorf("the controller cannot confirm the settings of the topic: %w", err)
	}
	if err := d.b.topics.awaitNewestMetadata(ctx); err != nil {
		return target, err
	}
	return d.target(ctx, s)
}

// target returns the dead-letter partition for s, a share group and the partition that it reads, according to this
// broker's current metadata, and creates the topic if that is allowed. It returns a deadletter.Refusal if the settings
// forbid the write. Source: ShareGroupDLQStateManager.validateDlqTopic.
func (d deadLetters) target(ctx context.Context, s deadletter.Source) (deadletter.Target, error) {
	set := d.b.topics.load()
	g := d.b.settingsOfGroup(s.Group) // set can be older than what DescribeConfigs has shown
	name, prefix := g.DeadLetterTopic, set.settings.DeadLetterPrefix
	named := deadletter.Target{Topic: name}
	t, exists := set.names[name]
	switch {
	case name == "":
		return named, refuseLetters("the group no longer has a dead-letter topic")
	case !strings.HasPrefix(name, prefix):
		return named, refuseLetters("the name %s does not begin with %q (errors.deadletterqueue.topic.name.prefix)", name, prefix)
	case !exists && !set.settings.DeadLetterCreate:
		return named, refuseLetters("topic %s does not exist, and the broker is not set to create dead-letter topics", name)
	case !exists:
		if err := d.create(ctx, name); err != nil {
			return named, err
		}
		if t, exists = d.b.topics.load().names[name]; !exists {
			return named, fmt.Errorf("topic %s is being created", name)
		}
	}
	switch {
	case !t.settings.TakesDeadLetters:
		return named, refuseLetters("topic %s does not have errors.deadletterqueue.group.enable=true", name)
	case t.settings.Compacted() && !g.DeadLetterCopy:
		return named, refuseLetters("topic %s is compacted, and dead letters have no key without errors.deadletterqueue.copy.record.enable", name)
	}
	target := deadletter.Target{
		Topic: name, TopicID: t.ID, Partition: s.Partition % int32(len(t.partitions)),
		MaxBytes: int(t.settings.Log.MaxMessageBytes), Copy: g.DeadLetterCopy,
	}
	if d.b.plan.Joins {
		target.MaxBytes = min(target.MaxBytes, largestPeerLetter)
	}
	return target, nil
}

func refuseLetters(format string, args ...any) error {
	return &deadletter.Refusal{Reason: fmt.Sprintf(format, args...)}
}

// create creates a dead-letter topic with the default numbers of partitions and replicas.
func (d deadLetters) create(ctx context.Context, name string) error {
	err := d.b.createOnDemand(ctx, cluster.TopicSpec{
		Name: name, Partitions: -1, ReplicationFactor: -1,
		Configs: map[string]string{settings.DeadLetterEnable: "true", "message.timestamp.type": "CreateTime"},
	})
	switch {
	case errors.Is(err, kerr.InvalidTopicException), errors.Is(err, kerr.InvalidConfig):
		return refuseLetters("topic %s cannot be created: %v", name, err)
	case ignoreExists(err) != nil: // includes too few brokers, which may be temporary
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	return d.b.topics.awaitNewestMetadata(ctx)
}

// Append implements deadletter.Writer. It appends batch to the dead-letter partition t through its leader, waits for
// the commit, and returns the base offset. A batch that is too large or invalid yields a deadletter.Refusal.
func (d deadLetters) Append(ctx context.Context, s deadletter.Source, t deadletter.Target, batch record.Batch) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	records := batch.Count()
	offset, err := d.appendAtLeader(ctx, t, batch)
	d.b.metrics.deadLetterWrite(s.Group, records, err)
	tooLarge := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
	if tooLarge || errors.Is(err, kerr.InvalidRecord) {
		return -1, &deadletter.Refusal{Reason: fmt.Sprintf("topic %s refused the dead letter: %v", t.Topic, err), TooLarge: tooLarge}
	}
	return offset, err
}

// Lost implements deadletter.Writer. It counts, in the metrics of the source's group, records that were given up
// without a dead letter.
func (d deadLetters) Lost(s deadletter.Source, records int64) {
	d.b.metrics.deadLettersLost(s.Group, records)
}

// A deadLetterResponse is the response to peerDeadLetters.
type deadLetterResponse struct {
	Offset int64           `json:"offset"`
	Error  kafkaerr.Remote `json:"error"`
}

// appendAtLeader appends a batch of dead letters to the target partition, locally or on its leader as this broker knows
// it, and returns the base offset.
func (d deadLetters) appendAtLeader(ctx context.Context, target deadletter.Target, batch record.Batch) (int64, error) {
	t, _, err := d.b.topics.load().resolve("", target.TopicID, true, target.Partition)
	if t == nil {
		return -1, err
	}
	leader := d.b.leaderOf(ctx, t, target.Partition)
	if leader < 0 || leader == d.b.nodeID() {
		return d.appendLocal(ctx, target.TopicID, target.Partition, batch)
	}
	request := append(make([]byte, 0, 1+deadLetterHead+len(batch)), peerDeadLetters)
	request = binary.BigEndian.AppendUint32(append(request, target.TopicID[:]...), uint32(target.Partition))
	body, err := d.b.node.Call(ctx, leader, append(request, batch...))
	if err != nil {
		return -1, err
	}
	var response deadLetterResponse
	if err := json.Unmarshal(body, &response); err != nil {
		return -1, fmt.Errorf("response of node %d: %w", leader, err)
	}
	return response.Offset, response.Error.Err(leader)
}

// serve handles a peerDeadLetters call: it appends the batch of dead letters in body and returns an encoded deadLetterResponse.
func (d deadLetters) serve(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) < deadLetterHead {
		return nil, fmt.Errorf("a request with dead letters has only %d bytes", len(body))
	}
	batch := slices.Clone(body[deadLetterHead:]) // the log may need it after this call has timed out
	offset, err := d.appendLocal(ctx, cluster.UUID(body[:16]), int32(binary.BigEndian.Uint32(body[16:])), batch)
	return json.Marshal(deadLetterResponse{offset, kafkaerr.ToRemote(err)})
}

// appendLocal validates a batch of dead letters, appends it to the local replica of the partition, waits for its
// commit, and returns its base offset.
func (d deadLetters) appendLocal(ctx context.Context, id cluster.UUID, partition int32, batch record.Batch) (int64, error) {
	set := d.b.topics.load()
	t, p, err := set.resolve("", id, true, partition)
	if err != nil {
		return -1, err
	}
	if !t.settings.TakesDeadLetters { // the sender's next attempt finds out whose metadata is stale
		return -1, fmt.Errorf("topic %s is no dead-letter topic: %w", t.Name, kerr.InvalidTopicException)
	}
	now := time.Now().UnixMilli()
	limits := t.settings.RecordLimits(now)
	limits.TimestampBefore, limits.TimestampAfter = 0, 0 // a broker has set the timestamps
	batch, info, err := record.Validate(batch, limits)
	if err == nil {
		batch, err = record.Rewrite(batch, info, t.settings.RecordTarget(now+set.image.Ahead().Milliseconds()))
	}
	if err != nil {
		return -1, err
	}
	awaitLeader(ctx, p, peerWaitTime)
	a := replication.Append{Batch: batch, Acks: -1, MinInSync: t.minInSync(partition), Deadline: time.Now().Add(peerWaitTime)}
	if d.b.events.On() {
		a.Event = new(event.Of(event.Append))
	}
	done, err := p.Append(ctx, a)
	if err != nil {
		return -1, err
	}
	t.counters.produced(batch)
	return done.BaseOffset, nil
}

// resumeDeadLetters asks the leaders of the share partitions in keys to write the dead letters that are still pending
// in their stored states, and deletes the states of deleted topics. The share coordinator calls it again while any are
// missing.
func (b *core) resumeDeadLetters(ctx context.Context, keys []delivery.Key) {
	byLeader := map[int32][]delivery.Key{}
	for _, key := range keys {
		if _, dead := b.image().Dead(key.Topic); dead {
			if err := (shareStore{b}).Delete(ctx, key); err != nil {
				b.logger.Debug("the state of a deleted topic could not be deleted", "group", key.Group, "error", err)
			}
		} else if t, _, _ := b.topics.load().resolve("", key.Topic, true, key.Partition); t != nil {
			leader := b.leaderOf(ctx, t, key.Partition)
			byLeader[leader] = append(byLeader[leader], key)
		}
	}
	b.resumeLocal(byLeader[b.nodeID()])
	maps.DeleteFunc(byLeader, func(node int32, _ []delivery.Key) bool { return node < 0 || node == b.nodeID() })
	b.askNodes(ctx, maps.Keys(byLeader), "dead letters", func(ctx context.Context, node int32) (struct{}, error) {
		return b.askPeer[struct{}](ctx, node, peerResumeLetters, byLeader[node])
	})
}

// resumeLocal resumes writing the pending dead letters for those keys whose partitions this broker leads. The empty
// result serves as the response to a peer call.
func (b *core) resumeLocal(keys []delivery.Key) struct{} {
	set := b.topics.load()
	for _, key := range keys {
		_, p, err := set.resolve("", key.Topic, true, key.Partition)
		if err == nil {
			_, err = b.shareLeader(p)
		}
		if err == nil {
			b.shares.Resume(key, p)
		}
	}
	return struct{}{}
}

// reportDroppedLetters reports the loss of the dead letters for the records in dropped, whose share group state the
// request r has deleted or replaced before they were written.
func (b *core) reportDroppedLetters(r sharestore.Request, dropped []delivery.Batch) {
	name, reason := cluster.UUID(r.Key.Topic).String(), "the offsets of the group were reset"
	if r.Kind == sharestore.Delete {
		reason = "the group or its offsets were deleted"
	}
	image := b.image()
	if t, ok := image.TopicByID(r.Key.Topic); ok {
		name = t.Name
	} else if dead, ok := image.Dead(r.Key.Topic); ok {
		name, reason = dead.Name, "the topic was deleted"
	}
	b.shares.ReportDropped(r.Key, name, dropped, reason+" before the write was confirmed")
}
