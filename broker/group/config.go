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

// Config configures a Coordinator. Zero values select the documented defaults.
type Config struct {
	// Partitions returns the number of partitions of __consumer_offsets (offsets.topic.num.partitions), which can change
	// if the topic is deleted and recreated. If nil, it is 50.
	Partitions func() int32
	// Topics looks up topics. It is required.
	Topics Topics
	// Verify checks a TxnOffsetCommit with the transaction coordinator. It is required to serve that request.
	Verify VerifyFunc

	// Ahead returns how far the cluster's clock is ahead of this machine's. Tests can change it, and FollowClock must then
	// be called. If nil, the clocks are equal.
	Ahead func() time.Duration
	// WasReset reports whether a reset has deleted all groups since the broker started. It may be nil.
	WasReset func() bool
	// OnInitialDelay is called, under the group's mutex, when a client begins to wait for InitialRebalanceDelay. It may be nil.
	OnInitialDelay func(group, client string)

	SessionTimeoutMin     time.Duration // default 6 s; 0 if negative (group.min.session.timeout.ms)
	SessionTimeoutMax     time.Duration // default 30 min; 0 if negative (group.max.session.timeout.ms)
	InitialRebalanceDelay time.Duration // default 3 s; none if negative (group.initial.rebalance.delay.ms)
	MaxSize               int           // members per group; by default only MaxMetadataSize limits them (group.max.size)
	MaxMetadataSize       int           // bytes of protocol metadata held for a group; default 64 MiB
	NewMemberJoinTimeout  time.Duration // how long a new member waits in its first JoinGroup; default 5 min, as in Kafka

	OffsetMetadataMaxSize         int           // bytes; default 4096; 0 if negative (offset.metadata.max.bytes)
	OffsetsRetention              time.Duration // default 7 days (offsets.retention.minutes)
	OffsetsRetentionCheckInterval time.Duration // default 10 min (offsets.retention.check.interval.ms)
	OffsetCommitTimeout           time.Duration // longest wait for a change of a group; default 5 s (offsets.commit.timeout.ms)

	Consumer ConsumerConfig // for groups of the new protocol (KIP-848), and share groups
	Share    ShareConfig    // for share groups (KIP-932)

	Logger *slog.Logger // nil discards the log
	Events event.Sink   // receives the groups' events; the zero value drops them
}

// A ConsumerConfig configures groups of the new protocol. If Topics is nil, their requests are rejected.
type ConsumerConfig struct {
	// Topics returns the current topic metadata.
	Topics func() consumer.Topics
	// TopicNames returns the topics that a client's regular expressions may match. ctx has the values of the client's
	// request, but is not canceled with it.
	TopicNames func(ctx context.Context) []string
	// Settings returns the effective settings of a group. If nil, Kafka's defaults apply.
	Settings func(group string) consumer.Config
}

// A ShareConfig configures share groups. If States is nil, their requests are rejected.
type ShareConfig struct {
	// Settings returns the effective settings of a group. If nil, Kafka's defaults apply.
	Settings func(group string) consumer.Config
	States   ShareStates

	// InitializesLate reports whether the heartbeat in ctx is served before the state of new partitions is initialized, as in
	// Kafka. Its sender then gets these partitions with a later heartbeat. If nil, no heartbeat is.
	InitializesLate func(ctx context.Context) bool
	// OnLateAssignment is called after such a heartbeat if its sender has to wait. InitializesLate requires it.
	OnLateAssignment func(ctx context.Context, group string)
}

// ShareStates stores the progress of share groups on each partition. Its methods may be called concurrently, and return
// one error per partition, in the same order.
type ShareStates interface {
	// Initialize sets the group's start offsets. An offset of -1 leaves the choice to share.auto.offset.reset.
	Initialize(ctx context.Context, group string, epoch int32, starts []ShareStart) []error
	Delete(ctx context.Context, group string, partitions []consumer.Partition) []error
}

// A ShareStart is the offset at which a share group starts on a partition.
type ShareStart struct {
	consumer.Partition
	Offset int64
	Anew   bool // reset the state even if the group has already started there
}

// settings returns the effective settings of the KIP-848 consumer group id or, if share is set, of the share group id.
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
	// Deleted reports whether id is known to belong to a deleted topic.
	Deleted(id [16]byte) bool
}

// A VerifyFunc ensures that a partition of __consumer_offsets belongs to the open transaction of a TxnOffsetCommit:
// versions below 5 verify this, and version 5 adds the partition (KIP-890). guard starts a verification guard on the
// partition. The function calls guard before it contacts the transaction coordinator, and returns the resulting Guard.
//
// Its error is a wire error that fits the request's version.
type VerifyFunc func(
	ctx context.Context, req *kmsg.TxnOffsetCommitRequest, partition int32, guard func(producerID int64) shard.Guard,
) (shard.Guard, error)

// ClientInfo identifies the client of a member.
type ClientInfo struct {
	ID   string // client.id
	Host string // as Kafka prints it, with a leading slash: /127.0.0.1
}

// withDefaults returns c with defaults for its zero fields, or an error if c is invalid.
func (c Config) withDefaults() (Config, error) {
	c.SessionTimeoutMin = max(cmp.Or(c.SessionTimeoutMin, 6*time.Second), 0)
	c.SessionTimeoutMax = max(cmp.Or(c.SessionTimeoutMax, 30*time.Minute), 0)
	c.InitialRebalanceDelay = max(cmp.Or(c.InitialRebalanceDelay, 3*time.Second), 0)
	c.NewMemberJoinTimeout = cmp.Or(c.NewMemberJoinTimeout, 5*time.Minute)
	c.OffsetsRetention = cmp.Or(c.OffsetsRetention, 7*24*time.Hour)
	c.OffsetsRetentionCheckInterval = cmp.Or(c.OffsetsRetentionCheckInterval, 10*time.Minute)
	c.OffsetCommitTimeout = cmp.Or(c.OffsetCommitTimeout, 5*time.Second)
	c.MaxSize = cmp.Or(c.MaxSize, math.MaxInt32)
	c.MaxMetadataSize = cmp.Or(c.MaxMetadataSize, 64<<20)
	c.OffsetMetadataMaxSize = max(cmp.Or(c.OffsetMetadataMaxSize, 4096), 0)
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
