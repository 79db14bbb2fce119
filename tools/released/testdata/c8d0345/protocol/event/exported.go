package event

import context "context"
import time "time"

const Advance Kind = 3
const Append Kind = 2
const Broker Kind = 13
const Commit Kind = 11
const DefaultSize = 16384
const Duplicate Kind = 4

type Event struct {
	N                uint64
	At               int64
	Kind             Kind
	Node             int32
	Client           string
	Conn             int64
	Correlation      int32
	API              int16
	Code             int16
	Took             time.Duration
	Topic            string
	Partition        int32
	Group            string
	TransactionalID  string
	ProducerID       int64
	ProducerEpoch    int16
	Sequence         int32
	LastSequence     int32
	WantSequence     int32
	Offset           int64
	LastOffset       int64
	HighWatermark    int64
	LastStableOffset int64
	LogEndOffset     int64
	Leader           int32
	LeaderEpoch      int32
	Generation       int32
	From             string
	State            string
	Reason           string
}

func (Event) MarshalJSON() ([]byte, error)  { panic(0) }
func (*Event) AppendJSON(dst []byte) []byte { panic(0) }
func (*Event) UnmarshalJSON(b []byte) error { panic(0) }

const Fault Kind = 14
const Fence Kind = 7
const Group Kind = 10

type Kind uint8

func (Kind) String() string            { panic(0) }
func KindOf(name string) (Kind, error) { panic(0) }

const Leader Kind = 12
const Marker Kind = 8

func NewRing(size int) *Ring { panic(0) }
func Of(kind Kind) Event     { panic(0) }

const Refused Kind = 5
const Request Kind = 1

type Ring struct {
	_ [0]func()
}

func (*Ring) Sink(node int32) Sink                                    { panic(0) }
func (*Ring) Relay(e *Event)                                          { panic(0) }
func (*Ring) Read(after uint64, into []Event) (n int, dropped uint64) { panic(0) }
func (*Ring) Last() uint64                                            { panic(0) }
func (*Ring) Wait(ctx context.Context, after uint64) error            { panic(0) }

const SchemaVersion = 1

type Sink struct {
	_ struct{}
}

func (Sink) On() bool     { panic(0) }
func (Sink) Add(e *Event) { panic(0) }

const Transaction Kind = 6
const Truncate Kind = 9
