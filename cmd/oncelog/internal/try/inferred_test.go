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

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// These programs store each order once in the file rows, write to the topic side, and commit. Each
// function returns the value for that topic, or "" for no record. n counts the orders of an instance.
func init() {
	for name, side := range map[string]func(order string, n int, isNew bool) string{
		"confirms new orders": func(order string, _ int, isNew bool) string { return map[bool]string{true: order}[isNew] },
		"logs": func(order string, n int, isNew bool) string {
			return fmt.Sprintf("process %d got %s as number %d; new: %t", os.Getpid(), order, n, isNew)
		},
		"sends metrics": func(_ string, n int, _ bool) string { return fmt.Sprintf(`{"processed":%d}`, n) },
		"logs in the first run": func(order string, _ int, _ bool) string {
			dir, _ := os.Getwd() // without it, the program logs nothing, and the test fails
			return map[bool]string{true: order}[strings.Contains(dir, "/0/")]
		},
	} {
		programs[name] = func(ctx context.Context) error { return storeAndWrite(ctx, side) }
	}
}

func storeAndWrite(ctx context.Context, side func(order string, n int, isNew bool) string) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(10*time.Millisecond))
	for n := 1; err == nil; n++ {
		for _, order := range c.PollRecords(ctx, 1).Records() {
			rows, _ := os.ReadFile("rows") // it does not exist at first
			isNew := !slices.Contains(strings.Fields(string(rows)), string(order.Key))
			if isNew {
				err = errors.Join(os.WriteFile("rows.new", fmt.Appendln(rows, string(order.Key)), 0o600), os.Rename("rows.new", "rows"))
			}
			if value := side(string(order.Key), n, isNew); value != "" && err == nil {
				err = c.ProduceSync(ctx, &kgo.Record{Topic: "side", Value: []byte(value)}).FirstErr()
			}
			if err == nil {
				err = c.CommitRecords(ctx, order)
			}
		}
	}
	return err
}

func settingsWithRows(t *testing.T, program string) config.Settings {
	s := settingsOf(t, program)
	s.Effects, s.EffectsNames, s.OwnFolder, s.Partitions = []string{"file:rows"}, []string{"rows"}, true, 1
	return s
}

// killsAtSide are crashes before and after the third write to the topic side.
var killsAtSide = []plan.Failure{
	{Act: plan.KillBefore, Step: story.Step{API: "Produce", Topic: "side", Nth: 3}},
	{Act: plan.KillApplied, Step: story.Step{API: "Produce", Topic: "side", Nth: 3}},
}

func TestTheTopicsBesideEffectsAreJudged(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		program        string
		outputs        []string
		hasNumberedKey bool
		want           string
		fails          string // why --expect effectively-once does
	}{
		"a lost result":       {program: "confirms new orders", want: "got the record again and skipped it", fails: "side loses records"},
		"beside --output":     {program: "confirms new orders", outputs: []string{"unused"}, want: "AT MOST ONCE", fails: "side loses records"},
		"a log":               {program: "logs", want: "only a loss fails --expect here"},
		"a log that is named": {program: "logs", outputs: []string{"side"}, want: "side  AT LEAST ONCE", fails: "side is at-least-once"},
		"metrics":             {program: "sends metrics", want: "the topic side (--output)"},
		"numbers as keys":     {program: "sends metrics", hasNumberedKey: true, want: "the topic side (--output)"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := Options{Settings: settingsWithRows(t, c.program)}
			o.Settings.Outputs = c.outputs
			for i := 1; c.hasNumberedKey && i <= 6; i++ {
				o.Input = append(o.Input, &kgo.Record{Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"id":%d}`, i)})
			}
			r, _ := tryThese(t, o, killsAtSide...)
			says(t, r, "rows  EFFECTIVELY ONCE", c.want)
			acceptShortTry(t, r)
			why := r.Fails(verdict.EffectivelyOnce)
			if (why == "") != (c.fails == "") || !strings.Contains(why, c.fails) {
				t.Errorf("--expect fails because %q, want %q", why, c.fails)
				tell(t, r)
			}
			if c.fails == "" && r.Tried[2].Outcome != verdict.Kept {
				t.Errorf("run 3 is %s: %s", r.Tried[2].Outcome, r.Tried[2].Result())
			}
		})
	}
}

func TestATopicThatVariesBesideEffectsHasNoVerdict(t *testing.T) {
	t.Parallel()
	r, _ := tryThese(t, Options{Settings: settingsWithRows(t, "logs in the first run")},
		plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}})
	says(t, r, "the topic side (its records vary)")
	if len(r.Effects) != 1 || r.Tried[1].Outcome != verdict.Kept {
		t.Errorf("the verdicts are %+v, and run 2 is %s", r.Effects, r.Tried[1].Result())
	}
}

func TestATopicDoesNotStandInForEffects(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*config.Settings){
		"nothing in rows names the key":          func(s *config.Settings) { s.Effects = []string{"file:other"} },
		"choose another one with --effects-name": func(s *config.Settings) { s.EffectsNames = []string{"side"} },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := settingsWithRows(t, "logs")
			s.Records, s.Timeout, s.Topics = 2, 20*time.Second, map[string]int32{"side": 1}
			change(&s)
			if _, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s}); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("the try ended with %v", err)
			}
		})
	}
}
