package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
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
	*clientProcess

	mu      sync.Mutex // guards the fields below
	reports []*report
	running map[string]*report // by name, until they are done
}

func startProducerProcess(ctx context.Context, c *cluster, client, topic string) (p *producerProcess, err error) {
	p = &producerProcess{running: map[string]*report{}}
	args := []string{*python, "-B", "producers.py"}
	if client == "java" {
		args = loggingJavaCommand(javaLogLevel+"=warn", javaLogLevel+".clients.NetworkClient=debug", "Producers") // for overtookItself
	}
	p.clientProcess, err = startClientProcess(ctx, c, client, append(args, c.Bootstrap, topic), p.note)
	return p, err
}

// stop kills the process. If producers are not done, it first adds their stacks to the log.
func (p *producerProcess) stop() error {
	unfinished, _ := p.count(func(*report) bool { return true }) // the trial has reported the error
	return p.kill(unfinished > 0)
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

// count returns how many of the producers that are not done match, and the error that has stopped the process.
func (p *producerProcess) count(matches func(*report) bool) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.running {
		if matches(r) {
			n++
		}
	}
	return n, p.stopped()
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
