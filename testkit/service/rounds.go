package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

// OnlyVariable is the environment variable of a test that has the value of Options.Only.
const OnlyVariable = "ONCELOG_FAULT"

const (
	// learningRounds is the number of the first rounds, which have no fault. A step that all of them have gets faults.
	learningRounds = 2
	// checkTime is how long a check that fails is repeated. A correct service can take up its work 30 s after a crash.
	checkTime = 40 * time.Second
	// longestCheckPause limits the time between two checks.
	longestCheckPause = 2 * time.Second
	// silenceTime is how long the first wait lasts before it says what it waits for.
	silenceTime = 15 * time.Second
	// maxMisses is the number of rounds within which the rules of a trial must hit.
	maxMisses = 3
)

// Options selects the faults of Rounds by their names.
type Options struct {
	Skip []string `json:"skip,omitempty"` // faults to leave out
	Only string   `json:"only,omitempty"` // the one fault to cause; empty for all
}

// An Action is what a test must do next.
type Action string

// The actions. After Send, Check and Poll, the test calls Rounds.Next.
const (
	Send  Action = "send"  // send the input of the round
	Check Action = "check" // check the results of all rounds so far
	Poll  Action = "poll"  // nothing; the instruction only has progress
	Pass  Action = "pass"  // end; the service has survived each fault
	Fail  Action = "fail"  // fail with the report
)

// An Instruction is the next step of a test in each_fault.
type Instruction struct {
	ID       string `json:"id,omitempty"` // of the rounds, in the HTTP API
	Do       Action `json:"do"`
	Round    int    `json:"round"`              // from 0
	Progress string `json:"progress,omitempty"` // a line to show
	Report   string `json:"report,omitempty"`   // only with Fail

	Notes []string `json:"-"` // on what could not be checked
}

// Rounds is one call of each_fault. A round consists of the test's send, a wait until idle, and the test's check.
//
// The first rounds have no fault. After them, each trial has a round with its rules, or up to maxMisses if these do not hit, and
// then one without: a later crash could hide its damage, or be blamed for it. So at most one trial has active rules, and each
// failure belongs to the newest trial.
type Rounds struct {
	h       *Harness
	options Options

	busy  iomutex.Mutex // held by Next and End; guards the fields below
	asked Action        // by the last instruction
	notes []string      // for the next one
	noted map[string]bool

	number     int           // of the present round
	mark       uint64        // the number of the last event before it
	history    []string      // a line for each earlier round
	idleAt     time.Time     // when the last wait ended
	idleBefore time.Time     // when the last wait before this round ended
	took       time.Duration // from the end of one wait to that of the next, without a fault; 0 until that is known
	groups     []string      // those with a connected member before the newest trial
	abandoned  []string      // those that the service has replaced with others at a restart
	restarts   int           // of the service before the newest trial

	learned []observation   // of the first rounds
	written map[string]bool // the topics that the service writes without a fault, or whose handler has its trials
	plan    []trial         // those still to come
	names   []string        // of all trials so far, also the skipped ones

	trial   *trial    // the newest; nil in the first rounds
	began   time.Time // of that trial, or else of the first round
	ruleIDs []string  // its rules; nil once they have ended
	hasHit  bool      // all of them had hit by the end of the last wait
	misses  int       // its rounds in which they had not
	caused  int       // the trials whose rules have hit

	failingSince time.Time // of the check of this round; zero until it fails
	wasLate      bool      // the check has passed only when it was repeated, so the round has a second wait and check
}

