package brokertest

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/protocol/event"
)

// Explain logs what oncelog why has found from now until the test t ends, if t fails. Start and Fault do that already, so only
// a test that shares a broker and adds no fault needs to call it.
func (s *Server) Explain(t testing.TB) {
	t.Helper()
	s.faults.failures.watch(t)
}

// Explain explains a failure of the test t, as [Server.Explain] does.
func (c *Cluster) Explain(t testing.TB) {
	t.Helper()
	c.faults.failures.watch(t)
}

// failures explains the failures of the tests that use a broker or a cluster.
type failures struct {
	running func() *Server // returns a broker to query, or nil

	mu         sync.Mutex      // guards the fields below
	owner      testing.TB      // the test that has started the broker; nil if there is none, or once its failure is explained
	reset      time.Time       // the last one
	overlapped map[string]bool // has the other tests that are running, by name
}

// watch explains a failure of t when it ends.
func (f *failures) watch(t testing.TB) {
	t.Helper()
	since := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, watched := f.overlapped[t.Name()]; watched || f.owner != nil && t.Name() == f.owner.Name() {
		return
	}
	if f.overlapped == nil {
		f.overlapped = map[string]bool{}
	}
	f.overlapped[t.Name()] = false
	for other := range f.overlapped {
		if !strings.HasPrefix(t.Name()+"/", other+"/") { // not t or its parent
			f.overlapped[t.Name()], f.overlapped[other] = true, true
		}
	}
	t.Cleanup(func() {
		t.Helper()
		f.end(t, since)
	})
}

func (f *failures) end(t testing.TB, since time.Time) {
	t.Helper()
	failed := t.Failed()
	f.mu.Lock()
	overlapped := f.overlapped[t.Name()]
	delete(f.overlapped, t.Name())
	if f.reset.After(since) {
		since = f.reset
	}
	if failed {
		f.owner = nil // it fails because its subtest does
	}
	f.mu.Unlock()
	if failed {
		f.log(t, since, overlapped)
	}
}

// explainOwner explains a failure of the test that has started the broker, once. A reset and a stop call it, because
// they destroy the evidence.
func (f *failures) explainOwner() {
	f.mu.Lock()
	t, since := f.owner, f.reset
	failed := t != nil && t.Failed()
	if failed {
		f.owner = nil
	}
	f.mu.Unlock()
	if failed {
		f.log(t, since, false)
	}
}

// beforeReset leaves all that has happened so far out of later explanations.
func (f *failures) beforeReset() {
	f.explainOwner()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reset = time.Now()
}

func (f *failures) log(t testing.TB, since time.Time, overlapped bool) {
	s := f.running()
	if s == nil || s.closed.Load() || s.Events() == nil {
		return
	}
	summary, err := explain.SummarizeRing(context.Background(), s.reach(), s.Events(), explain.Query{Since: since})
	if err != nil {
		t.Log("oncelog cannot explain this failure:", err)
		return
	}
	t.Log("oncelog:\n" + explain.Brief(summary, overlapped))
}

// withEvents returns options with a ring for events, unless they have one or the setting oncelog.events.
func withEvents(options Options) Options {
	if _, set := options.Properties["oncelog.events"]; !set && options.Events == nil {
		options.Events = event.NewRing(0)
	}
	return options
}
