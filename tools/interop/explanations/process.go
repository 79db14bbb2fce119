package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// interop is the directory of the clients.
const interop = "interop"

// inInterop returns a command that runs with the libraries that ../install has installed, as those of ../client do.
func inInterop(ctx context.Context, args ...string) *exec.Cmd {
	cache := filepath.Join(cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache")), "oncelog-interop")
	cmd := exec.CommandContext(ctx, "env", args...) // env searches the new PATH
	cmd.Dir = interop
	cmd.Env = append(cmd.Environ(), "CACHE="+cache, "NODE_PATH="+cache+"/js/node_modules", "PYTHONDONTWRITEBYTECODE=1", "LOGIN=",
		"PATH="+cache+"/bin:"+cache+"/python/bin:"+os.Getenv("PATH"))
	return cmd
}

// install installs the libraries that the cells need.
func install(ctx context.Context, cells []*cell) error {
	args := []string{"./install"}
	for _, c := range cells {
		if !slices.Contains(args, c.client.language) {
			args = append(args, c.client.language)
		}
	}
	cmd := inInterop(ctx, args...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("install the clients: %w", err)
	}
	return nil
}

// A process is a client's program, started with --driven. It reads one command a line, and prints "done" after each, or
// exits on an error. It uses the topic orders, the key k, and the library's default client id.
//
//	producer BOOTSTRAP IDEMPOTENT   opens a producer with acks=all; IDEMPOTENT is true or false
//	send MILLIS VALUE...            sends the values MILLIS apart, and prints "acked VALUE" or "failed VALUE" for each
//	consumer BOOTSTRAP KIND GROUP RESET OFFSET
//	                                opens a consumer. KIND is classic, consumer, share or assign, and RESET is earliest or
//	                                latest. Unless OFFSET is -1, it seeks there in partition 0 before its first fetch
//	poll                            prints "got PARTITION OFFSET" for each record that arrives within about 100 ms
//	commit                          commits or accepts all that it has printed
//	seek OFFSET                     seeks in partition 0
//	close-producer, close-consumer  closes it, without a commit
type process struct {
	command  []string
	cmd      *exec.Cmd
	cancel   context.CancelFunc
	in       io.Writer
	out      *bufio.Scanner
	warnings bytes.Buffer
}

func startProcess(command []string) *process {
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{command: command, cancel: cancel, cmd: inInterop(ctx, append(slices.Clone(command), "--driven")...)}
	p.cmd.Stderr = &p.warnings
	in, err := p.cmd.StdinPipe()
	must("open the client's input", err)
	out, err := p.cmd.StdoutPipe()
	must("open the client's output", err)
	p.in, p.out = in, bufio.NewScanner(out)
	must("start the client", p.cmd.Start())
	return p
}

// do executes a command, and returns the lines that it has printed.
func (p *process) do(ctx context.Context, words ...any) (lines []string) {
	step := fmt.Sprint("the client's command ", words[0])
	defer context.AfterFunc(ctx, p.cancel)()
	_, err := fmt.Fprintln(p.in, words...)
	must(step, cmp.Or(ctx.Err(), err))
	for p.out.Scan() {
		if p.out.Text() == "done" {
			return lines
		}
		lines = append(lines, p.out.Text())
	}
	must(step, cmp.Or(ctx.Err(), p.out.Err(), io.ErrUnexpectedEOF))
	return nil
}

// kill ends the process with SIGKILL, and waits for it.
func (p *process) kill() {
	p.cancel()
	_ = p.cmd.Wait() // the error is the signal
}

// lastWarnings returns the end of the standard error of a process that has ended.
func (p *process) lastWarnings() string {
	return strings.TrimSpace(p.warnings.String()[max(0, p.warnings.Len()-2000):])
}

// A pool keeps idle processes, because starting a JVM costs more than a cell.
type pool struct {
	mu   sync.Mutex // guards idle
	idle []*process // oldest first
}

func (p *pool) take(command []string) *process {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, found := range p.idle {
		if slices.Equal(found.command, command) {
			p.idle = slices.Delete(p.idle, i, i+1)
			return found
		}
	}
	return startProcess(command)
}

func (p *pool) put(idle *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, idle)
	if len(p.idle) > *jobs {
		p.idle[0].kill()
		p.idle = p.idle[1:]
	}
}

func (p *pool) close() {
	for _, idle := range p.idle {
		idle.kill()
	}
}

// take returns a process of the cell's client.
func (s *scene) take() *process {
	p := s.programs.take(s.client.command)
	s.processes = append(s.processes, p)
	return p
}

// release leaves a process whose producer or consumer is closed to other cells.
func (s *scene) release(p *process) {
	s.processes = slices.DeleteFunc(s.processes, func(other *process) bool { return other == p })
	s.programs.put(p)
}
