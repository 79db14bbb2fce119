package try

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func recordsWithKeys(letters string) (all []*kgo.Record) {
	for _, key := range []byte(letters) {
		all = append(all, &kgo.Record{Key: []byte{key}, Value: []byte("{}")})
	}
	return all
}

func TestTheLaterPartRepeatsKeys(t *testing.T) {
	for keys, want := range map[string]int{"": 0, "a": 0, "abcd": 2, "abababab": 4, "aaabbb": 4, "aabcdef": 6, "abcdeff": 1} {
		if got := len(laterPart(recordsWithKeys(keys))); got != want {
			t.Errorf("%s: %d records come later, want %d", keys, got, want)
		}
	}
}

func TestEachWindowOfAKeyHasItsLastValue(t *testing.T) {
	o := output{name: "totals", topic: true}
	for i, key := range []string{"a@1", "a@2", "a@1", "b@1"} {
		o.results = append(o.results, result{Key: key, first: key[:1], compared: fmt.Sprint(i)})
	}
	if got, want := o.count(nil, match.Place{}).Last, (values.Texts{"a": {"2", "1"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyKeysThatGroupTheInputAreOwnKeys(t *testing.T) {
	run := &trial{input: recordsWithKeys("abc"), settings: new(config.Settings)}
	for keys, want := range map[string]int{"x,y": 1, "x,y,x": 1, "x,y,z": 0, ",": 0} {
		o := output{name: "totals", topic: true}
		for key := range strings.SplitSeq(keys, ",") {
			o.results = append(o.results, result{Key: key})
		}
		if got := run.regrouped([]output{o}); len(got) != want {
			t.Errorf("%s: got %v, want %d topics", keys, got, want)
		}
		if got := run.regrouped([]output{o, {results: []result{{first: "a"}}}}); got != nil {
			t.Errorf("%s beside another output: got %v", keys, got)
		}
	}
}

// countsInMemory is a test program that writes the number of orders so far after each poll. A restart forgets it.
func countsInMemory(ctx context.Context) error {
	c, err := client(kgo.DisableAutoCommit())
	for count := 0; err == nil; {
		polled := c.PollFetches(ctx).NumRecords()
		if polled == 0 {
			continue
		}
		count += polled
		if err = c.ProduceSync(ctx, &kgo.Record{Topic: "counts", Key: []byte("all"), Value: fmt.Append(nil, count)}).FirstErr(); err == nil {
			err = c.CommitUncommittedOffsets(ctx)
		}
	}
	return err
}

func TestARestartShowsStateInMemory(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "counts in memory")
	s.Partitions, s.Outputs = 1, []string{"counts"}
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: plan.Restart, Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}})
	if len(r.Learned.Aggregates) != 1 || r.Effects[0].Cause != "state-not-restored" {
		t.Errorf("aggregates %v, effects %+v", r.Learned.Aggregates, r.Effects)
		tell(t, r)
	}
}
