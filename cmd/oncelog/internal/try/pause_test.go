package try

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// shortSession is the shortest session timeout that the brokers accept.
const shortSession = 6 * time.Second

func init() { programs["marks"] = marks }

// marks is a test program that adds each order to the fake bank database, unless it has marked the order within the time
// of its command-line argument. It needs a folder of its own.
func marks(ctx context.Context) error {
	lifetime, err := time.ParseDuration(os.Args[3])
	if err != nil {
		return err
	}
	return eachOrder(ctx, func(_ *kgo.Client, order *kgo.Record) error {
		mark, err := os.Stat(string(order.Key))
		if err == nil && time.Since(mark.ModTime()) < lifetime {
			return nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return errors.Join(askBank(fmt.Sprintf("add %s 5 0", order.Key)), os.WriteFile(string(order.Key), []byte("done"), 0o600))
	}, kgo.SessionTimeout(shortSession), kgo.HeartbeatInterval(time.Second))
}

func TestAMarkExpiresDuringALongPause(t *testing.T) {
	file := startBank(t)
	for lifetime, want := range map[string]verdict.Guarantee{"5900ms": verdict.AtLeastOnce, "1h": verdict.EffectivelyOnce} {
		t.Run(lifetime, func(t *testing.T) {
			o, announced := Options{Settings: bankSettings(t, "marks", file)}, false
			o.Settings.Program, o.Settings.OwnFolder = append(o.Settings.Program, lifetime), true
			o.Progress = func(p Progress) { announced = announced || p.Paused == 1 && p.Run == nil }
			r, _ := tryThese(t, o, plan.Failure{Act: plan.LongPause, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}})
			if r.Effects[0].Guarantee != want || !announced {
				t.Errorf("the verdict is not %s; the pause was announced: %t", want, announced)
				tell(t, r)
			}
			says(t, r, "pauses of up to 6s")
		})
	}
}

func TestALongPauseDoesNotCountAgainstTheTimeout(t *testing.T) {
	run := &trial{settings: &config.Settings{Timeout: time.Second}, learned: &plan.Learned{Session: 45_000}}
	ctx, cancel := boundRun(t.Context(), run.settings, run.learned, run.extraTime(plan.Failure{Act: plan.LongPause}))
	defer cancel()
	if deadline, _ := ctx.Deadline(); time.Until(deadline) < 30*time.Second {
		t.Errorf("the run ends in %v", time.Until(deadline))
	}
}

func TestLongPausesStartFirstInSpareSlots(t *testing.T) {
	var q schedule
	q.add([]plan.Failure{{Act: plan.Nothing}, {Act: plan.KillBefore}, {Act: "down-long"}, {Act: plan.LongPause}, {Act: plan.LongPause}})
	for _, c := range []struct {
		concurrency, spare int
		order              []int
	}{{1, 0, []int{0, 1, 2, 3, 4}}, {2, 2, []int{0, 3, 4, 1, 2}}, {7, 1, []int{0, 3, 4, 2, 1}}} {
		spare, _ := q.spareSlots(c.concurrency, maxSlots, 0)
		if order := q.order(c.concurrency); !slices.Equal(order, c.order) || spare != c.spare {
			t.Errorf("%+v: the order is %v, with %d spare slots", c, order, spare)
		}
	}
}

func TestAProgramMayWaitForALockAsLongAsKafkaWould(t *testing.T) {
	for _, c := range []struct {
		uses           []string
		since, timeout time.Duration
		want           bool
	}{
		{[]string{"DB"}, 20 * time.Second, time.Hour, true},
		{[]string{"DB"}, 46 * time.Second, time.Hour, false},
		{[]string{"DB"}, 20 * time.Second, 22 * time.Second, false},
		{nil, 20 * time.Second, time.Hour, false},
	} {
		run := &trial{settings: &config.Settings{Uses: c.uses, Timeout: c.timeout}, learned: &plan.Learned{Session: 45_000}, phase: rechecking}
		run.began = time.Now().Add(-c.since)
		if run.recovery.since = run.began; run.mayAwaitLock() != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}
