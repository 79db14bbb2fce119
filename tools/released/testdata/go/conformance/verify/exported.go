package verify

import context "context"
import io "io"
import net "net"
import time "time"

const Abort = "abort"
const Ack Kind = "ack"
const Acknowledge Kind = "acknowledge"
const Acknowledged Kind = "acknowledged"

type Anomaly struct {
	Name   string
	Detail string
	Event  int
}

func (Anomaly) String() string { panic(0) }

const Append = "append"
const Bank = "bank"

func Check(h History) []Anomaly           { panic(0) }
func CheckWorkloads(names []string) error { panic(0) }

const Churn = "churn"
const ClientKill = "client-kill"
const Commit Kind = "commit"
const Committed Kind = "committed"
const Complete Kind = "complete"
const Cut = "cut"
const DeadLetter Kind = "dead-letter"
const Disconnect Kind = "disconnect"
const Disown Kind = "disown"
const ETL = "etl"
const End Kind = "end"
const Ended Kind = "ended"

var ErrLogsNotRead error
var ErrNothingToDraw error

type Event struct {
	Kind          Kind
	At            time.Duration
	Since         int
	Process       string
	Topic         string
	Partition     int32
	Offset        int64
	Value         string
	Source        string
	Account       string
	Amount        int64
	Txn           string
	Group         string
	Generation    int32
	Deliveries    int32
	Type          string
	To            string
	Commit        bool
	Stable        bool
	ProducerID    int64
	Epoch         int16
	Control       bool
	Transactional bool
	HighWatermark int64
	LastStable    int64
	LeaderEpoch   int32
	Start         int64
	Within        time.Duration
	Each          time.Duration
	Request       string
	Error         string
}

const Fail Kind = "fail"
const Failed Outcome = "failed"
const Fault Kind = "fault"
const Fence = "fence"

type Figures struct {
	Events          int
	Rounds          int
	Kills           int
	Acked           int
	Failed          int
	Committed       int
	Aborted         int
	Unsure          int
	Transformed     int
	Transfers       int
	Polled          int
	Read            int
	Positions       int
	Grants          int
	Took            time.Duration
	Faults          map[string]int
	ClientKills     int
	Zombies         int
	LateCopies      int
	LostAnswers     int
	Cuts            int
	Taken           int
	ProtocolChanges int
	Delivered       int
	Redelivered     int
	DeadLetters     int
	Recovery        time.Duration
	RecoveryOfEach  time.Duration
	Compared        map[string]int
}
type Floors struct {
	Acked           int
	Ended           int
	Kills           int
	Aborted         int
	Committed       int
	Transactions    int
	Transformed     int
	Read            int
	Positions       int
	Grants          int
	Faults          map[string]int
	AllFaults       int
	Transfers       int
	Polled          int
	ClientKills     int
	Zombies         int
	LateCopies      int
	LostAnswers     int
	Cuts            int
	Taken           int
	ProtocolChanges int
	Delivered       int
	Redelivered     int
}

func FloorsOf(workloads []string, m Mishaps, rounds int) Floors { panic(0) }

const Grant Kind = "grant"
const Healed Kind = "healed"

type History []Event

func (History) Write(w io.Writer) error { panic(0) }

const Idem = "idem"
const Include Kind = "include"
const Inconclusive Outcome = "inconclusive"

func Judge(h History, f Floors) Verdict { panic(0) }

const Kill Kind = "kill"

type Kind string

const LateCopy = "late-copy"
const Left Kind = "left"

type Load struct {
	_ [0]func()
}

func (*Load) Finish(ctx context.Context) error { panic(0) }
func (*Load) Remove(ctx context.Context) error { panic(0) }
func (*Load) Targets() Targets                 { panic(0) }
func (*Load) Calm()                            { panic(0) }

const Log Kind = "log"
const Loss Kind = "loss"
const LostAnswer = "lost-answer"
const Mishap Kind = "mishap"

type Mishaps struct {
	Lifetime time.Duration
	Zombies  float64
	Late     float64
	Lost     float64
	Cut      float64
}

func NewRecorder() *Recorder { panic(0) }

const NotJudged = "not-judged"

type Options struct {
	Brokers            []string
	TransactionTimeout time.Duration
	Seed               uint64
	Settle             time.Duration
	Name               string
	Dial               func(ctx context.Context, network string, address string) (net.Conn, error)
	Pace               int
	Mishaps
	Transactors   int
	Rate          int
	Workloads     []string
	Upgrades      bool
	Shares        bool
	Lock          time.Duration
	Racks         []string
	Shrinking     bool
	Only          func(process string) bool
	NoDeadLetters bool
	TV1           bool
	LateTV1       bool
}
type Outcome string

const Own Kind = "own"
const Passed Outcome = "passed"
const Pipeline Kind = "pipeline"
const Poll Kind = "poll"
const Position Kind = "position"
const ProtocolChange = "protocol-change"
const Read Kind = "read"

func ReadHistory(r io.Reader) (History, error) { panic(0) }

type Recorder struct {
	_ [0]func()
}

func (*Recorder) Add(e Event)                                            { panic(0) }
func (*Recorder) Now() int                                               { panic(0) }
func (*Recorder) Tally() Tally                                           { panic(0) }
func (*Recorder) Await(ctx context.Context, cond func(Tally) bool) error { panic(0) }
func (*Recorder) History() History                                       { panic(0) }

const Round Kind = "round"
const Send Kind = "send"
const Share = "share"
const Sharing Kind = "sharing"

func Start(ctx context.Context, r *Recorder, o Options) (*Load, error) { panic(0) }

const Take Kind = "take"

type Tally struct {
	Events      int
	Acked       int
	Ended       int
	Transformed int
	Read        int
	ReadStable  int
	Positions   int
	Taken       int
	Shared      int
	Waiting     int
	Piped       int
}
type Targets struct {
	Topics           []string
	Groups           []string
	TransactionalIDs []string
	ShareGroups      []string
}

const Tolerate Kind = "tolerate"
const Unsure Kind = "unsure"
const Upgrade = "upgrade"

type Verdict struct {
	Anomalies []Anomaly
	Allowed   []Anomaly
	Missed    []string
	NotJudged []Anomaly
	Undecided []Anomaly
	Figures   Figures
}

func (Verdict) Outcome() Outcome { panic(0) }

const View Kind = "view"

func ViewRegisters(w io.Writer, h History) (string, error) { panic(0) }

const Watermark Kind = "watermark"

func Workloads() []string { panic(0) }

const Zombie Kind = "zombie"
