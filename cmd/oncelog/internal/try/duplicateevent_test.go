package try

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestAnOffsetDoesNotIdentifyADuplicateEvent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		byOffset, commitsLast bool
		want                  string
	}{
		"false":                 {false, true, "every record once"},
		"true":                  {true, true, "order-5, order-6 reached PAY twice"},
		"work after its commit": {false, false, "every record once"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := settingsOf(t, "twin")
			settings.Program = append(settings.Program, "offset key", fmt.Sprint(c.byOffset))
			settings.Calls, settings.Records = []string{"PAY"}, 6
			s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settings}, "try")
			defer s.guard.Close()
			if err := s.learn(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.result.Learned.CommitsLast = c.commitsLast // An outbox relay still writes after its last commit.
			s.result.Effects = []verdict.Effect{{Name: "PAY", Guarantee: verdict.EffectivelyOnce}}
			if err := s.tryOtherInput(t.Context()); err != nil {
				t.Fatal(err)
			}
			again, err := Again(t.Context(), s.Options, s.result, s.result.LastRun())
			if got := s.result.DuplicateEvent.Result(); err != nil || got != c.want || again.Result() != c.want {
				t.Errorf("got %q, and again %q (%v), want %q", got, again.Result(), err, c.want)
			}
		})
	}
}

func init() { programs["bounded"] = bounded }

// boundedEnd is the offset from which the test program bounded processes no order.
const boundedEnd = 6

// bounded is a test program that charges and commits the orders before boundedEnd. At a later one, it "exits" or "hangs",
// as its argument says. If it hangs, its client still fetches in the background. With "never commits", it hangs too.
func bounded(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer c.Close()
	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	for err == nil && running.Err() == nil {
		for _, order := range c.PollRecords(running, 1).Records() {
			if order.Offset >= boundedEnd {
				for os.Args[3] != "exits" && running.Err() == nil {
					c.PollFetches(running)
				}
				return nil
			}
			if err = twinWork(running, c, "charge", string(order.Key), order); err == nil && os.Args[3] != "never commits" {
				err = c.CommitRecords(ctx, order)
			}
		}
	}
	return err
}

// A program that does not process the duplicate event has each result once, which does not show that it would skip the duplicate.
func TestAnUnprocessedDuplicateEventIsNoSuccess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		does        string
		commitsLast bool
	}{{"exits", true}, {"exits", false}, {"hangs", false}, {"never commits", false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			settings := settingsOf(t, "bounded")
			settings.Program = append(settings.Program, c.does)
			settings.Calls, settings.Records, settings.Partitions = []string{"PAY"}, boundedEnd, 1
			s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settings}, "try")
			defer s.guard.Close()
			if err := s.learn(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.result.Learned.CommitsLast = c.commitsLast
			s.result.Effects = []verdict.Effect{{Name: "PAY", Guarantee: verdict.EffectivelyOnce}}
			if err := s.tryOtherInput(t.Context()); err != nil {
				t.Fatal(err)
			}
			const want = "not judged: no request shows that the program has finished the duplicate"
			got := s.result.DuplicateEvent.Result()
			// If the program exits before its client has fetched past the duplicate, it is restarted, and may always do that.
			isStuck := c.does == "exits" && got == "the program stops at order-6, which it had processed before"
			if got != want && !isStuck {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestADuplicateIsTheLastRecordOfAKeyWithResults(t *testing.T) {
	for _, c := range []struct{ input, withoutResult, want string }{
		{"a1 b1 c1", "", "c1 b1"},
		{"a1 b1 c1", "c", "b1 a1"},
		{"a1 b1 a2 a3", "a a", "b1 a3"},
		{"a1 b1 c1", "a b c", "c1 b1"}, // The only result is a total.
		{"a1 a2", "", "a2"},
	} {
		var input []*kgo.Record
		for value := range strings.FieldsSeq(c.input) {
			input = append(input, kgo.KeyStringRecord(value[:1], value))
		}
		var got []string
		for _, r := range chooseDuplicates(input, strings.Fields(c.withoutResult)) {
			got = append(got, string(r.Value))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
