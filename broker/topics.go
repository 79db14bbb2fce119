package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A topic is an immutable snapshot of one topic as this node serves it. A change creates a new topic value.
type topic struct {
	*cluster.Topic
	settings settings.Topic
	// partitions has an entry for each partition, which is nil if this node has no replica or could not open it.
	partitions []*replication.Partition
	counters   topicCounters
	begin      *topicStart // shared with later snapshots; nil if the topic existed at startup

	schemasExpire bool // the topic is _schemas, and its settings would delete records; see keepSchemas
}

// firstLeaders is how long a new topic may take to elect its first leaders. Until it has them, or this time has passed,
// listings of all topics omit it: Kafka's topics have leaders from the start, and kafkajs rejects a listing in which
// one has none.
const firstLeaders = 10 * time.Second

// A topicStart tracks the initial phase of a new topic, which is over once all its partitions have had leaders. From
// then on the topic is always listed, even if a partition loses its leader, because consumers treat a topic that
// disappears as deleted.
type topicStart struct {
	since time.Time
	over  atomic.Bool
}

// listed reports whether listings of all topics include this new topic, which they do once all its partitions have had
// leaders or the duration firstLeaders has passed. led is whether they all have leaders now. Once listed has returned
// true, it always does.
func (b *topicStart) listed(led bool) bool {
	if b == nil || b.over.Load() {
		return true
	}
	if !led && time.Since(b.since) < firstLeaders {
		return false
	}
	b.over.Store(true)
	return true
}

// minInSync returns the topic's min.insync.replicas, capped at the partition's number of replicas.
func (t *topic) minInSync(partition int32) int16 {
	return min(t.settings.MinInSyncReplicas, int16(len(t.Partitions[partition].Replicas)))
}

// has reports whether the topic has a partition with this number, which may be any value from a client.
func (t *topic) has(partition int32) bool {
	return partition >= 0 && int(partition) < len(t.partitions)
}

// A topicSet is an immutable snapshot of the topics and settings at one offset of the metadata. Requests are resolved against it.
type topicSet struct {
	image    *cluster.Image
	settings *settings.Broker
	names    map[string]*topic
	ids      map[cluster.UUID]*topic
	changed  []*topic // the topics that the previous set does not share; all others are fully open
}

// topics opens and closes partitions to match the metadata.
//
// One goroutine (run) applies the metadata and is the only writer of set; requests load it. changed is closed and
// replaced with each new set.
type topics struct {
	b       *core
	set     atomic.Pointer[topicSet]
	changed atomic.Pointer[chan struct{}]
	started bool        // the first image has been applied
	disk    diskAge     // set with the first image
	soon    atomic.Bool // a partition failed to open with an error that is retried after reopenAfter

	twoReplicas twoReplicaWarnings // used only by reconcile
}

func newTopics(b *core, s *settings.Broker) *topics {
	t := &topics{b: b}
	t.set.Store(&topicSet{image: &cluster.Image{}, settings: s, names: map[string]*topic{}, ids: map[cluster.UUID]*topic{}})
	next := make(chan struct{})
	t.changed.Store(&next)
	return t
}

func (t *topics) load() *topicSet { return t.set.Load() }

// The delays before a partition that could not be opened is retried. A log that is damaged, or too new, waits longer:
// it is rarely repaired meanwhile, so reading it again is wasted work.
const (
	reopenAfter        = 10 * time.Second
	reopenDamagedAfter = time.Minute
)

