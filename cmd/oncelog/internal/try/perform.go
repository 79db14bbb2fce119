package try

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	// autoCommit is slightly more than the usual default auto-commit interval of clients.
	autoCommit = 7 * time.Second
	// heartbeat is slightly more than the longest time that members need to learn of a rebalance.
	heartbeat = 4 * time.Second
	// drain is the time that a terminating program gets to finish its pending work.
	drain = time.Second
	// metadataWait limits the wait for a rejected program to look up the new leader.
	metadataWait = 2 * time.Second
	// firstWork is the time that a program gets to begin its work on fetched records.
	firstWork = 50 * time.Millisecond
	// arrival is the longest time that a released request needs to reach the broker.
	arrival = 100 * time.Millisecond
)

// performs has a function for each failure that is more than a fault rule. It is called when the rule has hit a request
// of the instance.
var performs = map[plan.Act]func(*trial, context.Context, *program, *injection) error{
	plan.KillBefore:        (*trial).killNow,
	plan.KillApplied:       (*trial).killNow,
	plan.KillAnswered:      (*trial).killLater,
	"kill-accepted":        (*trial).killNow,
	"kill-uncommitted":     (*trial).killUncommitted,
	"kill-expired":         (*trial).killUntilExpired,
	"expire-locks":         (*trial).expireLocks,
	plan.KillOvertaken:     (*trial).killAfterCommit,
	"kill-unconfirmed":     (*trial).killUnconfirmed,
	"down":                 (*trial).takeDown,
	"down-long":            (*trial).outlastRetries,
	"reject-long":          (*trial).outlastRetries,
	"down-killed":          (*trial).killInOutage,
	"reject-killed":        (*trial).killInOutage,
	plan.KillNewGroup:      (*trial).killAmidInput,
	plan.ServiceError:      (*trial).awaitServiceError,
	"unavailable":          (*trial).makeUnavailable,
	"throttled":            (*trial).throttle,
	"stop":                 (*trial).interrupt,
	plan.TxnInputStop:      (*trial).interrupt,
	"down-stopped":         (*trial).interruptInOutage,
	"reject-stopped":       (*trial).interruptInOutage,
	"kill-amid-input":      (*trial).killAmidInput,
	plan.Restart:           (*trial).restartAfterCommit,
	plan.QuietRestart:      (*trial).restartAfterQuiet,
	"move":                 (*trial).rejectUntilLookup,
	"rebalance":            (*trial).rebalance,
	plan.RebalanceAtWrite:  (*trial).rebalanceAtWrite,
	"rebalance-amid-input": (*trial).rebalanceAmidInput,
	plan.Pause:             (*trial).pauseBriefly,
	plan.LongPause:         (*trial).pauseForSession,

	plan.RebalancePastWrite: (*trial).rebalancePastWrite,
}

// perform starts the program under test, waits until it sends the request that f targets, and injects the failure f.
// came is false if the program never sends that request.
func (t *trial) perform(ctx context.Context, f plan.Failure) (came bool, err error) {
	switch f.Act {
	case plan.Nothing:
		if _, err := t.start(); err != nil {
			return true, err
		}
		return true, t.feedInParts(ctx)
	case plan.Backlog:
		return t.rejectAmidBacklog(ctx, f)
	case plan.RejectOvertaken:
		return t.rejectAndAwaitOvertaking(ctx, f)
	}
	return t.performAtStep(ctx, f)
}

