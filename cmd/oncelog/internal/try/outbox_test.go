package try

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func init() { programs["relays by timer"] = relaysByTimer }

// relayPeriod is longer than each wait of a run with the tests' --quiet, except that for a relay.
const relayPeriod = 3 * time.Second

// relaysByTimer is a test program that stores each order once in the file rows, and commits. Its relay sends the receipts by a timer.
// os.Args[3] has its mistakes and habits: it "marks first", the timer "fires early" in the baseline run, it sends "three" at a time,
// it also writes each order to a topic "side" at once, or its relay "calls" the service receipts instead.
func relaysByTimer(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0))
	dir, failed := os.Getwd()
	err = errors.Join(err, failed)
	isEarly := hasHabit("fires early") && strings.Contains(dir, "/0/")
	for err == nil {
		due, cancel := context.WithTimeout(ctx, relayPeriod)
		for err == nil && due.Err() == nil {
			orders := c.PollFetches(due).Records()
			for _, order := range orders {
				err = errors.Join(err, addLine("rows", string(order.Key)))
				if hasHabit("side") {
					err = errors.Join(err, c.ProduceSync(ctx, &kgo.Record{Topic: "side", Key: order.Key, Value: order.Key}).FirstErr())
				}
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
	if hasHabit("three") {
		unsent = unsent[:min(len(unsent), 3)]
	}
	for _, key := range unsent {
		if hasHabit("marks first") {
			if err := addLine("sent", key); err != nil {
				return err
			}
		}
		if err := relayRow(ctx, c, key); err != nil {
			return err
		}
		if err := addLine("sent", key); err != nil {
			return err
		}
	}
	return nil
}

func hasHabit(habit string) bool { return strings.Contains(os.Args[3], habit) }

func relayRow(ctx context.Context, c *kgo.Client, key string) error {
	if !hasHabit("calls") {
		return c.ProduceSync(ctx, receipt(&kgo.Record{Key: []byte(key)})).FirstErr()
	}
	response, err := http.Post(os.Getenv("receipts")+"/receipts", "text/plain", strings.NewReader(key))
	if err != nil {
		return err
	}
	return response.Body.Close()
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
		"it marks first":              {habit: "marks first", loses: true},
		"it is named":                 {habit: "marks first", outputs: []string{"receipts"}, loses: true},
		"its timer fires early":       {habit: "fires early"},
		"it sends only a few":         {habit: "three"},
		"another topic comes at once": {habit: "marks first, side", loses: true},
		"it calls":                    {habit: "calls, marks first, side", loses: true},
		"it calls, and fires early":   {habit: "calls, fires early"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, step := settingsWithRows(t, "relays by timer"), firstReceipt
			s.Program, s.Outputs, s.RelayPeriod = append(s.Program, c.habit), c.outputs, relayPeriod+2*time.Second
			if strings.Contains(c.habit, "calls") {
				s.Calls, step = []string{"receipts"}, story.Step{API: story.APICall, Service: "receipts", Word: "POST", Nth: 1}
			}
			r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.KillBefore, Step: step})
			at := slices.IndexFunc(r.Effects, func(e verdict.Effect) bool { return e.Name == "receipts" })
			if at < 0 || r.Runs != 1 || len(r.Learned.LeftOut) > 0 || (r.Effects[at].Lost > 0) != c.loses || (r.Fails("") != "") != c.loses {
				t.Errorf("after %d runs, the verdicts are %+v; want a loss: %t", r.Runs, r.Effects, c.loses)
				tell(t, r)
			}
			if n := len(r.Learned.Yields[slices.IndexFunc(r.Learned.Yields, isReceipts)].Counts); n != 6 {
				t.Errorf("the baseline run has %d receipts, want 6", n)
			}
			if c.loses && s.Calls == nil {
				says(t, r, "marks a record as sent before")
			}
		})
	}
}

func isReceipts(y judge.Yield) bool { return y.Effect == "receipts" }

func TestANamedOutputWithoutResultsMakesTheVerdictIncomplete(t *testing.T) {
	t.Parallel()
	s := settingsWithRows(t, "relays by timer")
	s.Program, s.Calls = append(s.Program, "fires early"), []string{"UNUSED"}
	s.Effects, s.EffectsNames = append(s.Effects, "file:nothing"), append(s.EffectsNames, "nothing")
	s.Outputs, s.RelayPeriod = []string{"receipts"}, relayPeriod+2*time.Second
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.KillBefore, Step: firstReceipt})
	for i := range r.Effects {
		r.Effects[i].Open = nil // as if all failures had been tried
	}
	if why := r.Unproven(verdict.AtLeastOnce); !slices.Equal(r.Unseen, []string{"nothing", "UNUSED"}) || !strings.Contains(why, "nothing of --effects") {
		t.Errorf("%q have no verdict, and the try is unproven because %q", r.Unseen, why)
	}
}
