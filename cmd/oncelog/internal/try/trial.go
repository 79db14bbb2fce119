package try

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/procgroup"
)

const (
	// stallTimeout is how long a program may only poll while its input is unconsumed. Clients retry within seconds,
	// whatever has failed.
	stallTimeout = 20 * time.Second
	// checkInterval is how often a run checks whether it is over.
	checkInterval = 20 * time.Millisecond
)

// A trial is a run in progress: its brokers, and the instances that use them.
type trial struct {
	settings    *config.Settings
	learned     *plan.Learned // nil in the baseline run
	plain       []*kgo.Record // the input as the user gave it
	input       []*kgo.Record // the same with the values that the program gets
	encoder     Encoder
	sent        map[string]int  // Learned.Sent
	startup     time.Duration   // how long a program without --input may need for its first request; 0 if it must send one
	controlDone <-chan struct{} // closed when Learned.Unstable is set; nil if it already is
	guard       *procgroup.Guard
	forwarder   *forwarder             // nil without --listen
	schemas     []*kgo.Record          // of a fixture
	dir         string                 // of the run's files
	earlier     trace                  // of the run that this one repeats
	concurrent  bool                   // other runs execute concurrently
	hasBacklog  bool                   // its input is that of plan.Backlog
	control     bool                   // it is the control run, without a failure
	hasSuspects bool                   // it begins with the topics of session.suspects
	withheld    []*kgo.Record          // the part of the input that is not written yet
	duplicates  []*kgo.Record          // copies of input records that are written directly after the input
	omitted     []*kgo.Record          // records outside input that a result may name: they are left out, written later, or aborted
	places      map[string]match.Place // Learned.Places; in the baseline run, those of its last count

	// Input from transactions.
	writes  map[string][][]*kgo.Record // what inputScript has yet to write; nil for plain input
	aborted []string                   // the names of the aborted records

	began      time.Time
	phase      phase
	pollsSince time.Time // in the phase unwritten
	cluster    *cluster
	printed    printed
	programs   []*program // instances that run, or have exited and are not cleaned up yet
	starts     int
	restarts   int           // of instances that exited by themselves
	used       time.Duration // CPU time
	peakMemory int64         // of one instance, in bytes
	held       heldRequests
	calls      callLog
	poster     *poster // nil without --post
	port       int     // that stands for {port}

	slot        int // that stands for {slot}
	connections int // the most that an ended instance had open to one service

	baseline baselineState
	failure  failureState
	recovery recoveryState
	observed *judge.Observation // nil until the run is judged
}

// A baselineState holds what only the baseline run needs.
type baselineState struct {
	advise       func(string) // Options.Advise
	keepsKeyless bool         // see output.keyless
	gaveAddress  bool         // the advice on the address was given
	refusals     refusals
	initial      map[string]*initialRows // by output
	outputs      []output                // at the last count
	omit         map[string][]string     // see guessPlaces
	hasNoRelay   bool                    // an earlier run has found only one output
	ignoresReads bool                    // Learned.IgnoresReads
	quota        *quota                  // nil without a backlog
	missing      missingTopics
	results      []judge.Yield // pace.results
	commitsLast  bool          // Learned.CommitsLast
	repeats      *trial        // the discarded baseline run that this run repeats, or nil
}

// A failureState records how the failure of a run went.
type failureState struct {
	happened          bool
	noCommit          bool          // it waited for a commit that never came
	outlasted         time.Duration // Run.Outage
	killedInOutage    bool
	killedAfterCommit bool
	killedAtOvertake  bool
	rejected          int     // Run.Rejected
	afterQuiet        string  // Observation.AfterQuiet
	markersMs         float64 // Observation.MarkersMs
	unblockedMs       float64 // Observation.UnblockedMs
}

// A recoveryState tracks the program after the failure.
type recoveryState struct {
	begun        bool      // the failure has ended, and the program must make progress
	since        time.Time // when the failure ended
	fruitless    int       // consecutive exits without progress
	stepsAtExit  int       // the progress at the last exit
	stopped      *judge.Stop
	revived      bool // Run.Revived
	timerPending bool // a wait for a commit ended before the program's timer may have fired
	waitCutShort bool // Run.WaitCutShort
}

// A phase is the stage of a run. A run starts in one of the first two, and continues as follows:
//
//	unwritten  → working
//	working    → exited, gaveUp, rechecking or probing
//	exited     → working, rechecking or probing
//	rechecking → exited
type phase int