// performAtStep is perform for a failure that needs to know nothing of the requests before its step.
func (t *trial) performAtStep(ctx context.Context, f plan.Failure) (came bool, err error) {
	k, err := plan.KindOf(f.Act)
	if err != nil {
		return false, err
	}
	in, err := t.inject(ctx, f, k.RuleFor(&f.Step))
	if err != nil {
		return false, err
	}
	defer in.stop()
	caughtUp, err := t.holdBack()
	if err != nil {
		return false, err
	}
	p, err := t.start()
	if err != nil {
		return false, err
	}
	reached, err := t.wait(ctx, in.reached)
	if !reached && err == nil && len(t.withheld) > 0 && len(t.programs) > 0 && !isClosed(in.reached) { // the step needs more input
		if err = t.feedWithheld(ctx, len(t.withheld)); err == nil {
			reached, err = t.wait(ctx, in.reached)
		}
	}
	if !reached && !isClosed(in.reached) || err != nil { // a producer may exit right after its failure
		return false, err
	}
	there, err := waitFor(ctx, 2*t.settings.Quiet, caughtUp)
	if err == nil && !there && t.earlier.strict {
		err = errDiverged
	}
	if err != nil {
		return false, err
	}
	if len(t.programs) > 0 && !slices.Contains(t.programs, p) { // it has exited and was restarted
		p = t.programs[len(t.programs)-1]
	}
	t.failure.happened = true
	t.cluster.resetFaults()
	switch {
	case performs[f.Act] == nil, len(t.programs) == 0 && t.settings.IsProducer():
		return true, nil
	case len(t.programs) == 0:
		return false, fmt.Errorf("%w: the program had ended", errUnplanned)
	}
	return true, performs[f.Act](t, ctx, p, in)
}

// An injection is a failure that waits for the program to reach its step.
type injection struct {
	plan.Failure
	reached <-chan struct{} // closed when the step is reached
	stop    func()          // ends the wait
	faults  *fault.Set
	rule    string // the rule's ID in faults; "" if the failure comes after the response
}

// release removes the injection's fault rule, which lets a held request continue.
func (in *injection) release() error { return in.faults.Remove(in.rule) }

// inject arms the failure f by adding line, the text of a fault rule, and returns an injection whose channel is closed
// when the rule hits. If line is empty, the channel is closed when the request that f targets gets its response.
func (t *trial) inject(ctx context.Context, f plan.Failure, line string) (*injection, error) {
	if line == "" {
		answered := func(l *story.Line) bool { return l.AnsweredMs > 0 && slices.Contains(l.Steps, f.Step) }
		return &injection{Failure: f, reached: t.cluster.traffic.watch(answered), stop: func() {}}, nil
	}
	faults := t.cluster.faults
	if f.Step.Service != "" {
		faults = t.cluster.serviceFaults
	}
	in, err := t.injectRule(ctx, faults, line)
	if err == nil {
		in.Failure = f
	}
	return in, err
}

// injectRule parses the rule line, adds it to faults, and returns an injection whose channel is closed at its first hit.
func (t *trial) injectRule(ctx context.Context, faults *fault.Set, line string) (*injection, error) {
	rule, err := fault.Parse(line)
	if err != nil {
		return nil, err
	}
	if rule.Idle == "no" { // the number of a step counts idle requests, too
		rule.Idle = "any"
	}
	id, err := faults.Add(rule)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	reached, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		if faults.Wait(ctx, id, 1) == nil {
			close(reached)
		}
	}()
	stop := func() {
		cancel()
		<-done
	}
	return &injection{reached: reached, stop: stop, faults: faults, rule: id}, nil
}

func (t *trial) killNow(ctx context.Context, p *program, _ *injection) error {
	return t.kill(ctx, p, false)
}

// killUntilExpired kills the instance p, lets its group session time out, and starts a new instance.
func (t *trial) killUntilExpired(ctx context.Context, p *program, _ *injection) error {
	return t.kill(ctx, p, true)
}

func (t *trial) killLater(ctx context.Context, p *program, in *injection) error {
	if _, err := waitFor(ctx, time.Duration(in.After)*time.Millisecond, nil); err != nil {
		return err
	}
	return t.kill(ctx, p, false)
}

// rejectUntilLookup keeps the injected error in force until p sends Metadata or FindCoordinator, or metadataWait
// passes, and then removes it. So pipelined requests are rejected too, as by a broker that is no longer the leader. If
// the broker accepted the second batch after rejecting the first, the first would be out of order forever.
func (t *trial) rejectUntilLookup(ctx context.Context, p *program, in *injection) error {
	asks := t.cluster.traffic.watch(func(l *story.Line) bool {
		return l.Program == p.number && (l.API == "Metadata" || l.API == "FindCoordinator")
	})
	if _, err := waitFor(ctx, metadataWait, asks); err != nil {
		return err
	}
	return in.release()
}

