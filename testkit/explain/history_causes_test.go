package explain_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/testkit/explain"
)

// For each of eight ways to get a transactional request rejected, the history of the transactional id names the cause,
// gives advice and, if an earlier entry of the history caused it, points to that entry.
func TestHistoryNamesTheCauseOfRefusals(t *testing.T) {
	for _, c := range []struct {
		cause      explain.Cause
		want       error
		since      string // the step that is the cause
		properties map[string]string
		refused    func(s *stage) error
	}{
		{explain.NewerInstance, kerr.InvalidProducerEpoch, "InitProducerID", nil, func(s *stage) error {
			first := s.init("app-0", "pay")
			s.must(s.send(first))
			s.init("app-1", "pay")
			return s.send(first.then(1))
		}},
		{explain.TimedOut, kerr.InvalidProducerEpoch, "timeout", nil, func(s *stage) error {
			p := s.init("app-0", "pay")
			s.must(s.send(p))
			time.Sleep(12 * time.Second)
			return s.send(p.then(1))
		}},
		{explain.EpochBump, kerr.InvalidProducerEpoch, "EndTxn", nil, func(s *stage) error {
			p := s.init("app-0", "pay")
			s.must(s.send(p))
			s.must(s.commit(p))
			time.Sleep(time.Second)
			return s.send(p.then(1)) // arrives after the commit
		}},
		{explain.ExpiredID, kerr.InvalidProducerIDMapping, "expiry", map[string]string{
			"transactional.id.expiration.ms": "60000", "transaction.remove.expired.transaction.cleanup.interval.ms": "10000",
		}, func(s *stage) error {
			p := s.init("app-0", "pay")
			time.Sleep(2 * time.Minute)
			return s.send(p)
		}},
		{explain.UnknownMapping, kerr.InvalidProducerIDMapping, "", nil, func(s *stage) error {
			p := s.init("app-0", "pay")
			p.id += 7
			return s.send(p)
		}},
		{explain.NotAdded, kerr.TransactionAbortable, "", nil, func(s *stage) error {
			return s.send(s.init("old", "pay"))
		}},
		{explain.Concurrent, kerr.ConcurrentTransactions, "", nil, func(s *stage) error {
			s.must(s.send(s.init("app-0", "pay")))
			_, err := s.initOnce("app-1", "pay")
			return err
		}},
		{explain.SequenceGap, kerr.OutOfOrderSequenceNumber, "", nil, func(s *stage) error {
			p := s.init("app-0", "pay")
			s.must(s.send(p))
			return s.send(p.then(5))
		}},
	} {
		t.Run(string(c.cause), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, c.properties)
				if err := c.refused(s); !errors.Is(err, c.want) {
					t.Fatalf("answered %v, want %v", err, c.want)
				}
				told := s.history(true)
				steps := slices.DeleteFunc(slices.Clone(told.History), func(s explain.Step) bool { return s.Cause == "" })
				if len(steps) == 0 {
					t.Fatalf("no refusal in %+v", told.History)
				}
				last := steps[len(steps)-1]
				if last.Cause != c.cause || last.Do == "" {
					t.Errorf("cause %q, do %q of %s", last.Cause, last.Do, last.Text)
				}
				if (last.Since != nil) != (c.since != "") || last.Since != nil && last.Since.What != c.since {
					t.Errorf("since %+v, want %q", last.Since, c.since)
				}
			})
		})
	}
}
