package fault

import commits "github.com/oncelog/oncelog/broker/internal/commits"
import context "context"
import decision "github.com/oncelog/oncelog/broker/internal/decision"
import event "github.com/oncelog/oncelog/protocol/event"
import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import time "time"

type Act string

func (Act) Apart() bool  { panic(0) }
func (Act) Inside() bool { panic(0) }
func (Act) Name() string { panic(0) }

const BumpEpoch Act = "bump-epoch"
const Clock Act = "clock"
const Close Act = "close"
const Delay Act = "delay"
const Drop Act = "drop"
const Duplicate Act = "duplicate"

var ErrNoRule error
var ErrNothingLasts error

const Error Act = "error"

type Event struct {
	Key                   int16
	Version               int16
	Conn                  int64
	Port                  int32
	Correlation           int32
	Node                  int32
	ClientID              string
	Groups                []string
	TransactionalID       string
	ProducerID            int64
	ProducerEpoch         int16
	Parts                 []Part
	Acknowledges          bool
	DigestsWithoutHeaders string
	decisionHolder
	_ struct{}
}

func (*Event) API() string                                             { panic(0) }
func (*Event) Describe(r kmsg.Request, topic func(id [16]byte) string) { panic(0) }

const Expire Act = "expire"
const FailDisk Act = "fail-disk"

type Hit struct {
	N         int64
	At        time.Time
	RuleID    string
	Rule      Rule
	Act       Act
	API       string
	Matched   int64
	Event     Event
	Outcome   string
	Failed    bool
	Digests   string
	Action    string
	Forwarded event.Transit
	Delivered event.Transit
	Rejected  []string
	Served    []string
	_         struct{}
}

func (*Hit) Finished() <-chan struct{}      { panic(0) }
func (*Hit) Miss(outcome string)            { panic(0) }
func (*Hit) HoldBack() (executed func())    { panic(0) }
func (*Hit) Done(outcome string)            { panic(0) }
func (*Hit) Fail(err error)                 { panic(0) }
func (*Hit) Begin(outcome string)           { panic(0) }
func (*Hit) Last(ctx context.Context) error { panic(0) }
func (*Hit) Over(how string)                { panic(0) }

const Hold Act = "hold"
const HoldCoordinator Act = "hold-coordinator"
const HoldMarkers Act = "hold-markers"
const Isolate Act = "isolate"
const Kill Act = "kill"
const LoseAnswer Act = "lose-answer"

type Match struct {
	APIs          []int16
	Client        string
	Topic         string
	Partition     *int32
	Group         string
	Transactional string
	ProducerID    *int64
	Sequence      *int32
	Node          *int32
	Acknowledges  string
}

func (*Match) Matches(e *Event) bool { panic(0) }

const MaxFile = 1048576
const MaxRule = 4096
const MaxRules = 256
const NothingHeld = "no transaction that matches it has ended"

func Parse(line string) (Rule, error)          { panic(0) }
func ParseFile(content []byte) ([]Rule, error) { panic(0) }
func ParseMatch(line string) (Match, error)    { panic(0) }

type Part struct {
	Topic         string
	Partition     int32
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32
}

const Pause Act = "pause"

func RegistryRequest(client string, byID bool) Event { panic(0) }

const Reorder Act = "reorder"

type Rule struct {
	Act    Act
	Match  Match
	Idle   string
	Nth    int64
	Times  int64
	Per    string
	Chance float64
	Seed   uint64
	For    time.Duration
	After  time.Duration
	By     time.Duration
	At     string
	As     string
	Then   string
	Behind int64
	Code   int16
}

func (*Rule) Sentence() string { panic(0) }
func (*Rule) OfRegistry() bool { panic(0) }
func (*Rule) AtOnce() bool     { panic(0) }
func (Rule) String() string    { panic(0) }

const SchemaRegistry int16 = 10000

type Set struct {
	commitsHolder
	_ [0]func()
}

func (*Set) Decide(e Event) *Hit                                { panic(0) }
func (*Set) Finish(ctx context.Context, id string) error        { panic(0) }
func (*Set) Discarded(id string, request Event, digests string) { panic(0) }
func (*Set) Tell(r *event.Ring)                                 { panic(0) }
func (*Set) Add(r Rule) (string, error)                         { panic(0) }
func (*Set) AtOnce(ctx context.Context) (*Hit, error)           { panic(0) }
func (*Set) Remove(id string) error                             { panic(0) }
func (*Set) Next(id string) error                               { panic(0) }
func (*Set) Clear()                                             { panic(0) }
func (*Set) End(ctx context.Context) error                      { panic(0) }
func (*Set) List() []Standing                                   { panic(0) }
func (*Set) Hits(id string) []Hit                               { panic(0) }
func (*Set) Wait(ctx context.Context, id string, n int64) error { panic(0) }
func (*Set) Wants(key int16) bool                               { panic(0) }

const SlowDisk Act = "slow-disk"

type Standing struct {
	ID      string
	Rule    Rule
	Line    string
	Does    string
	Matched int64
	Hits    int64
	Lasting int64
}

const UnknownID Act = "unknown-id"

type decisionHolder = decision.Holder
type commitsHolder = commits.Holder
