package try

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestOutputsThatAreWrittenAtShutdown(t *testing.T) {
	one := map[string]int{"a": 1}
	final := []judge.Yield{{Effect: "topic", Counts: one}, {Effect: "rows", Counts: one}, {Effect: "unused"}}
	empty := []judge.Yield{{Effect: "topic"}, {Effect: "rows"}, {Effect: "unused"}}
	wrote := []story.Line{{API: "Produce", Parts: []story.Part{{Topic: "topic"}}}}
	for name, c := range map[string]struct {
		before pace
		want   []string
	}{
		"a cache":           {pace{results: empty}, []string{"topic", "rows"}},
		"prompt work":       {pace{results: final, working: wrote}, nil},
		"a locked database": {pace{working: wrote}, nil},
		"an early commit":   {pace{results: empty, committed: true}, nil},
	} {
		if got := c.before.writtenAtShutdown(final, []string{"topic", "unused"}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// keepsTotals is a test program that counts the orders of each key in a file of that name. It ignores the key os.Args[3].
func keepsTotals(ctx context.Context) error {
	totals := map[string]int{}
	return eachOrder(ctx, func(_ *kgo.Client, order *kgo.Record) error {
		key := string(order.Key)
		if key == os.Args[3] {
			return nil
		}
		totals[key]++
		return os.WriteFile(key, fmt.Appendf(nil, "%s|%d\n", key, totals[key]), 0o600)
	})
}

// If each key has one row and all input is committed, the baseline run waits for further rows, but does not miss them afterwards.
func TestARowMayStandForSeveralRecords(t *testing.T) {
	t.Parallel()
	for ignored, remark := range map[string]string{"nothing": "", "account-1": "3 of 12 records have no result of their own"} {
		t.Run(ignored, func(t *testing.T) {
			t.Parallel()
			o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "keeps totals")}
			o.Settings.Program = append(o.Settings.Program, ignored)
			o.Settings.Effects, o.Settings.OwnFolder = []string{"cat account-*"}, true
			for n := range 12 {
				o.Input = append(o.Input, &kgo.Record{Key: fmt.Append(nil, "account-", n%4), Value: fmt.Append(nil, "payment ", n)})
			}
			s := open(o, "try")
			defer s.guard.Close()
			baseline := s.trial(0, working)
			learned, err := s.observe(t.Context(), baseline)
			if err != nil {
				t.Fatal(err)
			}
			if baseline.isComplete(learned.Yields) {
				t.Error("the run waits for no more results, although the rows may be only the first batch")
			}
			if got, _, _ := strings.Cut(strings.Join(baseline.remarks(learned), " "), ","); got != remark {
				t.Errorf("the remark is %q, want %q", got, remark)
			}
			learned.Yields[0].Counts["account-0"] = 2 // of its three records
			if got := strings.Join(baseline.remarks(learned), " "); !strings.Contains(got, "have no result of their own") {
				t.Errorf("the remarks miss no result, although the rows are no totals: %q", got)
			}
		})
	}
}
