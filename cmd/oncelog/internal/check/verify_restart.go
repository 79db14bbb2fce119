package check

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

// The time limits of verify run --restart.
const (
	restartTimeout = 2 * time.Minute  // for one run of the command
	resumeTimeout  = time.Minute      // for the topics to be back and the clients to make progress, once all brokers respond
	groupsTimeout  = 10 * time.Second // for the groups to do so too; longer than the session of a killed member
	maxRestartWait = time.Second      // the longest random pause before a restart
)

// openBrokers connects to the brokers for --start and --restart, and starts them if necessary.
func (f *runFlags) openBrokers(ctx context.Context, a *cli.App) (*conformance.Restarter, error) {
	brokers, err := conformance.OpenRestarter(ctx, conformance.Config{
		Brokers: f.brokers, AllowRemote: f.remote, Start: f.start, Restart: f.restart, Timeout: restartTimeout,
	})
	switch {
	case errors.Is(err, conformance.ErrRemote):
		return nil, suiteError(ctx, a, err)
	case errors.Is(err, conformance.ErrAccess):
		return nil, cli.Failed(cli.ExitUnreachable, "%w; verify run supports neither", err)
	case err != nil:
		return nil, a.OrPage(ctx, err)
	}
	return brokers, nil
}

// A restartLoop restarts brokers while the clients work, and records that in the history.
type restartLoop struct {
	brokers   *conformance.Restarter
	recorder  *verify.Recorder
	floors    verify.Floors // of one round
	random    *rand.Rand
	logf      func(string, ...any)
	maxEvents int // no further restart begins once the history has so many; 0 means no limit
}

// A lostTopicsError lists the topics with acknowledged records that no broker has after a restart.
type lostTopicsError []string

func (e lostTopicsError) Error() string {
	return fmt.Sprintf("all brokers respond, but after %v they still lack these topics: %s", resumeTimeout, strings.Join(e, ", "))
}

// restartBrokers runs the command of --restart at least once, and again until --duration has passed or a restart fails.
// It reports whether all brokers respond in the end, and whether they have lost a topic.
func (f *runFlags) restartBrokers(ctx context.Context, recorder *verify.Recorder, logf func(string, ...any)) (respond, lost bool) {
	loop := restartLoop{
		brokers: f.target, recorder: recorder, logf: logf, maxEvents: f.maxEvents,
		floors: verify.FloorsOf(f.workloads, verify.Mishaps{}, 1), random: rand.New(rand.NewPCG(f.seed, 0)),
	}
	err := loop.run(ctx, f.time)
	if err == nil {
		return true, false
	}
	lost = loop.record(ctx, err)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTime)
	defer cancel()
	return f.target.Respond(ctx), lost
}

// record adds err, the result of run, to the history, and reports whether topics were lost.
func (l *restartLoop) record(ctx context.Context, err error) (lost bool) {
	if err == nil || ctx.Err() != nil {
		return false
	}
	l.logf("%v", err)
	topics, lost := errors.AsType[lostTopicsError](err)
	for _, topic := range topics {
		l.recorder.Add(verify.Event{Kind: verify.TopicLost, Topic: topic})
	}
	if !lost {
		l.recorder.Add(verify.Event{Kind: verify.RestartFailed, Error: err.Error()})
	}
	return lost
}

// run restarts the brokers until duration has passed. Each restart begins a round, which lasts until the clients have
// worked again, however long the brokers were down.
func (l *restartLoop) run(ctx context.Context, duration time.Duration) error {
	before := l.recorder.Tally()
	if err := l.awaitProgress(ctx, before); err != nil {
		return fmt.Errorf("the restart command did not run: %w", err)
	}
	end := time.Now().Add(duration)
	for n := 1; ; n++ {
		l.awaitGroups(ctx, before)
		if !sleep.For(ctx, time.Duration(l.random.Int64N(int64(maxRestartWait)))) {
			return ctx.Err()
		}
		if n > 1 && time.Now().After(end) {
			return nil
		}
		if n > 1 && l.maxEvents > 0 && l.recorder.Tally().Events >= l.maxEvents {
			l.recorder.Add(verify.Event{Kind: verify.Full})
			return nil
		}
		err := l.restart(ctx, n)
		if err == nil {
			before = l.recorder.Tally()
			err = l.awaitRecovery(ctx, before)
		}
		if err != nil {
			return fmt.Errorf("restart %d failed: %w", n, err)
		}
		l.recorder.Add(verify.Event{Kind: verify.Resumed})
	}
}

// restart runs the command for the nth time, and waits until all brokers respond.
func (l *restartLoop) restart(ctx context.Context, n int) error {
	t := l.recorder.Tally()
	l.logf("restart %d, after %d records acknowledged and %d transactions ended", n, t.Acked, t.Ended)
	l.recorder.Add(verify.Event{Kind: verify.Round})
	l.recorder.Add(verify.Event{Kind: verify.Restart})
	closed, err := l.brokers.Restart(ctx)
	if closed != "" {
		l.recorder.Add(verify.Event{Kind: verify.Kill, Process: closed})
	}
	if err != nil {
		return err
	}
	if closed == "" {
		l.logf("restart %d made no broker close a connection", n)
	}
	return l.brokers.AwaitReturn(ctx)
}

// awaitRecovery is like awaitProgress, and also waits for the topics with acknowledged records. The
// clients can make progress without some of them.
func (l *restartLoop) awaitRecovery(ctx context.Context, before verify.Tally) error {
	end := time.Now().Add(resumeTimeout)
	err := l.awaitProgress(ctx, before)
	if lost := l.brokers.AwaitTopics(ctx, l.recorder.AckedTopics(), end); len(lost) > 0 {
		return lostTopicsError(lost)
	}
	return err
}

// awaitProgress waits until the clients have done the work of one round since before.
func (l *restartLoop) awaitProgress(ctx context.Context, before verify.Tally) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	err := l.recorder.Await(ctx, func(t verify.Tally) bool {
		return t.Acked-before.Acked >= l.floors.Acked && t.Ended-before.Ended >= l.floors.Ended
	})
	if err == nil {
		return nil
	}
	t := l.recorder.Tally()
	return fmt.Errorf("the clients made too little progress in %v: %d of %d records were acknowledged, and %d of %d transactions ended",
		resumeTimeout, t.Acked-before.Acked, l.floors.Acked, t.Ended-before.Ended, l.floors.Ended)
}

// awaitGroups gives the groups of the workloads time to work since before. A restart begins the session of a killed
// member anew, so quick restarts could keep a group from ever finishing its rebalance.
func (l *restartLoop) awaitGroups(ctx context.Context, before verify.Tally) {
	ctx, cancel := context.WithTimeout(ctx, groupsTimeout)
	defer cancel()
	rose := func(floor, from, to int) bool { return floor == 0 || to > from }
	_ = l.recorder.Await(ctx, func(t verify.Tally) bool { // a group that never works misses the minimums of the run
		return rose(l.floors.Transformed, before.Transformed, t.Transformed) && rose(l.floors.Positions, before.Positions, t.Positions) &&
			rose(l.floors.Taken, before.Taken, t.Taken) && rose(l.floors.Delivered, before.Shared, t.Shared)
	})
}
