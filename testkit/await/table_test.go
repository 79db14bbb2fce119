package await_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A notebook is a test that keeps the notes that brokertest logs.
type notebook struct {
	*testing.T
	notes []string
}

func (n *notebook) Log(args ...any) { n.notes = append(n.notes, fmt.Sprint(args...)) }

// take returns the notes since the last call, one on each line.
func (n *notebook) take() string {
	defer func() { n.notes = nil }()
	return strings.Join(n.notes, "\n")
}

// onNotedStage runs test in virtual time, on a broker with the topics orders and receipts.
func onNotedStage(t *testing.T, options brokertest.Options, test func(stage, *notebook)) {
	synctest.Test(t, func(t *testing.T) {
		options.Logger = slog.New(slog.DiscardHandler)
		options.Topics = []broker.NewTopic{{Name: "orders", Partitions: 1}, {Name: "receipts", Partitions: 1}}
		notes := &notebook{T: t}
		s := newStage(t, brokertest.Start(notes, options))
		defer s.delayed.Wait()
		test(s, notes)
	})
}

func transactionVersion(version int16) brokertest.Options {
	return brokertest.Options{Features: map[string]int16{"transaction.version": version}}
}

// A cell is one run of the fault test of docs/guides/faults.md.
type cell struct {
	flaw    flaw
	version int16 // transaction.version, or 0 for a service without transactions
	rule    string
	orders  int
}

// cells returns the rules for one service. With -short, they hit only the requests for a single order.
func cells(flaw flaw, version int16) (all []cell) {
	apis := []string{"Produce topic=receipts", "OffsetCommit"}
	if version > 0 {
		apis = []string{"Produce topic=receipts", "TxnOffsetCommit", "EndTxn txid=pay"}
	}
	faults := []string{"lose-response then=hang", "drop then=hang", "delay for=2s", "delay for=2s at=response", "lose-response", "drop"}
	positions := []struct{ nth, orders int }{{1, 1}, {1, 3}, {2, 3}, {3, 3}}
	for _, api := range apis {
		for _, fault := range faults {
			for _, at := range positions {
				all = append(all, cell{flaw, version, fmt.Sprintf("%s api=%s nth=%d", fault, api, at.nth), at.orders})
			}
		}
	}
	return sweep.Slice(0, all)
}

// The documented fault test passes for a correct service, and fails if the log is wrong once the service has come to rest.
func TestTheDocumentedFaultTestAgreesWithTheLog(t *testing.T) {
	t.Parallel()
	for _, flaw := range sweep.Slice(0, []flaw{duplicates, loses, correct}) {
		for _, version := range sweep.Range[int16](0, 3) {
			t.Run(fmt.Sprintf("%s,transactions=%d", flaw, version), func(t *testing.T) {
				all, counts, played := cells(flaw, version), map[string]int{}, 0
				for _, c := range all {
					t.Run(fmt.Sprintf("%s of %d", c.rule, c.orders), func(t *testing.T) {
						played++
						onNotedStage(t, transactionVersion(version), func(s stage, notes *notebook) { counts[c.play(s, notes)]++ })
					})
				}
				for _, verdict := range slices.Sorted(maps.Keys(counts)) {
					t.Logf("%s: %d", verdict, counts[verdict])
				}
				if played == len(all) && flaw != correct && counts["fails"] == 0 {
					t.Error("no fault has revealed the flaw")
				}
			})
		}
	}
}

// play returns the verdict of the documented test, and checks it against the log.
func (c cell) play(s stage, notes *notebook) (verdict string) {
	s.produce(s.client(), c.orders)
	s.server.Fault(s.T, c.rule)
	ctx, stop := context.WithCancel(s.Context())
	defer stop()
	run := service{s, c.flaw}.run
	if c.version > 0 {
		run = service{s, c.flaw}.runTransactions
	}
	s.delayed.Go(func() {
		if err := run(ctx); err != nil {
			s.Error(err)
		}
	})
	wait := s.server.WaitUntilIdle
	if c.orders > 1 {
		wait = func(ctx context.Context) error { return s.server.WaitFor(ctx, "billing", "orders") }
	}
	if err := wait(ctx); err != nil {
		s.Fatal(err)
	}
	seen, want := s.keys("receipts", 0), "012"[:c.orders]
	truth, noted := s.keysAfter("receipts", 10*time.Second), notes.take()
	if seen == want && truth != want || c.flaw == correct && seen != want {
		s.Errorf("the test sees the receipts %q, the log has %q, and %q is right; notes: %s", seen, truth, want, noted)
	}
	switch {
	case seen != want && truth == want: // the service has committed an order before its receipt was stored
		return "fails, and the log is right later"
	case seen != want:
		return "fails"
	case noted != "":
		return "passes with a note"
	}
	return "passes"
}

// keys calls Records, and returns the keys in one string.
func (s stage) keys(topic string, count int) (keys string) {
	s.Helper()
	records, err := s.server.Records(s.Context(), topic, count)
	if err != nil {
		s.Fatal(err)
	}
	for _, r := range records {
		keys += string(r.Key)
	}
	return keys
}

// keysAfter returns the keys that a read_committed consumer receives when the given virtual time has passed.
func (s stage) keysAfter(topic string, d time.Duration) (keys string) {
	time.Sleep(d)
	for _, r := range readtest.ToEnd(s.T, s.client(), kgo.ReadCommitted(), topic) {
		keys += string(r.Key)
	}
	return keys
}
