package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"
)

// A topic is one topic as this node serves it. It never changes; a later state
// is another topic.
type topic struct {
	*cluster.Topic
	settings topicSettings
	// partitions has a place for each partition; nil where this node holds no
	// replica or could not open it.
	partitions []*replication.Partition
	counters   topicCounters
	begin      *topicStart // shared with later states; nil if it was there at the start

	schemasExpire bool // it is _schemas, and its settings would delete records; see keepSchemas
}

// firstLeaders is how long the first leaders of a new topic may take. Until they are
// there, or this is over, lists of all topics leave it out: Kafka's topics have
// leaders from the beginning, and kafkajs refuses a list in which one has none.
const firstLeaders = 10 * time.Second

// A topicStart is over once all partitions of a new topic have had leaders. From then on
// the topic is always listed, even if a partition loses its leader: consumers take a topic
// that disappears for deleted.
type topicStart struct {
	since time.Time
	over  atomic.Bool
}

// listed says whether lists of all topics include this one. led says whether all its
// partitions have leaders now.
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

// minInSync is min.insync.replicas, but at most the number of replicas.
func (t *topic) minInSync(partition int32) int16 {
	return min(t.settings.minInSyncReplicas, int16(len(t.Partitions[partition].Replicas)))
}

// has says whether the topic has a partition with this number, which may come from a client.
func (t *topic) has(partition int32) bool {
	return partition >= 0 && int(partition) < len(t.partitions)
}

// A topicSet is all that requests are resolved against, at one offset of the
// metadata. It never changes.
type topicSet struct {
	image    *cluster.Image
	settings *settings
	names    map[string]*topic
	ids      map[cluster.UUID]*topic
}

// topics opens and closes partitions as the metadata says.
//
// One goroutine (run) follows the metadata and is the only one to write set;
// requests load it. changed is closed and replaced with each new set.
type topics struct {
	b       *Broker
	set     atomic.Pointer[topicSet]
	changed atomic.Pointer[chan struct{}]
	atStart *cluster.Image // the first image; it does not change afterwards
	soon    atomic.Bool    // a partition that could not be opened may be after reopenAfter
}

func newTopics(b *Broker, s *settings) *topics {
	t := &topics{b: b}
	t.set.Store(&topicSet{image: &cluster.Image{}, settings: s})
	next := make(chan struct{})
	t.changed.Store(&next)
	return t
}

func (t *topics) load() *topicSet { return t.set.Load() }

// How long partitions that could not be opened rest before they are tried again. A log
// that is damaged, or too new, is rarely repaired meanwhile, and is read in vain.
const (
	reopenAfter        = 10 * time.Second
	reopenDamagedAfter = time.Minute
)

