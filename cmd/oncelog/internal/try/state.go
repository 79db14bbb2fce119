package try

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// learnState stores in l the signs that the program of the baseline run t keeps state from one record to the next.
func (t *trial) learnState(l *plan.Learned) {
	e := t.evidence()
	e.Usual = l.Yields
	l.Combines, l.MayAggregate, l.Changelog = e.Combines(), e.MayAggregate(), e.Traits().Has(judge.WritesChangelog)
}

// awaitTurn lets the control run of a program with state go first, and alone. Other runs need to know the aggregates, and
// would disturb it if they share a state directory.
func (t *trial) awaitTurn(ctx context.Context, f plan.Failure) error {
	if !t.learned.MayAggregate && !t.learned.Changelog {
		return nil
	}
	if f.Act == plan.Nothing {
		t.concurrent = false
		return nil
	}
	return t.awaitControl(ctx)
}

// laterPart returns the end of input that shares the most keys with the records before it. Of several, it returns the one that
// is closest to a half.
func laterPart(input []*kgo.Record) []*kgo.Record {
	last := map[string]int{}
	for i, r := range input {
		last[story.Identity(r.Key, r.Value)] = i
	}
	cut, most, shared := len(input), 0, map[string]bool{}
	smallerPart := func(cut int) int { return min(cut, len(input)-cut) }
	for i, r := range input {
		key := story.Identity(r.Key, r.Value)
		if shared[key] = true; last[key] == i {
			delete(shared, key)
		}
		if len(shared) > most || len(shared) == most && smallerPart(i+1) > smallerPart(cut) {
			cut, most = i+1, len(shared)
		}
	}
	return input[cut:]
}

// feedInParts writes the input that the control run has held back in two parts, each when the program has finished the one before.
func (t *trial) feedInParts(ctx context.Context) error {
	for _, left := range []int{len(laterPart(t.withheld)), 0} {
		if len(t.withheld) == 0 {
			break
		}
		if err := t.settle(ctx); err != nil {
			return err
		}
		if err := t.feedWithheld(ctx, len(t.withheld)-left); err != nil {
			return err
		}
		if err := t.startIfExited(); err != nil {
			return err
		}
	}
	return nil
}

// startIfExited starts a program again that has ended with the input that it had.
func (t *trial) startIfExited() error {
	if len(t.programs) > 0 {
		return nil
	}
	t.phase = working
	_, err := t.start()
	return err
}

// restartAfterCommit kills the program when it has finished and committed its input so far. The next instance gets the rest.
func (t *trial) restartAfterCommit(ctx context.Context, _ *program, in *injection) error {
	traffic := t.cluster.traffic
	if err := t.settle(ctx); err != nil {
		return err
	}
	committed := func() bool { return traffic.committed(t.cluster.ends) && !traffic.inTransaction() }
	mayCommit := func() bool { return len(t.programs) > 0 && !t.evidence().InShareGroup() }
	for until := time.Now().Add(slowestTimer); !committed() && mayCommit() && time.Now().Before(until); {
		if err := t.pause(ctx); err != nil {
			return err
		}
	}
	t.failure.killedAfterCommit = committed()
	if t.learned.Changelog && t.learned.Commits() && !committed() { // The next instance would not need the state.
		return fmt.Errorf("%w: the program did not commit within %v. Shorten its commit interval", errUnplanned, slowestTimer)
	}
	if len(t.programs) > 0 {
		return t.killAmidInput(ctx, t.programs[0], in)
	}
	if err := t.feedWithheld(ctx, len(t.withheld)); err != nil {
		return err
	}
	return t.startIfExited()
}

const freshStateAdvice = "If the program keeps state on disk, each run needs a fresh state directory: " +
	"use --own-folder with a relative path (state.dir in Kafka Streams), or remove the directory with --before"

// changedTotalsError returns an error with advice if the control run r has other totals than the baseline run, or else nil.
func changedTotalsError(r *verdict.Run, s *config.Settings) error {
	for _, w := range r.Effects {
		at := slices.IndexFunc(w.Values, func(v judge.Value) bool { return v.Harm == "" && v.Usual != "" })
		if at < 0 {
			continue
		}
		advice := freshStateAdvice
		if source := s.EffectSource(w.Effect); source != "" {
			advice = "If the totals are left from the run before, use " + verdict.ResetAdvice(source)
		}
		v := w.Values[at]
		return fmt.Errorf("two runs without a failure leave different values in %s, so a loss or a duplicate would not show.\n"+
			"  %s: first %s, then %s\n%s. If a field may vary and is not a total, exclude it with --ignore",
			phrase.Shorten(w.Effect, judge.MaxName), story.InLine(v.Key), story.InLine(v.Usual), story.InLine(v.Got), advice)
	}
	return nil
}
