package demo

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

// A Kind is the type of a Step.
type Kind string

const (
	Begins   Kind = "scene"   // a scene begins
	Explains Kind = "explain" // what is about to happen, and why; Options.Pace waits after it
	Does     Kind = "do"      // a client or a broker does something
	Breaks   Kind = "break"   // a fault, or a crash
	Counts   Kind = "count"   // the ledger of a scene, at its end
)

// A Step is one event in a demo, as it is shown to users or encoded as JSON.
type Step struct {
	N      int       `json:"n"`
	Time   time.Time `json:"time"`
	Demo   string    `json:"demo"`
	Scene  string    `json:"scene,omitempty"`
	Kind   Kind      `json:"kind"`
	Who    string    `json:"who,omitempty"` // the client id, "network" or "broker 2"
	What   string    `json:"what"`
	Detail string    `json:"detail,omitempty"`
	Record string    `json:"record,omitempty"` // the key of the record that it is about; for Begins, Plan.Follow
	// for Explains: a question about the record, for the user to guess before the scene continues
	Ask    string       `json:"ask,omitempty"`
	Topic  string       `json:"topic,omitempty"`  // for Begins: the scene's topic; its other topics start with this name and "-"
	Result *SceneResult `json:"result,omitempty"` // for Counts
	Code   string       `json:"code,omitempty"`   // for Begins: the source text of the scene's client code
	About  *About       `json:"about,omitempty"`  // for Begins

	Event    uint64    `json:"event,omitempty"`    // the number of the newest event in Options.Events
	Effect   bool      `json:"effect,omitempty"`   // for Does: the application processes the record
	Replicas []Replica `json:"replicas,omitempty"` // for Does: the replicas of the scene's partition
	Moment   string    `json:"moment,omitempty"`   // when Replicas was measured, such as "at the end"
	Finding  *Finding  `json:"finding,omitempty"`  // for Does
}

// A Finding is what a scene has found out about one of the things that it compares. The console draws them as a table.
type Finding struct {
	Of   string        `json:"of"` // what is compared, such as "Time per record"
	Name string        `json:"name"`
	Text string        `json:"text"`
	Took time.Duration `json:"took_ns,omitempty"` // if the text is a duration
}

// timed returns the finding that something took a time.
func timed(of, name string, took time.Duration) *Finding {
	unit := time.Millisecond
	if took < 100*time.Millisecond {
		unit = 10 * time.Microsecond
	}
	ms := float64(took.Round(unit)) / float64(time.Millisecond)
	return &Finding{Of: of, Name: name, Text: fmt.Sprint(ms, " ms"), Took: took}
}

// About names the parts of the brokers' state that explain the outcome of a scene.
type About struct {
	Group            string `json:"group,omitempty"` // the committed offset of this group
	LastStableOffset bool   `json:"last_stable_offset,omitempty"`
	Producer         bool   `json:"producer,omitempty"`    // the producers' epochs and sequence numbers
	Transaction      bool   `json:"transaction,omitempty"` // the states of the transactions
}

// Subjects is a set of the fields of About.
type Subjects uint8

const (
	committedOffset Subjects = 1 << iota
	lastStableOffset
	producerState
	transactionState
)

// about returns the subjects of a scene with the given group.
func (s Subjects) about(group string) *About {
	a := &About{LastStableOffset: s&lastStableOffset != 0, Producer: s&producerState != 0, Transaction: s&transactionState != 0}
	if s&committedOffset != 0 {
		a.Group = group
	}
	return a
}

// emit sets the number, time and demo name of a step (one entry of the demo's narration), and passes it to Options.Steps.
func (s *Stage) emit(step Step) {
	s.stepsMu.Lock()
	defer s.stepsMu.Unlock()
	if s.closed {
		return
	}
	s.steps++
	step.N, step.Time, step.Demo = s.steps, time.Now(), s.demo.Name
	if s.options.Events != nil {
		step.Event = s.options.Events.Last()
	}
	if s.options.Steps != nil {
		s.options.Steps(step)
	}
}

