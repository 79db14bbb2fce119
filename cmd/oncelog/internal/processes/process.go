package processes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
)

// A process manages the operating-system process of one broker, across restarts.
type process struct {
	*local.Node
	args    []string // arguments of serve
	secrets []byte   // settings that are not in args, as a properties file
	logs    io.Writer
	ended   func() // called when the process has exited, before done is closed
	changed func() // called when it serves, and after done is closed

	mu  sync.Mutex // guards the fields below
	now *running   // the newest process
}

// A running is one start of a process, which may have exited.
type running struct {
	cmd     *exec.Cmd
	alive   io.WriteCloser // standard input; when it ends, also with this process, the broker shuts down
	serving chan struct{}  // closed when it has printed its banner
	ready   chan int64     // receives its responses to waitReady
	done    chan struct{}  // closed when it has exited
	paused  bool
	killed  atomic.Bool // on purpose; on Windows, its exit code is that of a failure
}

func (r *running) over() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// start starts the broker's process unless it is running. It does not wait until the broker serves.
func (p *process) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now != nil && !p.now.over() {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program, to start it as broker %d: %w", p.ID, err)
	}
	args, err := p.withSecrets()
	if err != nil {
		return err
	}
	r := &running{cmd: exec.Command(self, args...), serving: make(chan struct{}), ready: make(chan int64, 1), done: make(chan struct{})}
	r.cmd.Args[0] = os.Args[0] // the command name that the broker's page suggests
	r.cmd.Stderr = p.logs
	// The settings already include the environment, which would otherwise override the file.
	r.cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "KAFKA_") })
	out, err := r.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if r.alive, err = r.cmd.StdinPipe(); err != nil {
		return err
	}
	if err := r.cmd.Start(); err != nil {
		return fmt.Errorf("start broker %d: %w", p.ID, err)
	}
	p.now = r
	go p.watch(r, out)
	return nil
}

// withSecrets writes the secret settings, if any, to a file that only this user can read, and returns the arguments of
// serve with --config for that file.
func (p *process) withSecrets() ([]string, error) {
	if len(p.secrets) == 0 {
		return p.args, nil
	}
	if err := os.WriteFile(p.secretsFile(), p.secrets, 0o600); err != nil {
		return nil, fmt.Errorf("write the passwords of broker %d: %w", p.ID, err)
	}
	return append(slices.Clone(p.args), "--config", p.secretsFile()), nil
}

func (p *process) secretsFile() string { return p.Properties["log.dirs"] + ".properties" }

// removeSecrets removes the file with the secret settings, if it exists. The broker must not be started again.
func (p *process) removeSecrets() error {
	if err := os.Remove(p.secretsFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// watch blocks until the broker's process has exited. It closes r.serving when the process prints its first line to
// out, and r.done when it has exited. It calls p.changed after each, and p.ended before closing r.done.
func (p *process) watch(r *running, out io.Reader) {
	stdout := bufio.NewReader(out)
	if _, err := stdout.ReadBytes('\n'); err == nil {
		close(r.serving)
		p.changed()
	}
	scanOffsets(stdout, readyResponse, r.ready)
	_ = r.cmd.Wait() // the exit status is in ProcessState
	p.ended()
	close(r.done)
	p.changed()
}

// running returns the current process, or an error if the broker is not running.
func (p *process) running() (*running, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now == nil || p.now.over() {
		return nil, fmt.Errorf("broker %d has no running process", p.ID)
	}
	return p.now, nil
}

func (p *process) kill() error {
	r, err := p.running()
	if err != nil {
		return err
	}
	r.killed.Store(true)
	if err := r.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill broker %d: %w", p.ID, err)
	}
	<-r.done
	return nil
}

// stopTime is twice the time that a broker allows for its own shutdown.
const stopTime = 40 * time.Second

// stop closes the standard input of the process, because Windows has no SIGTERM, and waits until it has exited. After
// stopTime, it kills the process. It returns a StopError then, or if the broker has failed to shut down.
func (p *process) stop() error {
	r, err := p.running()
	if err != nil {
		return err
	}
	if err := p.resume(); err != nil {
		return err
	}
	if err := r.alive.Close(); err != nil && !errors.Is(err, os.ErrClosed) { // Wait closes it, too
		return fmt.Errorf("stop broker %d: %w", p.ID, err)
	}
	select {
	case <-r.done:
		return p.failure()
	case <-time.After(stopTime):
		return errors.Join(StopError{fmt.Errorf("broker %d did not stop within %v and was killed", p.ID, stopTime)}, p.kill())
	}
}

// A StopError reports that a broker did not shut down cleanly, so it may not have saved its data.
type StopError struct{ error }

// exitInterrupted is the exit code of a broker after Ctrl-C, which a terminal sends to it too.
const exitInterrupted = 130

// failure returns a StopError if the newest process has served, and has then exited with an error. Being killed is no error.
func (p *process) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now == nil || !p.now.over() || p.now.killed.Load() {
		return nil
	}
	select {
	case <-p.now.serving:
	default:
		return nil // awaitServing reports a failed start
	}
	if state := p.now.cmd.ProcessState; state.ExitCode() > 0 && state.ExitCode() != exitInterrupted {
		return StopError{fmt.Errorf("broker %d did not stop cleanly (%s); see its log above", p.ID, state)}
	}
	return nil
}

// pause suspends the process with SIGSTOP. It does nothing if the process is already paused.
func (p *process) pause() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now == nil || p.now.over() {
		return fmt.Errorf("broker %d has no running process", p.ID)
	}
	if p.now.paused {
		return nil
	}
	if err := pause(p.now.cmd.Process); err != nil {
		return fmt.Errorf("pause broker %d: %w", p.ID, err)
	}
	p.now.paused = true
	return nil
}

// resume continues a paused process. It does nothing if the process is not paused or has exited.
func (p *process) resume() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now == nil || p.now.over() || !p.now.paused {
		return nil
	}
	if err := resume(p.now.cmd.Process); err != nil {
		return fmt.Errorf("resume broker %d: %w", p.ID, err)
	}
	p.now.paused = false
	return nil
}

// An EndedError reports that a process exited before its broker served.
type EndedError struct {
	Node int32
	*os.ProcessState
}

func (e *EndedError) Error() string {
	return fmt.Sprintf("broker %d ended (%s); see its log above", e.Node, e.ProcessState)
}

// awaitServing waits until the process serves clients. It returns an EndedError if the process exits first.
func (p *process) awaitServing(ctx context.Context) error {
	r, err := p.running()
	if err != nil {
		return err
	}
	select {
	case <-r.serving:
		return nil
	case <-r.done:
		return &EndedError{p.ID, r.cmd.ProcessState}
	case <-ctx.Done():
		return fmt.Errorf("broker %d is not ready yet: %w", p.ID, context.Cause(ctx))
	}
}

// state returns the state of the process (starting, running, paused or ended) and its process id, or 0 if it has ended.
func (p *process) state() (state string, pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.now == nil || p.now.over():
		return local.Ended, 0
	case p.now.paused:
		return local.Paused, p.now.cmd.Process.Pid
	}
	select {
	case <-p.now.serving:
		return local.Running, p.now.cmd.Process.Pid
	default:
		return local.Starting, p.now.cmd.Process.Pid
	}
}
