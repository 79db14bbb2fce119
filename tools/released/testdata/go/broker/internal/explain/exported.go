package explain

import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import io "io"
import kadm "github.com/twmb/franz-go/pkg/kadm"
import time "time"

type Answer struct {
	About string
	Text  string
	Do    string
	Error string
	Sent  *Sent
}

func (*Answer) Write(w io.Writer) error { panic(0) }

type OpenTransaction struct {
	Topic            string
	Partition        int32
	ProducerID       int64
	ProducerEpoch    int16
	CoordinatorEpoch int32
	FirstOffset      int64
	LastWrite        time.Time
	ID               string
	Began            time.Time
}

func (OpenTransaction) Hangs(now time.Time, longest time.Duration) string   { panic(0) }
func (OpenTransaction) Abort(ctx context.Context, admin *kadm.Client) error { panic(0) }

type Explanation struct {
	Problem Problem
	Refused *event.Event
	Fence   *event.Event
	Batch   *event.Event
	Range   *Range
	Stopped *Stopped
	Records string
	Error   string
	Cause   Cause
	Because []Fact
	Do      string
	_       struct{}
}

func (*Explanation) Write(w io.Writer) error { panic(0) }

type ProblemList struct {
	Problems []listedProblem
	Present  []string
	Unknown  []string
	Since    time.Time
	Text     string
}
type Query struct {
	Topic           string
	Client          string
	Group           string
	TransactionalID string
	ProducerID      *int64
	Since           time.Time
	Events          func(context.Context) (all []event.Event, missing []string, err error)
	_               struct{}
}
type Question struct {
	_ [0]func()
}
type RecordHistory struct {
	Writer      recordWriter
	Copies      *recordCopies
	Transaction recordOutcome
	Groups      []groupReading
	AllGroups   bool
	Sent        *Sent
}
type Stopped struct {
	At         time.Time
	Topic      string
	Partitions []int32
	Down       []int32
	Needs      string
}
type Summary struct {
	Entries   [][]Explanation
	Recovered map[string]int
	Unknown   []string
	Present   []string
	Since     time.Time
	_         [0]func()
}

func (*Summary) Account(limit int) []string         { panic(0) }
func (*Summary) KeptDown() string                   { panic(0) }
func (*Summary) Period() string                     { panic(0) }
func (*Summary) Write(w io.Writer, limit int) error { panic(0) }

type History struct {
	ID            string
	State         string
	Coordinator   int32
	Partition     int32
	ProducerID    int64
	ProducerEpoch int16
	TimeoutMs     int64
	LeftMs        int64
	History       []Step
	Held          []Held
	Next          []string
	Unknown       []string
}

func (*History) Write(w io.Writer, last int) error { panic(0) }

type Step struct {
	At     time.Time
	What   string
	Client string
	Text   string
	Fences string
	Times  int
	Cause  Cause
	Since  *Step
	Do     string
}
type Sent struct {
	Complete bool
	Unknown  string
	Readers  []SentTo
	Text     string
}
type Problem string
type Range struct {
	Topic           string
	Partition       int32
	First           int64
	Last            int64
	Group           string
	Client          string
	Text            string
	TransactionalID string
	_               struct{}
}
type Cause string

func (Cause) Do() string { panic(0) }

type Fact struct {
	At    time.Time
	Text  string
	Event event.Event
}
type listedProblem struct {
	Title         string
	Count         int
	Newest        Explanation
	Reason        string
	Advice        string
	OftenHarmless bool
}
type recordWriter struct {
	Client          string
	User            string
	StoredMs        int64
	ProducerID      int64
	TransactionalID string
	Origin          string
	Unknown         string
}
type recordCopies struct {
	Role     string
	Cause    string
	Text     string
	Do       string
	Count    int
	Others   []recordPlace
	Compared int64
	Complete bool
	Stopped  string
}
type recordOutcome struct {
	State string
	Text  string
	Do    string
	Held  bool
}
type groupReading struct {
	Name      string
	Type      string
	State     string
	Committed int64
	Members   int
	Text      string
	Do        string
}
type Held struct {
	Topic         string
	Partition     int32
	First         int64
	LastStable    int64
	HighWatermark int64
}

func (Held) String() string { panic(0) }

type SentTo struct {
	Group     string
	Client    string
	State     string
	Times     int
	Text      string
	Do        string
	Isolation string
	Aborted   bool
}
type recordPlace struct {
	Partition int32
	Offset    int64
}
