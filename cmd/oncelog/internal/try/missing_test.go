package try

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// A sender writes the value for the key of an order to a topic. It returns an error if that fails, as the first write to a new
// topic does.
type sender func(topic, value string) error

// The consumers of this file commit each order after their handler, and exit if that returns an error.
func init() {
	dropsUnknown := func(err error) error {
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return err
	}
	retries := func(send sender, topic, value string) error {
		for {
			if err := send(topic, value); !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return err
			}
		}
	}
	for name, handle := range map[string]func(order *kgo.Record, send sender) error{
		"drops at any error": func(_ *kgo.Record, send sender) error {
			_ = send("receipts", "paid")
			return nil
		},
		"drops": func(o *kgo.Record, send sender) error { return dropsUnknown(send("receipts", "paid "+string(o.Value))) },
		"drops in one output": func(_ *kgo.Record, send sender) error {
			return errors.Join(retries(send, "receipts", "paid"), dropsUnknown(send("audit", "seen")))
		},
		"drops one of two results": func(_ *kgo.Record, send sender) error {
			return errors.Join(dropsUnknown(send("receipts", "paid")), retries(send, "receipts", "shipped"))
		},
		"drops its only alert": func(o *kgo.Record, send sender) error {
			if err := retries(send, "receipts", "paid"); err != nil || string(o.Key) != "order-3" {
				return err
			}
			return dropsUnknown(send("alerts", "large"))
		},
		"drops behind its audit": func(_ *kgo.Record, send sender) error {
			if err := send("audit", "seen"); err != nil {
				return dropsUnknown(err)
			}
			return send("receipts", "paid")
		},
		"repeats its first write": func(_ *kgo.Record, send sender) error {
			for {
				if err := retries(send, "receipts", "paid"); err != nil {
					return err
				}
				if err := send("audit", "seen"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
					return err
				}
			}
		},
		"parks": func(_ *kgo.Record, send sender) error {
			if send("receipts", "paid") != nil {
				return retries(send, "parked", "failed")
			}
			return nil
		},
		"exits at each topic": func(_ *kgo.Record, send sender) error {
			if err := send("receipts", "paid"); err != nil {
				return err
			}
			return send("audit", "seen")
		},
		"filters": func(o *kgo.Record, send sender) error {
			if string(o.Key) == "order-1" {
				return nil
			}
			return retries(send, "receipts", "paid")
		},
		"drops copies": func(o *kgo.Record, send sender) error { return dropsUnknown(send("receipts", string(o.Value))) },
		"filters copies": func(o *kgo.Record, send sender) error {
			if string(o.Value) == "item-0" {
				return nil
			}
			return retries(send, "receipts", string(o.Value))
		},
		"looks up a topic": func(_ *kgo.Record, send sender) error {
			c, err := kgo.NewClient(withBrokers(nil)[0])
			if err != nil {
				return err
			}
			defer c.Close()
			_, err = kadm.NewClient(c).ListTopics(context.Background(), "parked")
			return errors.Join(err, retries(send, "receipts", "paid"))
		},
		"exits at many topics": func(o *kgo.Record, send sender) error { return send("receipts-"+string(o.Key), "paid") },
		"retries":              func(_ *kgo.Record, send sender) error { return retries(send, "receipts", "paid") },
	} {
		programs[name] = func(ctx context.Context) error { return handleEach(ctx, handle) }
	}
	programs["restores and counts"] = restoreAndCount
	programs["producer that drops"] = func(ctx context.Context) error {
		c, err := kgo.NewClient(withBrokers(nil)[0], kgo.UnknownTopicRetries(0), kgo.MetadataMinAge(50*time.Millisecond))
		for i := 1; i <= 3 && err == nil; i++ {
			err = dropsUnknown(c.ProduceSync(ctx, receipt(&kgo.Record{Key: fmt.Append(nil, "order-", i)})).FirstErr())
		}
		return err
	}
}