// run follows the metadata until ctx ends.
func (t *topics) run(ctx context.Context) {
	for {
		changed := t.b.metadata.Changed()
		t.b.followBrokers(t.b.metadata.Image())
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

// reconcile publishes the set of an image. What was deleted disappears from
// the set before its partitions close; what is new is opened before it appears.
func (t *topics) reconcile(ctx context.Context, image *cluster.Image) {
	old := t.load()
	if old.image == image && old.isFullyOpen() {
		return
	}
	if t.atStart == nil {
		t.atStart = image
	}
	t.b.noteReset(old, image)
	t.resignDeletedCoordinators(old, image)
	t.soon.Store(false)
	next := &topicSet{image: image, settings: t.settingsOf(old, image), names: map[string]*topic{}, ids: map[cluster.UUID]*topic{}}
	var tasks errgroup.Group
	tasks.SetLimit(openAtOnce)
	for _, one := range image.Topics() {
		was, ok := old.ids[one.ID]
		if ok && was.Topic == one && old.settings == next.settings && was.isFullyOpen(next.settings.nodeID) {
			next.add(was)
			continue
		}
		next.add(t.openTopic(ctx, &tasks, was, one, next.settings))
	}
	_ = tasks.Wait() // its tasks log what fails
	t.set.Store(next)
	signal := make(chan struct{})
	close(*t.changed.Swap(&signal))
	t.deleteMissingTopics(ctx, old, next)
	if image.Ahead() != old.image.Ahead() {
		t.b.tasks.Go(func() {
			if err := t.b.followClock(ctx); err != nil && ctx.Err() == nil {
				t.b.logger.Warn("could not do at once what is due since the clock was moved; it is done later", "error", err)
			}
		})
	}
}

func (s *topicSet) add(t *topic) {
	s.names[t.Name] = t
	s.ids[t.ID] = t
}

// isFullyOpen says that no topic has a partition that waits to be opened again.
func (s *topicSet) isFullyOpen() bool {
	for _, t := range s.names {
		if !t.isFullyOpen(s.settings.nodeID) {
			return false
		}
	}
	return true
}

// isFullyOpen says that no partition waits to be opened again.
func (t *topic) isFullyOpen(self int32) bool {
	for i, p := range t.partitions {
		if p == nil && t.isHere(i, self) {
			return false
		}
	}
	return true
}

// settingsOf parses the broker's settings again when the dynamic ones changed.
func (t *topics) settingsOf(old *topicSet, image *cluster.Image) *settings {
	all, node := dynamicSettings(image, old.settings.nodeID)
	wasAll, wasNode := dynamicSettings(old.image, old.settings.nodeID)
	if maps.Equal(all, wasAll) && maps.Equal(node, wasNode) {
		return old.settings
	}
	all, invalid := old.settings.nearestValid(all)
	node, invalidNode := old.settings.nearestValid(node)
	if invalid = errors.Join(invalid, invalidNode); invalid != nil {
		t.b.logger.Warn("some dynamic broker settings are not valid any more", "error", invalid)
	}
	s, err := newSettings(old.settings.static, all, node, t.b.cfg.Providers)
	if err != nil {
		t.b.logger.Warn("invalid dynamic broker settings; keeping the previous ones", "error", err)
		return old.settings
	}
	if s.unresolved != nil {
		t.b.logger.Warn("dynamic broker settings have placeholders without a value; they are not in force", "error", s.unresolved)
	}
	t.b.warnOfTextPlaceholders(s.values)
	t.b.node.SetCleanerBackoff(s.cleanerPause())
	t.b.applySecurity(s)
	return s
}

// wait returns once ok holds for the set, or with the context's error.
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

// awaitNewestMetadata waits, bounded, until the set holds the newest metadata.
func (t *topics) awaitNewestMetadata(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	offset := t.b.metadata.Image().Offset
	return t.wait(ctx, func(s *topicSet) bool { return s.image.Offset >= offset })
}

// peerWaitTime bounds how long a request waits for what it needs and others make.
// One that asks for a topic itself says how long it waits.
const peerWaitTime = 5 * time.Second

// waitReady waits, as long as ctx lasts, until the topic is served here and each
// of its partitions has a leader that serves.
//
// Errors: KAFKA_STORAGE_ERROR, when the others serve and this node cannot open one.
func (t *topics) waitReady(ctx context.Context, id cluster.UUID, partitions int) error {
	var found *topic
	if err := t.wait(ctx, func(s *topicSet) bool {
		one, ok := s.ids[id]
		found = one
		return ok && len(one.partitions) >= partitions
	}); err != nil {
		return err
	}
	if err := found.waitLed(ctx); err != nil {
		return err
	}
	found.begin.listed(true) // its leaders are there
	if !found.isFullyOpen(t.b.nodeID()) {
		return refuse(kerr.KafkaStorageError, "topic %s exists, but node %d cannot open all of its partitions: its log says why", found.Name, t.b.nodeID())
	}
	return nil
}

// waitLed waits until each partition of the newest set has a leader.
func (t *topics) waitLed(ctx context.Context) error {
	for _, one := range t.load().names {
		if err := one.waitLed(ctx); err != nil && !errors.Is(err, replication.ErrClosed) { // it was deleted meanwhile
			return err
		}
	}
	return nil
}

func (t *topic) waitLed(ctx context.Context) error {
	for _, p := range t.partitions {
		if p == nil {
			continue // others hold it, or opening it failed, which is logged
		}
		if err := p.WaitLed(ctx); err != nil {
			return err
		}
	}
	return nil
}

// resolve finds the partition that a request names, by topic name or, when the
// version has them, by id.
//
// Errors: UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER when
// others hold it, KAFKA_STORAGE_ERROR.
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
	if p == nil && !t.isHere(int(partition), s.settings.nodeID) {
		return t, nil, fmt.Errorf("node %d has no replica of %s-%d: %w", s.settings.nodeID, t.Name, partition, kerr.NotLeaderForPartition)
	}
	if p == nil {
		return t, nil, errors.Join(errors.New("the partition could not be opened"), kerr.KafkaStorageError)
	}
	return t, p, nil
}

// checkEpoch compares the leader epoch that a client knows (-1: none) with the
// partition's (KIP-320). A leader that is not ready passes.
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
