package try

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() {
	programs["transacts by timer"], programs["commits hourly"] = transactsByTimer, commitsHourly
}

// transactsByTimer is a test program that writes each receipt at once, and ends its transaction 3 s after the first one.
// If os.Args[3] is "forget", it passes over the records of an aborted transaction. After a rejected write, the next
// transaction fails too, as it can with librdkafka.
func transactsByTimer(ctx context.Context) error {
	s, err := kgo.NewGroupTransactSession(withBrokers([]kgo.Opt{kgo.TransactionalID("payments")})...)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	poll := func(ctx context.Context) []*kgo.Record {
		forgotten := func(r *kgo.Record) bool { return os.Args[3] == "forget" && seen[string(r.Key)] }
		return slices.DeleteFunc(s.PollFetches(ctx).Records(), forgotten)
	}
	for rejected := false; ; {
		orders := poll(ctx)
		if len(orders) == 0 {
			continue
		}
		failed := s.Begin()
		due, cancel := context.WithTimeout(ctx, 3*time.Second)
		for ; len(orders) > 0 || due.Err() == nil; orders = poll(due) {
			for _, order := range orders {
				seen[string(order.Key)] = true
				failed = errors.Join(failed, s.ProduceSync(ctx, receipt(order)).FirstErr())
			}
		}
		cancel()
		if _, err := s.End(ctx, kgo.TransactionEndTry(failed == nil && !rejected)); err != nil {
			return err
		}
		rejected = failed != nil
	}
}

// commitsHourly is a test program that ignores failed writes, and whose commit timer outlasts each run.
func commitsHourly(ctx context.Context) error {
	c, err := client(kgo.AutoCommitInterval(time.Hour))
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			c.ProduceSync(ctx, receipt(order))
		}
	}
}

var firstReceipt = story.Step{API: "Produce", Topic: "receipts", Nth: 1}

func TestACommitTimerDoesNotImproveAVerdict(t *testing.T) {
	t.Parallel()
	for afterAbort, want := range map[string]verdict.Guarantee{"seek": verdict.EffectivelyOnce, "forget": verdict.AtMostOnce} {
		t.Run(afterAbort, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, "transacts by timer")
			s.Program = append(s.Program, afterAbort)
			r, _ := tryThese(t, Options{Settings: s},
				plan.Failure{Act: "reject", Step: firstReceipt},
				plan.Failure{Act: plan.KillBefore, Step: firstReceipt},
				plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "EndTxn", Nth: 1}})
			accused := slices.ContainsFunc(r.Tried, func(one verdict.Run) bool { return one.Revived && !one.HasLoss() })
			if got := r.Effects[0].Guarantee; got != want || r.Runs != 3 || accused {
				t.Errorf("got %s from %d of 3 runs, want %s; the program is said to need a restart: %t", got, r.Runs, want, accused)
				tell(t, r)
			}
		})
	}
}

func TestAWaitThatIsCutShortLeavesALossOpen(t *testing.T) {
	t.Parallel()
	r, _ := tryThese(t, Options{Settings: settingsOf(t, "commits hourly")},
		plan.Failure{Act: "reject", Step: firstReceipt}, plan.Failure{Act: plan.KillBefore, Step: firstReceipt})
	says(t, r, "losses in 1 run")
	if why := r.Unproven(verdict.AtLeastOnce); !strings.Contains(why, "such as run 2") || r.Fails(verdict.AtLeastOnce) != "" {
		t.Errorf("--expect holds only so far because %q", why)
		tell(t, r)
	}
}

// The program has committed at once in the baseline run, perhaps because its batch was full.
func TestAHangingProgramWaitsForNoTimer(t *testing.T) {
	requests := map[string]story.Line{
		"write":     {API: "Produce"},
		"failure":   {API: "Produce", Codes: []string{"RECORD_LIST_TOO_LARGE"}},
		"commit":    {API: "OffsetCommit"},
		"txn-write": {API: "Produce", Txid: "x"},
		"add":       {API: "AddOffsetsToTxn", Txid: "x"},
		"offsets":   {API: "TxnOffsetCommit", Txid: "x"},
		"abort":     {API: "EndTxn", Txid: "x", Abort: true},
		"end":       {API: "EndTxn", Txid: "x"},
	}
	for script, want := range map[string]bool{
		"failure write": true, "write failure": false, "write commit": false,
		"txn-write": true, "txn-write add offsets": true, "add offsets end txn-write": true,
		"txn-write add": false, "add txn-write": false, "txn-write end": false, "txn-write abort": true,
	} {
		traffic := newTraffic()
		for name := range strings.FieldsSeq(script) {
			l := requests[name]
			l.Program, l.AnsweredMs = 1, 1
			traffic.lines = append(traffic.lines, &l)
		}
		run := &trial{cluster: &cluster{traffic: traffic}, learned: &plan.Learned{CommitsLast: true}, programs: []*program{{number: 1}}}
		if got := run.mayAwaitTimer(); got != want {
			t.Errorf("after %q, the program may wait for its timer: %t, want %t", script, got, want)
		}
	}
}
