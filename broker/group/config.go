package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/shard"
)

// Config of a Coordinator. Zero values are the documented defaults.
type Config struct {
	// Partitions returns the number of partitions of __consumer_offsets (offsets.topic.num.partitions):
	// the topic may be deleted and made again with another number. nil: 50.
	Partitions func() int32
	// Topics looks topics up. Required.
	Topics Topics
	// Verify asks the transaction coordinator, for TxnOffsetCommit. Required if
	// that is served.
	Verify VerifyFunc

	// Ahead is how far the clock of the cluster is ahead of this machine's, which tests can change; FollowClock must be called
	// then. nil: not at all.
	Ahead func() time.Duration
	// WasReset reports whether a reset has deleted all groups since the broker started. nil: never.
	WasReset func() bool

	SessionTimeoutMin     time.Duration // 0: 6 s (group.min.session.timeout.ms)
	SessionTimeoutMax     time.Duration // 0: 30 min (group.max.session.timeout.ms)
	InitialRebalanceDelay time.Duration // 0: 3 s; negative: none (group.initial.rebalance.delay.ms)
	MaxSize               int           // members of a group; 0: no bound but that of MaxMetadataSize (group.max.size)
	MaxMetadataSize       int           // bytes of protocol metadata held for a group; 0: 64 MiB
	NewMemberJoinTimeout  time.Duration // a new member waits this long in its first JoinGroup; 0: 5 min, as Kafka

	OffsetMetadataMaxSize         int           // bytes; 0: 4096 (offset.metadata.max.bytes)
	OffsetsRetention              time.Duration // 0: 7 days (offsets.retention.minutes)
	OffsetsRetentionCheckInterval time.Duration // 0: 10 min (offsets.retention.check.interval.ms)
	OffsetCommitTimeout           time.Duration // waiting for a busy group; 0: 5 s (offsets.commit.timeout.ms)

	Consumer ConsumerConfig // for groups of the new protocol (KIP-848), and share groups
	Share    ShareConfig    // for share groups (KIP-932)

	Logger *slog.Logger // nil: discard
	Events event.Sink   // receives the groups' events; the zero value drops them
}

// A ConsumerConfig is what groups of the new protocol need. Without Topics, their requests are
// refused.
type ConsumerConfig struct {
	// Topics returns the metadata of this moment.
	Topics func() consumer.Topics
	// TopicNames lists the topics that regular expressions of a client may match. ctx is that of its
	// request, but does not end with it.
	TopicNames func(ctx context.Context) []string
	// Settings returns the settings in force for a group. nil: Kafka's defaults.
	Settings func(group string) consumer.Config
}

// A ShareConfig is what only share groups need. Without States, their requests are refused.
type ShareConfig struct {
	// Settings returns the settings in force for a group. nil: Kafka's defaults.
	Settings func(group string) consumer.Config
	States   ShareStates
}

// ShareStates keeps how far share groups have come on each partition. Its methods may be called concurrently, and return an
// error for each partition, in their order.
type ShareStates interface {
	// Initialize lets groups begin at an offset. -1 is where share.auto.offset.reset says.
	Initialize(ctx context.Context, group string, epoch int32, starts []ShareStart) []error
	Delete(ctx context.Context, group string, partitions []consumer.Partition) []error
}

// A ShareStart says at which offset a share group begins on a partition.
type ShareStart struct {
	consumer.Partition
	Offset int64
	Anew   bool // also if the group has begun there already
}

// settings are those in force for a group of the new protocol, or for a share group.
func (c *Config) settings(id string, share bool) consumer.Config {
	of := c.Consumer.Settings
	if share {
		of = c.Share.Settings
	}
	s := of(id)
	s.ClassicMaxSize, s.MaxMetadataSize = c.MaxSize, c.MaxMetadataSize
	return s
}

// defaultShareSettings are the defaults of group.share.*.
var defaultShareSettings = consumer.Config{
	HeartbeatInterval: 5 * time.Second, SessionTimeout: 45 * time.Second, AssignmentInterval: time.Second, MaxSize: 200,
}

// defaultSettings are the defaults of group.consumer.*.
var defaultSettings = consumer.Config{
	HeartbeatInterval: 5 * time.Second, SessionTimeout: 45 * time.Second, AssignmentInterval: time.Second, MaxSize: math.MaxInt32,
	Assignors: []string{consumer.UniformAssignor, consumer.RangeAssignor}, Migration: consumer.Migration{Upgrade: true, Downgrade: true},
}

// Topics is the coordinator's view of the metadata image.
type Topics interface {
	// ByName returns the id and the number of partitions of a topic.
	ByName(name string) (id [16]byte, partitions int32, ok bool)
	// ByID returns the name and the number of partitions of a topic.
	ByID(id [16]byte) (name string, partitions int32, ok bool)
	// Deleted says that a topic id is known to be dead.
	Deleted(id [16]byte) bool
}

// A VerifyFunc makes sure that a partition of __consumer_offsets belongs to the open
// transaction of a TxnOffsetCommit: versions below 5 verify, version 5 adds it (KIP-890).
// guard starts a verification guard on the partition. The function calls it before it asks
// the transaction coordinator, and returns what it got.
//
// Its error is a wire error that fits the request's version.
type VerifyFunc func(
	ctx context.Context, req *kmsg.TxnOffsetCommitRequest, partition int32, guard func(producerID int64) shard.Guard,
) (shard.Guard, error)

// ClientInfo is what a group remembers of the client that a member is.
type ClientInfo struct {
	ID   string // client.id
	Host string // as Kafka prints it, with a leading slash: /127.0.0.1
}

// withDefaults fills in what is zero and checks the rest.
func (c Config) withDefaults() (Config, error) {
	c.SessionTimeoutMin = cmp.Or(c.SessionTimeoutMin, 6*time.Second)
	c.SessionTimeoutMax = cmp.Or(c.SessionTimeoutMax, 30*time.Minute)
	c.InitialRebalanceDelay = max(cmp.Or(c.InitialRebalanceDelay, 3*time.Second), 0)
	c.NewMemberJoinTimeout = cmp.Or(c.NewMemberJoinTimeout, 5*time.Minute)
	c.OffsetsRetention = cmp.Or(c.OffsetsRetention, 7*24*time.Hour)
	c.OffsetsRetentionCheckInterval = cmp.Or(c.OffsetsRetentionCheckInterval, 10*time.Minute)
	c.OffsetCommitTimeout = cmp.Or(c.OffsetCommitTimeout, 5*time.Second)
	c.MaxSize = cmp.Or(c.MaxSize, math.MaxInt32)
	c.MaxMetadataSize = cmp.Or(c.MaxMetadataSize, 64<<20)
	c.OffsetMetadataMaxSize = cmp.Or(c.OffsetMetadataMaxSize, 4096)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Ahead == nil {
		c.Ahead = func() time.Duration { return 0 }
	}
	if c.WasReset == nil {
		c.WasReset = func() bool { return false }
	}
	if c.Partitions == nil {
		c.Partitions = func() int32 { return 50 }
	}
	if c.Consumer.Settings == nil {
		c.Consumer.Settings = func(string) consumer.Config { return defaultSettings }
	}
	if c.Share.Settings == nil {
		c.Share.Settings = func(string) consumer.Config { return defaultShareSettings }
	}
	switch {
	case c.Topics == nil:
		return c, errors.New("group: Config.Topics is missing")
	case c.SessionTimeoutMin > c.SessionTimeoutMax:
		return c, fmt.Errorf("group: session timeout minimum %v above maximum %v", c.SessionTimeoutMin, c.SessionTimeoutMax)
	}
	return c, nil
}
