package consumer

import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import time "time"

const Assigning State = 1

func CheckHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, assignors []string) error { panic(0) }
func CheckShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error                   { panic(0) }

type Classic struct {
	SessionTimeout int32
	Protocols      []Protocol
}
type ClassicGroup struct {
	ID           string
	ProtocolType string
	Protocol     string
	Generation   int32
	Members      []ClassicMember
	Rebalance    bool
}
type ClassicMember struct {
	ID               string
	InstanceID       *string
	ClientID         string
	ClientHost       string
	RebalanceTimeout int32
	Classic
	Assignment []byte
}
type Client struct {
	ID   string
	Host string
}
type Commit struct {
	MemberID      string
	InstanceID    *string
	Epoch         int32
	Transactional bool
	Version       int16
	Partitions    []Partition
}
type Config struct {
	HeartbeatInterval  time.Duration
	SessionTimeout     time.Duration
	AssignmentInterval time.Duration
	MaxSize            int
	MaxMetadataSize    int
	Assignors          []string
	Migration          Migration
	ClassicMaxSize     int
}
type Current struct {
	Epoch         int32
	PreviousEpoch int32
	State         MemberState
	Assigned      Holdings
	Revoking      Holdings
}

func (*Current) appendTo(b []byte) []byte      { panic(0) }
func (*Current) applyTo(g *Group, name string) { panic(0) }

type Decoder struct {
	_ struct{}
}

func (*Decoder) Decode(key []byte, value []byte) (Record, error) { panic(0) }

const Empty State = 0

type Encoder struct {
	_ [0]func()
}

func (*Encoder) Encode(r Record) (key []byte, value []byte, err error) { panic(0) }

type Env struct {
	Now           time.Time
	Topics        Topics
	Config        Config
	TopicsChanged bool
}
type Group struct {
	ID              string
	Share           bool
	Epoch           int32
	MetadataHash    int64
	AssignmentEpoch int32
	AssignedAt      int64
	_               [0]func()
}

func (*Group) Join(req *kmsg.JoinGroupRequest, joins bool, client Client, env Env) (Outcome, kmsg.JoinGroupResponse, error) {
	panic(0)
}
func (*Group) CheckJoin(req *kmsg.JoinGroupRequest, env Env) error { panic(0) }
func (*Group) Sync(req *kmsg.SyncGroupRequest, topics Topics) (kmsg.SyncGroupResponse, error) {
	panic(0)
}
func (*Group) ClassicHeartbeat(req *kmsg.HeartbeatRequest) error { panic(0) }
func (*Group) Leave(members []kmsg.LeaveGroupRequestMember, env Env) (Outcome, []kmsg.LeaveGroupResponseMember) {
	panic(0)
}
func (*Group) CheckCommit(r Commit) error                     { panic(0) }
func (*Group) CheckFetch(memberID *string, epoch int32) error { panic(0) }
func (*Group) Heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, client Client, env Env) (Outcome, kmsg.ConsumerGroupHeartbeatResponse, error) {
	panic(0)
}
func (*Group) Member(id string) *Member                           { panic(0) }
func (*Group) Members() []*Member                                 { panic(0) }
func (*Group) Size() int                                          { panic(0) }
func (*Group) Target(memberID string) []Partition                 { panic(0) }
func (*Group) State() State                                       { panic(0) }
func (*Group) Remove(why map[string]string, env Env) Outcome      { panic(0) }
func (*Group) Notes(out Outcome, topics Topics) []Note            { panic(0) }
func (*Group) Resolve(found map[string]Resolved, env Env) Outcome { panic(0) }
func (*Group) Apply(r Record)                                     { panic(0) }
func (*Group) Tombstones() []Record                               { panic(0) }
func (*Group) Describe(topics Topics, defaultAssignor string) kmsg.ConsumerGroupDescribeResponseGroup {
	panic(0)
}
func (*Group) ShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest, client Client, env Env) (Outcome, kmsg.ShareGroupHeartbeatResponse, error) {
	panic(0)
}
func (*Group) States() States { panic(0) }
func (*Group) WithoutState(req *kmsg.ShareGroupHeartbeatRequest, topics Topics) (missing []Partition) {
	panic(0)
}
func (*Group) NoteStates(partitions []Partition, step StateStep, env Env) Outcome { panic(0) }
func (*Group) DescribeShare(topics Topics) kmsg.ShareGroupDescribeResponseGroup   { panic(0) }
func (*Group) IsSubscribed(topic string) bool                                     { panic(0) }

