package console

import event "github.com/oncelog/oncelog/protocol/event"
import http "net/http"
import kgo "github.com/twmb/franz-go/pkg/kgo"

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
}

const ClientID = "oncelog-console"

type Config struct {
	Client   []kgo.Opt
	Software string
	Events   *event.Ring
	Begin    func()
	Notes    []string
	Inside   Inside
	Faults   http.Handler
	Demos    http.Handler
	Token    string
}
type Copy interface {
	Ends() (lastStable int64, highWatermark int64, end int64)
	Leadership() (leader int32, epoch int32)
	Read(from int64, maxBytes int) ([]byte, error)
	Window(producerID int64, each func(sequence int32, lastSequence int32, base int64))
}
type Group struct {
	ID         string
	State      string
	Generation int32
	Members    []Member
	Offsets    []Offset
}
type Inside interface {
	Address(node int32) string
	Replica(node int32, topic string, partition int32) Copy
	State(node int32) string
}
type Member struct {
	ID         string
	ClientID   string
	Assignment []TopicAndPart
}

func New(cfg Config) *Server { panic(0) }

type Node struct {
	ID         int32
	Address    string
	Controller bool
	State      string
}
type Offset struct {
	TopicAndPart
	Committed int64
	Lag       int64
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
}
type Producer struct {
	ProducerID     int64
	ProducerEpoch  int16
	LastSequence   int32
	TxnFirstOffset int64
	Window         []Remembered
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
type Replica struct {
	Node         int32
	Role         string
	Term         int32
	LogEndOffset int64
}
type Server struct {
	_ [0]func()
}

func (*Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { panic(0) }
func (*Server) Close()                                           { panic(0) }

type State struct {
	Event        uint64
	At           string
	ClusterID    string
	Software     string
	ReadOnly     bool
	Faults       bool
	Live         bool
	Nodes        []Node
	Topics       []Topic
	Transactions []Transaction
	Groups       []Group
	Warnings     []string
}
type Topic struct {
	Name       string
	Internal   bool
	Partitions []Partition
}
type TopicAndPart struct {
	Topic     string
	Partition int32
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
