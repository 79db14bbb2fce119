package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// MissingEvidence explains why the runs of a try can neither show nor rule out some harm to an output.
type MissingEvidence struct {
	ID     string       `json:"id"`     // stable, unlike the texts
	Harms  []judge.Harm `json:"harms"`  // that it leaves open
	What   string       `json:"what"`   // the reason, in sentences
	Advice string       `json:"advice"` // what to do
}

// The ids of missing evidence.
const (
	shortened        = "shortened"          // the try ended before a failure that would show it
	writesAtShutdown = "writes-at-shutdown" // the program kept its results in memory until its end
	workNotHit       = "work-not-hit"       // no failure came at the right moment
	oldResults       = "old-results"        // a result of an earlier run would hide a loss
	hiddenLoss       = "hidden-loss"        // a record was committed without its write, and no row shows it
	stillClaimed     = "still-claimed"      // unsent rows of an outbox may only be waiting for a lease
)

// String returns what is missing, and what to change, in sentences.
func (m MissingEvidence) String() string { return m.What + " " + m.Advice }

// IsNeededFor reports whether the expected guarantee rules out one of the harms.
func (m MissingEvidence) IsNeededFor(expected Guarantee) bool {
	return slices.ContainsFunc(m.Harms, expected.forbids)
}

// forbids reports whether g rules out the harm, which is Lost or Doubled. Without --expect, g is "", which allows only duplicates.
func (g Guarantee) forbids(harm judge.Harm) bool {
	if harm == judge.Lost {
		return g == "" || g == AtLeastOnce || g == EffectivelyOnce
	}
	return g == AtMostOnce || g == EffectivelyOnce
}

// RequireEvidence withdraws the guarantee of each output that the runs do not support, and stores the reasons. If the
// only reason is that the try was shortened, the guarantee stands "so far".
func (r *Result) RequireEvidence() {
	for i := range r.Effects {
		e := &r.Effects[i]
		if e.Stops+e.Aborted > 0 {
			continue // No --expect accepts this verdict.
		}
		e.MayBeClaimed = r.mayBeClaimed(e)
		e.MissingEvidence = slices.Concat(r.missingComparison(e), r.missingFailures(e))
		for _, m := range e.MissingEvidence {
			if m.ID != shortened {
				e.Guarantee = ""
			}
		}
	}
}

// missingComparison returns the reason, if any, why the results in e do not show what became of the records.
func (r *Result) missingComparison(e *Effect) []MissingEvidence {
	source := r.Settings.EffectSource(e.Name)
	carriesOver := source != "" && config.IsOutside(source) && r.Settings.KeepsState()
	hidden := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Judged() && !one.Unfinished && one.Hidden[e.Name] != "" })
	switch {
	case carriesOver && e.Lost == 0:
		return []MissingEvidence{{oldResults, []judge.Harm{judge.Lost},
			"A lost record does not show if its result is still there from the run before.", "Use " + ResetAdvice(source) + "."}}
	case hidden >= 0 && e.Lost == 0:
		run := &r.Tried[hidden]
		what := fmt.Sprintf("In run %d, the program committed a record of %s without its write. The rows cannot show that loss, "+
			"because the record changes nothing, or a later one overwrites it.", run.N, story.InLine(run.Hidden[e.Name]))
		return []MissingEvidence{{hiddenLoss, []judge.Harm{judge.Lost}, what, "Give each key one input record, which changes its row."}}
	case e.MayBeClaimed && slices.ContainsFunc(r.Tried, func(one Run) bool { return one.UnsentBatch && one.HasLoss() }):
		// A record that is sent when its lease ends may be a duplicate.
		return []MissingEvidence{{stillClaimed, []judge.Harm{judge.Lost, judge.Doubled},
			"The program takes several records before it sends them, so the missing ones may only be waiting for a lease.",
			"Shorten the lease for the try, and use a --quiet that is longer. If the program has no lease, they are lost."}}
	}
	return nil
}

// mayBeClaimed reports whether e is the topic of an outbox relay, and a lease that outlasts a run would explain all its losses.
func (r *Result) mayBeClaimed(e *Effect) bool {
	isRelayed := r.Learned.Remembers && slices.Contains(r.Settings.Outputs, e.Name)
	explained := slices.ContainsFunc(r.Tried, func(one Run) bool { return slices.ContainsFunc(one.Causes, judge.Cause.ProvesLoss) })
	return e.Lost > 0 && isRelayed && !explained
}

// missingFailures returns the reason, if any, why no failure could have done a harm that e has not suffered.
func (r *Result) missingFailures(e *Effect) []MissingEvidence {
	seen := r.situationsOf(e.Name)
	atShutdown := slices.Contains(r.Learned.AtShutdown, e.Name)
	if atShutdown {
		seen = 0 // Whatever a run has hit by chance, none was aimed at these writes.
	}
	var m MissingEvidence
	var moments []string
	for _, risk := range r.risks() {
		if e.runsWith(risk.harm) == 0 && !seen.Has(risk.needs) {
			m.Harms, moments = append(m.Harms, risk.harm), append(moments, risk.missing)
		}
	}
	m.What = strings.Join(moments, " ")
	switch {
	case len(m.Harms) == 0:
		return nil
	case atShutdown:
		m.ID, m.What = writesAtShutdown, "The program wrote its results only when it shut down, so no failure hit that work."
		m.Advice = IntervalAdvice(r.Learned.Client)
	case r.Interrupted():
		m.ID, m.Advice = shortened, "Let the try run to its end."
	case r.isShortened():
		m.ID, m.Advice = shortened, "Allow more runs with --runs or --budget."
	default:
		m.ID, m.Advice = workNotHit, "Try more failures with a larger --runs. If the program writes or commits by a timer, shorten its interval."
	}
	return []MissingEvidence{m}
}