// run applies each change of the metadata to the topic set, and retries partitions that failed to open, until ctx is done.
func (t *topics) run(ctx context.Context) {
	for {
		changed := t.b.metadata.Changed()
		t.b.member.FollowBrokers(t.b.metadata.Image())
		t.reconcile(ctx, t.b.metadata.Image())
		var again <-chan time.Time
		if !t.load().isFullyOpen() {
			again = time.After(t.reopenPause())
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

func (t *topics) reopenPause() time.Duration {
	if t.soon.Load() {
		return reopenAfter
	}
	return reopenDamagedAfter
}

// reconcile builds and publishes the topic set for image, opening new replicas and removing old ones. A new partition
// is opened before it appears in the set, and a deleted one disappears from the set before it is closed.
func (t *topics) reconcile(ctx context.Context, image *cluster.Image) {
	old := t.load()
	if old.image == image && old.isFullyOpen() {
		return
	}
	t.b.updateHistory(old.image, image, !t.started)
	if !t.started {
		t.started, t.disk = true, t.b.readDiskAge()
	}
	t.b.noteReset(old, image)
	t.resignDeletedCoordinators(old, image)
	t.soon.Store(false)
	next := &topicSet{image: image, settings: t.settingsOf(old, image), names: maps.Clone(old.names), ids: maps.Clone(old.ids)}
	changed, deleted := diffTopics(old.image.Topics(), image.Topics())
	if old.settings != next.settings || !old.isFullyOpen() {
		changed = image.Topics()
	}
	for _, one := range deleted {
		delete(next.names, one.Name)
		delete(next.ids, one.ID)
	}
	var tasks errgroup.Group
	tasks.SetLimit(maxConcurrentOpens)
	for _, one := range changed {
		was, ok := old.ids[one.ID]
		if ok && was.Topic == one && old.settings == next.settings && was.isFullyOpen(next.settings.NodeID) {
			continue
		}
		next.add(t.openTopic(ctx, &tasks, was, one, next))
	}
	_ = tasks.Wait() // the tasks log their own errors
	t.twoReplicas.warn(t.b.logger, old, next)
	t.set.Store(next)
	signal := make(chan struct{})
	close(*t.changed.Swap(&signal))
	for _, now := range next.changed {
		if was := old.ids[now.ID]; was != nil {
			t.removeMovedReplicas(ctx, was, now)
		}
	}
	t.cleanUpAfter(ctx, deleted, old, next)
	if image.Ahead() != old.image.Ahead() {
		t.b.life.tasks.Go(func() {
			if err := t.b.followClock(ctx); err != nil && ctx.Err() == nil {
				t.b.logger.Warn("could not do at once what is due since the clock was moved; it is done later", "error", err)
			}
		})
	}
}

// diffTopics compares the topics of two images, which are sorted by name. It returns those of now that are new or
// changed, and those of old whose ids are gone. A recreated topic is in both lists.
func diffTopics(old, now []*cluster.Topic) (changed, deleted []*cluster.Topic) {
	for len(old) > 0 && len(now) > 0 {
		switch {
		case old[0] == now[0]:
			old, now = old[1:], now[1:]
		case old[0].ID == now[0].ID:
			changed = append(changed, now[0])
			old, now = old[1:], now[1:]
		case old[0].Name <= now[0].Name:
			deleted, old = append(deleted, old[0]), old[1:]
		default:
			changed, now = append(changed, now[0]), now[1:]
		}
	}
	return append(changed, now...), append(deleted, old...)
}

func (s *topicSet) add(t *topic) {
	s.changed = append(s.changed, t)
	s.names[t.Name] = t
	s.ids[t.ID] = t
}

// isFullyOpen reports whether every replica that is assigned to this node is open.
func (s *topicSet) isFullyOpen() bool {
	for _, t := range s.changed {
		if !t.isFullyOpen(s.settings.NodeID) {
			return false
		}
	}
	return true
}

// isFullyOpen reports whether every replica of t that is assigned to the node self is open.
func (t *topic) isFullyOpen(self int32) bool {
	for i, p := range t.partitions {
		if p == nil && t.isHere(i, self) {
			return false
		}
	}
	return true
}

// settingsOf returns the broker's settings for image. If the dynamic settings differ from those of old, it parses them
// again and applies them to compaction and the listeners. If they are invalid, it keeps the old settings.
func (t *topics) settingsOf(old *topicSet, image *cluster.Image) *settings.Broker {
	all, node := settings.Dynamic(image, old.settings.NodeID)
	wasAll, wasNode := settings.Dynamic(old.image, old.settings.NodeID)
	if maps.Equal(all, wasAll) && maps.Equal(node, wasNode) {
		return old.settings
	}
	all, invalid := old.settings.NearestValid(all)
	node, invalidNode := old.settings.NearestValid(node)
	if invalid = errors.Join(invalid, invalidNode); invalid != nil {
		t.b.logger.Warn("some dynamic broker settings are not valid any more", "error", invalid)
	}
	s, err := settings.New(old.settings.Static, all, node, t.b.cfg.providers())
	if err != nil {
		t.b.logger.Warn("invalid dynamic broker settings; keeping the previous ones", "error", err)
		return old.settings
	}
	if s.Unresolved != nil {
		t.b.logger.Warn("dynamic broker settings have placeholders without a value; they are not in force", "error", s.Unresolved)
	}
	s.WarnOfTextPlaceholders(t.b.logger, t.b.cfg.providers())
	t.b.node.SetCleanerBackoff(s.CleanerPause())
	t.b.endpoints.Reload(s)
	return s
}

// wait blocks until ok returns true for the current topic set. It returns the context's error if ctx is done first.
func (t *topics) wait(ctx context.Context, ok func(*topicSet) bool) error {
	for {
		changed := *t.changed.Load()
		if ok(t.load()) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitNewestMetadata waits at most peerWaitTime until the topic set reflects the newest metadata that this node has.
func (t *topics) awaitNewestMetadata(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	return t.awaitOffset(ctx, t.b.metadata.Image().Offset)
}

// awaitOffset blocks until the topic set reflects the metadata up to offset, or ctx is done.
func (t *topics) awaitOffset(ctx context.Context, offset int64) error {
	return t.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= offset })
}

// peerWaitTime limits how long a request waits for work of other nodes or goroutines. A request that creates a topic
// explicitly has a timeout of its own.
const peerWaitTime = 5 * time.Second

// waitReady blocks until this node serves the topic of q with at least its number of partitions and each local replica
// has a working leader, until the topic is deleted, or until ctx is done.
//
// Errors: KAFKA_STORAGE_ERROR if this node cannot open one of its replicas.
func (t *topics) waitReady(ctx context.Context, q awaitServedRequest) error {
	isDeleted := func() bool {
		image := t.b.image()
		_, exists := image.TopicByID(q.Topic)
		return !exists && image.Offset >= q.Offset
	}
	var found *topic
	if err := t.wait(ctx, func(s *topicSet) bool {
		found = s.ids[q.Topic]
		return found != nil && len(found.partitions) >= q.Partitions || isDeleted()
	}); err != nil || isDeleted() {
		return err
	}
	if err := found.waitLed(ctx); err != nil {
		if isDeleted() {
			return nil
		}
		return err
	}
	found.begin.listed(true) // all its leaders are elected
	if !found.isFullyOpen(t.b.nodeID()) {
		return kafkaerr.New(kerr.KafkaStorageError, "topic %s exists, but node %d cannot open all of its partitions: its log says why",
			found.Name, t.b.nodeID())
	}
	return nil
}

// waitLed blocks until every local replica in the current topic set has a leader, or ctx is done.
func (t *topics) waitLed(ctx context.Context) error {
	for _, one := range t.load().names {
		if err := one.waitLed(ctx); err != nil && !errors.Is(err, replication.ErrClosed) { // ErrClosed means that it was deleted meanwhile
			return err
		}
	}
	return nil
}

func (t *topic) waitLed(ctx context.Context) error {
	for _, p := range t.partitions {
		if p == nil {
			continue // no local replica, or opening it failed, which is logged
		}
		if err := p.WaitLed(ctx); err != nil {
			return err
		}
	}
	return nil
}

// resolve returns the topic and the local replica of a partition. The topic is looked up by id if useID is set, and
// otherwise by name. If the partition exists but has no open replica here, the topic is returned together with the
// error.
//
// Errors: UNKNOWN_TOPIC_ID; UNKNOWN_TOPIC_OR_PARTITION; NOT_LEADER_OR_FOLLOWER if this node has no replica;
// KAFKA_STORAGE_ERROR if the replica could not be opened.
func (s *topicSet) resolve(name string, id cluster.UUID, useID bool, partition int32) (*topic, *replication.Partition, error) {
	t, ok := s.names[name]
	if useID {
		if t, ok = s.ids[id]; !ok {
			return nil, nil, fmt.Errorf("there is no topic with the id %v: %w", id, kerr.UnknownTopicID)
		}
	}
	if !ok {
		return nil, nil, fmt.Errorf("there is no topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	if !t.has(partition) {
		return nil, nil, fmt.Errorf("topic %s has no partition %d (it has 0-%d): %w", t.Name, partition, len(t.partitions)-1, kerr.UnknownTopicOrPartition)
	}
	p := t.partitions[partition]
	if p == nil && !t.isHere(int(partition), s.settings.NodeID) {
		return t, nil, fmt.Errorf("node %d has no replica of %s-%d: %w", s.settings.NodeID, t.Name, partition, kerr.NotLeaderForPartition)
	}
	if p == nil {
		return t, nil, errors.Join(errors.New("the partition could not be opened"), kerr.KafkaStorageError)
	}
	return t, p, nil
}

// checkEpoch returns an error unless the client's leader epoch (-1 for none) matches that of l (KIP-320) and the node
// self is the leader. A leader that is not ready yet passes.
//
// Errors: NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
func checkEpoch(l replication.Leadership, self, epoch int32) error {
	switch {
	case epoch >= 0 && epoch < l.Epoch:
		return kerr.FencedLeaderEpoch
	case epoch > l.Epoch:
		return kerr.UnknownLeaderEpoch
	case l.Leader != self:
		return kerr.NotLeaderForPartition
	}
	return nil
}
