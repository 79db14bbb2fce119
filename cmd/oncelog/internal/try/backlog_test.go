package try

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// relayPolls writes the receipts for each poll of 100 records together, and then commits. It exits if handle returns an error for the
// result of that write. It makes each receipt with makeReceipt, and leaves it out if that returns nil.
func relayPolls(ctx context.Context, makeReceipt func(*kgo.Record) *kgo.Record, handle func(kgo.ProduceResults, *kgo.Client) error) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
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
func stampsLarge(ctx context.Context) error { return relayPolls(ctx, stampedReceipt, exitAtError) }

func stampedReceipt(order *kgo.Record) *kgo.Record {
	r := receipt(order)
	if len(order.Key) >= len("order-100") {
		r.Value = fmt.Appendf(nil, `{"worker":"w%d"}`, os.Getpid())
	}
	return r
}

// isFirstTime reports true once in all runs of a program that tryOnly has started.
func isFirstTime() bool { return os.Mkdir(os.Args[3], 0o700) == nil }

// dropsOnce is like stampsLarge, but ignores the first error in all its runs.
func dropsOnce(ctx context.Context) error {
	return relayPolls(ctx, stampedReceipt, func(results kgo.ProduceResults, _ *kgo.Client) error {
		if results.FirstErr() != nil && isFirstTime() {
			return nil
		}
		return results.FirstErr()
	})
}

// floods is a test program that prints more than maxPrinted bytes at order 100.
func floods(ctx context.Context) error {
	return relayPolls(ctx, func(order *kgo.Record) *kgo.Record {
		if string(order.Key) == "order-100" {
			if _, err := os.Stderr.Seek(maxPrinted, io.SeekCurrent); err != nil {
				panic(err)
			}
			fmt.Fprintln(os.Stderr, "the end of a long text")
		}
		return receipt(order)
	}, exitAtError)
}

// skipsLarge is a test program whose last receipt of a backlog is too large for the broker. It ignores only that error.
func skipsLarge(ctx context.Context) error {
	return relayPolls(ctx, func(order *kgo.Record) *kgo.Record {
		r := receipt(order)
		if string(order.Key) == "order-1500" {
			r.Value = make([]byte, 2<<20)
		}
		return r
	}, func(results kgo.ProduceResults, _ *kgo.Client) error {
		if errors.Is(results.FirstErr(), kerr.MessageTooLarge) {
			return nil
		}
		return results.FirstErr()
	})
}

// tryOnly tries the program with the failure act of its default plan, and no other.
func tryOnly(t *testing.T, program string, act plan.Act) (*verdict.Result, Options) {
	t.Helper()
	o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, program)}
	o.Settings.Program = append(o.Settings.Program, filepath.Join(t.TempDir(), "once"))
	return tryOnlyWith(t, o, act), o
}

func tryOnlyWith(t *testing.T, o Options, act plan.Act) *verdict.Result {
	t.Helper()
	o.Settings.RecordsIsDefault, o.Settings.Runs = true, 1
	s := open(o, "try")
	defer s.guard.Close()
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
	return s.result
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
	for _, program := range []string{"exits at errors", "stamps large", "floods"} {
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

func TestALossAmidABacklogAlwaysCounts(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"skips large", "drops once"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, program, plan.Backlog)
			run := &r.Tried[1]
			if e := r.Effects[0]; e.Lost != 1 || e.Differs > 0 || len(run.Causes) == 0 || r.Fails(verdict.AtLeastOnce) == "" {
				t.Fatalf("%s: %s", run.What, run.Result())
			}
			if isTried := len(r.TriedInBrief()) > 0; isTried != (run.Rejected > 0) {
				t.Errorf("%s, but it has tried %q", run.What, r.TriedInBrief())
			}
			if lines, err := o.Store.Story(r.Try, 2); err != nil || len(lines) == 0 {
				t.Errorf("the run has %d requests: %v", len(lines), err)
			}
		})
	}
}

func TestATimeoutDoesNotLeaveTheBacklogOut(t *testing.T) {
	for err, want := range map[error]bool{errLate: false, errSlow: false, errVaries: true, &programError{"it ended"}: true} {
		if r := withoutBaseline("", 2, plan.Failure{Act: plan.Backlog}, err); r.Outcome != verdict.Untried || r.Unrepeatable != want {
			t.Errorf("%v: %+v", err, r)
		}
	}
}

// ownTransactions returns a test program with a transactional id for each process. From OffsetFetch version 7 on, it waits for
// pending offsets.
func ownTransactions(offsetFetch int16) func(context.Context) error {
	return func(ctx context.Context) error { return transactWith(ctx, ownID(offsetFetch)...) }
}

func ownID(offsetFetch int16) []kgo.Opt {
	versions := kversion.V4_0_0()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), offsetFetch)
	return []kgo.Opt{kgo.TransactionalID(rand.Text()), kgo.MaxVersions(versions)}
}

// filtersPending is a test program that ignores pending offsets, and the orders with an odd number.
func filtersPending(ctx context.Context) error {
	return transactSome(ctx, func(order *kgo.Record) bool { return order.Key[len(order.Key)-1]%2 == 0 }, ownID(6)...)
}

// failsToReturn is a test program with transactions. The first instance that finds receipts exits before it joins the group.
func failsToReturn(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0])
	if err != nil {
		return err
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, "receipts")
	if end, _ := ends.Lookup("receipts", 0); err == nil && end.Offset > 0 && isFirstTime() {
		return errors.New("not now")
	}
	return transactWith(ctx, ownID(7)...)
}

