package replication

import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import lease "github.com/oncelog/oncelog/protocol/lease"
import log "github.com/oncelog/oncelog/log"
import record "github.com/oncelog/oncelog/protocol/record"
import slog "log/slog"
import time "time"
import transport "github.com/oncelog/oncelog/replication/transport"
import vfs "github.com/oncelog/oncelog/log/vfs"

type Append struct {
	Batch       record.Batch
	Lease       *lease.Lease
	Acks        int16
	MinInSync   int16
	Guard       *Guard
	Epoch       int32
	TV2         bool
	Coordinator bool
	Deadline    time.Time
	Event       *event.Event
	Timeout     time.Duration
}
type Appended struct {
	BaseOffset     int64
	LogAppendTime  int64
	LogStartOffset int64
	Duplicate      bool
}
type Config struct {
	NodeID                 int32
	Dir                    string
	FS                     vfs.FS
	Logger                 *slog.Logger
	Fsync                  Fsync
	FsyncInterval          time.Duration
	RetentionCheckInterval time.Duration
	CleanerBackoff         time.Duration
	ProducerExpiryInterval time.Duration
	ReplicaLagTimeMax      time.Duration
	Events                 event.Sink
	Mesh                   *transport.Config
	_                      [0]func()
}
type DiskOrigin struct {
	Offset   int64
	Upgraded bool
}

var ErrClosed error
var ErrGuardGone error
var ErrMembers error
var ErrRefused error
var ErrSurvivor error

type Fsync string

const FsyncAlways Fsync = "always"
const FsyncInterval Fsync = "interval"
const FsyncNever Fsync = "never"

type Guard struct {
	_ [0]func()
}
type Leadership struct {
	Leader   int32
	Epoch    int32
	Ready    bool
	Stranded bool
}

func (Leadership) Serving() int32 { panic(0) }

type Member struct {
	Node      int32
	Voter     bool
	EndOffset int64
	Contact   time.Time
	CaughtUp  time.Time
}
type Node struct {
	_ [0]func()
}

func (*Node) Call(ctx context.Context, to int32, request []byte) ([]byte, error) { panic(0) }
func (*Node) CallAddress(ctx context.Context, address string, request []byte) ([]byte, error) {
	panic(0)
}
func (*Node) DiskOrigin() DiskOrigin                                           { panic(0) }
func (*Node) SaveDiskOrigin(o DiskOrigin) error                                { panic(0) }
func (*Node) HoldElections(except PartitionID) (release func())                { panic(0) }
func (*Node) UncleanVotes() int64                                              { panic(0) }
func (*Node) SetPeers(addresses map[int32]string)                              { panic(0) }
func (*Node) Mesh() *transport.Mesh                                            { panic(0) }
func (*Node) Hears(node int32) bool                                            { panic(0) }
func (*Node) SetCleanerBackoff(d time.Duration)                                { panic(0) }
func (*Node) Maintain(ctx context.Context)                                     { panic(0) }
func (*Node) OpenPartition(ctx context.Context, spec Spec) (*Partition, error) { panic(0) }
func (*Node) DeletePartition(ctx context.Context, id PartitionID) error        { panic(0) }
func (*Node) ClosePartition(ctx context.Context, id PartitionID) error         { panic(0) }
func (*Node) Partition(id PartitionID) *Partition                              { panic(0) }
func (*Node) Close(ctx context.Context) error                                  { panic(0) }
func (*Node) Handover(ctx context.Context)                                     { panic(0) }
func (*Node) RemoveReplica(ctx context.Context, id PartitionID) error          { panic(0) }
func (*Node) ForgetTerms(deleted func(topicID [16]byte) bool) (err error)      { panic(0) }
func Open(cfg Config) (*Node, error)                                           { panic(0) }

type Partition struct {
	_ [0]func()
}

