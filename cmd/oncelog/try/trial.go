package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// stallTimeout is how long programs may only poll before their input is consumed. Clients ask
	// again within some seconds, whatever has failed.
	stallTimeout = 20 * time.Second
	// checkInterval is how often a run looks whether it is over.
	checkInterval = 20 * time.Millisecond
)

// A trial is one run while it goes on: its brokers, and the programs that use them.
type trial struct {
	settings  *Settings
	learned   *Learned      // nil: this is the run that learns
	plain     []*kgo.Record // the input as the user gave it
	input     []*kgo.Record // the same with the values that the program gets
	encoder   Encoder
	sent      map[string]int  // Learned.Sent
	startup   time.Duration   // how long a program without --input may need for its first request; 0: it must send one
	calmEnded <-chan struct{} // closed when Learned.Unstable is set; nil: it is
	guard     *guard
	dir       string           // of the run's files
	earlier   trace            // of the run that this one repeats
	beside    bool             // other runs go on at the same time
	failed    bool             // its failure has happened
	noCommit  bool             // its failure has waited for a commit in vain
	calm      bool             // it has no failure
	withheld  int              // how many records at the end of the input are not written yet
	byKey     map[string][]int // the cache of inputsOf

	began      time.Time
	phase      phase
	pollsSince time.Time // in the phase unwritten
	cluster    *cluster
	printed    printed
	programs   []*program // those that run, or have ended by themselves
	starts     int
	restarts   int           // of programs that ended by themselves
	used       time.Duration // of processors
	held       heldRequests
	calls      callLog
	poster     *poster // nil without --post
	port       int     // that stands for {port}

	recovering  bool // the failure has ended, and the program must make progress
	fruitless   int  // exits in a row without progress
	stepsAtExit int  // the progress at the last exit
	stopped     *Stop
}

// A phase is how far a run is. It begins with one of the first two, and goes on like this:
//
//	unwritten  → working
//	working    → exited, gaveUp, rechecking or probing
//	exited     → rechecking or probing
//	rechecking → exited
type phase int

const (
	unwritten  phase = iota // the input is written as soon as a program polls
	working                 // the programs have their input
	exited                  // the program has ended by itself, as one does that has an end
	gaveUp                  // so has a producer, with an error: it has reported what it did not write
	rechecking              // records are missing: the program has started once more, and may process them now
	probing                 // run 0 of a producer is over: it has started once more, to show whether it writes its records again
)

// open starts the brokers and provides the input.
func (t *trial) open(ctx context.Context) error {
	if err := t.prepare(ctx); err != nil {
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

// prepare starts the brokers, and runs --before.
func (t *trial) prepare(ctx context.Context) (err error) {
	t.began = time.Now()
	if err := os.MkdirAll(t.dir, 0o755); err != nil {
		return err
	}
	if folder := t.folder(); folder != "" {
		if err := errors.Join(os.RemoveAll(folder), os.Mkdir(folder, 0o755)); err != nil {
			return err
		}
	}
	if err := t.printed.open(t.dir, t.settings.secrets); err != nil {
		return err
	}
	if t.cluster, err = startCluster(ctx, t.settings); err != nil {
		return err
	}
	if err := t.before(ctx); err != nil {
		return err
	}
	if err := t.encodeInput(ctx); err != nil || !slices.Contains(t.settings.Effects, "stdout") {
		return err
	}
	m, err := t.inputMatcher()
	if err == nil {
		t.printed.isResult = m.isEffect
	}
	return err
}

// before runs the command that makes the program's own state empty.
func (t *trial) before(ctx context.Context) error {
	if t.settings.Before == "" {
		return nil
	}
	cmd, err := t.shell(ctx, t.settings.Before)
	if err != nil {
		return err
	}
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("--before %s: %w: %s", t.settings.Before, err, tail(t.settings.secrets.hideBytes(said)))
	}
	return nil
}

// wait goes on until a channel is closed, the programs have done all that they will do, or
// they do not go on. reached says that it was the channel.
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
		case <-ticker.C:
		}
		if over, err := t.look(ctx, until != nil); over || err != nil {
			return false, err
		}
		if until != nil && t.held.waiting() && t.cluster.traffic.idle() > t.settings.Quiet {
			if t.earlier.strict {
				return false, errDiverged
			}
			if err := t.held.release(); err != nil {
				return false, err
			}
		}
		// What is left of a dead program may hold the others up until its timeout.
		quiet := t.cluster.traffic.quiet()
		if !cleaned && t.learned != nil && quiet > 2*t.settings.Quiet {
			cleaned = true
			err := errors.Join(t.cluster.abortOpen(ctx), t.cluster.removeMembers(ctx, t.cluster.traffic.staleMembers()))
			if err != nil {
				return false, err
			}
		}
		switch idle := t.connected() && quiet > stallTimeout+5*t.settings.Quiet; {
		case t.recovering && (idle || t.goesInCircles()):
			return false, errStalled
		case idle:
			return false, errLate
		}
	}
}

