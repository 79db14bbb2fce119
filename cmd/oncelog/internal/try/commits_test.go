package try

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func init() { programs["logs errors"] = logsErrors }

// logsErrors is a test program that posts each order, and goes on after an error. It commits every 5 s, and not at its end.
func logsErrors(ctx context.Context) error {
	c, err := client(kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	for {
		for _, order := range c.PollFetches(ctx).Records() {
			response, err := http.Post(os.Getenv("API")+"/"+string(order.Key), "", nil)
			if err == nil {
				err = response.Body.Close()
			}
			if err != nil {
				fmt.Println(err)
			}
			c.MarkCommitRecords(order)
		}
	}
}

func TestARestartDoesNotPreemptTheCommitTimer(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "logs errors")
	s.Calls = []string{"API"}
	post := story.Step{API: story.APICall, Service: "API", Word: "POST", Nth: 1}
	r, _ := tryThese(t, Options{Settings: s}, plan.Failure{Act: "lose-request", Step: post})
	if e := r.Effects[0]; e.Lost != 1 || e.Cause != "ignores-service-error" || r.Tried[1].Revived {
		t.Error("the restart has hidden the loss")
		tell(t, r)
	}
}

func TestALateRetryIsNoSkippedWrite(t *testing.T) {
	for word, want := range map[string]int{"UPDATE": 0, "SELECT": 1} {
		traffic := newTraffic()
		traffic.working, traffic.busy = true, time.Now().Add(-time.Minute)
		traffic.begin(&story.Line{API: story.APIRequest, Service: "DB", Word: word, Record: "a"}, true)
		run := &trial{settings: new(config.Settings), cluster: &cluster{traffic: traffic}, input: []*kgo.Record{{Key: []byte("a")}}}
		run.learned = &plan.Learned{Writes: map[string]int{"a": 1}}
		if got := run.evidence().SkippedWrites(); len(got) != want {
			t.Errorf("after a repeated %s, the writes of %v count as skipped", word, got)
		}
	}
}
