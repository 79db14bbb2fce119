package console

import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import http "net/http"
import kgo "github.com/twmb/franz-go/pkg/kgo"
import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import logread "github.com/oncelog/oncelog/broker/logread"
import search "github.com/oncelog/oncelog/broker/internal/search"
import time "time"

type Batch struct {
	Base          int64
	Last          int64
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32
	LastSequence  int32
	LeaderEpoch   int32
	Transactional bool
	Control       string
	Outcome       string
	CRC           uint32
	Records       []Record
	Compacted     int64
	Copies        []Repeat
	Checked       bool
	Mistaken      int
}

func ClassicMembers(described *kmsg.DescribeGroupsResponseGroup) []Member { panic(0) }

const ClientID = "oncelog-console"

type Config struct {
	Client      []kgo.Opt
	Software    string
	Command     string
	Events      *event.Ring
	Begin       func()
	Notes       []string
	Consoles    map[int32]string
	Inside      Inside
	Faults      http.Handler
	Demos       http.Handler
	Records     []kgo.Opt
	Text        Text
	Deserialize logread.Deserializer
	Decode      logread.Decoder
	Why         http.Handler
	Problems    http.Handler
	History     func(ctx context.Context, topic *TopicOverview, partition int32, offset int64, copies bool) (any, error)
	Copies      func(ctx context.Context, client *kgo.Client, s *State)
	Registry    func(ctx context.Context, path string, into any) error
	Wait        http.Handler
	Reset       http.Handler
	Clear       http.Handler
	Send        http.Handler
	Clock       http.Handler
	Commands    http.Handler
	Changes     http.Handler
	Fixture     http.Handler
	Token       string
}

func ConsumerMembers(described *kmsg.ConsumerGroupDescribeResponseGroup) []Member { panic(0) }

type Copy interface {
	Ends() (lastStable int64, highWatermark int64, end int64)
	Leadership() (leader int32, epoch int32)
	Read(from int64, maxBytes int) ([]byte, error)
	Shared(group string, each eachDelivered) (start int64, known bool)
	Window(producerID int64, each func(sequence int32, lastSequence int32, base int64))
}
type Delivered struct {
	First      int64
	Last       int64
	State      string
	Deliveries int16
	Member     string
	UntilMs    int64
}
type FoundRecord = search.Record
type Group struct {
	ID         string
	Type       string
	State      string
	Generation int32
	Members    []Member
	Offsets    []Offset
	_          struct{}
}
type GroupOverview struct {
	Name        string
	Type        string
	State       string
	Members     int
	Progress    string
	Lag         int64
	ExactLag    bool
	Deleted     int64
	Uncommitted int
	Error       string
	Clients     []Member
	Offsets     []groupPartition
}
type Inside interface {
	Address(node int32) string
	Replica(node int32, topic string, partition int32) Copy
	State(node int32) string
}
type Member struct {
	ID         string
	ClientID   string
	Protocol   string
	Epoch      int32
	Assignment []TopicAndPart
	Target     []TopicAndPart
	GivesUp    []TopicAndPart
	WaitsFor   []Wait
	_          [0]func()
}

func New(cfg Config) *Server { panic(0) }

type NewTopic struct {
	Topic      string
	Partitions int32
	Compacted  bool
	OnlyNew    bool
}
type Node struct {
	ID         int32
	Address    string
	Controller bool
	State      string
	Rack       string
	Console    string
}
type Offset struct {
	TopicAndPart
	Committed int64
	Lag       int64
	Records   []Delivered
	More      int
}
type Overview struct {
	Topics    []TopicOverview
	Groups    []GroupOverview
	Subjects  []SubjectOverview
	AllGroups bool
	Registry  string
	Changes   bool
	Problems  bool
	Warnings  []string
}
type Partition struct {
	Partition        int32
	Leader           int32
	LeaderEpoch      int32
	Replicas         []int32
	ISR              []int32
	LogStartOffset   int64
	LastStableOffset int64
	HighWatermark    int64
	LogEndOffset     int64
	Batches          []Batch
	Producers        []Producer
	Raft             []Replica
	Readers          []Reader
}
type Producer struct {
	ProducerID     int64
	ProducerEpoch  int16
	LastSequence   int32
	TxnFirstOffset int64
	Window         []Remembered
}
type ReadRecord struct {
	Partition int32
	Record
}
type Reader struct {
	Client     string
	Rack       string
	Node       int32
	Connection int64
}
type Record struct {
	Offset int64
	Key    string
	Value  string
}
type Remembered struct {
	Sequence     int32
	LastSequence int32
	Base         int64
}
type Repeat struct {
	Offset      int64
	Count       int64
	OfPartition int32
	OfOffset    int64
}
type Replica struct {
	Node         int32
	Role         string
	Term         int32
	LogEndOffset int64
}
type Send struct {
	Topic       string
	Partition   int32
	Key         *string
	Value       string
	Count       int
	Idempotent  bool
	Acks        string
	Transaction string
}
type Sent struct {
	Records     []SentRecord
	Transaction string
	Error       string
	_           struct{}
}
type SentRecord struct {
	Value     string
	Partition int32
	Offset    int64
	Error     string
}
type Server struct {
	_ [0]func()
}

func (*Server) Overview(ctx context.Context) (*Overview, error)             { panic(0) }
func (*Server) ServeHTTP(w http.ResponseWriter, r *http.Request)            { panic(0) }
func (*Server) Close()                                                      { panic(0) }
func (*Server) State(ctx context.Context) (*State, error)                   { panic(0) }
func ShareMembers(described *kmsg.ShareGroupDescribeResponseGroup) []Member { panic(0) }

type State struct {
	Event        uint64
	LastEvent    uint64
	At           string
	ClusterID    string
	Software     string
	Command      string
	ReadOnly     bool
	Faults       bool
	Records      bool
	Live         bool
	Nodes        []Node
	Topics       []Topic
	Transactions []Transaction
	Groups       []Group
	Warnings     []string
}
type SubjectOverview struct {
	Name          string
	Version       int
	Type          string
	ID            int
	Schema        string
	References    []reference
	Versions      []int
	Compatibility string
}
type TakenRecord struct {
	ReadRecord
	Deliveries int32
}
type Text func(topic string, incarnation [16]byte, key bool, b []byte) []byte
type Topic struct {
	Name       string
	Internal   bool
	Partitions []Partition
	_          struct{}
}
type TopicAndPart struct {
	Topic     string
	Partition int32
}
type TopicOverview struct {
	Name        string
	Internal    bool
	Partitions  int
	Records     int64
	Count       int64
	Bytes       int64
	Logs        []logOverview
	Settings    []setting
	Groups      []GroupOverview
	AllGroups   bool
	Warnings    []string
	TwoReplicas bool
}
type Transaction struct {
	ID            string
	Coordinator   int32
	State         string
	ProducerID    int64
	ProducerEpoch int16
	TimeoutMs     int32
	StartedMs     int64
	Partitions    []TopicAndPart
}
type Wait struct {
	TopicAndPart
	Member string
}
type eachDelivered = func(first int64, last int64, state string, deliveries int16, member string, until time.Time)
type groupPartition struct {
	Offset
	Start    int64
	End      int64
	ExactLag bool
	Skipped  int64
	Blocked  bool
	Clients  []string
}
type reference struct {
	Name    string
	Subject string
	Version int
}
type logOverview struct {
	Partition int32
	Leader    int32
	Replicas  []int32
	ISR       []int32
	Start     int64
	Stable    int64
	End       int64
	Bytes     int64
}
type setting struct {
	Name    string
	Value   string
	Changed bool
}
