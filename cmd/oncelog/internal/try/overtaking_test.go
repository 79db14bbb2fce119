package try

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() {
	programs["commits each"], programs["commits batch"] = retriesLast(true, 1), retriesLast(false, 1)
	programs["commits each of two writes"] = retriesLast(true, 2)
	programs["marks cancelled"], programs["leaves cancelled"] = cancelsAtRebalance(true), cancelsAtRebalance(false)
}

// retriesLast returns a test program that repeats a failed write after the other orders of its poll, on the same connection.
// It commits each order when its receipts are written, or else the whole poll.
func retriesLast(commitsEach bool, receipts int) func(context.Context) error {
	return func(ctx context.Context) error {
		c, err := client(kgo.DisableAutoCommit())
		for err == nil {
			orders := c.PollFetches(ctx).Records()
			for queue := slices.Clone(orders); len(queue) > 0; queue = queue[1:] {
				var failed error
				for n := 0; n < receipts && failed == nil; n++ {
					failed = c.ProduceSync(ctx, receipt(queue[0])).FirstErr()
				}
				if failed != nil {
					queue = append(queue, queue[0])
				} else if commitsEach {
					err = errors.Join(err, c.CommitRecords(ctx, queue[0]))
				}
			}
			err = errors.Join(err, c.CommitRecords(ctx, orders...))
		}
		return err
	}
}

// cancelsAtRebalance returns a test program that stops its work when a rebalance waits for it. It then commits the whole poll,
// or else only the orders that have a receipt.
func cancelsAtRebalance(marksAll bool) func(context.Context) error {
	return func(ctx context.Context) error {
		blocked := make(chan struct{})
		cancel := sync.OnceFunc(func() { close(blocked) })
		c, err := client(kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.Balancers(kgo.RangeBalancer()),
			kgo.HeartbeatInterval(200*time.Millisecond), kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { cancel() }))
		for cancellable := blocked; err == nil; c.AllowRebalance() {
			orders := c.PollFetches(ctx).Records()
			done := 0
			for ; err == nil && done < len(orders) && !isClosed(cancellable); done++ {
				err = c.ProduceSync(ctx, receipt(orders[done])).FirstErr()
				if _, failed := waitFor(ctx, 20*time.Millisecond, cancellable); failed != nil { // the rest of its work
					return failed
				}
			}
			if isClosed(blocked) {
				cancellable = nil
			}
			if !marksAll {
				orders = orders[:done]
			}
			err = errors.Join(err, c.CommitRecords(ctx, orders...))
		}
		return err
	}
}

func hasCause(run *verdict.Run, name string) bool {
	return slices.ContainsFunc(run.Causes, func(c judge.Cause) bool { return c.Name == name })
}

func TestTheLastRunsOfThePlanFindTheirLoss(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		program string
		act     plan.Act
		cause   string // of the loss; "" for none
		tried   string
	}{
		{"commits each", plan.RejectOvertaken, "commit-past-unfinished", "rejected writes"},
		{"commits each of two writes", plan.RejectOvertaken, "commit-past-unfinished", "rejected writes"},
		{"commits batch", plan.RejectOvertaken, "", "rejected writes"},
		{"marks cancelled", plan.RebalanceAtWrite, "skipped-in-rebalance", "rebalances"},
		{"leaves cancelled", plan.RebalanceAtWrite, "", "rebalances"},
	} {
		t.Run(c.program, func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, c.program, c.act)
			run, loses := &r.Tried[1], c.cause != ""
			if !run.Judged() || run.HasLoss() != loses || loses && !hasCause(run, c.cause) || !slices.Contains(r.TriedInBrief(), c.tried) {
				t.Fatalf("%s: %s; the causes are %v, and it has tried %q", run.What, run.Result(), run.Causes, r.TriedInBrief())
			}
			if !loses {
				return
			}
			if again, err := Again(t.Context(), o, r, 2); err != nil || !again.HasLoss() {
				t.Errorf("again: %s (%v)", again.Result(), err)
			}
		})
	}
}

func TestARecordIsOvertakenAlthoughItsKeyRepeats(t *testing.T) {
	t.Parallel()
	o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "commits each")}
	for range 3 {
		o.Input = append(o.Input, &kgo.Record{Key: []byte("account-1"), Value: []byte("1")})
	}
	if run := &tryOnlyWith(t, o, plan.RejectOvertaken).Tried[1]; !run.HasLoss() {
		t.Errorf("%s: %s", run.What, run.Result())
	}
}

func TestAWriteThatTimesOutIsStored(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]verdict.Outcome{"producer": verdict.Kept, "careless": verdict.Broken, "transaction": verdict.Kept} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, program)}
			if program != "transaction" {
				o.Settings.Inputs = nil
			}
			r := tryOnlyWith(t, o, plan.TimedOut)
			run := &r.Tried[1]
			if run.Outcome != want || run.HasLoss() || hasCause(run, "no-idempotence") != (want == verdict.Broken) {
				t.Fatalf("%s: %s; the causes are %v", run.What, run.Result(), run.Causes)
			}
			lines, err := o.Store.Story(r.Try, 2)
			showsError := func(l story.Line) bool { return strings.Contains(l.String(), "→ REQUEST_TIMED_OUT") }
			if err != nil || !slices.ContainsFunc(lines, showsError) {
				t.Errorf("no request shows the error: %v", err)
			}
		})
	}
}
