package brokertest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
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
	strict  atomic.Bool    // a broker has started in the strict mode
	named   explain.Named  // what the tests have waited for

	mu      sync.Mutex              // guards the fields below, and the flags of the watched tests
	owner   testing.TB              // the test that has started the broker; nil if there is none, or once its failure is explained
	reset   time.Time               // the last one
	watched map[string]*watchedTest // the other tests that are running, by name
}

// A watchedTest is a running test that uses a broker which it has not started.
type watchedTest struct {
	testing.TB
	since                 time.Time
	overlapped, explained bool

	logging sync.Mutex // keeps the test from ending while another one explains it
}

// watch explains a failure of t when it ends.
func (f *failures) watch(t testing.TB) {
	t.Helper()
	test := &watchedTest{TB: t, since: time.Now()}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.watched[t.Name()] != nil || f.owner != nil && t.Name() == f.owner.Name() {
		return
	}
	if f.watched == nil {
		f.watched = map[string]*watchedTest{}
	}
	for _, other := range f.watched {
		if !test.isSubtestOf(other) {
			test.overlapped, other.overlapped = true, true
		}
	}
	f.watched[t.Name()] = test
	t.Cleanup(func() {
		t.Helper()
		f.explain(test)
		f.mu.Lock()
		defer f.mu.Unlock()
		test.explained = true // it is too late now
		delete(f.watched, t.Name())
	})
}

func (t *watchedTest) isSubtestOf(parent *watchedTest) bool {
	return strings.HasPrefix(t.Name(), parent.Name()+"/")
}

// explain explains a failure of t, once.
func (f *failures) explain(t *watchedTest) {
	t.Helper()
	t.logging.Lock()
	defer t.logging.Unlock()
	f.mu.Lock()
	isDue, since, overlapped := t.Failed() && !t.explained, t.since, t.overlapped
	if f.reset.After(since) {
		since = f.reset
	}
	if isDue {
		t.explained, f.owner = true, nil // the owner fails because its subtest does
		for _, other := range f.watched {
			other.explained = other.explained || t.isSubtestOf(other)
		}
	}
	f.mu.Unlock()
	if isDue {
		f.log(t, since, overlapped)
	}
}

// explainFailed explains the failures of the running tests, and that of the test that has started the broker, each once.
// A clear, a reset and a stop call it, because they destroy the evidence.
func (f *failures) explainFailed() {
	f.mu.Lock()
	tests := slices.Collect(maps.Values(f.watched))
	f.mu.Unlock()
	slices.SortFunc(tests, func(a, b *watchedTest) int { return strings.Compare(b.Name(), a.Name()) }) // subtests before their parents
	for _, test := range tests {
		f.explain(test)
	}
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
	f.explainFailed()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reset = time.Now()
}

func (f *failures) log(t testing.TB, since time.Time, overlapped bool) {
	s := f.running()
	if f.strict.Load() {
		var events *event.Ring
		if s != nil {
			events = s.Events()
		}
		defer func() { t.Log(strings.TrimSpace(explain.StrictText(events, since))) }()
	}
	if s == nil || s.closed.Load() || s.Events() == nil {
		return
	}
	if h := s.faults.harness.Load(); h != nil && h.HasReported(since) {
		return
	}
	q := explain.WithNamed(explain.Query{Since: since}, &f.named)
	q.Events = func(context.Context) ([]event.Event, []string, error) { return s.clientEvents(), nil, nil }
	summary, err := explain.SummarizeRing(context.Background(), s.reach(), s.Events(), q)
	if reason := s.ownRefusal(since); reason != "" {
		t.Log("oncelog: the broker refuses the client of brokertest, which has the listener's own certificate or username=: " + reason)
	}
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