const (
	unwritten  phase = iota // the input is written as soon as a program polls
	working                 // the program has its input
	exited                  // the program has finished and exited by itself
	gaveUp                  // a producer has exited with an error, and so has reported what it did not write
	rechecking              // records are missing, so the program was restarted and may process them now
	probing                 // a producer was restarted after run 0, to show whether it writes its records again
)

// open starts the brokers, runs --before, and writes or starts posting the input, unless the input must wait until the
// program polls. f is the failure of the run.
func (t *trial) open(ctx context.Context, f plan.Failure) error {
	if err := t.prepare(ctx); err != nil {
		return err
	}
	if err := t.arrange(ctx, f); err != nil {
		return err
	}
	switch {
	case t.settings.Post != "":
		return t.openPoster(ctx)
	case t.phase == working:
		return t.feed(ctx)
	}
	return nil
}

// prepareBrokers creates the run's directory, and starts the brokers.
func (t *trial) prepareBrokers(ctx context.Context) (err error) {
	t.began = time.Now()
	if err := os.MkdirAll(t.dir, verdict.DirMode); err != nil {
		return err
	}
	if dir := t.workDir(); dir != "" {
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, verdict.DirMode)); err != nil {
			return err
		}
	}
	if err := t.printed.open(t.dir, t.settings.Secrets); err != nil {
		return err
	}
	if t.cluster, err = startCluster(ctx, t.settings); err != nil {
		return err
	}
	if t.hasBacklog {
		t.cluster.traffic.maxKeys = len(t.input)
		t.printed.discards = true // The user has not chosen this much input, and no result is printed.
	}
	return t.loadSchemas(ctx)
}

// prepare creates the run's directory, starts the brokers, runs --before, and encodes the input.
func (t *trial) prepare(ctx context.Context) (err error) {
	if err := t.prepareBrokers(ctx); err != nil {
		return err
	}
	if err := t.before(ctx); err != nil {
		return err
	}
	t.baseline.refusals.read = t.cluster.events.Last() // The requests of --before are not the program's.
	if t.input, err = t.encode(ctx, t.input); err != nil || !slices.Contains(t.settings.Effects, "stdout") {
		return err
	}
	m, err := t.inputMatcher()
	if err == nil {
		t.printed.isResult = m.IsEffect
	}
	return err
}

// before runs the --before command, which resets the program's own state. It does nothing if there is none.
func (t *trial) before(ctx context.Context) error {
	if t.settings.Before == "" {
		return nil
	}
	var said bytes.Buffer
	if err := t.runShell(ctx, t.settings.Before, &said, &said); err != nil {
		return fmt.Errorf("--before %s: %w: %s", t.settings.Before, err, tail(t.settings.Secrets.HideBytes(said.Bytes())))
	}
	return nil
}

// wait supervises the running program until the channel until is closed or the run is over. reached reports whether the
// channel was closed; until may be nil. If the program makes no progress, wait returns errStalled or errLate.
func (t *trial) wait(ctx context.Context, until <-chan struct{}) (reached bool, err error) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	cleaned := false
	for {
		select {
		case <-until:
			return true, nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		case due := <-ticker.C:
			if late := time.Since(due); late > checkInterval {
				t.cluster.traffic.discount(late)
			}
		}
		if over, err := t.supervise(ctx, until != nil); over || err != nil {
			return false, err
		}
		if until != nil && t.held.waiting() && t.cluster.traffic.idle() > t.settings.Quiet+t.usualPause() {
			if t.earlier.strict {
				return false, errDiverged
			}
			if err := t.held.release(); err != nil {
				return false, err
			}
		}
		// The transactions and members of a dead instance may block the others until their timeout.
		quiet := t.cluster.traffic.quiet()
		// An instance that is still starting is not blocked, and may yet commit such a transaction, as Flink does.
		blocked := t.connected() && quiet > max(2*t.settings.Quiet, t.usualPause())
		mayClean := !cleaned && t.learned != nil && blocked
		if mayClean && quiet > t.timeToCommit() {
			cleaned = true
			if t.holdsTransaction() && t.mayAwaitTimer() { // The abort may make the program restart.
				t.recovery.waitCutShort = true
			}
			if slices.ContainsFunc(t.programs, func(p *program) bool { return p.paused }) {
				t.failure.unblockedMs = t.cluster.traffic.now()
			}
			err := errors.Join(t.cluster.abortOpen(ctx), t.cluster.removeMembers(ctx, t.cluster.traffic.staleMembers()))
			if err != nil {
				return false, err
			}
		}
		switch idle := t.connected() && t.isStalled(quiet); {
		case t.recovery.begun && t.mayAwaitLock():
		case t.recovery.begun && (idle || t.goesInCircles()):
			return false, errStalled
		case idle:
			return false, errLate
		}
	}
}