// restoreAndCount reads its output at its start, if that exists, and then writes one update for each key and poll.
func restoreAndCount(ctx context.Context) error {
	reader, err := kgo.NewClient(withBrokers(nil)[0], kgo.FetchMaxWait(50*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return err
	}
	topics, err := kadm.NewClient(reader).ListTopics(ctx)
	if err != nil {
		return err
	}
	if topics.Has("receipts") {
		restoring, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		defer cancel()
		reader.AddConsumeTopics("receipts")
		reader.PollFetches(restoring)
	}
	reader.Close()
	c, err := client(kgo.DisableAutoCommit(), kgo.MetadataMinAge(50*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond))
	for counts := map[string]int{}; err == nil; {
		orders, updates := c.PollFetches(ctx).Records(), map[string]*kgo.Record{}
		for _, o := range orders {
			counts[string(o.Key)]++
			updates[string(o.Key)] = &kgo.Record{Topic: "receipts", Key: o.Key, Value: fmt.Append(nil, counts[string(o.Key)])}
		}
		if err = c.ProduceSync(ctx, slices.Collect(maps.Values(updates))...).FirstErr(); err == nil {
			err = errors.Join(c.CommitRecords(ctx, orders...), ctx.Err())
		}
	}
	return err
}

// repeatedKeys returns six records with two keys.
func repeatedKeys() []*kgo.Record {
	records := make([]*kgo.Record, 6)
	for i := range records {
		records[i] = &kgo.Record{Key: fmt.Append(nil, "account-", i%2), Value: fmt.Append(nil, "item-", i)}
	}
	return records
}

func handleEach(ctx context.Context, handle func(*kgo.Record, sender) error) error {
	c, err := client(kgo.DisableAutoCommit(), kgo.UnknownTopicRetries(0), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.ProducerLinger(0), kgo.FetchMaxWait(200*time.Millisecond))
	for err == nil {
		for _, order := range c.PollRecords(ctx, 1).Records() {
			err = handle(order, func(topic, value string) error {
				return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: order.Key, Value: []byte(value)}).FirstErr()
			})
			if err == nil {
				err = c.CommitRecords(ctx, order)
			}
		}
	}
	return err
}

// shortTry returns the settings for a try with six records, whose failures include a kill that duplicates one.
func shortTry(t *testing.T, program string) config.Settings {
	s := settingsOf(t, program)
	s.Records, s.Runs = 6, 3
	s.Timeout, s.TimeoutIsLeast = 12*time.Second, true // which shortens the wait for missing results
	return s
}

// discardedRuns returns how often the baseline run of r was repeated.
func discardedRuns(t *testing.T, store verdict.Store, r *verdict.Result) int {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(store.RunFolder(r.Try, 0), "missing-topics-*", verdict.StoryFile))
	if err != nil {
		t.Fatal(err)
	}
	return len(dirs)
}

func TestAProgramThatDropsARecordForAMissingTopicIsJudged(t *testing.T) {
	t.Parallel()
	s, store := shortTry(t, "drops at any error"), verdict.Store{Dir: t.TempDir()}
	s.Runs = 6
	r, err := Do(t.Context(), Options{Store: store, Settings: s})
	if err != nil {
		tell(t, r)
		t.Fatal(err)
	}
	e := r.Effects[0]
	noted := slices.ContainsFunc(r.Warnings(), func(note string) bool { return strings.Contains(note, "missing from receipts") })
	if e.Guarantee != verdict.None || e.Cause != "gives-up" || r.Learned.Out != 6 || !noted {
		tell(t, r)
		t.Fatalf("%s because of %q, with %d results and the notes %q", e.Guarantee, e.Cause, r.Learned.Out, r.Notes)
	}
	again, err := Again(t.Context(), Options{Store: store}, r, e.LostRun)
	if err != nil || !again.HasLoss() {
		t.Errorf("run %d again: %s, %v", e.LostRun, again.Result(), err)
	}
}

// These programs lose a record only while a topic is missing, so no failure shows that. They must not get a guarantee.
func TestALossForAMissingTopicIsNotHidden(t *testing.T) {
	t.Parallel()
	sameKeys := repeatedKeys()
	for name, c := range map[string]struct {
		program, output string
		input           []*kgo.Record
		results         int
		harm, topic     string
	}{
		"one output":         {"drops", "", nil, 6, "missing from receipts", "receipts"},
		"like an aggregate":  {"drops", "", sameKeys, 6, "in receipts, but 3 times", "receipts"},
		"like a filter":      {"drops copies", "", sameKeys, 6, "in receipts, but 3 times", "receipts"},
		"one of two outputs": {"drops in one output", "", nil, 12, "missing from audit", "audit"},
		"one of two results": {"drops one of two results", "", nil, 12, "1 time in receipts, but 2 times", "receipts"},
		"never written":      {"drops its only alert", "", nil, 7, "order-3 is missing from alerts", "alerts"},
		"a producer":         {"producer that drops", "", nil, 3, "missing from receipts", "receipts"},
		"not an --output":    {"drops behind its audit", "receipts", nil, 6, "missing from receipts", "audit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := shortTry(t, c.program)
			if s.Outputs = strings.Fields(c.output); name == "a producer" {
				s.Inputs = nil
			}
			s.Budget, s.BudgetIsLeast = time.Nanosecond, false // which leaves only the control run
			r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s, Input: c.input})
			if text := fmt.Sprint(err); !strings.Contains(text, c.harm) || !strings.Contains(text, "--topic "+c.topic) {
				t.Errorf("the try ended with %v, want %q and the flag that creates %s", err, c.harm, c.topic)
			}
			if text := fmt.Sprint(err); !strings.Contains(text, "Only 0 of") || !strings.Contains(text, "--budget") {
				t.Errorf("the try ended with %v, want it to say that the budget has cut it short", err)
			}
			if len(r.Effects) > 0 || r.Learned.Out != c.results {
				t.Errorf("verdicts %+v and %d results, want none and %d", r.Effects, r.Learned.Out, c.results)
			}
		})
	}
}

