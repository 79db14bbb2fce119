package try

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestAbortedRecordsDoNotTakeTheIDsOfLaterOnes(t *testing.T) {
	var input []*kgo.Record
	for i := 4; i < 10; i++ {
		input = append(input, &kgo.Record{
			Key:     fmt.Appendf(nil, "order-%d", i),
			Value:   fmt.Appendf(nil, `{"id":"order-%d", "eventId": "00000000-0000-4000-8000-00000000000%d", "shopId":7, "paid":%d}`, i, i, i),
			Headers: []kgo.RecordHeader{{Key: "ce_id", Value: fmt.Append(nil, i)}},
		})
	}
	run := &trial{settings: &config.Settings{Inputs: []string{"orders"}, Partitions: 1}, learned: new(plan.Learned),
		input: input, plain: input, cluster: &cluster{traffic: newTraffic()}}
	if err := run.arrangeTransactions(t.Context()); err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for _, r := range slices.Concat(input[1:], run.omitted) { // the first record precedes all aborted ones
		var v struct {
			ID, EventID  string
			ShopID, Paid int
		}
		if err := json.Unmarshal(r.Value, &v); err != nil {
			t.Fatal(err)
		}
		if v.ID != string(r.Key) || v.ShopID != 7 || v.Paid > 9 {
			t.Errorf("%s: other fields have changed: %s", r.Key, r.Value)
		}
		used[v.EventID], used[string(r.Headers[0].Value)] = true, true
	}
	if got, want := len(used), 2*(len(input)-1+abortedWrites); got != want {
		t.Errorf("got %d different ids, want %d: %v", got, want, used)
	}
}

func TestNextNameKeepsAUUIDValid(t *testing.T) {
	const prefix = "00000000-0000-4000-8000-0000"
	for end, want := range map[string]string{"000000a9": "000000aa", "ffffffff": "00000000"} {
		if got := nextName(prefix + end); got != prefix+want {
			t.Errorf("got %s, want %s", got, prefix+want)
		}
	}
}

func TestARunWithoutAbortedRecordsIsUntried(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "twin")
	s.Program, s.Calls = append(s.Program, "retries", "false"), []string{"PAY"}
	s.TransactionalInput, s.Runs, s.Partitions = true, 3, 1
	s.Timeout = hangs / 8 // the first run waits a quarter of this for more results
	var input []*kgo.Record
	for _, key := range []string{"alice", "bob", "alice", "bob"} { // the Idempotency-Key combines the calls of a key
		input = append(input, &kgo.Record{Key: []byte(key), Value: []byte("{}")})
	}
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s, Input: input})
	if err != nil {
		t.Fatal(err)
	}
	if r.Transactions.Outcome != verdict.Untried || r.Fails(verdict.AtMostOnce) == "" {
		t.Errorf("got %+v, want it untried, and --expect to fail", r.Transactions)
	}
	says(t, r, "no aborted record was written")
	if !strings.Contains(r.HazardsSentence(), "aborted input") {
		t.Errorf("not checked: %s", r.HazardsSentence())
	}
}

func TestATransactionStaysOpenWhileTheNextInstanceStarts(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "idle") // it never connects
	s.Quiet = time.Millisecond
	session := open(Options{Settings: s, Store: verdict.Store{Dir: t.TempDir()}}, "try")
	defer session.guard.Close()
	run := session.laterTrial(t.TempDir())
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	defer func() { check(run.close()) }()
	check(run.open(t.Context(), plan.Failure{Act: plan.Nothing}))
	producer, err := kgo.NewClient(append(run.cluster.directOpts(), kgo.TransactionalID("resumed"))...)
	check(err)
	defer producer.Close()
	check(producer.BeginTransaction())
	check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	_, err = run.start()
	check(err)
	starting, cancel := context.WithTimeout(t.Context(), 20*checkInterval)
	defer cancel()
	if _, err := run.wait(starting, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the wait ended with %v, want its deadline", err)
	}
	check(producer.EndTransaction(t.Context(), kgo.TryCommit))
}