// supervise performs one round of periodic checks, and reports whether the run is over. It writes late input, creates
// missing topics, and handles program instances that have exited. toCome means that the request at which the failure is
// injected has not been sent yet.
func (t *trial) supervise(ctx context.Context, toCome bool) (over bool, err error) {
	traffic := t.cluster.traffic
	if t.phase == unwritten && traffic.polls(t.settings) {
		t.pollsSince = cmp.Or(t.pollsSince, time.Now())
	}
	if t.phase == unwritten && !t.pollsSince.IsZero() && time.Since(t.pollsSince) > t.settings.Quiet/3 { // it may have more consumers
		t.phase = working
		if err := t.feed(ctx); err != nil {
			return false, err
		}
	}
	if err := errors.Join(t.checkRefusals(), t.printed.check(), t.checkPosts(), t.checkQuota()); err != nil {
		return false, err
	}
	t.adviseOnAddress()
	worked, err := t.printed.newResult()
	if err != nil {
		return false, err
	}
	if worked {
		traffic.noteActivity()
	}
	if err := errors.Join(t.cluster.createMissing(ctx, t.settings.Partitions), t.cluster.shareGroupError()); err != nil {
		return false, err
	}
	if err := t.cluster.removeMembers(ctx, traffic.takeUnaware()); err != nil {
		return false, err
	}
	done := t.phase != unwritten && traffic.consumed(t.cluster.ends) && t.posted()
	for _, p := range slices.Clone(t.programs) {
		if p.process.IsOver() {
			over, err := t.ended(ctx, p, done)
			if over || err != nil {
				return over, err
			}
		}
	}
	return done && t.connected() && traffic.quiet() >= t.quietPeriod(toCome), nil
}

// quietPeriod returns for how long the program must only poll before the run counts as over. The period is longer while
// the program has done less than expected, or toCome reports that it has not sent the request at which the failure is
// injected: a busy machine may delay it.
func (t *trial) quietPeriod(toCome bool) time.Duration {
	quiet := t.settings.Quiet
	long := max(stallTimeout, quiet)
	wrote := t.cluster.traffic.wrote()
	producer, lags := t.settings.IsProducer(), t.cluster.traffic.lagsOnOwnRecords()
	if t.learned == nil {
		switch {
		case lags && !t.onlyRestores(), wrote == 0 && !t.settings.HasOtherEffects() && !t.cluster.traffic.startedAtEnd():
			return long // it must write something
		case producer: // it may end by itself
			return 5 * quiet
		}
		return 2 * quiet
	}
	hasRecords := func(l *story.Line) bool { return l.Program == t.starts && l.HasRecords() }
	switch {
	case !t.learned.Stays, producer && wrote < t.learned.Written && t.phase != rechecking:
		return long
	case lags:
		return min(10*quiet, long)
	case t.phase == rechecking && (len(t.settings.Inputs) == 0 || t.cluster.traffic.any(hasRecords)): // it may still work on them
		return 5 * quiet
	case toCome && wrote == 0 && t.mayRelay():
		return max(3*quiet+t.usualPause(), t.timeToCommit(), t.settings.RelayPatience())
	case toCome:
		return max(3*quiet+t.usualPause(), t.timeToCommit())
	case t.cluster.traffic.any(func(l *story.Line) bool { return l.Change == story.Resumed }): // a zombie may first have to reconnect
		return 3 * quiet
	case wrote < t.learned.Written, t.control && t.hasSuspects: // as long as in the baseline run
		return 2 * quiet
	}
	return quiet
}

// close kills all instances of the program under test, stops the brokers, and writes the run's request log and broker
// events to its directory.
func (t *trial) close() error {
	var errs []error
	for _, p := range t.programs {
		p.process.Kill()
		errs = append(errs, p.close())
	}
	if t.poster != nil {
		t.poster.close()
	}
	if t.cluster != nil {
		errs = append(errs, t.cluster.close())
		errs = append(errs, verdict.WriteLines(filepath.Join(t.dir, verdict.StoryFile), t.cluster.traffic.story()))
		errs = append(errs, verdict.WriteLines(filepath.Join(t.dir, verdict.EventsFile), t.cluster.allEvents()))
	}
	return errors.Join(append(errs, t.printed.close())...)
}
