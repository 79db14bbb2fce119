package try

import (
	"context"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
)

const (
	// autoCommit is how long clients wait between commits unless they are told otherwise,
	// and a little more.
	autoCommit = 7 * time.Second
	// heartbeat is how long members need at most to hear of a rebalance, and a little more.
	heartbeat = 4 * time.Second
	// drain is how long the work that a program has begun may take while it ends.
	drain = time.Second
	// asking is how long a program may take that is refused until it asks who leads.
	asking = 2 * time.Second
	// arrival is how long a request that is let go needs at most to reach the broker.
	arrival = 100 * time.Millisecond
)

// perform has the failure happen when the program comes to its step. came is false if it
// never does.
func (t *trial) perform(ctx context.Context, f Failure) (came bool, err error) {
	if f.Act == Nothing {
		_, err := t.start()
		return true, err
	}
	k, err := kindOf(f.Act)
	if err != nil {
		return false, err
	}
	in, err := t.inject(ctx, f, k.ruleFor(&f.Step))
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
	if len(t.programs) > 0 && !slices.Contains(t.programs, p) { // it has ended by itself and was started again
		p = t.programs[len(t.programs)-1]
	}
	t.failed = true
	t.cluster.resetFaults()
	if k.perform == nil || len(t.programs) == 0 {
		return true, nil
	}
	return true, k.perform(t, ctx, p, in)
}

// An injection is a failure that waits for the program to come to its step.
type injection struct {
	Failure
	reached <-chan struct{} // closed when it has
	stop    func()          // ends the wait
	faults  *fault.Set
	rule    string // of faults; "" where the failure comes after the answer
}

// release lets the request go that the failure holds.
func (in *injection) release() error { return in.faults.Remove(in.rule) }

// inject puts the rule of a failure in force.
func (t *trial) inject(ctx context.Context, f Failure, line string) (*injection, error) {
	if line == "" {
		answered := func(l *Line) bool { return l.AnsweredMs > 0 && slices.Contains(l.steps, f.Step) }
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

// injectRule adds a rule to a set, and watches for its first hit.
func (t *trial) injectRule(ctx context.Context, faults *fault.Set, line string) (*injection, error) {
	rule, err := fault.Parse(line)
	if err != nil {
		return nil, err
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

// killUntilExpired lets the session of the program time out before it starts again.
func (t *trial) killUntilExpired(ctx context.Context, p *program, _ *injection) error {
	return t.kill(ctx, p, true)
}

func (t *trial) killLater(ctx context.Context, p *program, in *injection) error {
	if _, err := waitFor(ctx, time.Duration(in.After)*time.Millisecond, nil); err != nil {
		return err
	}
	return t.kill(ctx, p, false)
}

// refuseUntilAsked refuses also what the program has sent meanwhile, as a broker does that no longer leads. If it took
// the second batch after it had refused the first one, the first would be out of order for ever.
func (t *trial) refuseUntilAsked(ctx context.Context, p *program, in *injection) error {
	asks := t.cluster.traffic.watch(func(l *Line) bool {
		return l.Program == p.number && (l.API == "Metadata" || l.API == "FindCoordinator")
	})
	if _, err := waitFor(ctx, asking, asks); err != nil {
		return err
	}
	return in.release()
}

// killAfterCommit gives the program time to commit offsets while the request waits.
func (t *trial) killAfterCommit(ctx context.Context, p *program, _ *injection) error {
	committed := func(l Line) bool { return l.commits() && l.OK() && !l.emptyPoll }
	if _, err := waitFor(ctx, autoCommit, t.cluster.traffic.watch(func(l *Line) bool { return committed(*l) })); err != nil {
		return err
	}
	story := t.cluster.traffic.story() // the commit may have come before the watch
	waits := slices.IndexFunc(story, func(l Line) bool { return l.Act == fault.Drop })
	t.noCommit = !slices.ContainsFunc(story[waits+1:], committed)
	return t.kill(ctx, p, false)
}

// killUncommitted kills the program when it has done all its work, and keeps its commits from the broker until then.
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

// killUnconfirmed gives a program without offsets time to mark a record as sent, or to accept it, while its request waits.
func (t *trial) killUnconfirmed(ctx context.Context, p *program, _ *injection) error {
	if _, err := waitFor(ctx, t.settings.Quiet, nil); err != nil {
		return err
	}
	return t.kill(ctx, p, false)
}

// interrupt asks the program to end in the middle of its work, as each new release of it does.
func (t *trial) interrupt(ctx context.Context, p *program, in *injection) error {
	t.cluster.traffic.note(p.number, Interrupted, "SIGTERM")
	answered := t.cluster.traffic.watch(func(l *Line) bool { return l.Program == p.number && l.Act != "" && !l.HeldBack && l.AnsweredMs > 0 })
	askGroup(p.process.cmd.Process)
	if _, err := waitFor(ctx, drain, p.process.done); err != nil {
		return err
	}
	if err := in.release(); err != nil {
		return err
	}
	if !p.process.over() {
		if err := t.held.release(); err != nil {
			return err
		}
	}
	// The request reaches the broker even if the program has ended.
	if _, err := waitFor(ctx, arrival, answered); err != nil {
		return err
	}
	if _, err := waitFor(ctx, grace, p.process.done); err != nil {
		return err
	}
	p.process.kill() // nothing, if it has ended
	t.cluster.traffic.note(p.number, Exited, p.process.ended())
	if err := t.end(ctx, p, false); err != nil {
		return err
	}
	_, err := t.start()
	return err
}

// waitFor waits for something that may come, but not for long.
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
