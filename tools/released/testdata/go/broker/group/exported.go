package group

import consumer "github.com/oncelog/oncelog/broker/group/consumer"
import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import fetching "github.com/oncelog/oncelog/broker/internal/fetching"
import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import shard "github.com/oncelog/oncelog/replication/shard"
import slog "log/slog"
import time "time"

type ClientInfo struct {
	ID   string
	Host string
}

const CompletingRebalance State = 2

type Config struct {
	Partitions                    func() int32
	Topics                        Topics
	Verify                        VerifyFunc
	Ahead                         func() time.Duration
	WasReset                      func() bool
	OnInitialDelay                func(group string, client string)
	SessionTimeoutMin             time.Duration
	SessionTimeoutMax             time.Duration
	InitialRebalanceDelay         time.Duration
	MaxSize                       int
	MaxMetadataSize               int
	NewMemberJoinTimeout          time.Duration
	OffsetMetadataMaxSize         int
	OffsetsRetention              time.Duration
	OffsetsRetentionCheckInterval time.Duration
	OffsetCommitTimeout           time.Duration
	Consumer                      ConsumerConfig
	Share                         ShareConfig
	Logger                        *slog.Logger
	Events                        event.Sink
}
type ConsumerConfig struct {
	Topics     func() consumer.Topics
	TopicNames func(ctx context.Context) []string
	Settings   func(group string) consumer.Config
}
type Coordinator struct {
	_ [0]func()
}

func (*Coordinator) ClaimsOfGroup(ctx context.Context, id string) (claims []fetching.Claim, err error) {
	panic(0)
}
func (*Coordinator) ClaimsOfClients(ctx context.Context, clients map[string]bool) (claims []fetching.Claim, err error) {
	panic(0)
}
func (*Coordinator) OffsetCommit(ctx context.Context, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) error {
	panic(0)
}
func (*Coordinator) TxnOffsetCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse) error {
	panic(0)
}
func (*Coordinator) PassTime(ctx context.Context, d time.Duration) error { panic(0) }
func (*Coordinator) ConsumerGroupHeartbeat(ctx context.Context, client ClientInfo, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) error {
	panic(0)
}
func (*Coordinator) ConsumerGroupDescribe(ctx context.Context, req *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) error {
	panic(0)
}
func (*Coordinator) Close()                                    { panic(0) }
func (*Coordinator) Partition(group string) int32              { panic(0) }
func (*Coordinator) Lead(index int32, p shard.Partition) error { panic(0) }
func (*Coordinator) Resign(index int32)                        { panic(0) }
func (*Coordinator) OffsetDelete(ctx context.Context, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) error {
	panic(0)
}
func (*Coordinator) DeleteGroups(ctx context.Context, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) error {
	panic(0)
}
func (*Coordinator) DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) error {
	panic(0)
}
func (*Coordinator) ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) error {
	panic(0)
}
func (*Coordinator) TopicsDeleted(ctx context.Context, topics []DeletedTopic) error { panic(0) }
func (*Coordinator) OffsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) error {
	panic(0)
}
func (*Coordinator) JoinGroup(ctx context.Context, client ClientInfo, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) error {
	panic(0)
}
func (*Coordinator) SyncGroup(ctx context.Context, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) error {
	panic(0)
}
func (*Coordinator) Heartbeat(ctx context.Context, req *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) error {
	panic(0)
}
func (*Coordinator) LeaveGroup(ctx context.Context, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) error {
	panic(0)
}
func (*Coordinator) ShareGroupHeartbeat(ctx context.Context, client ClientInfo, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse) error {
	panic(0)
}
func (*Coordinator) ShareGroupDescribe(ctx context.Context, req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse) error {
	panic(0)
}
func (*Coordinator) SharePartitions(ctx context.Context, id string) (partitions []consumer.Partition, err error) {
	panic(0)
}
func (*Coordinator) AlterShareGroupOffsets(ctx context.Context, req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse) error {
	panic(0)
}
func (*Coordinator) DeleteShareGroupOffsets(ctx context.Context, req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse) error {
	panic(0)
}
func (*Coordinator) FollowClock(ctx context.Context) error { panic(0) }

const Dead State = 4

type DeletedTopic struct {
	Name string
	ID   [16]byte
}

const Empty State = 0

func New(config Config) (*Coordinator, error) { panic(0) }

const PreparingRebalance State = 1

type ShareConfig struct {
	Settings         func(group string) consumer.Config
	States           ShareStates
	InitializesLate  func(ctx context.Context) bool
	OnLateAssignment func(ctx context.Context, group string)
}
type ShareStart struct {
	consumer.Partition
	Offset int64
	Anew   bool
}
type ShareStates interface {
	Delete(ctx context.Context, group string, partitions []consumer.Partition) []error
	Initialize(ctx context.Context, group string, epoch int32, starts []ShareStart) []error
}

const Stable State = 3

type State int8

func (State) String() string { panic(0) }

type Topics interface {
	ByID(id [16]byte) (name string, partitions int32, ok bool)
	ByName(name string) (id [16]byte, partitions int32, ok bool)
	Deleted(id [16]byte) bool
}
type VerifyFunc func(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, partition int32, guard func(producerID int64) shard.Guard) (shard.Guard, error)