// look says whether the run is over. toCome says that the program has not come to its step.
func (t *trial) look(ctx context.Context, toCome bool) (over bool, err error) {
	traffic := t.cluster.traffic
	if t.phase == unwritten && traffic.polls(t.settings.Inputs, t.settings.Partitions) {
		t.pollsSince = cmp.Or(t.pollsSince, time.Now())
	}
	if t.phase == unwritten && !t.pollsSince.IsZero() && time.Since(t.pollsSince) > t.settings.Quiet/3 { // it may have more consumers
		t.phase = working
		if err := t.feed(ctx); err != nil {
			return false, err
		}
	}
	if err := errors.Join(t.printed.check(), t.checkPosts()); err != nil {
		return false, err
	}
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
		if p.process.over() {
			over, err := t.ended(ctx, p, done)
			if over || err != nil {
				return over, err
			}
		}
	}
	return done && t.connected() && traffic.quiet() >= t.patience(toCome), nil
}

// patience is for how long the programs must only poll before the run is over. It is longer
// while they have done less than they will, or not come to their step: a busy machine may hold
// them up.
func (t *trial) patience(toCome bool) time.Duration {
	quiet := t.settings.Quiet
	long := max(stallTimeout, quiet)
	wrote := t.cluster.traffic.wrote()
	producer, lags := t.settings.isProducer(), t.cluster.traffic.lagsOnOwnRecords()
	if t.learned == nil {
		switch {
		case lags, wrote == 0 && !t.settings.hasOtherEffects() && !t.cluster.traffic.startedAtEnd():
			return long // it must write something
		case producer: // it may end by itself
			return 5 * quiet
		}
		return 2 * quiet
	}
	hasRecords := func(l *Line) bool { return l.Program == t.starts && l.hasRecords() }
	switch {
	case !t.learned.Stays, producer && wrote < t.learned.Written && t.phase != rechecking:
		return long
	case lags:
		return min(10*quiet, long)
	case t.phase == rechecking && (len(t.settings.Inputs) == 0 || t.cluster.traffic.any(hasRecords)): // it may still work on them
		return 5 * quiet
	case toCome:
		return 3 * quiet
	case wrote < t.learned.Written:
		return 2 * quiet
	}
	return quiet
}

// close leaves nothing behind but the files of the run.
func (t *trial) close() error {
	var errs []error
	for _, p := range t.programs {
		p.process.kill()
		errs = append(errs, p.close())
	}
	if t.poster != nil {
		t.poster.close()
	}
	if t.cluster != nil {
		errs = append(errs, t.cluster.close())
		errs = append(errs, writeLines(filepath.Join(t.dir, StoryFile), t.cluster.traffic.story()))
		errs = append(errs, writeLines(filepath.Join(t.dir, EventsFile), t.cluster.allEvents()))
	}
	return errors.Join(append(errs, t.printed.close())...)
}
