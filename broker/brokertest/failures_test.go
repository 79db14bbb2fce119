package brokertest_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// An explainedTest is a test whose failure and end the caller decides.
type explainedTest struct {
	testing.TB
	name     string
	failed   bool
	cleanups []func()

	mu  sync.Mutex // a broker's restart writes its notes in the background
	log string
}

func (e *explainedTest) Name() string      { return e.name }
func (e *explainedTest) Failed() bool      { return e.failed }
func (e *explainedTest) Cleanup(do func()) { e.cleanups = append(e.cleanups, do) }

func (e *explainedTest) Log(args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.log += fmt.Sprint(args...)
}

// logged returns the log of the test so far.
func (e *explainedTest) logged() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.log
}

// end returns the log of the test.
func (e *explainedTest) end(failed bool) string {
	e.failed = failed
	for _, do := range slices.Backward(e.cleanups) {
		do()
	}
	return e.logged()
}

const (
	duplicateText = `oncelog:
orders-0: the record at offset 1 is a duplicate of offset 0
  cause   the response was lost (your fault rule), and billing retried without idempotence
  do      remove kgo.DisableIdempotentWrite(), and any kgo.RequiredAcks or kgo.MaxProduceRequestsInflightPerBroker
`
	nothingText = "no finding" // see shows
)

// noFinding matches the start of a report without a proven problem.
var noFinding = regexp.MustCompile(`oncelog:\n(No cause found\.|During this test:)`)

// shows reports whether a report contains want or, if that is nothingText, has no proven problem.
func shows(report, want string) bool {
	if want == nothingText {
		return noFinding.MatchString(report)
	}
	return strings.Contains(report, want)
}

// writeTwice stores a duplicate, and lets the virtual time advance.
func writeTwice(t testing.TB, s *brokertest.Server) {
	s.Fault(t, "lose-response api=Produce topic=orders")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.ClientID("billing"),
		kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	<-time.After(time.Second)
}

func TestOnlyAFailedTestIsExplained(t *testing.T) {
	options := brokertest.Options{Topics: withOrders}
	for failed, want := range map[bool]string{true: duplicateText, false: ""} {
		synctest.Test(t, func(t *testing.T) {
			single, cluster := &explainedTest{TB: t}, &explainedTest{TB: t}
			writeTwice(single, brokertest.Start(single, options))
			writeTwice(cluster, brokertest.StartCluster(cluster, 3, options).Servers[0])
			for _, test := range []*explainedTest{single, cluster} {
				if got := test.end(failed); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	}
}

func TestWhatAFailedTestHasReadComesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := &explainedTest{TB: t}
		s := brokertest.Start(test, brokertest.Options{Topics: withOrders})
		err := errors.Join(s.EnsureTopic(t.Context(), "mails", 1), s.Send(t.Context(), "orders", "order-1"))
		if _, readErr := s.Records(t.Context(), "mails", 0); err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
		if got := test.end(true); !strings.Contains(got, "During this test:\n  topic mails ") {
			t.Errorf("got %s", got)
		}
	})
}

func TestFailuresOnASharedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		named := func(name string) *explainedTest { return &explainedTest{TB: t, name: name} }
		parent, first, second, third, fourth := named("p"), named("p/1"), named("p/2"), named("p/3"), named("p/4")
		s := brokertest.Start(parent, brokertest.Options{Topics: withOrders})
		writeTwice(first, s)
		if got := first.end(true); got != duplicateText {
			t.Errorf("the first test: %s", got)
		}
		s.Explain(second)
		if got := second.end(true); !shows(got, nothingText) || !strings.Contains(got, "no record was written") {
			t.Errorf("a later test: %s", got)
		}
		s.Explain(third)
		writeTwice(fourth, s)
		if got := fourth.end(false) + third.end(true); !strings.Contains(got, "may belong to them") {
			t.Errorf("an overlapping test: %s", got)
		}
		if got := parent.end(true); got != "" {
			t.Errorf("the parent repeats: %s", got)
		}
	})
}

func TestAFailureIsExplainedBeforeAReset(t *testing.T) {
	for failedBefore, want := range map[bool]string{true: duplicateText, false: nothingText} {
		synctest.Test(t, func(t *testing.T) {
			test := &explainedTest{TB: t, failed: failedBefore}
			s := brokertest.Start(test, brokertest.Options{Topics: withOrders})
			writeTwice(test, s)
			if err := s.Reset(t.Context()); err != nil {
				t.Error(err)
			}
			if got := test.end(true); !shows(got, want) || strings.Count(got, "oncelog:") != 1 {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestASubtestIsExplainedBeforeItsOwnReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := &explainedTest{TB: t, name: "p"}
		s := brokertest.Start(parent, brokertest.Options{Topics: withOrders})
		for _, name := range []string{"p/1", "p/2"} {
			test := &explainedTest{TB: t, name: name}
			writeTwice(test, s)
			test.failed, parent.failed = true, true
			if err := errors.Join(s.Reset(t.Context()), s.EnsureTopic(t.Context(), "orders", 1)); err != nil {
				t.Fatal(err)
			}
			if got := test.end(true); got != duplicateText {
				t.Errorf("%s: %s", name, got)
			}
		}
		if got := parent.end(true); got != "" {
			t.Errorf("the parent repeats: %s", got)
		}
	})
}

func TestAnUnreachableBrokerDelaysAFailureBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := &explainedTest{TB: t}
		s := brokertest.Start(test, brokertest.Options{Host: "far"})
		s.Network.Cut("far", "")
		began := time.Now()
		if got := test.end(true); !strings.Contains(got, "cannot explain") || time.Since(began) > 5*time.Second {
			t.Errorf("after %v: %s", time.Since(began), got)
		}
	})
}