// Begin starts the rounds of a test, and ends any earlier ones. The caller calls Next until the test is over, and then End.
func (h *Harness) Begin(ctx context.Context, options Options) (*Rounds, error) {
	if h.config.Events == nil {
		return nil, errNoEvents
	}
	r := &Rounds{h: h, options: options, busy: iomutex.New(), noted: map[string]bool{}, written: map[string]bool{}, began: time.Now()}
	h.mu.Lock()
	earlier := h.rounds
	h.mu.Unlock()
	if earlier != nil {
		if err := earlier.End(ctx); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rounds = r
	return r, nil
}

var errOver = errors.New("these rounds are over. A broker runs each_fault for one test at a time, so give concurrent tests their own")

// Next waits until the test can go on, and returns its next step. problem is the result of its last send or check.
// Next returns an error only if ctx ends, or the rounds are over.
func (r *Rounds) Next(ctx context.Context, problem error) (Instruction, error) {
	if err := r.busy.LockContext(ctx); err != nil {
		return Instruction{}, err
	}
	defer r.busy.Unlock()
	if r.asked == Pass || r.asked == Fail {
		return Instruction{}, errOver
	}
	next, err := r.advance(ctx, problem)
	if errors.Is(ctx.Err(), context.Canceled) {
		return Instruction{}, ctx.Err()
	}
	if err != nil {
		next = Instruction{Do: Fail, Report: r.report(ctx, err)}
	}
	next.Round = r.number
	next.Notes = r.notes
	r.notes = nil
	r.asked = next.Do
	return next, nil
}

// End removes the rules that are left. It can be repeated.
func (r *Rounds) End(ctx context.Context) error {
	if err := r.busy.LockContext(ctx); err != nil {
		return fmt.Errorf("the rounds of an earlier test have not ended: %w", err)
	}
	defer r.busy.Unlock()
	r.asked = Fail
	_ = r.endRules(ctx) // rules are left only if the test has failed, so their verdict no longer matters
	h := r.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rounds == r {
		h.rounds = nil
		h.round = round{}
	}
	return nil
}

// advance is Next, with a failure of the test as its error.
func (r *Rounds) advance(ctx context.Context, problem error) (Instruction, error) {
	switch {
	case r.asked == "", r.asked == Poll:
		return r.beginFirst(ctx)
	case r.asked == Send && problem != nil:
		return Instruction{}, fmt.Errorf("send(%d) has failed: %w", r.number, problem)
	case r.asked == Send:
		return Instruction{Do: Check}, r.awaitWork(ctx)
	case problem != nil:
		return r.repeatCheck(ctx, problem)
	case !r.failingSince.IsZero() && !r.wasLate: // the service has worked after the wait, and may not have finished
		r.wasLate = true
		r.failingSince = time.Time{}
		return Instruction{Do: Check}, r.awaitWork(ctx)
	}
	if err := r.endRound(ctx); err != nil {
		return Instruction{}, err
	}
	return r.beginRound(ctx)
}

// beginFirst waits until the service is ready for the first input. If no client comes for a while, it returns Poll once, because a
// service that does not use this broker would leave the test silent for minutes.
func (r *Rounds) beginFirst(ctx context.Context) (Instruction, error) {
	if r.asked != Poll && !r.h.hasConsumerWithin(ctx, silenceTime) {
		const progress = "no consumer has come within %s, and the test goes on waiting. Does the service run, and read KAFKA_BOOTSTRAP_SERVERS?"
		return Instruction{Do: Poll, Progress: fmt.Sprintf(progress, diagnosis.Seconds(silenceTime))}, nil
	}
	if err := r.awaitReady(ctx); err != nil {
		return Instruction{}, err
	}
	r.number = -1
	return r.beginRound(ctx)
}

// beginRound begins the next round, and a new trial if the last one is over. It returns Pass if there is none left.
func (r *Rounds) beginRound(ctx context.Context) (Instruction, error) {
	isTrialOver := r.ruleIDs == nil && !r.hasHit && len(r.learned) == learningRounds
	if isTrialOver && len(r.plan) == 0 {
		return r.pass()
	}
	r.number++
	r.mark = r.h.config.Events.Last()
	r.idleBefore = r.idleAt
	r.failingSince = time.Time{}
	r.wasLate = false
	r.hasHit = false
	if isTrialOver {
		if err := r.beginTrial(ctx); err != nil {
			return Instruction{}, err
		}
	}
	r.h.mu.Lock()
	r.h.round.exits = 0
	r.h.round.happened = nil
	r.h.mu.Unlock()
	progress := fmt.Sprintf("round %d: %s", r.number, r.name())
	if r.ruleIDs != nil {
		progress += fmt.Sprintf(" (fault %d of %d)", r.caused+1, r.caused+1+len(r.plan))
	}
	return Instruction{Do: Send, Progress: phrase.Printable(progress)}, nil
}

// name returns the name of the fault of the present round.
func (r *Rounds) name() string {
	if r.ruleIDs == nil {
		return "no fault"
	}
	return r.trial.name
}

// beginTrial adds the rules of the next trial.
func (r *Rounds) beginTrial(ctx context.Context) error {
	var groups []string
	err := r.h.withCluster(nil, func(c *await.Cluster) (err error) {
		groups, err = connectedNames(ctx, c)
		return err
	})
	if err != nil {
		return err
	}
	r.groups = groups
	r.restarts = r.h.state().restarts
	r.trial = new(r.plan[0])
	r.plan = r.plan[1:]
	r.began = time.Now()
	r.misses = 0
	for _, text := range r.trial.rules {
		rule, err := fault.Parse(text)
		if err != nil {
			return err
		}
		id, err := r.h.config.Faults.Add(rule)
		if err != nil {
			return err
		}
		r.ruleIDs = append(r.ruleIDs, id)
	}
	r.h.mu.Lock()
	defer r.h.mu.Unlock()
	// A timer that commits has fired once between the ends of two waits.
	r.h.round = round{rules: r.ruleIDs, groups: len(groups), commitTime: r.took + time.Second}
	return nil
}

// awaitWork waits until the service has done the work of the round.
func (r *Rounds) awaitWork(ctx context.Context) error {
	if err := r.awaitIdle(ctx); err != nil {
		return err
	}
	if r.trial == nil {
		r.took = r.idleAt.Sub(r.idleBefore)
	}
	// A hit during the check counts for the next round, whose wait covers its effects.
	r.hasHit = r.ruleIDs != nil && !slices.ContainsFunc(r.ruleIDs, func(id string) bool { return !r.h.hasHit(id) })
	return nil
}

// repeatCheck asks for the check again after a pause, until checkTime is over. Only the last failure counts.
func (r *Rounds) repeatCheck(ctx context.Context, problem error) (Instruction, error) {
	next := Instruction{Do: Check}
	if r.failingSince.IsZero() {
		r.failingSince = time.Now()
		next.Progress = fmt.Sprintf("round %d: the check fails, and is repeated for up to %s", r.number, diagnosis.Seconds(checkTime))
	}
	failing := time.Since(r.failingSince)
	failure := fmt.Errorf("check(%d) has failed for %s: %w", r.number, diagnosis.Seconds(failing), problem)
	if failing >= checkTime {
		return Instruction{}, failure
	}
	pause := func(ctx context.Context) error {
		sleep.For(ctx, min(max(failing/2, pollPause), longestCheckPause))
		return ctx.Err()
	}
	err := r.h.watch(ctx, await.Watched{Wait: pause, Timeout: checkTime})
	if err != nil {
		return Instruction{}, fmt.Errorf("%w\n%w", err, failure)
	}
	return next, nil
}

// endRound draws the conclusions from a round whose check has passed.
func (r *Rounds) endRound(ctx context.Context) error {
	if r.h.config.CatchUp != nil {
		r.h.config.CatchUp(ctx)
	}
	seen := observe(r.h.config.Events.All, r.h.scope(), r.mark)
	line := r.summary()
	var err error
	switch {
	case r.trial == nil:
		err = r.learn(seen)
	case r.ruleIDs == nil:
	case r.hasHit:
		r.caused++
		err = r.endRules(ctx)
	default:
		err = r.miss(ctx)
	}
	if err != nil {
		return err
	}
	r.planHandlers(seen)
	r.history = append(r.history, line)
	return nil
}

// miss counts a round in which the rules have not all hit, and gives the trial up after the last.
func (r *Rounds) miss(ctx context.Context) error {
	r.misses++
	if r.misses < maxMisses {
		return nil
	}
	hasFirstHit := r.h.hasHit(r.ruleIDs[0])
	err := r.endRules(ctx)
	if err == nil { // the hit has come during the last check
		r.hasHit = true
		r.caused++
		return nil
	}
	if hasFirstHit && r.trial.handler != "" && r.options.Only == "" { // that write may have had nothing to do with the fault
		r.notef("the service has written %s once, but not when the fault was repeated, so %q was not tested", r.trial.handler, r.trial.name)
		return nil
	}
	return err
}

// A missedError says that the rule of a trial has not hit.
type missedError struct{ error }

// endRules ends the rules of the trial. It returns an error if one has not caused its fault.
func (r *Rounds) endRules(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	for _, id := range r.ruleIDs {
		err = cmp.Or(err, r.h.config.Faults.Finish(ctx, id))
	}
	r.ruleIDs = nil
	if err != nil {
		return missedError{err}
	}
	return nil
}

// learn records one of the first rounds, and makes the plan after the last.
func (r *Rounds) learn(seen observation) error {
	if !seen.hasInput {
		return fmt.Errorf("send(%d) has sent no record with the broker's send, kafka.send. Use that, because the faults would hit a producer of "+
			"the test as if it were the service", r.number)
	}
	r.learned = append(r.learned, seen)
	if len(r.learned) < learningRounds {
		return nil
	}
	rounds := map[step]int{}
	for _, one := range r.learned {
		for s := range one.steps {
			rounds[s]++
			r.written[s.topic] = r.written[s.topic] || s.isWrite()
		}
	}
	var usual []step
	for _, s := range slices.SortedFunc(maps.Keys(rounds), step.compare) {
		if rounds[s] == learningRounds {
			usual = append(usual, s)
			continue
		}
		r.notef("only one of the first two rounds had %s, so that step got no fault", s.words())
	}
	plan := planOf(usual)
	if r.options.Only == "" {
		r.plan = r.selected(plan)
		return nil
	}
	only, found := find(plan, r.options.Only)
	if !found {
		return fmt.Errorf("%s=%q names none of the faults of this service: %s", OnlyVariable, r.options.Only, namesOf(plan))
	}
	r.plan = []trial{only}
	r.notef("only the fault %q was tested, because %s is set", only.name, OnlyVariable)
	return nil
}

// planHandlers adds trials for each topic that the newest trial has made the service write, such as one for dead letters.
func (r *Rounds) planHandlers(seen observation) {
	if r.trial == nil || r.trial.handler != "" || r.options.Only != "" {
		return
	}
	var more []trial
	for _, s := range slices.SortedFunc(maps.Keys(seen.steps), step.compare) {
		if s.isWrite() && !r.written[s.topic] {
			r.written[s.topic] = true
			more = append(more, r.trial.withHandler(s.topic)...)
		}
	}
	r.plan = append(r.selected(more), r.plan...)
}

// selected returns the trials that the test has not skipped, and that are possible.
func (r *Rounds) selected(trials []trial) (selected []trial) {
	r.h.mu.Lock()
	canCrash := len(r.h.programs) > 0
	r.h.mu.Unlock()
	for _, t := range trials {
		r.names = append(r.names, t.name)
		switch {
		case slices.Contains(r.options.Skip, t.name):
		case t.crashes && !canCrash:
			r.notef("no crash was tested, because the service was not started with run")
		default:
			selected = append(selected, t)
		}
	}
	return selected
}

// pass ends rounds in which nothing has failed.
func (r *Rounds) pass() (Instruction, error) {
	switch {
	case r.caused == 0 && len(r.names) == 0:
		return Instruction{}, errors.New("no fault was caused, because the first two rounds had no write and no commit in common")
	case r.caused == 0:
		return Instruction{}, errors.New("no fault was caused, because each was skipped, or is a crash and needs run: " + quoted(r.names))
	}
	for _, name := range r.options.Skip {
		if r.options.Only == "" && !slices.Contains(r.names, name) {
			r.notef("skip has %q, which is none of the faults of this service: %s", name, quoted(r.names))
		}
	}
	progress := fmt.Sprintf("the service has passed %s in %d rounds", phrase.Count(r.caused, "fault"), r.number+1)
	return Instruction{Do: Pass, Progress: progress}, nil
}

func namesOf(trials []trial) string {
	var names []string
	for _, t := range trials {
		names = append(names, t.name)
	}
	return quoted(names)
}

func quoted(names []string) string { return `"` + phrase.Printable(strings.Join(names, `", "`)) + `"` }

// note adds a note to the next instruction, unless an earlier one had it.
func (r *Rounds) note(text string) {
	if !r.noted[text] {
		r.noted[text] = true
		r.notes = append(r.notes, text)
	}
}

func (r *Rounds) notef(format string, args ...any) {
	r.note(phrase.Printable(fmt.Sprintf(format, args...)))
}
