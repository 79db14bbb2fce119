package try

import (
	"context"
	"fmt"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// Do does not count records as lost that a slow program has not processed yet.
func TestSlowIsNotLost(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "slower")
	s.OwnFolder, s.Runs = true, 6
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if e := r.Effects[0]; e.Lost > 0 {
		t.Errorf("%d of %d runs lost a record, want none", e.Lost, r.Runs)
		tell(t, r)
	}
}

// deserter is a test program that stops consuming after a failed write, while its process lives on.
func deserter(ctx context.Context) error {
	err := eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error { return c.ProduceSync(ctx, receipt(order)).FirstErr() })
	fmt.Println(err)
	stopped, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	<-stopped.Done()
	return nil
}

func TestAProgramThatNeedsARestartIsNamed(t *testing.T) {
	t.Parallel()
	reject := plan.Failure{Act: "reject", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r, _ := tryThese(t, Options{Settings: settingsOf(t, "deserter")}, reject)
	says(t, r, "EFFECTIVELY ONCE", "went on only after a restart, such as in run 2")
	if said := r.Tried[1].Result(); !strings.Contains(said, "only after a restart") {
		t.Errorf("the run is described as %q", said)
	}
}

// backsOff is a test program that retries a failed write after a minute, as a back-off does after a long outage.
func backsOff(ctx context.Context) error {
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		for c.ProduceSync(ctx, receipt(order)).FirstErr() != nil {
			if _, err := waitFor(ctx, time.Minute, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestABackOffAfterALongOutageIsNoHang(t *testing.T) {
	t.Parallel()
	reject := plan.Failure{Act: "reject-long", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r, _ := tryThese(t, Options{Settings: settingsOf(t, "backs off")}, reject)
	if run := r.Tried[1]; !run.Outlasted || run.Result() != "every record once" || len(r.Warnings()) > 0 {
		t.Errorf("the outage ended first: %t; %s; notes: %q", run.Outlasted, run.Result(), r.Warnings())
	}
}

// twoGroups is a test program that writes a receipt for each order at once. In another group, it collects orders for
// three seconds, and then writes a mail for each.
func twoGroups(ctx context.Context) error {
	c, err := client(kgo.ConsumerGroup("mails"), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { failed <- commitAfterWork(ctx) }()
	for err == nil && len(failed) == 0 {
		orders := c.PollFetches(ctx).Records()
		timer, cancel := context.WithTimeout(ctx, 3*time.Second)
		for timer.Err() == nil {
			orders = append(orders, c.PollFetches(timer).Records()...)
		}
		cancel()
		var mails []*kgo.Record
		for _, order := range orders {
			mails = append(mails, &kgo.Record{Topic: "mails", Key: order.Key})
		}
		if err = c.ProduceSync(ctx, mails...).FirstErr(); err == nil {
			err = c.CommitRecords(ctx, orders...)
		}
	}
	if err != nil {
		return err
	}
	return <-failed
}

func TestEachGroupMustCommitBeforeARunIsOver(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "two groups")
	s.Outputs = []string{"receipts", "mails"}
	kill := plan.Failure{Act: plan.KillApplied, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r, _ := tryThese(t, Options{Settings: s}, kill)
	if r.Learned.Out != 2*r.Learned.In || r.Tried[1].HasLoss() {
		t.Errorf("%d records in, %d out; after the kill: %s", r.Learned.In, r.Learned.Out, r.Tried[1].Result())
	}
}