func (*Partition) Guard(producerID int64) *Guard                                         { panic(0) }
func (*Partition) GuardFrom(producerID int64, epoch int16, firstSequence int32) *Guard   { panic(0) }
func (*Partition) Withdraw(producerID int64, g *Guard, epoch int16, firstSequence int32) { panic(0) }
func (*Partition) IsUnfounded() bool                                                     { panic(0) }
func (*Partition) InSync() []int32                                                       { panic(0) }
func (*Partition) Fenced() bool                                                          { panic(0) }
func (*Partition) ConfirmFenced(ctx context.Context) bool                                { panic(0) }
func (*Partition) Observers() []int32                                                    { panic(0) }
func (*Partition) Members() []Member                                                     { panic(0) }
func (*Partition) AddObserver(ctx context.Context, node int32) error                     { panic(0) }
func (*Partition) AddVoter(ctx context.Context, node int32) error                        { panic(0) }
func (*Partition) RemoveMember(ctx context.Context, node int32) error                    { panic(0) }
func (*Partition) ID() PartitionID                                                       { panic(0) }
func (*Partition) Topic() string                                                         { panic(0) }
func (*Partition) Log() *log.Log                                                         { panic(0) }
func (*Partition) Leadership() Leadership                                                { panic(0) }
func (*Partition) HighWatermark() int64                                                  { panic(0) }
func (*Partition) LastStableOffset() int64                                               { panic(0) }
func (*Partition) StartOffset() int64                                                    { panic(0) }
func (*Partition) EndOffset() int64                                                      { panic(0) }
func (*Partition) CommittedEnd(ctx context.Context) int64                                { panic(0) }
func (*Partition) Moved() <-chan struct{}                                                { panic(0) }
func (*Partition) WaitReady(ctx context.Context) error                                   { panic(0) }
func (*Partition) WaitLed(ctx context.Context) error                                     { panic(0) }
func (*Partition) Voters() []int32                                                       { panic(0) }
func (*Partition) SetConfig(c log.Config)                                                { panic(0) }
func (*Partition) Append(ctx context.Context, a Append) (Appended, error)                { panic(0) }
func (*Partition) AppendMarker(ctx context.Context, m log.Marker) error                  { panic(0) }
func (*Partition) DeleteRecords(ctx context.Context, offset int64) (lowWatermark int64, err error) {
	panic(0)
}
func (*Partition) RaiseStartOffset(ctx context.Context, offset int64) error       { panic(0) }
func (*Partition) RenewReadLease()                                                { panic(0) }
func (*Partition) CheckReadLease(ctx context.Context, margin time.Duration) error { panic(0) }
func (*Partition) FollowersHolding(offset int64) []int32                          { panic(0) }
func (*Partition) SetVoters(ctx context.Context, want []int32) error              { panic(0) }
func (*Partition) SetPreferred(replicas []int32)                                  { panic(0) }
func (*Partition) Generation() uint32                                             { panic(0) }
func (*Partition) LogInfo() ReplicaLogInfo                                        { panic(0) }
func (*Partition) Transfer(ctx context.Context, to int32) error                   { panic(0) }

type PartitionID struct {
	TopicID   [16]byte
	Partition int32
}

func (PartitionID) String() string { panic(0) }

const ReadLeaseCheck time.Duration = 500000000

type Recovery struct {
	Generation uint32
	Survivor   int32
	Term       uint64
}
type ReplicaLogInfo struct {
	Generation    uint32
	Term          uint64
	LastTerm      uint64
	LastIndex     uint64
	Led           bool
	Offline       bool
	HighWatermark int64
}

func (ReplicaLogInfo) Compare(other ReplicaLogInfo) int { panic(0) }

type Spec struct {
	ID       PartitionID
	Topic    string
	Voters   []int32
	Log      log.Config
	Joins    bool
	Existed  bool
	LostTerm uint64
	Replicas []int32
	Recovery Recovery
	OnDemand bool
	Sync     bool
	Prompt   bool
}
