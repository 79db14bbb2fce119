package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// maxPrograms limits the programs of a Harness.
	maxPrograms = 16
	// requestTime limits a group of requests to the brokers, and the time in which the owner of a process must obey.
	requestTime = 30 * time.Second
	// detachTime limits the cleanup after a program, which must not hold up the end of a test whose brokers are down.
	detachTime = 3 * time.Second
)

// A Config describes the brokers of a Harness.
type Config struct {
	Reach  func() []kgo.Opt // returns the options for connecting to them, past the fault proxy
	Faults *fault.Set
	await.Tests
}

// A Harness holds the service under test of one cluster, which consists of the programs that run has started. It is safe for
// concurrent use.
//
// A supervisor runs exactly while there is a program. It alone gives orders. Whenever something changes that State depends on,
// changed is closed and replaced.
type Harness struct {
	config Config

	lifecycle      iomutex.Mutex // held by Attach and Detach; guards stopSupervisor and attachedAfter
	stopSupervisor func()
	attachedAfter  uint64 // the number of the last event before the supervisor began

	mu         sync.Mutex // guards the fields below, and Program.status
	changed    chan struct{}
	programs   []*Program
	restarting bool          // from a hit or a tolerated exit until all programs run again
	restarts   int           // counts those
	firstStart time.Duration // how long the last first start took
	start      *start        // nil unless the programs run, but have yet to take up their work
	failure    error         // not nil from an unexpected exit until the program is detached
	round      round         // zero outside of each_fault
	rounds     *Rounds
	reported   report // the last failure of each_fault
}

// New returns a Harness without programs.
func New(config Config) *Harness {
	return &Harness{config: config, lifecycle: iomutex.New(), changed: make(chan struct{})}
}

// A Program is the side of the broker of one Owner.
type Program struct {
	h      *Harness
	name   string
	orders chan Order
	status Status
}

// Attach adds a program that is about to start. Messages call it name if there are several. The caller must pass on its orders,
// report its status, and detach it.
func (h *Harness) Attach(name string) (*Program, error) {
	if h.config.Events == nil {
		return nil, errNoEvents
	}
	h.lifecycle.Lock()
	defer h.lifecycle.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.programs) == maxPrograms {
		return nil, fmt.Errorf("%d services run already, which is the limit", maxPrograms)
	}
	p := &Program{h: h, name: name, orders: make(chan Order)}
	h.programs = append(h.programs, p)
	h.start = &start{began: time.Now(), isFirst: true, after: h.config.Events.Last()}
	if h.stopSupervisor == nil {
		h.stopSupervisor = h.startSupervisor()
		h.attachedAfter = h.start.after
	}
	h.signalLocked()
	return p, nil
}

var errNoEvents = errors.New("run and each_fault need the events of the broker: use oncelog dev or brokertest, and do not set oncelog.events")

// Orders returns what the owner of p must do.
func (p *Program) Orders() <-chan Order { return p.orders }

// Report records the status of p's process.
func (p *Program) Report(status Status) {
	h := p.h
	h.mu.Lock()
	defer h.mu.Unlock()
	hasChanged := status.Starts != p.status.Starts || status.Exit != p.status.Exit
	p.status = status
	if hasChanged {
		h.signalLocked()
	}
}

// Detach removes p, whose process has ended. It removes the members that have lost their connections from their groups, so that
// the next test on these brokers need not wait for their sessions. For the same reason, the last program aborts the open
// transactions that have begun since the first was attached. Detach can be repeated.
func (p *Program) Detach(ctx context.Context) error {
	h := p.h
	h.lifecycle.Lock()
	defer h.lifecycle.Unlock()
	h.mu.Lock()
	wasAttached := slices.Contains(h.programs, p)
	hasStarted := p.status.Starts > 0
	h.programs = slices.DeleteFunc(h.programs, func(other *Program) bool { return other == p })
	isLast := len(h.programs) == 0
	h.failure = nil // the supervisor finds it again if it was that of another program
	h.signalLocked()
	h.mu.Unlock()
	if !wasAttached {
		return nil
	}
	if isLast {
		h.stopSupervisor()
		h.stopSupervisor = nil
		h.update(func() {
			h.start = nil
			h.failure = nil
		})
	}
	if !hasStarted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, detachTime)
	defer cancel()
	sleep.For(ctx, pollPause) // until the brokers have seen the end of its connections
	return h.withCluster(nil, func(c *await.Cluster) error {
		_, err := removeDead(ctx, c, func(string) bool { return true })
		if err != nil || !isLast {
			return err
		}
		begun := h.begunAfter(ctx, h.attachedAfter)
		return h.abortOpen(ctx, c, func(id string) bool { return begun[id] })
	})
}

// update makes a change while it holds h.mu, and signals it.
func (h *Harness) update(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
	h.signalLocked()
}

func (h *Harness) signalLocked() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// withCluster calls use with a new client. note may be nil.
func (h *Harness) withCluster(note func(string), use func(*await.Cluster) error) error {
	client, err := kgo.NewClient(slices.Concat(logread.ClientOptions(), h.config.Reach(), []kgo.Opt{kgo.ClientID(await.ClientID)})...)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(&await.Cluster{Client: client, Faults: h.config.Faults, Tests: h.config.Tests, Events: h.config.AllEvents, Note: note})
}

// subjectLocked returns the words for p in a sentence.
func (p *Program) subjectLocked() string {
	const longest = 100
	if len(p.h.programs) == 1 {
		return "the service"
	}
	return "the service " + phrase.Printable(phrase.Shorten(p.name, longest))
}

// output returns the last lines that the programs have printed, with their headings, or "" if there is no program.
func (h *Harness) output() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var blocks []string
	for _, p := range h.programs {
		lines := lastLines(p.status.Output)
		if lines == "" {
			blocks = append(blocks, "There is no output of "+p.subjectLocked()+".")
			continue
		}
		blocks = append(blocks, "The last output of "+p.subjectLocked()+":\n"+lines)
	}
	return strings.Join(blocks, "\n")
}
