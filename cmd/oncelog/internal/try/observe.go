package try

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// evidence returns what the run has observed so far, without its results.
func (t *trial) evidence() *judge.Observation {
	s := t.settings
	e := &judge.Observation{
		Topics:   s.Copies(),
		Outputs:  s.Outputs,
		Inferred: s.Inferred,
		Services: s.Calls,
		Sources:  map[string]string{},
		Ignore:   s.Ignored,
		Producer: len(s.Inputs) == 0,
		Posted:   s.Post != "",
		Sent:     t.sent,
		Input:    t.input,
		Plain:    t.plain,
		Written:  t.cluster.input,
		Story:    t.cluster.traffic.story(),
		FromEnd:  t.cluster.traffic.any((*story.Line).AsksForEnd),
		Aborted:  t.aborted,
		Control:  t.control,
		GaveUp:   t.phase == gaveUp,
		Stop:     t.recovery.stopped,

		OmittedWrites:     t.cluster.traffic.omittedWrites(),
		DeadLetterTopic:   s.DeadLetterTopic,
		KilledInOutage:    t.failure.killedInOutage,
		KilledAfterCommit: t.failure.killedAfterCommit,
		KilledAtOvertake:  t.failure.killedAtOvertake,
		AfterQuiet:        t.failure.afterQuiet,
		MarkersMs:         t.failure.markersMs,
		UnblockedMs:       t.failure.unblockedMs,
	}
	for i, source := range s.Effects {
		e.Sources[s.EffectName(i)] = source
	}
	if l := t.learned; l != nil {
		e.Client, e.UsualWrites = l.Client.Name, l.Writes
		e.Usual, e.Aggregates = l.Yields, l.Aggregates
		e.UsualTopics, e.UsualLetters = l.Topics(), l.DeadLetters
		e.UsualCommits, e.Remembers, e.Relayed = l.Commits(), l.Remembers, l.Relayed
		e.CommitsEarly, e.CommitsNever = l.CommitsFirst, l.NeverCommits
	}
	return e
}

// observe returns what the run has observed, with yields as its results. If they deviate, it adds what may excuse that:
// the copies of missing records in other topics, and the fields that vary even without a failure.
func (t *trial) observe(ctx context.Context, yields []judge.Yield) (e *judge.Observation, err error) {
	e = t.evidence()
	e.Yields = yields
	if t.control {
		e.Aggregates = e.FindAggregates(t.learned.AtShutdown)
		return e, nil
	}
	wrong := e.Assess()
	if slices.ContainsFunc(wrong, func(w judge.Wrong) bool { return len(w.Values)+len(w.Reordered) > 0 || w.Inferred }) {
		if err := t.awaitControl(ctx); err != nil { // waits only now, because it may take a while
			return nil, err
		}
		e.Unstable, e.Unordered, e.Unjudged = t.learned.Unstable, t.learned.Unordered, t.learned.Unjudged
	}
	if !slices.ContainsFunc(wrong, func(w judge.Wrong) bool { return len(w.Lost) > 0 }) {
		return e, nil
	}
	if e.Copies, err = t.readCopies(ctx); err != nil {
		return nil, err
	}
	e.Letters, err = t.cluster.deadLetters(ctx)
	return e, err
}

// readCopies returns the committed records of each topic that the program has written to.
func (t *trial) readCopies(ctx context.Context) (map[string][]*kgo.Record, error) {
	copies := map[string][]*kgo.Record{}
	for _, topic := range story.Written(t.cluster.traffic.story(), t.settings.Inputs) {
		err := t.cluster.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) {
			r.Value = t.settings.Secrets.HideBytes(r.Value)
			copies[topic] = append(copies[topic], r)
		})
		if err != nil {
			return nil, err
		}
	}
	return copies, nil
}

// awaitControl blocks until the control run (run 1, without a failure) has determined which values are unstable, or ctx ends.
func (t *trial) awaitControl(ctx context.Context) error {
	if t.controlDone == nil {
		return nil
	}
	select {
	case <-t.controlDone:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// judgeRun sets the outcome and the causes in r from yields, the outputs of a finished run. If the run broke a
// guarantee, it saves a snapshot of the brokers.
func (t *trial) judgeRun(ctx context.Context, r *verdict.Run, yields []judge.Yield) error {
	e, err := t.observe(ctx, yields)
	if err != nil {
		return err
	}
	if t.control {
		r.NeverCommits, r.Written = e.NeverCommits(), story.Written(e.Story, t.settings.Inputs)
		r.Unstable, r.Unordered = e.FindUnstable()
		r.Varying = e.VaryingInferred()
		if t.learned.MayAggregate { // so the other runs still wait in awaitTurn
			t.learned.Aggregates = e.Aggregates
		}
	}
	t.observed, r.Outcome = e, verdict.Kept
	r.Apply(e)
	r.RequireSituation(e)
	t.withholdLoss(r, e.Story)
	report.AddSteps(r, e.Story)
	return errors.Join(t.saveSnapshot(ctx, r, yields), verdict.SaveObservation(t.dir, e))
}

// salvage kills the program of a run that failed to end, and stores the duplicates found so far in r. A run that cannot
// be judged must not hide them. After an error, the run is reported with its first one, and counts as not judged.
func (t *trial) salvage(ctx context.Context, r *verdict.Run) {
	ctx, cancel := context.WithTimeout(ctx, closeTime)
	defer cancel()
	for _, p := range t.programs {
		p.process.Kill()
	}
	yields, err := t.yields(ctx)
	if err != nil {
		return
	}
	if e, err := t.observe(ctx, yields); err == nil {
		e.Unended, e.Stop = true, nil
		r.Apply(e)
	}
}
