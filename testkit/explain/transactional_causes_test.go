package explain_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// Newest reports no fencing problem when each new instance of a transactional producer starts after the previous one has committed.
func TestARestartIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		for range 3 {
			producer := s.init("app", "pay")
			s.must(s.send(producer))
			s.must(s.commit(producer))
		}
		for _, x := range explain.Newest(s.events(), nil, every, 5) { // the client may have been told to retry
			if x.Problem == explain.Fenced {
				t.Errorf("%+v", x)
			}
		}
	})
}

// When a newer instance fences a producer with an open transaction, Newest reports exactly that problem, even before
// the fenced producer writes again, and omits the newer one's retries.
func TestAFenceIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.must(s.send(s.init("app-0", "pay")))
		s.init("app-1", "pay")
		found := explain.Newest(s.events(), nil, every, 5)
		if len(found) != 1 || found[0].Problem != explain.Fenced || found[0].Cause != explain.NewerInstance || found[0].Fence.Client != "app-1" {
			t.Errorf("%+v", found)
		}
	})
}

// oncelog txn abort sends the first request of a new producer, and does not repeat it. oncelog produce --txn does.
func TestAnAbortByACommandIsNoNewerInstance(t *testing.T) {
	for _, want := range []explain.Cause{explain.EndedByCommand, explain.NewerInstance} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			p := s.init("app", "pay")
			s.must(s.send(p))
			if _, err := s.initOnce("oncelog", "pay"); !errors.Is(err, kerr.ConcurrentTransactions) {
				t.Fatalf("the abort: %v", err)
			}
			time.Sleep(time.Second)
			if want == explain.NewerInstance {
				s.init("oncelog", "pay")
			} else if s.send(p.then(1)) == nil {
				t.Fatal("the producer is not fenced")
			}
			found := explain.Newest(s.events(), nil, every, 5)
			if len(found) != 1 || found[0].Cause != want {
				t.Fatalf("want %s, got %+v", want, found)
			}
			text := textOf(t, found...) + fmt.Sprintf("%+v", s.ask(0, true))
			namesOne := strings.Contains(text, "instance") || strings.Contains(text, "started with")
			if namesOne != (want == explain.NewerInstance) {
				t.Errorf("want %s, got:\n%s", want, text)
			}
		})
	}
}

// Newest attributes an aborted transaction to a fault injection rule instead of a timeout if an event shows that the
// rule expired it. The explanation of its record then gives the client no advice.
func TestARuleEndsATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		late := s.init("app", "pay")
		s.must(s.send(late))
		time.Sleep(20 * time.Second) // longer than its timeout
		rule := event.Of(event.Fault)
		rule.State, rule.TransactionalID = "expire", "pay"
		for _, c := range []struct {
			events []event.Event
			want   explain.Cause
		}{{s.events(), explain.TimedOut}, {append(s.events(), rule), explain.EndedByRule}} {
			found := explain.Newest(c.events, nil, every, 5)
			if len(found) != 1 || found[0].Cause != c.want {
				t.Errorf("want %s, got %+v", c.want, found)
			}
		}
		s.ring.Relay(&rule)
		if got := s.ask(0, true); got.Do != explain.EndedByRule.Do() {
			t.Errorf("the aborted record: %+v", got)
		}
	})
}

// Newest attributes a rejected commit to the fault injection rule that expired its transaction, whichever error the client gets.
func TestACommitAfterARuleIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		late := s.init("app", "pay")
		s.must(s.send(late))
		time.Sleep(20 * time.Second) // longer than its timeout
		before := s.events()
		if s.commit(late) == nil {
			t.Fatal("the commit was accepted")
		}
		after := s.events()[len(before):]
		refused := slices.IndexFunc(after, func(e event.Event) bool { return e.Kind == event.Refused })
		rule := event.Of(event.Fault)
		rule.State, rule.TransactionalID = "expire", "pay"
		for _, code := range []*kerr.Error{kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.InvalidTxnState} {
			after[refused].Code, after[refused].RealCode = code.Code, 0
			found := explain.Newest(slices.Concat(before, []event.Event{rule}, after), nil, every, 5)
			if len(found) != 1 || found[0].Problem != explain.Refused || found[0].Cause != explain.EndedByRule {
				t.Errorf("%s: %+v", code.Message, found)
			}
		}
	})
}
