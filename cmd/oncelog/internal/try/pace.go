package try

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// This file decides when a program has done its work. Silence is no evidence: a program may collect records until a
// timer fires. Results and committed offsets are.

// A pace is what the baseline run had shown when it last changed its results or ended a transaction.
type pace struct {
	seconds     float64       // since the run began
	working     []story.Line  // later requests, such as those of the shutdown, are not steps for failures
	results     []judge.Yield // before the shutdown; nil if they were not read
	beforeRelay []judge.Yield // when a program with results outside Kafka first seemed to be done
	changes     []float64     // when new results were found, as Line.Ms
	committed   bool          // all input
	commitEarly bool          // results still came after all input was committed
}

// awaitWork waits until each input record of the baseline run has a result, or nothing has changed for the time of
// Settings.Patience. The program must be quiet when it is called.
func (t *trial) awaitWork(ctx context.Context) (p pace, err error) {
	traffic := t.cluster.traffic
	var earlier []judge.Yield
	for first, committed, open := true, false, false; ; first = false {
		wasOpen := open
		open = traffic.inTransaction()                       // only once in a round, so that no commit is missed
		if !t.settings.IsProducer() && len(t.omitted) == 0 { // The run with fewer records must have the same outputs.
			if err := t.inferOutputs(ctx); err != nil {
				return p, err
			}
		}
		var now []judge.Yield
		if len(t.programs) > 0 && !t.settings.IsProducer() || traffic.usedServiceWithin(t.settings.Quiet) {
			// The program may not have created its table yet. If the error lasts, the final count reports it.
			now, _ = t.count(ctx, kgo.ReadUncommitted())
		}
		changed := !first && !sameResults(earlier, now)
		if changed {
			traffic.noteActivity()
			p.changes = append(p.changes, traffic.now())
			p.commitEarly = p.commitEarly || committed
			if err := t.pause(ctx); err != nil { // for the requests that belong to these results
				return p, err
			}
		}
		if committed = traffic.committed(t.cluster.ends); first || changed || wasOpen && !open {
			p.seconds = time.Since(t.began).Seconds()
			p.working, p.committed = traffic.story(), committed
		}
		polls := first && traffic.usedServiceWithin(t.settings.Quiet) // requests that name no record may be work
		seemsDone := !open && t.isComplete(now)
		if seemsDone && p.beforeRelay == nil && t.settings.HasOtherEffects() {
			p.beforeRelay = now
		}
		idle := time.Since(t.began) - time.Duration(p.seconds*float64(time.Second))
		done := seemsDone && !t.awaitsRelay(idle) || !open && committed && t.endsLikeDiscarded(now)
		if len(t.programs) == 0 || !changed && !polls && (done || traffic.quiet() >= t.settings.Patience()) {
			p.results = now
			return p, nil
		}
		if earlier = now; !changed {
			if err := t.pause(ctx); err != nil {
				return p, err
			}
		}
	}
}

// pause waits for the quiet period, and then until the program is quiet.
func (t *trial) pause(ctx context.Context) error {
	_, err := waitFor(ctx, t.settings.Quiet, nil)
	if err == nil && len(t.programs) > 0 {
		_, err = t.wait(ctx, nil)
	}
	return err
}

// isComplete reports whether the baseline run, whose results so far are yields, has shown that it is done: each input
// record has a result, and is committed. If the program has committed nothing, each output must have all records.
func (t *trial) isComplete(yields []judge.Yield) bool {
	traffic, e := t.cluster.traffic, t.evidence()
	switch {
	case t.settings.IsProducer(), t.settings.Post == "" && !traffic.any((*story.Line).HasRecords):
		return true // there is nothing to wait for
	case len(e.WithoutResult(yields...)) > 0, traffic.inTransaction():
		return false
	case slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Commits() && !l.Acknowledges() }):
		return traffic.committed(t.cluster.ends)
	}
	return !slices.ContainsFunc(yields, func(y judge.Yield) bool { return !y.Inferred && len(e.WithoutResult(y)) > 0 })
}

// withoutResult returns a key for each input record that has a result in none of the final yields. If all input is committed, a
// row of --effects stands for all records of its key if it may be a total. Before the end, that row may also be the first of many.
func (t *trial) withoutResult(yields []judge.Yield) []string {
	committed := t.cluster.traffic.committed(t.cluster.ends)
	yields = slices.Clone(yields)
	for i, y := range yields {
		if source := t.settings.EffectSource(y.Effect); committed && source != "" && config.IsOutside(source) && mayHoldTotals(y) {
			yields[i] = judge.NewYield(y.Effect)
			for key, rows := range y.Results() {
				yields[i].Counts[key] = rows * len(t.input)
			}
		}
	}
	return t.evidence().WithoutResult(yields...)
}

// mayHoldTotals reports whether y has at most one row for each key.
func mayHoldTotals(y judge.Yield) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(y.Results())), func(rows int) bool { return rows > 1 })
}

