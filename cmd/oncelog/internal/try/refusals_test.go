package try

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/event"
)

func init() {
	programs["short session"] = func(ctx context.Context) error { return commitAfterWork(ctx, kgo.SessionTimeout(4*time.Second)) }
}

func TestOnlyRepeatedRefusalsOfAnEssentialRequestEndTheFirstRun(t *testing.T) {
	for name, c := range map[string]struct {
		refusal event.Event
		advice  int
		ends    bool
	}{
		"an old commit":       {event.Event{API: kmsg.OffsetCommit.Int16(), Action: "version"}, 1, true},
		"an optional request": {event.Event{API: kmsg.CreateTopics.Int16(), Action: "version"}, 1, false},
		"a rebalance":         {event.Event{API: kmsg.OffsetCommit.Int16(), Code: kerr.RebalanceInProgress.Code}, 0, false},
	} {
		run, advice := &trial{cluster: &cluster{events: event.NewRing(maxEvents)}}, 0
		run.baseline.advise = func(string) { advice++ }
		c.refusal.Kind, c.refusal.Reason = event.Refused, "v1 is not served"
		for n := 1; n <= maxRefusals; n++ {
			run.cluster.events.Sink(1).Add(&c.refusal)
			err := run.checkRefusals()
			if ended := strings.Contains(fmt.Sprint(err), c.refusal.Reason); advice != c.advice || ended != (c.ends && n == maxRefusals) {
				t.Errorf("%s: after %d refusals, advice was given %d times, and the error is %v", name, n, advice, err)
			}
		}
	}
}

func TestARefusedSettingIsNamed(t *testing.T) {
	t.Parallel()
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "short session")})
	if want := "the broker refused a request: JoinGroup got INVALID_SESSION_TIMEOUT"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestAProgramThatWaitsAtTheEndOfPartitionZeroGetsAdvice(t *testing.T) {
	traffic := newTraffic()
	traffic.instances[1] = newInstance()
	traffic.instances[1].positions[story.At("orders", 0)] = 11
	for partitions, want := range map[int32]string{2: "Use --partitions 1", 1: "Is this the right topic?"} {
		s := &config.Settings{Inputs: []string{"orders"}, Partitions: partitions}
		run := &trial{settings: s, cluster: &cluster{traffic: traffic}, programs: []*program{{number: 1}}}
		if got := run.whyLate(); !strings.HasSuffix(got, want) {
			t.Errorf("%d partitions: got %q, want %q", partitions, got, want)
		}
	}
}
