package conformance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/printed"
	"github.com/oncelog/oncelog/internal/procgroup"
	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	startTimeout = 2 * time.Minute  // for a started target to respond
	stopTimeout  = 15 * time.Second // for a target to exit after a signal
	aliveTimeout = 15 * time.Second // for a running target to respond
	closeTimeout = 2 * time.Second  // for its port to close after its processes have exited, as that of a container does
)

// A target is the process behind the broker addresses, which the run may start and restart.
//
// While one worker restarts it, the others wait for mu.
type target struct {
	command string
	mu      iomutex.Mutex // guards the fields below
	group   *procgroup.Group
	alive   *os.File      // reaches EOF when no process holds the other end of the pipe
	ended   chan struct{} // closed when the command and its children have exited
	output  *printed.File // of the latest start
	starts  int
	dead    bool // it died and cannot be started
}

func newTarget(command string) *target {
	return &target{command: command, mu: iomutex.New()}
}

// generation returns how often the broker under test has been started. If the number changes during a case, the broker
// was restarted meanwhile.
func (tg *target) generation() int {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	return tg.starts
}

func (tg *target) lost() bool {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	return tg.dead
}

func (tg *target) markDead() {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	tg.dead = true
}

// revive restarts the broker under test if it no longer responds. generation is the number of its starts that the
// caller last saw; died is true if it was restarted since then, by this call or by another worker.
//
// Errors: the broker is dead and there is no start command, or the restart failed.
func (s *suite) revive(ctx context.Context, generation int) (died bool, err error) {
	tg := s.target
	tg.mu.Lock()
	defer tg.mu.Unlock()
	if ctx.Err() != nil {
		return false, nil
	}
	if tg.dead {
		return false, errors.New("it no longer responds")
	}
	if tg.starts != generation {
		return true, nil
	}
	probeCtx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	_, err = openCluster(probeCtx, s.config)
	if err == nil || ctx.Err() != nil {
		return false, nil
	}
	if tg.command == "" {
		tg.dead = true
		return false, fmt.Errorf("it no longer responds: %w", err)
	}
	c, err := tg.restart(ctx, s.config)
	if err != nil {
		tg.dead = true
		return false, err
	}
	s.cluster.Store(c)
	return true, nil
}

// start runs the command that starts the broker under test for the first time, waits until the broker responds, and
// returns a snapshot of its cluster.
func (tg *target) start(ctx context.Context, config Config) (*cluster, error) {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	c, err := tg.restart(ctx, config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return awaitBrokers(ctx, c, func() (*cluster, error) { return awaitTarget(ctx, config, tg.ended) })
}

// awaitBrokers returns a new snapshot of c once no broker has joined for half a second. The first broker of a cluster
// can respond before the others have registered, and no response has their final number.
func awaitBrokers(ctx context.Context, c *cluster, snapshot func() (*cluster, error)) (*cluster, error) {
	for sleep.For(ctx, time.Second/2) {
		next, err := snapshot()
		if err != nil || len(next.brokers) <= len(c.brokers) {
			return next, err
		}
		c = next
	}
	return nil, ctx.Err()
}

// restart stops any remaining processes of the broker under test, runs the start command, waits until the broker
// responds, and returns a snapshot of its cluster. The caller must hold tg.mu.
func (tg *target) restart(ctx context.Context, config Config) (*cluster, error) {
	tg.end()
	cmd := procgroup.Shell(tg.command)
	tg.output = printed.Capture(cmd)
	alive, held, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	if runtime.GOOS != "windows" { // there, a process cannot inherit more files, and Kill waits for all processes
		cmd.ExtraFiles = []*os.File{held}
	}
	group, err := procgroup.Start(cmd)
	if err := errors.Join(err, held.Close()); err != nil {
		return nil, fmt.Errorf("the target cannot be started: %w", errors.Join(err, alive.Close()))
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()                 // the exit status does not matter
		_, _ = alive.Read([]byte{'?'}) // nothing is ever written; returns when all processes have exited or alive is closed
		close(ended)
	}()
	tg.group = group
	tg.alive = alive
	tg.ended = ended
	tg.starts++
	c, err := awaitTarget(ctx, config, ended)
	return c, tg.output.AddTo(err)
}

// awaitTarget polls until the broker under test responds, for about startTimeout, and returns a snapshot of its cluster. ended
// is closed when the start command exits; polling continues, because the command may have left a server running.
func awaitTarget(ctx context.Context, config Config, ended <-chan struct{}) (*cluster, error) {
	end := time.Now().Add(startTimeout) // as a deadline, it would replace the cause of the last failure
	for {
		probeCtx, cancel := context.WithTimeout(ctx, aliveTimeout)
		c, err := openCluster(probeCtx, config)
		cancel()
		if err == nil || errors.Is(err, ErrRemote) {
			return c, err
		}
		if time.Now().Before(end) && sleep.For(ctx, probeInterval) {
			continue
		}
		select {
		case <-ended:
			err = fmt.Errorf("its command has ended: %w", err)
		default:
		}
		if ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		return nil, fmt.Errorf("the target was started but does not respond: %w", err)
	}
}

// stop terminates the processes of the broker under test if this run started them.
func (tg *target) stop() {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	tg.end()
}

// ErrStillRunning indicates that a broker still responds after the processes of Config.Start have been stopped.
var ErrStillRunning = errors.New("the broker still responds after the stop")

// close stops the broker under test if this run started it. It returns an error that wraps ErrStillRunning if a broker
// then still responds, because the next run would test that one instead of starting its own.
func (s *suite) close(ctx context.Context) error {
	if s.target.stop(); s.target.generation() == 0 {
		return nil
	}
	end := time.Now().Add(closeTimeout)
	for _, addr := range s.config.Brokers {
		for s.responds(ctx, addr) {
			if time.Now().After(end) {
				return fmt.Errorf("%w, at %s; stop it yourself, and let the command of --start keep it in its process group "+
					"(no daemon, no docker -d, and timeout only with --foreground)", ErrStillRunning, addr)
			}
			sleep.For(ctx, probeInterval)
		}
	}
	return nil
}

// responds reports whether a broker at addr serves requests. It returns false once ctx is done.
func (s *suite) responds(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	_, err := inspect(ctx, s.config.identity(), addr)
	return err == nil && ctx.Err() == nil
}

// kill kills the processes of the broker under test if this run started them.
func (tg *target) kill() {
	tg.mu.Lock()
	defer tg.mu.Unlock()
	if tg.group != nil {
		tg.group.Kill()
	}
}

func (tg *target) end() {
	if tg.output != nil {
		defer tg.output.Remove()
		tg.output = nil
	}
	if tg.group == nil {
		return
	}
	defer func() { tg.group = nil }()
	tg.group.Terminate()
	if !tg.endsWithin(stopTimeout) {
		tg.group.Kill()
		tg.endsWithin(stopTimeout)
	}
	_ = tg.alive.Close() // wakes the reader if a child has left the process group and still runs
	<-tg.ended
	_ = tg.group.Release() // its processes have ended, so a failure leaves nothing behind
}

func (tg *target) endsWithin(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-tg.ended:
		return true
	case <-timer.C:
		return false
	}
}
