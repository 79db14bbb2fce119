package try

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

const (
	// snapshotTime limits the time for querying the brokers' state.
	snapshotTime = 20 * time.Second
	// maxExplained limits the number of explained batches; the newest are kept.
	maxExplained = 200
)

// saveSnapshot writes the brokers' state to the run's directory if the run broke a guarantee. The verdict does not
// depend on it, so a failure to query the brokers is only recorded in the snapshot.
func (t *trial) saveSnapshot(ctx context.Context, r *verdict.Run, yields []judge.Yield) error {
	s := verdict.Snapshot{Began: t.cluster.traffic.began, Doubled: map[string]map[string][]story.Location{}}
	for _, wrong := range r.Effects {
		y := yields[slices.IndexFunc(yields, func(y judge.Yield) bool { return y.Effect == wrong.Effect })]
		s.Doubled[y.Effect] = map[string][]story.Location{}
		for _, key := range wrong.Doubled {
			if at := y.Stored[key]; at != nil { // otherwise the output is not a topic
				s.Doubled[y.Effect][key] = at
			}
		}
	}
	if t.hasBacklog {
		s.Usual = usualCounts(t.learned, r.Effects)
	}
	if !r.HasHarm() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, snapshotTime)
	defer cancel()
	if err := collect(&s, ctx, t.cluster); err != nil {
		s.Problem = err.Error()
	}
	s.Hide(t.settings.Secrets)
	return s.Write(filepath.Join(t.dir, verdict.SnapshotFile))
}

// usualCounts returns the number of results that each duplicated record in wrong has without a failure, by output and key.
func usualCounts(l *plan.Learned, wrong []judge.Wrong) map[string]map[string]int {
	counts := map[string]map[string]int{}
	for _, w := range wrong {
		counts[w.Effect] = map[string]int{}
		for _, key := range w.Doubled {
			counts[w.Effect][key] = l.Count(w.Effect, key)
		}
	}
	return counts
}

// collect fills the snapshot with the cluster's console state, and with the explanations of its newest batches.
func collect(s *verdict.Snapshot, ctx context.Context, c *cluster) (err error) {
	client := append(asBroker(c.login), kgo.SeedBrokers(c.seeds...))
	explained := console.Config{Client: client, Events: c.events}
	console.AttachExplanations(&explained)
	server := console.New(console.Config{Client: client, Software: "oncelog", Events: c.events, Copies: explained.Copies})
	defer server.Close()
	if s.State, err = fullState(ctx, server); err != nil {
		return err
	}
	var questions []explain.Question
	for b := range s.Batches {
		q, err := explain.ParseQuestion(b.Question())
		if err != nil {
			return err
		}
		questions = append(questions, q)
	}
	s.Why = explain.Ask(ctx, c.plain, c.allEvents(), questions[max(len(questions)-maxExplained, 0):])
	return nil
}

// fullState returns the console's state. The console waits only briefly for each broker, so on a busy machine it takes
// several attempts. The state of the last one may have warnings.
func fullState(ctx context.Context, server *console.Server) (*console.State, error) {
	const attempts, pause = 5, 250 * time.Millisecond // the console caches a state for a shorter time
	timedOut := func(warning string) bool { return strings.Contains(warning, context.DeadlineExceeded.Error()) }
	for attempt := 1; ; attempt++ {
		state, err := server.State(ctx)
		if err != nil || attempt == attempts || !slices.ContainsFunc(state.Warnings, timedOut) {
			return state, err
		}
		if _, err := waitFor(ctx, pause, nil); err != nil {
			return nil, err
		}
	}
}