func TestMarkersThatNobodyHasMetAreNotLate(t *testing.T) {
	t.Parallel()
	r, _ := tryOnly(t, "fails to return", plan.QuietRestart)
	if run := &r.Tried[1]; run.LateMarkers || run.Outcome != verdict.Kept {
		t.Errorf("%s: %s", run.What, run.Result())
	}
}

func TestTheRecordAfterAQuietSpellHasAResult(t *testing.T) {
	for results, want := range map[string]int{"xxxx": 2, "xx-x": 3, "-x--": 3, "x--x": 1, "x---": 0, "x": 0, "----": 2} {
		hasResult := map[int]bool{}
		for i, c := range results {
			if c == 'x' {
				hasResult[i] = true
			}
		}
		if got := len(afterQuiet(make([]*kgo.Record, len(results)), hasResult)); got != want {
			t.Errorf("%s: %d records are withheld, want %d", results, got, want)
		}
	}
}

func TestLateMarkersShowWhoIgnoresPendingOffsets(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]verdict.Outcome{
		"ignores pending": verdict.Broken, "filters pending": verdict.Broken, "awaits pending": verdict.Kept,
	} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, program, plan.QuietRestart)
			if run := &r.Tried[1]; run.Outcome != want || !run.LateMarkers || run.HasLoss() {
				t.Fatalf("%s: %s", run.What, run.Result())
			}
			if want == verdict.Broken {
				says(t, r, "were still pending")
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
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	f := plan.Failure{Act: "stop", Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}}
	if r := s.runOne(t.Context(), o.Store.RunFolder("try", 1), 1, f); !r.Judged() {
		t.Errorf("%s: %s", r.What, r.Result())
	}
}

// withBacklog returns a session for the program, and a schedule whose only missing runs are the backlog and one other failure.
// Earlier runs have shown the given harm.
func withBacklog(t *testing.T, program string, harm judge.Wrong, other ...plan.Failure) (*session, *schedule) {
	t.Helper()
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, program)}, "try")
	t.Cleanup(s.guard.Close)
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	q := &schedule{endsEarly: true}
	q.add([]plan.Failure{{Act: plan.Nothing}, {Act: plan.KillBefore}, {Act: plan.Backlog, Step: story.Step{API: "Produce", Topic: "receipts"}}})
	q.add(other)
	harm.Effect = "receipts"
	q.runs[0] = &verdict.Run{N: 1, Failure: q.failures[0], Outcome: verdict.Kept}
	q.runs[1] = &verdict.Run{N: 2, Failure: q.failures[1], Outcome: verdict.Broken, Effects: []judge.Wrong{harm}}
	return s, q
}

func TestASettledVerdictEndsTheBacklog(t *testing.T) {
	t.Parallel()
	duplicates := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}}
	s, q := withBacklog(t, "hangs amid a backlog", judge.Wrong{Lost: []string{"order-1"}}, duplicates)
	if err := s.runMissing(t.Context(), q, 3); err != nil {
		t.Fatal(err)
	}
	if backlog := q.listed(verdict.Settled)[2]; backlog.Problem != verdict.Settled || !q.isSettled(s.result) {
		t.Errorf("%s: %s", backlog.What, backlog.Result())
	}
	if _, err := os.Stat(s.Store.RunFolder("try", 3)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("its files are left: %v", err)
	}
}

// hangsAmidBacklog is a test program that never gets past order 100.
func hangsAmidBacklog(ctx context.Context) error {
	return relayPolls(ctx, func(order *kgo.Record) *kgo.Record {
		if string(order.Key) == "order-100" {
			select {}
		}
		return receipt(order)
	}, exitAtError)
}

// repeatsAtErrors is a test program that writes all receipts of a poll twice more if one is rejected.
func repeatsAtErrors(ctx context.Context) error {
	return relayPolls(ctx, receipt, func(results kgo.ProduceResults, c *kgo.Client) error {
		if results.FirstErr() == nil {
			return nil
		}
		var again []*kgo.Record
		for _, r := range results {
			again = append(again, receipt(r.Record), receipt(r.Record))
		}
		return c.ProduceSync(ctx, again...).FirstErr()
	})
}

func TestABacklogHasAControlRunOnlyIfItsHarmIsNew(t *testing.T) {
	t.Parallel()
	for isNew, harm := range map[bool]judge.Wrong{true: {Lost: []string{"order-1"}}, false: {Doubled: []string{"order-1"}}} {
		t.Run(fmt.Sprint(isNew), func(t *testing.T) {
			t.Parallel()
			s, q := withBacklog(t, "repeats at errors", harm)
			if err := s.runMissing(t.Context(), q, 1); err != nil {
				t.Fatal(err)
			}
			_, err := os.Stat(filepath.Join(s.Store.RunFolder("try", 3), "control"))
			effects, judged := verdict.Tally(s.result.Learned.Yields, q.listed(""))
			if run := q.runs[2]; run.Outcome != verdict.Broken || (err == nil) != isNew || effects[0].Doubled != 1 || judged != 2 {
				t.Errorf("%s; the control run: %v; %d of %d runs count as duplicates", run.Result(), err, effects[0].Doubled, judged)
			}
		})
	}
}
