package try

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// relayPolls writes the receipts for each poll of 100 records together, and then commits. It exits if handle returns an error for the
// result of that write. It makes each receipt with makeReceipt, and leaves it out if that returns nil.
func relayPolls(ctx context.Context, makeReceipt func(*kgo.Record) *kgo.Record, handle func(kgo.ProduceResults, *kgo.Client) error) error {
	c, err := client(kgo.DisableAutoCommit())
	for err == nil {
		orders := c.PollRecords(ctx, 100).Records()
		var receipts []*kgo.Record
		for _, order := range orders {
			if r := makeReceipt(order); r != nil {
				receipts = append(receipts, r)
			}
		}
		if err = handle(c.ProduceSync(ctx, receipts...), c); err == nil {
			err = c.CommitRecords(ctx, orders...)
		}
	}
	return err
}

func exitAtError(results kgo.ProduceResults, _ *kgo.Client) error { return results.FirstErr() }

// exitsAtErrors is a test program that exits at each rejected write.
func exitsAtErrors(ctx context.Context) error { return relayPolls(ctx, receipt, exitAtError) }

// retriesOnce is a test program that repeats failed writes only at its first error.
func retriesOnce(ctx context.Context) error {
	retried := false
	return relayPolls(ctx, receipt, func(results kgo.ProduceResults, c *kgo.Client) (err error) {
		for _, r := range results {
			if r.Err != nil && !retried {
				err = errors.Join(err, c.ProduceSync(ctx, receipt(r.Record)).FirstErr())
			}
		}
		retried = retried || results.FirstErr() != nil
		return err
	})
}

// samplesLarge is a test program that leaves out a random half of the orders from number 100 on.
func samplesLarge(ctx context.Context) error {
	return relayPolls(ctx, func(order *kgo.Record) *kgo.Record {
		if len(order.Key) >= len("order-100") && rand.Text()[0]%2 == 0 {
			return nil
		}
		return receipt(order)
	}, exitAtError)
}

// stampsLarge is a test program whose receipts contain its process id from order 100 on.
func stampsLarge(ctx context.Context) error {
	return relayPolls(ctx, func(order *kgo.Record) *kgo.Record {
		r := receipt(order)
		if len(order.Key) >= len("order-100") {
			r.Value = fmt.Appendf(nil, `{"worker":"w%d"}`, os.Getpid())
		}
		return r
	}, exitAtError)
}

// tryOnly tries the program with the failure act of its default plan, and no other.
func tryOnly(t *testing.T, program string, act plan.Act) (*verdict.Result, Options) {
	t.Helper()
	o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, program)}
	o.Settings.RecordsIsDefault, o.Settings.Runs = true, 1
	s := open(o, "try")
	defer s.guard.close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	chosen := slices.DeleteFunc(plan.Planned(&s.result.Learned, &s.result.Settings), func(f plan.Failure) bool { return f.Act != act })
	if len(chosen) != 1 {
		t.Fatalf("the plan has %v", chosen)
	}
	if err := s.tryAll(t.Context(), []plan.Failure{{Act: plan.Nothing}, chosen[0]}); err != nil && !s.result.Tried[1].Unrepeatable {
		t.Fatal(err)
	}
	return s.result, o
}

func TestABacklogShowsTheSecondError(t *testing.T) {
	t.Parallel()
	r, o := tryOnly(t, "retries once", plan.Backlog)
	run := &r.Tried[1]
	if !run.HasLoss() || run.Rejected < 2 || run.Failure.Records <= 24 {
		t.Fatalf("%s: %s", run.What, run.Result())
	}
	run.Failure.Records = 300
	again, err := Again(t.Context(), o, r, 2)
	if err != nil || !again.HasLoss() || !strings.HasSuffix(again.What, "a backlog of 300 records") {
		t.Errorf("again: %s: %s (%v)", again.What, again.Result(), err)
	}
}

func TestABacklogGivesNoFalseAlarm(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"exits at errors", "stamps large"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, program, plan.Backlog)
			run := &r.Tried[1]
			if e := r.Effects[0]; !run.Judged() || run.Unfinished || e.Lost+e.Stops+e.Differs > 0 || run.Rejected < 2 {
				t.Fatalf("%s: %s", run.What, run.Result())
			}
			lines, err := o.Store.Story(r.Try, 2)
			if err != nil {
				t.Fatal(err)
			}
			checkRejectedOnce(t, lines)
		})
	}
}

func checkRejectedOnce(t *testing.T, lines []story.Line) {
	t.Helper()
	rejected := map[string]bool{}
	for _, l := range slices.DeleteFunc(lines, func(l story.Line) bool { return !isRejected(&l) }) {
		for _, p := range l.Parts {
			for _, key := range p.Keys {
				if rejected[key] {
					t.Fatalf("%s was rejected twice", key)
				}
				rejected[key] = true
			}
		}
	}
}

func TestABacklogWithoutARepeatableResultIsLeftOut(t *testing.T) {
	t.Parallel()
	r, _ := tryOnly(t, "samples large", plan.Backlog)
	isBacklog := func(c plan.Case) bool { return c.Act == plan.Backlog }
	if run := &r.Tried[1]; !run.Unrepeatable || len(run.Effects) > 0 || slices.ContainsFunc(r.UntriedKinds, isBacklog) {
		t.Errorf("%s; never tried: %v", run.Result(), r.UntriedKinds)
	}
	says(t, r, "give no repeatable result")
}

// ownTransactions returns a test program with a transactional id for each process. From OffsetFetch version 7 on, it waits for
// pending offsets.
func ownTransactions(offsetFetch int16) func(context.Context) error {
	return func(ctx context.Context) error {
		versions := kversion.V4_0_0()
		versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), offsetFetch)
		return transactWith(ctx, kgo.TransactionalID(rand.Text()), kgo.MaxVersions(versions))
	}
}

func TestLateMarkersShowWhoIgnoresPendingOffsets(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]verdict.Outcome{"ignores pending": verdict.Broken, "awaits pending": verdict.Kept} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, program, plan.QuietRestart)
			if run := &r.Tried[1]; run.Outcome != want || !run.LateMarkers || run.HasLoss() {
				t.Fatalf("%s: %s", run.What, run.Result())
			}
			says(t, r, "late transaction markers")
			if again, err := Again(t.Context(), o, r, 2); err != nil || again.Outcome != want || again.Attempts != 1 {
				t.Errorf("again: %s in %d attempts (%v)", again.Result(), again.Attempts, err)
			}
		})
	}
}

// A fast program has committed when SIGTERM comes after its fetch. The second attempt keeps it from that.
func TestAShutdownReachesAFastProgramAtWork(t *testing.T) {
	t.Parallel()
	o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "printer")}
	o.Settings.Effects = []string{"stdout"}
	s := open(o, "try")
	defer s.guard.close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	f := plan.Failure{Act: "stop", Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}}
	if r := s.runOne(t.Context(), o.Store.RunFolder("try", 1), 1, f); !r.Judged() {
		t.Errorf("%s: %s", r.What, r.Result())
	}
}
