package try

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/procgroup"
)

const (
	// maxRestarts limits the restarts of a program that exits by itself.
	maxRestarts = 5
	// crowdedRestarts is the number of restarts after which concurrent runs are blamed for the exits. Some programs fail
	// occasionally anyway.
	crowdedRestarts = 2
)

// A program is one instance of the user's program.
type program struct {
	number   int
	began    time.Time
	port     int // that oncelog has chosen for it; 0 if it keeps its own
	proxy    *proxy.Proxy
	faults   *fault.Set // of its proxy
	services []*service
	process  *procgroup.Process
	paused   bool // it is suspended, so the run does not wait for it
}

// start starts a new instance of the program under test, with its own proxy to the brokers and its own relays and mocks
// of external services.
func (t *trial) start() (*program, error) {
	t.starts++
	p := &program{number: t.starts, faults: t.cluster.faults, began: time.Now()}
	m, err := t.inputMatcher()
	if err != nil {
		return nil, err
	}
	t.cluster.traffic.findInputsWith(m, maps.Clone(t.places))
	if p.port, err = t.choosePort(); err != nil {
		return nil, err
	}
	if p.proxy, err = t.cluster.openProxy(p.number); err != nil {
		return nil, err
	}
	t.forwarder.forwardTo(p.proxy.AddressOf(t.cluster.nodes[0].ID))
	if err := t.openServices(p, m); err != nil {
		return nil, errors.Join(err, p.close())
	}
	if t.poster != nil {
		t.poster.setProgram(p.number)
	}
	cmd := t.programCommand(p)
	if p.process, err = t.guard.Start(cmd); err != nil {
		return nil, errors.Join(fmt.Errorf("start the program: %w", err), p.close())
	}
	t.cluster.traffic.note(p.number, story.Started, fmt.Sprintf("process %d", cmd.Process.Pid))
	t.programs = append(t.programs, p)
	return p, nil
}

// end cleans up after p, an instance of the program under test, has exited: it closes its proxy and services, and
// removes its members from their groups. If expires is true, it lets their sessions time out instead.
func (t *trial) end(ctx context.Context, p *program, expires bool) error {
	err := errors.Join(p.process.Err(), p.close())
	t.programs = slices.DeleteFunc(t.programs, func(o *program) bool { return o == p })
	t.used += p.process.Used()
	t.peakMemory = max(t.peakMemory, p.process.PeakMemory())
	for _, s := range p.services[:len(t.settings.Services)] {
		t.connections = max(t.connections, s.listener.Peak())
	}
	members := t.cluster.traffic.forget(p.number)
	if expires {
		return errors.Join(err, t.cluster.expire(ctx, t.learned.SessionTimeout()))
	}
	return errors.Join(err, t.cluster.removeMembers(ctx, members))
}

// kill kills p, an instance of the program under test, and starts a new one. If expires is true, p's group sessions
// time out first, because the brokers' clock is advanced past them; otherwise its members are removed immediately.
func (t *trial) kill(ctx context.Context, p *program, expires bool) error {
	p.process.Kill()
	t.cluster.traffic.note(p.number, story.Killed, "SIGKILL")
	if err := t.end(ctx, p, expires); err != nil {
		return err
	}
	_, err := t.start()
	return err
}

// stop sends SIGTERM to all instances of the program under test, kills those that do not exit in time, and cleans up
// after them. It reports whether one of them had to be killed.
func (t *trial) stop(ctx context.Context) (killed bool, err error) {
	var errs []error
	for _, p := range slices.Clone(t.programs) {
		within := config.Grace
		if t.learned != nil && t.learned.IgnoresSIGTERM {
			within = 0
		}
		killed = p.process.Stop(within) || killed
		errs = append(errs, t.end(ctx, p, false))
	}
	return killed, errors.Join(errs...)
}

// connected reports whether every instance that is not paused has reached the brokers. Some take long to start. Some
// without --input connect only when they have a record to send: after a restart, they count as connected when their
// startup time is over.
func (t *trial) connected() bool {
	return !slices.ContainsFunc(t.programs, func(p *program) bool {
		silent := t.startup > 0 && p.number > 1 && time.Since(p.began) > t.startup
		return !p.paused && !silent && !t.cluster.traffic.connected(p.number)
	})
}

// ended handles an instance of the program under test that has exited by itself. It cleans up and, unless another
// instance is running, restarts the program, reports that the run is over, or returns an error. done reports whether
// all input has been consumed.
func (t *trial) ended(ctx context.Context, p *program, done bool) (over bool, err error) {
	how := p.process.Ended()
	t.cluster.traffic.note(p.number, story.Exited, how)
	failed := p.process.Failed()
	if err := t.end(ctx, p, false); err != nil {
		return false, err
	}
	alive := slices.ContainsFunc(t.programs, func(o *program) bool { return !o.paused })
	producer := t.settings.IsProducer()
	switch {
	case alive:
		return false, nil
	case t.phase == probing && !failed:
		return true, nil
	case t.learned == nil && failed:
		return false, &programError{"it ended by itself with " + how}
	case t.learned == nil && !t.cluster.traffic.connected(p.number):
		return false, &programError{"it ended without connecting to a broker"}
	// it did not do so in the baseline run
	case t.concurrent && !t.failure.happened && t.restarts == crowdedRestarts && (failed || t.learned.Stays && !done):
		return false, &programError{"it ended by itself with " + how}
	case producer && failed && !t.canRestart():
		t.phase = gaveUp
		return true, nil
	// A job that polls once never fetches from the end of its input, but its commit shows that it is done.
	case t.learned == nil, !failed && (done || !t.learned.Stays && t.cluster.traffic.committed(t.cluster.ends)):
		t.phase = exited
		return true, nil
	case t.recovery.begun:
		return false, t.restartAfterExit()
	case t.restarts == maxRestarts:
		return false, &programError{fmt.Sprintf("it ended by itself %d times, the last time with %s", maxRestarts+1, how)}
	}
	t.restarts++
	_, err = t.start()
	return false, err
}

// A programError reports that a run failed because of the program itself.
type programError struct{ why string }

func (e *programError) Error() string { return e.why }