// longestPause returns the longest time, in seconds, from a delivery or a result to the next result.
func (p *pace) longestPause() (longest float64) {
	type moment struct {
		ms     float64
		result bool
	}
	var all []moment
	for _, ms := range p.changes {
		all = append(all, moment{ms, true})
	}
	for i := range p.working {
		if l := &p.working[i]; l.IsWork() || l.HasRecords() || l.API == story.APIPost {
			all = append(all, moment{l.Ms, l.IsWork()}, moment{max(l.Ms, l.AnsweredMs), false})
		}
	}
	slices.SortStableFunc(all, func(a, b moment) int { return cmp.Compare(a.ms, b.ms) })
	for i := 1; i < len(all); i++ {
		if all[i].result {
			longest = max(longest, all[i].ms-all[i-1].ms)
		}
	}
	return longest / 1000
}

// commitsLast reports whether the program committed all its input, and did no work after that.
func (p *pace) commitsLast() bool {
	for _, l := range slices.Backward(p.working) {
		commits := l.Commits() || l.API == "EndTxn" && !l.Abort // librdkafka may send its offsets before its last records
		if l.IsWork() || commits && !l.EmptyPoll {
			return !l.IsWork() && p.committed && !p.commitEarly
		}
	}
	return false
}

// commitDelay returns the time from the program's last work to its last commit, or 0 if no commit followed.
func (p *pace) commitDelay() time.Duration {
	var worked, committed float64
	for i := range p.working {
		switch l := &p.working[i]; {
		case l.IsWork():
			worked = max(l.Ms, l.AnsweredMs)
		case (l.Commits() || l.API == "EndTxn") && !l.EmptyPoll:
			committed = l.Ms
		case l.HasRecords(): // work on a file sends no request
			worked = max(worked, l.AnsweredMs)
		}
	}
	return time.Duration(max(committed-worked, 0) * float64(time.Millisecond))
}

// writtenAtShutdown returns the outputs that have results in final, but had none while the program was running.
func (p *pace) writtenAtShutdown(final []judge.Yield, topics []string) (names []string) {
	for i := range final {
		name := final[i].Effect
		var late bool
		if slices.Contains(topics, name) {
			late = !slices.ContainsFunc(p.working, func(l story.Line) bool { return l.API == "Produce" && slices.Contains(l.Topics(), name) })
		} else {
			late = slices.ContainsFunc(p.results, func(y judge.Yield) bool { return y.Effect == name && y.IsEmpty() })
		}
		// If the input was committed before, a kill at that commit shows what becomes of the results.
		if late && !p.committed && !final[i].IsEmpty() {
			names = append(names, name)
		}
	}
	return names
}

// settle waits until the program has exited, or is idle and has shown that it is done, in a run after the baseline run.
// Requests to services that name no record may be polls or work, so while they go on, the results must stop changing.
func (t *trial) settle(ctx context.Context) error {
	if len(t.programs) == 0 {
		return nil
	}
	_, err := t.wait(ctx, nil)
	var earlier []judge.Yield
	for first := true; err == nil && len(t.programs) > 0; first = false {
		var done, polls bool
		if done, err = t.committedAll(ctx); err != nil {
			return err
		}
		polls = t.cluster.traffic.usedServiceWithin(t.settings.Quiet)
		if !polls && (done || !t.learned.CommitsLast && t.learned.Pause == 0) {
			return nil
		}
		now, failed := t.count(ctx, kgo.ReadUncommitted())
		if failed != nil {
			return failed
		}
		switch changed := !first && !sameResults(earlier, now); {
		case changed:
			t.cluster.traffic.noteActivity()
		case polls && first:
		case done, t.cluster.traffic.quiet() >= t.silence(now):
			return nil
		}
		earlier, err = now, t.pause(ctx)
	}
	return err
}

// committedAll reports whether all input is committed, and that shows that the program's work is done.
func (t *trial) committedAll(ctx context.Context) (bool, error) {
	if !t.learned.CommitsLast {
		return false, nil
	}
	open, _, err := t.hasOpenInput(ctx)
	return !open, err
}

// hasOpenInput reports whether some input is not committed. If the program commits no offsets, both results are false.
func (t *trial) hasOpenInput(ctx context.Context) (open, known bool, err error) {
	if t.cluster.traffic.committed(t.cluster.ends) {
		return false, true, nil
	}
	if len(t.learned.Groups) > 1 { // for uncommitted, the commit of any group is enough
		return true, true, nil
	}
	keys, known, err := t.uncommitted(ctx) // the brokers also know the commits whose responses were lost
	return len(keys) > 0, known, err
}

// silence returns for how long a program that has not shown that it is done must be quiet. yields are its results.
func (t *trial) silence(yields []judge.Yield) time.Duration {
	pause := max(t.usualPause(), t.timeToCommit())
	missing := false
	for i := range yields {
		missing = missing || yields[i].LacksAny(&t.learned.Yields[i])
	}
	hasTimer := t.learned.Pause > 2*t.settings.Quiet.Seconds() // whose period may be longer than the pause that was seen
	if t.learned.CommitsLast && t.phase != rechecking || !t.learned.CommitsLast && hasTimer && missing {
		return max(pause, t.settings.Patience())
	}
	return pause
}

// usualPause returns for how long the program may be silent amid its work, with a margin. It is 0 in the baseline run,
// and for a program that did not pause in it.
func (t *trial) usualPause() time.Duration {
	if t.learned == nil || t.learned.Pause == 0 {
		return 0
	}
	return time.Duration(t.learned.Pause*float64(time.Second)) + 2*t.settings.Quiet
}