type GroupValue struct {
	Epoch        int32
	MetadataHash int64
}

func (GroupValue) appendTo(b []byte) []byte   { panic(0) }
func (GroupValue) applyTo(g *Group, _ string) { panic(0) }

type Holding struct {
	Partition
	Since int32
}
type Holdings []Holding
type Kind int16

func (Kind) Knows() bool { panic(0) }

const KindCurrent Kind = 8
const KindGroup Kind = 3
const KindMember Kind = 5
const KindPattern Kind = 16
const KindStates Kind = 15
const KindTarget Kind = 7
const KindTargets Kind = 6
const KindTopics Kind = 4

func Match(patterns []string, topics []string, version int64, now time.Time) map[string]Resolved {
	panic(0)
}

type Member struct {
	ID string
	*Subscription
	*Current
}

const MemberStable MemberState = 0

type MemberState int8
type Migration struct {
	Upgrade   bool
	Downgrade bool
}
type Named[V any] struct {
	Name  string
	Value V
}

func New(id string) *Group      { panic(0) }
func NewShare(id string) *Group { panic(0) }

type Note struct {
	Member   string
	ClientID string
	Replaces string
	Gets     bool
	Text     string
}
type Outcome struct {
	Records        []Record
	Classic        *ClassicGroup
	Resolve        []string
	Reason         string
	Removed        map[string]string
	TopicsCompared bool
	ClientReasons  map[string]string
}
type Partition struct {
	Topic TopicID
	Index int32
}
type Protocol struct {
	Name     string
	Metadata []byte
}

const RangeAssignor = "range"
const Reconciling State = 2

type Record struct {
	Kind  Kind
	Share bool
	Group string
	Name  string
	Value Value
}

func (Record) Key() []byte      { panic(0) }
func (Record) IsOfMember() bool { panic(0) }

type Resolved struct {
	Topics  []string
	Version int64
	Time    int64
}

func (Resolved) appendTo(b []byte) []byte      { panic(0) }
func (Resolved) applyTo(g *Group, name string) { panic(0) }

const Stable State = 3

type State int8

func (State) String() string { panic(0) }

const StateDeleted StateStep = 3
const StateDeleting StateStep = 2

type StateStep int8

const StateStored StateStep = 1
const StateStoring StateStep = 0

type States struct {
	Unsure      []Partition
	Initialized []Partition
	_           [0]func()
}

func (States) All() []Partition           { panic(0) }
func (States) applyTo(g *Group, _ string) { panic(0) }
func (States) appendTo(b []byte) []byte   { panic(0) }

type Subscription struct {
	InstanceID       *string
	RackID           *string
	ClientID         string
	ClientHost       string
	Topics           []string
	Pattern          string
	RebalanceTimeout int32
	Assignor         *string
	Classic          *Classic
}

func (*Subscription) appendTo(b []byte) []byte      { panic(0) }
func (Subscription) Equal(o Subscription) bool      { panic(0) }
func (*Subscription) applyTo(g *Group, name string) { panic(0) }

type Table[V any] []Named[V]

func (Table[V]) Get(name string) V         { panic(0) }
func (*Table[V]) Set(name string, value V) { panic(0) }
func (*Table[V]) Delete(name string)       { panic(0) }

type Target []Partition

func (Target) appendTo(b []byte) []byte      { panic(0) }
func (Target) applyTo(g *Group, name string) { panic(0) }

type TargetsValue struct {
	Epoch int32
	Time  int64
}

func (TargetsValue) appendTo(b []byte) []byte   { panic(0) }
func (TargetsValue) applyTo(g *Group, _ string) { panic(0) }

type Topic struct {
	Name       string
	ID         TopicID
	Partitions int32
}
type TopicID = [16]byte
type Topics interface {
	ByID(id TopicID) (Topic, bool)
	ByName(name string) (Topic, bool)
	Racks(t Topic, partition int32) []string
	Version() int64
}

const UniformAssignor = "uniform"
const UnreleasedPartitions MemberState = 2
const UnrevokedPartitions MemberState = 1

func Upgrade(old ClassicGroup, env Env) (*Group, []Record, error) { panic(0) }

type Value interface {
	appendTo(b []byte) []byte
	applyTo(g *Group, name string)
}