// killAfterCommit kills and restarts p when it has committed offsets while its dropped request hangs, or has had time
// for that. It sets t.failure.noCommit if no commit came.
func (t *trial) killAfterCommit(ctx context.Context, p *program, _ *injection) error {
	committed, err := t.awaitOvertaking(ctx, p)
	if err != nil {
		return err
	}
	t.failure.noCommit = !committed
	return t.kill(ctx, p, false)
}

// killAmidInput kills p, and writes the rest of the input before the next instance starts.
func (t *trial) killAmidInput(ctx context.Context, p *program, _ *injection) error {
	p.process.Kill()
	if err := t.feedWithheld(ctx, len(t.withheld)); err != nil {
		return err
	}
	return t.kill(ctx, p, false)
}

// killUncommitted kills and restarts p when it has done all its work or sends its first OffsetCommit, which is kept
// from the broker.
func (t *trial) killUncommitted(ctx context.Context, p *program, _ *injection) error {
	commit, err := t.injectRule(ctx, p.faults, "drop then=hang api=OffsetCommit")
	if err != nil {
		return err
	}
	defer commit.stop()
	if _, err := t.wait(ctx, commit.reached); err != nil || !slices.Contains(t.programs, p) {
		return err
	}
	return t.kill(ctx, p, false)
}

// killUnconfirmed waits for the quiet period while a request of p hangs, then kills and restarts p. The wait gives a
// program without offsets time to mark the record as sent, or to accept it.
func (t *trial) killUnconfirmed(ctx context.Context, p *program, _ *injection) error {
	if _, err := waitFor(ctx, t.settings.Quiet, nil); err != nil {
		return err
	}
	return t.kill(ctx, p, false)
}

// interrupt sends SIGTERM to p while one of its requests is held, as a deployment would. It then releases the request,
// kills p if it has not exited within the grace period, and starts a new instance. After a fetch, nothing is held.
func (t *trial) interrupt(ctx context.Context, p *program, in *injection) error {
	if in.rule == "" {
		return t.interruptAfter(ctx, p, firstWork)
	}
	t.cluster.traffic.note(p.number, story.Interrupted, "SIGTERM")
	answered := t.cluster.traffic.watch(func(l *story.Line) bool {
		return l.Program == p.number && l.Act != "" && !l.HeldBack && l.AnsweredMs > 0
	})
	p.process.Terminate()
	if _, err := waitFor(ctx, drain, p.process.Done()); err != nil {
		return err
	}
	if err := in.release(); err != nil {
		return err
	}
	if !p.process.IsOver() {
		if err := t.held.release(); err != nil {
			return err
		}
	}
	// The request reaches the broker even if the program has ended.
	if _, err := waitFor(ctx, arrival, answered); err != nil {
		return err
	}
	return t.restartAfterGrace(ctx, p)
}

// interruptAfter sends SIGTERM to p after delay, and restarts it. If p exits earlier, the run restarts it.
func (t *trial) interruptAfter(ctx context.Context, p *program, delay time.Duration) error {
	if exited, err := waitFor(ctx, delay, p.process.Done()); exited || err != nil {
		return err
	}
	t.cluster.traffic.note(p.number, story.Interrupted, "SIGTERM")
	p.process.Terminate()
	if err := t.held.release(); err != nil {
		return err
	}
	return t.restartAfterGrace(ctx, p)
}

// restartAfterGrace kills p, which was sent SIGTERM, unless it exits within the grace period, and starts a new instance.
func (t *trial) restartAfterGrace(ctx context.Context, p *program) error {
	if _, err := waitFor(ctx, config.Grace, p.process.Done()); err != nil {
		return err
	}
	p.process.Kill() // does nothing if it has exited
	t.cluster.traffic.note(p.number, story.Exited, p.process.Ended())
	if err := t.end(ctx, p, false); err != nil {
		return err
	}
	_, err := t.start()
	return err
}

// waitFor blocks until the channel until is closed, atMost has passed, or ctx ends. came reports whether the channel
// was closed; only the end of ctx is an error. With a nil channel it sleeps.
func waitFor(ctx context.Context, atMost time.Duration, until <-chan struct{}) (came bool, err error) {
	timer := time.NewTimer(atMost)
	defer timer.Stop()
	select {
	case <-until:
		return true, nil
	case <-timer.C:
		return false, nil
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}
