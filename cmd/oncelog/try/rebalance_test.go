package try

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
)

// standby is a test program of which only the first instance consumes. Later ones connect, and wait.
func standby(ctx context.Context) error {
	if os.Mkdir("leader", 0o700) == nil {
		return commitAfterWork(ctx)
	}
	c, err := kgo.NewClient(withBrokers(nil)[0])
	if err != nil {
		return err
	}
	return errors.Join(c.Ping(ctx), c.PollFetches(ctx).Err())
}

// withoutGroup is a test program of which each instance writes a receipt for each order.
func withoutGroup(ctx context.Context) error {
	c, err := kgo.NewClient(withBrokers(nil)[0], kgo.ConsumeTopics("orders"), kgo.AllowAutoTopicCreation())
	for err == nil {
		for _, order := range c.PollFetches(ctx).Records() {
			err = errors.Join(err, c.ProduceSync(ctx, receipt(order)).FirstErr())
		}
	}
	return err
}

// A failure with a second instance counts as tried if that instance has begun to consume, with or without a group.
func TestASecondInstanceMustConsume(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]verdict.Outcome{"standby": verdict.Missed, "without group": verdict.Broken} {
		for _, act := range []plan.Act{"zombie", "rebalance"} {
			t.Run(program+"/"+string(act), func(t *testing.T) {
				t.Parallel()
				o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, program)}
				o.Settings.OwnFolder, o.Settings.Timeout = true, time.Minute
				s := open(o, "try")
				defer s.guard.close()
				if err := s.learn(t.Context()); err != nil {
					t.Fatal(err)
				}
				f := plan.Failure{Act: act, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
				if r := s.runOne(t.Context(), filepath.Join(o.Store.Dir, "2"), 2, f); r.Outcome != want {
					t.Errorf("%s (%s), want %s", r.Outcome, r.Result(), want)
				}
			})
		}
	}
}
