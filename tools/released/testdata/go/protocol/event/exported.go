package event

import context "context"
import time "time"

const Accept = "accept"
const Advance Kind = 3
const Append Kind = 2

func Article(name string) string { panic(0) }

const AtFollower = "follower"
const AtLeader = "leader"
const Broker Kind = 13
const Commit Kind = 11
const CutBatch = "cut-batch"
const DeadLetter = "dead-letter"
const DefaultSize = 16384
const Delayed Transit = "late"
const DeleteSchema = "delete"
const Delivery Kind = 15
const Disconnect = "disconnect"
const Dropped Transit = "no"
const Duplicate Kind = 4

type Event struct {
	N                     uint64
	At                    int64
	Kind                  Kind
	Node                  int32
	Client                string
	Software              string
	Conn                  int64
	Port                  int32
	Correlation           int32
	API                   int16
	Code                  int16
	RealCode              int16
	Took                  time.Duration
	Topic                 string
	Partition             int32
	Group                 string
	TransactionalID       string
	ProducerID            int64
	ProducerEpoch         int16
	Sequence              int32
	LastSequence          int32
	WantSequence          int32
	Offset                int64
	LastOffset            int64
	HighWatermark         int64
	LastStableOffset      int64
	LogEndOffset          int64
	Leader                int32
	LeaderEpoch           int32
	Generation            int32
	Deliveries            int16
	LockMillis            int32
	Replica               int32
	Rack                  string
	Principal             string
	Operation             string
	Resource              string
	Member                string
	Replaces              string
	Assignor              string
	Assigned              bool
	Action                string
	DeadLetterTopic       string
	DeadLetterPartition   int32
	DeadLetterOffset      int64
	Rule                  string
	Outcome               string
	Lasting               bool
	ForMillis             int32
	Forwarded             Transit
	Delivered             Transit
	Rejected              string
	Served                string
	Digests               string
	DigestsWithoutHeaders string
	From                  string
	State                 string
	Reason                string
	ClientReason          string
}

func (*Event) RequestID() (id RequestID, ok bool) { panic(0) }
func (Event) MarshalJSON() ([]byte, error)        { panic(0) }
func (*Event) AppendJSON(dst []byte) []byte       { panic(0) }
func (*Event) UnmarshalJSON(b []byte) error       { panic(0) }
func (*Event) String() string                     { panic(0) }
func (*Event) DeadLetters(records string) string  { panic(0) }
func (*Event) Holder() string                     { panic(0) }
func (*Event) Return() string                     { panic(0) }
func (*Event) CodeName() string                   { panic(0) }
func (*Event) Place() string                      { panic(0) }
func (*Event) Who() string                        { panic(0) }
func (*Event) Subject() string                    { panic(0) }

const Expire = "expire"
const Fault Kind = 14
const Fence Kind = 7
const Fetch = "fetch"
const FindSchema = "find"
const FirstRebalance = "first-rebalance"
const Gap = "gap"
const Group Kind = 10

type Kind uint8

func (Kind) IsAside() bool             { panic(0) }
func (Kind) String() string            { panic(0) }
func KindOf(name string) (Kind, error) { panic(0) }

const LateMarkers = "late-markers"
const LateMetadata = "late-metadata"
const Leader Kind = 12
const Leave = "leave"
const Left = "left"
const Marker Kind = 8

func NewRing(size int) *Ring { panic(0) }

const NoResponse = "no-response"

func Of(kind Kind) Event                     { panic(0) }
func Offsets(first int64, last int64) string { panic(0) }

const OtherOrder = "other-order"

func OutcomeText(outcome string) string { panic(0) }

const Passed Transit = "yes"

func Pronoun(first int64, last int64) string { panic(0) }

const ReadSetting = "read-setting"
const Reader Kind = 16

func Records(first int64, last int64) string { panic(0) }

const Redirected = "redirected"
const Refused Kind = 5
const RegisterSchema = "register"
const Registry Kind = 18
const Reject = "reject"
const Release = "release"
const Renew = "renew"
const Repeated Transit = "twice"
const Replaced Transit = "replaced"
const Request Kind = 1

type RequestID struct {
	Node        int32
	Port        int32
	Correlation int32
}

const Returned = "returned"

type Ring struct {
	_ [0]func()
}

func (*Ring) Sink(node int32) Sink                                    { panic(0) }
func (*Ring) Relay(e *Event)                                          { panic(0) }
func (*Ring) Read(after uint64, into []Event) (n int, dropped uint64) { panic(0) }
func (*Ring) Last() uint64                                            { panic(0) }
func (*Ring) Wait(ctx context.Context, after uint64) error            { panic(0) }
func (*Ring) Kept() (all []Event)                                     { panic(0) }

const SchemaNotFound = "not-found"
const SchemaRefused = "refused"
const SchemaRegistered = "registered"
const SchemaVersion = 1
const SentAsJSON = "json-text"

type Sink struct {
	_ struct{}
}

func (Sink) On() bool     { panic(0) }
func (Sink) Add(e *Event) { panic(0) }

const Strict Kind = 17

func TodaysNames(text string) string { panic(0) }

const Transaction Kind = 6

type Transit string

const Truncate Kind = 9
const UnreadyCoordinator = "unready-coordinator"

func Upgrade(all []Event) { panic(0) }
