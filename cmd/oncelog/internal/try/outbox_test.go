package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["relays by timer"] = relaysByTimer }

// relayPeriod is longer than each wait of a run with the tests' --quiet, except that for a relay.
const relayPeriod = 3 * time.Second

// relaysByTimer is a test program that stores each order once in the file rows, and commits. Its relay sends the receipts by a timer.
// os.Args[3] has its mistakes and habits: it "marks first", the timer "fires early" in the baseline run, or it sends "three" at a time.
func relaysByTimer(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0))
	dir, failed := os.Getwd()
	err = errors.Join(err, failed)
	isEarly := os.Args[3] == "fires early" && strings.Contains(dir, "/0/")
	for err == nil {
		due, cancel := context.WithTimeout(ctx, relayPeriod)
		for err == nil && due.Err() == nil {
			orders := c.PollFetches(due).Records()
			for _, order := range orders {
				err = errors.Join(err, addLine("rows", string(order.Key)))
			}
			if err == nil && len(orders) > 0 {
				err = c.CommitRecords(ctx, orders...)
			}
			if isEarly && len(orders) > 0 {
				cancel()
			}
		}
		cancel()
		if err == nil {
			err = relayRows(ctx, c)
		}
	}
	return err
}

func relayRows(ctx context.Context, c *kgo.Client) error {
	sent := wordsIn("sent")
	unsent := slices.DeleteFunc(wordsIn("rows"), func(key string) bool { return slices.Contains(sent, key) })
	if os.Args[3] == "three" {
		unsent = unsent[:min(len(unsent), 3)]
	}
	for _, key := range unsent {
		if os.Args[3] == "marks first" {
			if err := addLine("sent", key); err != nil {
				return err
			}
		}
		if err := c.ProduceSync(ctx, receipt(&kgo.Record{Key: []byte(key)})).FirstErr(); err != nil {
			return err
		}
		if err := addLine("sent", key); err != nil {
			return err
		}
	}
	return nil
}

func wordsIn(file string) []string {
	text, _ := os.ReadFile(file) // it does not exist at first
	return strings.Fields(string(text))
}

// addLine appends word to file, unless it is there.
func addLine(file, word string) error {
	words := wordsIn(file)
	if slices.Contains(words, word) {
		return nil
	}
	text := fmt.Appendln(nil, strings.Join(append(words, word), "\n"))
	return errors.Join(os.WriteFile(file+".new", text, 0o600), os.Rename(file+".new", file))
}

func TestARelayOnATimerGetsAVerdict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		habit   string
		outputs []string
		loses   bool
	}{
		"it marks first":        {habit: "marks first", loses: true},
		"it is named":           {habit: "marks first", outputs: []string{"receipts"}, loses: true},
		"its timer fires early": {habit: "fires early"},
		"it sends only a few":   {habit: "three"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsWithRows(t, "relays by timer")
			s.Program, s.Outputs, s.RelayPeriod = append(s.Program, c.habit), c.outputs, relayPeriod+2*time.Second
			r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.KillBefore, Step: firstReceipt})
			at := slices.IndexFunc(r.Effects, func(e verdict.Effect) bool { return e.Name == "receipts" })
			if at < 0 || r.Runs != 1 || r.Learned.Written != 6 || (r.Effects[at].Lost > 0) != c.loses || (r.Fails("") != "") != c.loses {
				t.Errorf("after %d receipts and %d runs, the verdicts are %+v; want a loss: %t", r.Learned.Written, r.Runs, r.Effects, c.loses)
				tell(t, r)
			}
		})
	}
}
