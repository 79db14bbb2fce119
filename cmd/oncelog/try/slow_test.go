package try

import (
	"context"
	"fmt"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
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
