package try

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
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

// unlucky is a test program whose second instance exits with an error in the run that os.Args[3] names.
func unlucky(ctx context.Context) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	if os.Mkdir("first", 0o700) != nil && filepath.Base(filepath.Dir(dir)) == os.Args[3] {
		return errors.New(os.Args[4])
	}
	return commitAfterWork(ctx)
}

// One exit of a second instance ends the failures that need one only if no run has had two instances.
func TestASecondInstanceThatExits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		run, err   string
		want       []verdict.Outcome // of the runs from 2 on
		blamesPort bool
	}{
		{"3", "a transaction is open", []verdict.Outcome{verdict.Broken, verdict.Missed, verdict.Broken}, false},
		{"2", "a transaction is open", []verdict.Outcome{verdict.Untried, verdict.Untried, verdict.Untried}, false},
		{"2", "address already in use", []verdict.Outcome{verdict.Untried, verdict.Untried, verdict.Untried}, true},
	} {
		t.Run(c.err+" in run "+c.run, func(t *testing.T) {
			t.Parallel()
			o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "unlucky")}
			o.Settings.OwnFolder, o.Settings.Program = true, append(o.Settings.Program, c.run, c.err)
			s := open(o, "try")
			defer s.guard.Close()
			if err := s.learn(t.Context()); err != nil {
				t.Fatal(err)
			}
			r, f := s.result, plan.Failure{Act: "zombie", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
			for i, want := range c.want {
				run := s.runIfPossible(t.Context(), i+2, f)
				if r.Tried = append(r.Tried, run); run.Outcome != want {
					t.Errorf("run %d is %s (%s), want %s", run.N, run.Outcome, run.Result(), want)
				}
			}
			r.Single, r.Untried = s.single.Load(), 1
			notes := strings.Join(verdict.Notes(r), "\n")
			if !strings.Contains(notes, c.err) || strings.Contains(notes, "PORT") != c.blamesPort {
				t.Errorf("the notes are %q", notes)
			}
		})
	}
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
				defer s.guard.Close()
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
