package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// recordsEach is the number of records that a producer sends. Their values are NAME/0, NAME/1 and so on.
const recordsEach = 5

// A kind is a client library and the way in which its producers write.
type kind struct {
	client        string // librdkafka or java
	transactional bool
}

func (k kind) mode() string {
	if k.transactional {
		return "transactional"
	}
	return "idempotent"
}

func (k kind) String() string { return k.client + " " + k.mode() }

// A report is what one producer has told its application. The times are those at which its lines arrived.
type report struct {
	kind
	name         string
	ready, done  bool
	sent         time.Time // when it began to send
	firstResult  time.Time // when it first reported a record or an error
	acknowledged []string
	committed    bool
	failures     []string
}

// A producerProcess runs producers.py or Producers.java with the arguments BOOTSTRAP TOPIC. These programs run each producer in a
// thread, print their stacks on SIGQUIT, and read these commands:
//
//	open NAME MODE LINGER GAP  creates an idempotent or transactional producer, whose linger.ms is LINGER
//	send NAME                  lets it send its records GAP milliseconds apart as soon as it is ready, commit them, and close
//
// They print lines "NAME EVENT". The events are ready, sending, "acknowledged VALUE", committed, "failed ERROR" and done.
type producerProcess struct {
	client  string
	log     *os.File
	process *exec.Cmd
	input   io.Writer
	ended   chan struct{} // closed when the output has ended

	mu      sync.Mutex // guards the fields below
	reports []*report
	running map[string]*report // by name, until they are done
	err     error
}

func startProducerProcess(ctx context.Context, c *cluster, client, topic string) (*producerProcess, error) {
	p := &producerProcess{client: client, ended: make(chan struct{}), running: map[string]*report{}}
	var err error
	if p.log, err = os.Create(c.dir + "-" + client + ".log"); err != nil {
		return nil, err
	}
	args := []string{*python, "-B", "producers.py"}
	if client == "java" {
		const level = "-Dorg.slf4j.simpleLogger.log.org.apache.kafka"
		args = javaCommand("-XX:+DisplayVMOutputToStderr", "-Dorg.slf4j.simpleLogger.showDateTime=true",
			level+"=warn", level+".clients.NetworkClient=debug", "Producers") // overtookItself reads the requests
	}
	p.process = exec.CommandContext(ctx, args[0], append(args[1:], c.Bootstrap, topic)...)
	p.process.Stderr = p.log
	input, inputErr := p.process.StdinPipe()
	output, outputErr := p.process.StdoutPipe()
	if err = errors.Join(inputErr, outputErr); err == nil {
		err = p.process.Start()
	}
	if err != nil {
		return nil, errors.Join(err, p.log.Close())
	}
	p.input = input
	go p.read(output)
	return p, nil
}

// stop kills the process. If producers are not done, it first adds their stacks to the log.
func (p *producerProcess) stop() error {
	var err error
	if unfinished, stopped := p.count(func(*report) bool { return true }); unfinished > 0 && stopped == nil {
		err = p.logStacks()
	}
	_ = p.process.Process.Kill() // it fails if the process has ended, which read has reported
	<-p.ended
	_ = p.process.Wait() // its error is the kill
	return errors.Join(err, p.log.Close())
}

// logStacks has the process print the stacks of its threads. Python cannot show those of librdkafka, so GDB does if it is installed.
func (p *producerProcess) logStacks() error {
	if err := p.process.Process.Signal(syscall.SIGQUIT); err != nil {
		return fmt.Errorf("take the stacks of %s: %w", p.client, err)
	}
	time.Sleep(2 * time.Second) // nothing signals the end of the dump
	if _, err := exec.LookPath("gdb"); err != nil || p.client == "java" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), *stepTimeout)
	defer cancel()
	gdb := exec.CommandContext(ctx, "gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off",
		"-p", fmt.Sprint(p.process.Process.Pid), "-ex", "thread apply all backtrace")
	gdb.Stdout, gdb.Stderr = p.log, p.log
	if err := gdb.Run(); err != nil {
		return fmt.Errorf("take the stacks of %s with gdb: %w", p.client, err)
	}
	return nil
}

func (p *producerProcess) read(output io.Reader) {
	defer close(p.ended)
	var err error
	lines := bufio.NewScanner(output)
	for err == nil && lines.Scan() {
		err = p.note(lines.Text(), time.Now())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = errors.Join(fmt.Errorf("the process of %s has stopped", p.client), err, lines.Err())
}

// note adds a line of the output to the report of its producer.
func (p *producerProcess) note(line string, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	name, rest, _ := strings.Cut(line, " ")
	event, detail, _ := strings.Cut(rest, " ")
	r := p.running[name]
	if r == nil {
		return fmt.Errorf("it printed %q, which is about no running producer", line)
	}
	switch event {
	case "ready":
		r.ready = true
	case "sending":
		r.sent = now
	case "acknowledged":
		r.acknowledged = append(r.acknowledged, detail)
	case "committed":
		r.committed = true
	case "failed":
		r.failures = append(r.failures, detail)
	case "done":
		r.done = true
		delete(p.running, name)
	default:
		return fmt.Errorf("it printed %q, which has no known event", line)
	}
	if r.firstResult.IsZero() && len(r.acknowledged)+len(r.failures) > 0 {
		r.firstResult = now
	}
	return nil
}

// A pace is how a producer forms batches.
type pace struct {
	linger time.Duration
	gap    time.Duration // between two records
}

// open creates a producer and returns its name. The producer connects, and then waits for send.
func (p *producerProcess) open(transactional bool, pace pace) (string, error) {
	r := &report{kind: kind{p.client, transactional}}
	p.mu.Lock()
	r.name = fmt.Sprintf("%s-%s-%d", p.client, r.mode(), len(p.reports))
	p.reports, p.running[r.name] = append(p.reports, r), r
	p.mu.Unlock()
	return r.name, p.command("open", r.name, r.mode(), pace.linger.Milliseconds(), pace.gap.Milliseconds())
}

func (p *producerProcess) send(name string) error { return p.command("send", name) }

func (p *producerProcess) command(words ...any) error {
	if _, err := fmt.Fprintln(p.input, words...); err != nil {
		return fmt.Errorf("send a command to %s: %w", p.client, err)
	}
	return nil
}

// count returns how many of the producers that are not done match, and the error that has stopped the process.
func (p *producerProcess) count(matches func(*report) bool) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.running {
		if matches(r) {
			n++
		}
	}
	return n, p.err
}

// results returns the reports of all producers so far.
func (p *producerProcess) results() []report {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make([]report, len(p.reports))
	for i, r := range p.reports {
		all[i] = *r
	}
	return all
}