// IntervalAdvice returns how to make a program with this client write its results before it shuts down.
func IntervalAdvice(c judge.Client) string {
	if c.Name == "Kafka Streams" {
		return "Shorten its commit interval for the try: commit.interval.ms=1000."
	}
	return "Shorten its commit, checkpoint or flush interval to about a second for the try."
}

// A risk is a situation in which a faulty program does one harm.
type risk struct {
	harm    judge.Harm
	needs   judge.Situations
	missing string // the sentence for a try without it
}

// risks returns the situations that each output must have been in before a loss and a duplicate are ruled out.
//
// For a duplicate, a crash must come between a record's write and its commit. For a loss, it must
// come before the write is done, or directly after a commit. A producer that cannot be restarted
// needs a lost response and a failed write instead.
func (r *Result) risks() []risk {
	if !plan.Restartable(nil, &r.Learned, &r.Settings) {
		return []risk{
			{judge.Lost, judge.FailedWrite, "No write failed, so no record could be lost."},
			{judge.Doubled, judge.UncertainWrite, "No response to a write was lost, so no record could be duplicated."},
		}
	}
	return []risk{
		{judge.Lost, judge.CrashBeforeWrite, "No crash interrupted a record's write, so losses were not checked."},
		{judge.Doubled, judge.CrashAfterWrite, "No crash came between a record's write and its commit, so duplicates were not checked."},
	}
}

// runsWith returns the number of runs with the harm, which is Lost or Doubled.
func (e *Effect) runsWith(harm judge.Harm) int {
	if harm == judge.Lost {
		return e.Lost
	}
	return e.Doubled
}

// isShortened reports whether the try ended before it had started each planned failure.
func (r *Result) isShortened() bool {
	started := 0
	for i := range r.Tried {
		if one := &r.Tried[i]; one.Failure.Act != plan.Nothing && !one.Beside {
			started++
		}
	}
	return r.Untried > 0 && (r.CutShort || started < r.Planned)
}

// wasCompared reports whether the run was judged to its end, so that any harm would have shown.
func (r *Run) wasCompared() bool { return (r.Outcome == Kept || r.Outcome == Broken) && !r.Unfinished }

// isEvidence reports whether the run had a failure, and its results were compared.
func (r *Run) isEvidence() bool { return r.wasCompared() && r.Failure.Act != plan.Nothing }

// situationsOf returns the situations that the runs of the verdict have put the output in, also in place of the planned ones.
// A crash or a failed write counts even in a run that has missed its planned situation.
func (r *Result) situationsOf(effect string) (all judge.Situations) {
	for i := range r.Tried {
		if one := &r.Tried[i]; (one.isEvidence() || one.LacksSituation()) && !one.Beside {
			all |= one.Situations[effect]
		}
	}
	return all
}

// shows reports whether the run is evidence that some output was in all of the situations.
func (r *Run) shows(needs judge.Situations) bool {
	for _, seen := range r.Situations {
		if seen.Has(needs) {
			return r.isEvidence()
		}
	}
	return false
}

// noteSituations stores the situations of e in r. Requests that an outage refuses leave no trace, so its length is the planned one.
func (r *Run) noteSituations(e *judge.Observation) {
	r.Situations, r.UnsentBatch = e.Situations(), e.Remembers && e.MissesUnsentBatch()
	r.Hidden = e.HiddenLosses()
	awaitsOvertaking := r.Failure.Act == plan.KillOvertaken || r.Failure.Act == plan.RejectOvertaken
	r.HitLastRecords = awaitsOvertaking && e.HitLastRecords()
	for effect, seen := range r.Situations {
		if !awaitsOvertaking { // No kill would have followed the commit.
			r.Situations[effect] &^= judge.PassableWrite
		}
		if seen.Has(judge.FailedWrite) && r.Failure.Kind().Long {
			r.Situations[effect] |= judge.LongOutage
		}
	}
}

// failsWithoutGuarantee returns why an output that lacks evidence does not show the expected guarantee, or "" if it does.
func (e *Effect) failsWithoutGuarantee(expected Guarantee) string {
	switch {
	case e.Lost > 0 && !e.CannotTell(judge.Lost) && expected.forbids(judge.Lost):
		return fmt.Sprintf("%s loses records in run %d, but --expect is %s", e.Name, e.LostRun, expected)
	case e.Doubled > 0 && expected.forbids(judge.Doubled):
		return fmt.Sprintf("%s has duplicates in run %d, but --expect is %s", e.Name, e.DoubledRun, expected)
	}
	for _, m := range e.MissingEvidence {
		if m.IsNeededFor(expected) {
			return fmt.Sprintf("cannot tell whether %s is %s. %s", e.Name, expected, m.Advice)
		}
	}
	return ""
}

// CannotTell reports whether evidence on the harm is missing.
func (e *Effect) CannotTell(harm judge.Harm) bool {
	return slices.ContainsFunc(e.MissingEvidence, func(m MissingEvidence) bool { return slices.Contains(m.Harms, harm) })
}
