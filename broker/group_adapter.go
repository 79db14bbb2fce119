package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// newGroups creates the group coordinator and connects it to this broker's metadata and settings.
func (b *core) newGroups(s *settings.Broker) (*group.Coordinator, error) {
	share := group.ShareConfig{Settings: b.shareMemberSettings, States: groupStates{b.metadata, b.events, shareStore{b}}}
	if b.strict != nil {
		share.InitializesLate = func(ctx context.Context) bool { return !isOwnTool(ctx) }
		share.OnLateAssignment = b.strict.reportLateAssignment
	}
	return group.New(group.Config{
		Consumer: group.ConsumerConfig{
			Topics: func() consumer.Topics { return topicImage{b.image()} }, TopicNames: b.topicNames, Settings: b.consumerSettings,
		},
		Share:      share,
		Partitions: func() int32 { return b.partitionsOf(offsetsTopic, s.OffsetsPartitions) }, Topics: groupTopics{b.metadata},
		Verify:            b.verifyOffsets,
		Ahead:             b.ClockAhead,
		WasReset:          b.fetches.fetchers.WasReset,
		OnInitialDelay:    b.initialDelayReporter(),
		SessionTimeoutMin: explicit(s.GroupMinSession), SessionTimeoutMax: explicit(s.GroupMaxSession),
		InitialRebalanceDelay: explicit(s.GroupInitialRebalanceDelay), MaxSize: int(s.GroupMaxSize),
		OffsetMetadataMaxSize: int(explicit(s.OffsetMetadataMaxBytes)), OffsetsRetention: time.Duration(s.OffsetsRetentionMinutes) * time.Minute,
		OffsetsRetentionCheckInterval: s.OffsetsRetentionCheck, OffsetCommitTimeout: s.OffsetsTimeout, Logger: b.logger, Events: b.events,
	})
}

// explicit converts a setting for a coordinator's Config, in which zero selects the default and a negative value means 0.
func explicit[T int32 | time.Duration](setting T) T { return cmp.Or(setting, -1) }

// groupTopics adapts the cluster metadata to the group coordinator's topic lookups.
type groupTopics struct{ metadata *cluster.Metadata }

func (t groupTopics) ByName(name string) (id [16]byte, partitions int32, ok bool) {
	one, ok := topicImage{t.metadata.Image()}.ByName(name)
	return one.ID, one.Partitions, ok
}

func (t groupTopics) ByID(id [16]byte) (name string, partitions int32, ok bool) {
	one, ok := topicImage{t.metadata.Image()}.ByID(id)
	return one.Name, one.Partitions, ok
}

func (t groupTopics) Deleted(id [16]byte) bool {
	_, dead := t.metadata.Image().Dead(id)
	return dead
}

// topicNames returns the topics that the client in ctx may describe, and thus match with a regular expression.
func (b *core) topicNames(ctx context.Context) []string {
	permissions := b.permissionsOf(ctx)
	var names []string
	for _, t := range b.image().Topics() {
		if permissions.May(acl.Describe, acl.Topic, t.Name) {
			names = append(names, t.Name)
		}
	}
	return names
}

// groupStates adapts the share coordinators to the interface that the group coordinator uses.
type groupStates struct {
	metadata *cluster.Metadata
	events   event.Sink
	store    share.Store
}

func (g groupStates) Initialize(ctx context.Context, id string, epoch int32, starts []group.ShareStart) []error {
	return forEachLimited(starts, func(s group.ShareStart) error {
		begin := g.store.Initialize
		if s.Anew {
			begin = g.store.Reset
		}
		err := begin(ctx, shareKey(id, s.Partition), epoch, s.Offset)
		if err == nil && s.Offset >= 0 && g.events.On() { // otherwise the partition's leader chooses the start offset
			g.emitShareStart(id, s)
		}
		return err
	})
}

// emitShareStart emits an event that the start offset of share group id in a partition was changed.
func (g groupStates) emitShareStart(id string, s group.ShareStart) {
	if t, exists := g.metadata.Image().TopicByID(s.Partition.Topic); exists {
		e := share.StartEvent(id, t.Name, s.Partition.Index, s.Offset)
		g.events.Add(&e)
	}
}

func (g groupStates) Delete(ctx context.Context, id string, partitions []consumer.Partition) []error {
	return forEachLimited(partitions, func(p consumer.Partition) error { return g.store.Delete(ctx, shareKey(id, p)) })
}

func shareKey(group string, p consumer.Partition) delivery.Key {
	return delivery.Key{Group: group, Topic: p.Topic, Partition: p.Index}
}

// topicImage adapts one snapshot of the metadata to consumer.Topics, for groups of the new protocol.
type topicImage struct{ *cluster.Image }

func (i topicImage) Version() int64 { return i.Offset }

func (i topicImage) ByName(name string) (consumer.Topic, bool) { return groupTopic(i.Topic(name)) }

func (i topicImage) ByID(id consumer.TopicID) (consumer.Topic, bool) {
	return groupTopic(i.TopicByID(id))
}

func groupTopic(t *cluster.Topic, ok bool) (consumer.Topic, bool) {
	if !ok {
		return consumer.Topic{}, false
	}
	return consumer.Topic{Name: t.Name, ID: t.ID, Partitions: int32(len(t.Partitions))}, true
}

func (i topicImage) Racks(of consumer.Topic, partition int32) (racks []string) {
	t, ok := i.TopicByID(of.ID)
	if !ok {
		return nil
	}
	for _, id := range t.Partitions[partition].Replicas {
		if node, ok := i.Broker(id); ok && node.Rack != "" {
			racks = append(racks, node.Rack)
		}
	}
	slices.Sort(racks)
	return racks
}

// settingsOfGroup returns the effective settings of a group.
func (b *core) settingsOfGroup(group string) settings.Group {
	s := b.settings()
	if configs, _ := b.image().Configs(cluster.Resource{Type: cluster.GroupResource, Name: group}); len(configs) > 0 {
		return settings.ForGroup(configs, s)
	}
	return s.GroupDefaults()
}

// consumerSettings returns the effective configuration of a consumer group of the new protocol (KIP-848).
func (b *core) consumerSettings(group string) consumer.Config {
	s, g := b.settings(), b.settingsOfGroup(group)
	return consumer.Config{
		HeartbeatInterval: g.Heartbeat, SessionTimeout: g.Session, AssignmentInterval: g.Assignment,
		MaxSize: int(s.ConsumerMaxSize), Assignors: settings.AssignorNames(s.ConsumerAssignors), Migration: s.ConsumerMigration(),
	}
}