// endSteps waits for a running call of Options.Steps, and prevents all later ones. franz-go calls a client's hooks from its own
// goroutines, also after the client is closed.
func (s *Stage) endSteps() {
	s.stepsMu.Lock()
	defer s.stepsMu.Unlock()
	s.closed = true
}

// Does adds the formatted text to the demo's narration as an action of who. record is the key of the record concerned,
// or "". If Plan.Follow names one record, actions about other records are dropped.
func (sc *Scene) Does(who, record, format string, args ...any) {
	sc.narrate(Step{Who: who, Record: record, What: fmt.Sprintf(format, args...)})
}

// works is like Does, for the processing of a record, which the console draws between the requests.
func (sc *Scene) works(who, record, format string, args ...any) {
	sc.narrate(Step{Who: who, Record: record, What: fmt.Sprintf(format, args...), Effect: true})
}

// finds is like Does, for a step with a finding.
func (sc *Scene) finds(who string, finding *Finding, format string, args ...any) {
	sc.narrate(Step{Who: who, What: fmt.Sprintf(format, args...), Finding: finding})
}

func (sc *Scene) narrate(step Step) {
	if sc.plan.Follow != "" && step.Record != "" && step.Record != sc.plan.Follow {
		return
	}
	step.Scene, step.Kind = sc.plan.Name, Does
	sc.stage.emit(step)
}

// Breaks adds the formatted text to the demo's narration as a fault or a crash of who.
func (sc *Scene) Breaks(who, format string, args ...any) {
	sc.stage.emit(Step{Scene: sc.plan.Name, Kind: Breaks, Who: who, What: fmt.Sprintf(format, args...)})
}

// Explain adds an explanation of what is about to happen to the demo's narration, and then pauses with Options.Pace.
func (sc *Scene) Explain(format string, args ...any) {
	sc.explain(Step{What: fmt.Sprintf(format, args...)})
}

// Ask adds an explanation to the demo's narration, with a question for the user about how often the record with the
// given key will be processed or stored, and then pauses with Options.Pace. The table of outcomes at the end of the
// scene gives the solution.
func (sc *Scene) Ask(record, format string, args ...any) {
	sc.explain(Step{
		What: fmt.Sprintf(format, args...), Record: record,
		Ask: fmt.Sprintf("How often is %s %s?", record, cmp.Or(sc.plan.Effect, "stored")),
	})
}

func (sc *Scene) explain(step Step) {
	sc.must(sc.stage.awaitUser())
	step.Scene, step.Kind = sc.plan.Name, Explains
	sc.stage.emit(step)
	if sc.stage.options.Pace == nil {
		return
	}
	paused := make(chan error, 1)
	go func() { paused <- sc.stage.options.Pace(sc.ctx) }()
	var limit <-chan time.Time
	if sc.inTransaction {
		limit = time.After(longestOpenPause)
	}
	select {
	case err := <-paused:
		sc.must(err)
	case <-limit:
		sc.stage.paused = paused
		sc.Does("demo", "", "finishes this scene, because the open transaction would time out")
	}
}

// longestOpenPause is how long a scene waits for the user while it needs a transaction to stay open. It is less than
// explainingTime, and than the ten minutes after which brokers close idle connections.
const longestOpenPause = 5 * time.Minute

// awaitUser waits for the end of a pause that has outlasted longestOpenPause, if there is one.
func (s *Stage) awaitUser() error {
	paused := s.paused
	if paused == nil {
		return nil
	}
	s.paused = nil
	return <-paused
}

// readingTime is how long Slow pauses after an explanation.
const readingTime = 3 * time.Second

// Slow is a function for Options.Pace that pauses three seconds, or until ctx is done, so that the user can read along.
func Slow(ctx context.Context) error {
	sleep.For(ctx, readingTime)
	return ctx.Err()
}
