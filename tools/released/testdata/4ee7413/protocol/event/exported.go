package event

import context "context"
import time "time"

type Ring struct {
	_ [0]func()
}

func (*Ring) Sink(node int32) Sink                                    { panic(0) }
func (*Ring) Relay(e *Event)                                          { panic(0) }
func (*Ring) Read(after uint64, into []Event) (n int, dropped uint64) { panic(0) }
func (*Ring) Last() uint64                                            { panic(0) }
func (*Ring) Wait(ctx context.Context, after uint64) error            { panic(0) }
func (*Ring) Kept() (all []Event)                                     { panic(0) }

type Sink struct {
	_ struct{}
}

func (Sink) On() bool     { panic(0) }
func (Sink) Add(e *Event) { panic(0) }

type Event struct {
	N                uint64
	At               int64
	Kind             Kind
	Node             int32
	Client           string
	Conn             int64
	Port             int32
	Correlation      int32
	API              int16
	Code             int16
	RealCode         int16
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
	Deliveries       int16
	LockMillis       int32
	Principal        string
	Operation        string
	Resource         string
	Member           string
	Replaces         string
	Assigned         bool
	Action           string
	Rule             string
	Outcome          string
	Lasting          bool
	From             string
	State            string
	Reason           string
}

func (*Event) RequestID() (id RequestID, ok bool) { panic(0) }
func (Event) MarshalJSON() ([]byte, error)        { panic(0) }
func (*Event) AppendJSON(dst []byte) []byte       { panic(0) }
func (*Event) UnmarshalJSON(b []byte) error       { panic(0) }
func (*Event) String() string                     { panic(0) }
func (*Event) Holder() string                     { panic(0) }
func (*Event) Return() string                     { panic(0) }
func (*Event) CodeName() string                   { panic(0) }
func (*Event) Place() string                      { panic(0) }
func (*Event) Who() string                        { panic(0) }
func (*Event) Subject() string                    { panic(0) }

type Kind uint8

func (Kind) String() string { panic(0) }

type RequestID struct {
	Node        int32
	Port        int32
	Correlation int32
}