// These programs lose nothing. Only those whose work a missing topic has changed need another baseline run.
func TestAMissingTopicLeavesACorrectProgramItsVerdict(t *testing.T) {
	t.Parallel()
	for program, c := range map[string]struct{ results, outputs, discarded int }{
		"retries":                 {6, 1, 0},
		"filters":                 {5, 1, 0},
		"filters copies":          {5, 1, 0},
		"looks up a topic":        {6, 1, 0},
		"hasty":                   {6, 1, 1},
		"parks":                   {6, 1, 1},
		"repeats its first write": {12, 2, 1},
		"exits at each topic":     {12, 2, 2},
	} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			store := verdict.Store{Dir: t.TempDir()}
			o := Options{Store: store, Settings: shortTry(t, program)}
			if program == "filters copies" {
				o.Input = repeatedKeys()
			}
			r, err := Do(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if n := discardedRuns(t, store, r); n != c.discarded || r.Learned.Out != c.results || len(r.Learned.Yields) != c.outputs {
				t.Errorf("%d results in %d outputs after %d discarded runs, want %+v", r.Learned.Out, len(r.Learned.Yields), n, c)
			}
			if e := r.Effects[0]; e.Guarantee != verdict.AtLeastOnce {
				t.Errorf("%s is %q, want at least once", e.Name, e.Guarantee)
				tell(t, r)
			}
		})
	}
}

func TestTheRepeatedBaselineOfAnAggregateDoesNotWaitAgain(t *testing.T) {
	t.Parallel()
	o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: shortTry(t, "restores and counts"), Input: repeatedKeys()}
	if err := o.resolve(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := open(o, "aggregate")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := s.result.Learned.Seconds; len(s.discarded) != 1 || took >= stallTimeout.Seconds() {
		t.Errorf("%d discarded runs, and the last run took %.1f s; want 1, and no wait for it to read its output", len(s.discarded), took)
	}
	otherBatches := judge.NewYield("receipts")
	otherBatches.Counts["account-0"] = 2
	if !s.first.endsLikeDiscarded([]judge.Yield{otherBatches}) {
		t.Error("with other updates than the discarded run, it waits for results after its last commit")
	}
}

func TestNoVerdictForAMissingTopicSaysThatRunsCutThePlanShort(t *testing.T) {
	t.Parallel()
	s := shortTry(t, "drops copies")
	s.Runs = 1
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if text := fmt.Sprint(err); !strings.Contains(text, "no verdict. Only ") || !strings.Contains(text, "Raise --runs") {
		t.Errorf("the try ended with %v, want advice on --runs", err)
	}
}

func TestTheAdviceAfterTheLastRepetitionWorks(t *testing.T) {
	t.Parallel()
	s := shortTry(t, "exits at many topics")
	s.Runs = 1
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	flags := regexp.MustCompile(`--topic ([\w-]+)`).FindAllStringSubmatch(fmt.Sprint(err), -1)
	if !strings.Contains(fmt.Sprint(err), "repeated 4 times") || len(flags) != maxDiscarded+1 {
		t.Fatalf("the try ended with %v, want the repetitions and the topic of each run", err)
	}
	s.Topics = map[string]int32{}
	for _, flag := range flags {
		s.Topics[flag[1]] = s.Partitions
	}
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil || r.Learned.Out != 6 {
		t.Errorf("with those topics: %d results, %v; want 6", r.Learned.Out, err)
	}
}
