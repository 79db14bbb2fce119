package verdict

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A gap is something that the verdict does not cover.
type gap struct {
	brief string // a few words for the terminal
	text  string // sentences for the reports
}

// Unchecked returns sentences on what the verdict in r does not cover, such as a database that never failed, an
// unjudged output topic, or values that were not compared.
func Unchecked(r *Result) (all []string) {
	for _, g := range slices.Concat(r.setupGaps(), r.outageGaps(), r.valueGaps()) {
		all = append(all, g.text)
	}
	return all
}

// hazardBriefs has the terminal's words for the hazards whose own text would contradict TriedInBrief, or needs the manual.
// The terminal omits those with "".
var hazardBriefs = map[string]string{
	"poison-record": "", "state-not-restored": "", "stale-overwrite": "", // the input of most tries does not allow their checks
	"database-error": "", // setupGaps has it with the reason

	"commit-before-work":      "a crash before a write",
	"dual-write":              "a crash before a write",
	"crash-before-commit":     "a crash after a write",
	"repeated-side-effect":    "a crash after a write",
	"rebalance-before-commit": "a rebalance during the work",
	"shutdown":                "a shutdown during the work",
	"transaction-markers":     "a shutdown with input from transactions",
	"aborted-input":           "input from aborted transactions",
	"changed-key":             "a restart after which the program gets larger batches",
	"repeated-event":          "the same event twice in the input",
}

// UncheckedInBrief returns a few words for each gap that is specific to this program or this try, the most important first.
// own is what the try or its setup left out. other has the hazards that a try normally checks, and the values that it
// normally compares.
func (r *Result) UncheckedInBrief() (own, other []string) {
	own = briefs(r.setupGaps())
	if !r.HasGuaranteeLeft() {
		return own, nil // No further failure could make the verdict worse.
	}
	if r.Untried > 0 {
		own = slices.Insert(own, 0, r.untriedInBrief())
	}
	for _, h := range r.UncheckedHazards {
		if brief := r.hazardInBrief(h); brief != "" && !slices.Contains(other, brief) {
			other = append(other, brief)
		}
	}
	return own, append(other, briefs(r.valueGaps())...)
}

// hazardInBrief returns the terminal's words for an unchecked hazard, or "" if the terminal omits it.
func (r *Result) hazardInBrief(c Caveat) string {
	at := slices.IndexFunc(hazards, func(h hazard) bool { return h.id == c.ID && h.checkedBy != nil })
	brief, renamed := hazardBriefs[c.ID]
	switch {
	case at < 0, renamed && brief == "":
		return ""
	case !renamed:
		return c.Text
	}
	if some, _ := hazards[at].checkedBy(r); some {
		return brief + triedInPart
	}
	return brief
}

// HasGuaranteeLeft reports whether some output may have a guarantee.
func (r *Result) HasGuaranteeLeft() bool {
	return slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Guarantee != None })
}

// Interrupted reports whether the user ended the try before its last run.
func (r *Result) Interrupted() bool { return r.CutShort && !r.OutOfTime }

// untriedInBrief returns how many failures were not tried. It names the reason unless a note does.
func (r *Result) untriedInBrief() string {
	text := fmt.Sprintf("%d of %s", r.Untried, phrase.Count(r.Planned, "failure"))
	switch {
	case r.Interrupted():
		return text + " (interrupted)"
	case r.OutOfTime:
		return text + " (raise --budget)"
	case r.Settings.Runs > 0 && r.Settings.Runs < r.Planned:
		return text + " (raise --runs)"
	}
	return text
}

func briefs(gaps []gap) (all []string) {
	for _, g := range gaps {
		all = append(all, g.brief)
	}
	return all
}

// setupGaps returns the failures and outputs that were left out because of the flags, the program or the system.
func (r *Result) setupGaps() (all []gap) {
	s, l := &r.Settings, &r.Learned
	if s.IsProducer() && !l.Remembers {
		all = append(all, gap{"a crash (the program starts over)",
			"The program was not killed, because it does not continue where it was when it is started again."})
	}
	all = append(all, r.signalGaps()...)
	if len(s.Uses) == 0 && (len(s.Effects) > 0 || l.Remembers) {
		all = append(all, gap{"database failures (--uses)",
			"The program's database did not fail. If it has one on a TCP port, name the variable with its address: --uses DATABASE_URL."})
	}
	if s.HasOtherEffects() && l.Written == 0 && len(s.Outputs) == 0 {
		all = append(all, gap{"topics (the program wrote to none)", fmt.Sprintf("The program wrote to no topic, although oncelog "+
			"waited %v. If it should, name the topic with --output, which also creates it, or use a longer --quiet.", s.Patience())})
	}
	for _, topic := range l.Topics() {
		if !story.IsState(topic) && !slices.Contains(slices.Concat(s.Inputs, s.Outputs), topic) {
			all = append(all, gap{"the topic " + topic + " (--output)",
				fmt.Sprintf("The program also writes to the topic %s. To judge it, add --output %[1]s.", topic)})
		}
		if slices.Contains(l.Unjudged, topic) {
			all = append(all, gap{"the topic " + topic + " (its records vary)", fmt.Sprintf("The topic %s has no verdict, because its "+
				"records vary even without a failure, or name no certain input record. If it holds results, add --output %[1]s.", topic)})
		}
	}
	for _, name := range s.Uses {
		switch {
		case !slices.ContainsFunc(l.ServiceSteps, func(step plan.ServiceStep) bool { return step.Service == name }):
			all = append(all, gap{"failures of " + name + " (it got no request)",
				name + " did not fail, because the program sent nothing there while it worked on the input."})
		case slices.Contains(l.Encrypted, name):
			all = append(all, gap{"an error from " + name + ", and some steps there (turn TLS off)",
				"TLS hides the steps at " + name + ", so they were only counted, and some may not have failed. " +
					"No write could be made to fail with an error. Turn TLS off for this test, such as with sslmode=disable."})
		}
	}
	if l.MayRelay {
		all = append(all, gap{"rows that commit out of order (a relay that reads by id skips them)",
			"No run made two transactions commit in another order than that of their ids. " +
				"An outbox relay that reads only the rows above the last id that it has sent skips the later one."})
	}
	for i := range r.Effects {
		all = append(all, r.sharedKeyGaps(&r.Effects[i])...)
	}
	return slices.Concat(all, r.timerGaps(), r.backlogGaps(), r.serviceErrorGaps(), r.pauseGaps(), r.callGaps())
}

// sharedKeyGaps returns the losses and duplicates in e that may have hidden each other under one key, unless the runs have
// shown both.
func (r *Result) sharedKeyGaps(e *Effect) []gap {
	at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.Judged() && one.Ambiguous[e.Name] != "" })
	if at < 0 || e.Lost > 0 && e.Doubled > 0 {
		return nil
	}
	name, key := phrase.Shorten(e.Name, judge.MaxName), story.InLine(r.Tried[at].Ambiguous[e.Name])
	return []gap{{"a loss and a duplicate that cancel in " + name + " (give the records distinct keys)",
		fmt.Sprintf("A loss and a duplicate can hide each other in %s, because the results of the key %s cannot be told apart. "+
			"Give the records distinct keys, and let each result name its record.", name, key)}}
}

// cutWaits returns the runs of the verdict in which oncelog did not wait for a commit that could have lost records.
func (r *Result) cutWaits() []Run {
	return slices.DeleteFunc(slices.Clone(r.Tried), func(one Run) bool { return !one.WaitCutShort || one.Beside || one.Failure.Act == plan.Nothing })
}

// timerGaps returns the losses that such runs may have hidden, unless other runs have shown a loss in each output.
func (r *Result) timerGaps() []gap {
	runs := r.cutWaits()
	if len(runs) == 0 || !slices.ContainsFunc(r.Effects, func(e Effect) bool { return e.Lost == 0 }) {
		return nil
	}
	count := phrase.Count(len(runs), "run")
	hint, advice := " (shorten the commit interval)", " "+IntervalAdvice(r.Learned.Client)
	if r.Learned.CommitsLast && !r.Learned.CommitsLate { // It has no interval to speak of.
		hint, advice = "", ""
	}
	return []gap{{"losses in " + count + " in which no commit came in time" + hint,
		fmt.Sprintf("In %s, such as run %d, results were missing, and no commit came while oncelog waited. "+
			"A restart may have repaired a loss that a later commit would have made final.%s", count, runs[0].N, advice)}}
}

// pauseGaps returns the long pauses that were left out, or were shorter than the session timeout.
func (r *Result) pauseGaps() []gap {
	const open = " A lock or a mark that expires in that time may let a record be processed twice."
	session, pause := r.Learned.SessionTimeout(), r.Learned.LongPause()
	tried := r.longPauses()
	switch {
	case tried < r.LongPauses && r.HasGuaranteeLeft():
		brief := fmt.Sprintf("pauses of %.0fs, in which locks and marks expire", pause.Seconds())
		if tried > 0 {
			brief += triedInPart
		}
		return []gap{{brief, fmt.Sprintf("%d of %s for the session timeout did not happen."+open, r.LongPauses-tried,
			phrase.Count(r.LongPauses, "pause"))}}
	case tried > 0 && pause < session:
		return []gap{{fmt.Sprintf("a pause for the whole session timeout of %.0fs", session.Seconds()),
			fmt.Sprintf("No pause lasted longer than %.0fs, but Kafka replaces the program only after %.0fs."+open,
				pause.Seconds(), session.Seconds())}}
	}
	return nil
}

// signalGaps names the failures that count as untried because the system has no signals.
func (r *Result) signalGaps() (all []gap) {
	l := &r.Learned
	if l.NoSignals && l.Stays {
		all = append(all, gap{"a shutdown (Windows)", "The program was never asked to end, because Windows has no SIGTERM. " +
			"It was killed at the end of each run, so its shutdown code did not run."})
	}
	if l.NoSignals && plan.StaysInGroup(nil, l, &r.Settings) {
		all = append(all, gap{"a pause (Windows)", "The program was not paused until a second instance had taken over, " +
			"because oncelog cannot pause a process on Windows. To try this failure too, run oncelog on Linux or macOS."})
	}
	return all
}

// outageGaps returns the limit of the long outages, if the program still retried when one ended. The terminal has it in
// TriedInBrief.
func (r *Result) outageGaps() (all []gap) {
	const open = " A program that retries for longer may still give a record up."
	limit := r.Settings.Outage()
	for _, one := range r.Tried {
		switch {
		case !one.Outlasted || one.HasLoss():
		case one.Outage < limit.Seconds():
			const early = "The outage of run %d ended after %.0fs, because the program sent too many requests."
			return []gap{{text: fmt.Sprintf(early+open, one.N, one.Outage)}}
		default:
			all = []gap{{text: fmt.Sprintf("No outage lasted longer than %v."+open, limit)}}
		}
	}
	return all
}

// valueGaps returns the outputs whose values were not all compared.
func (r *Result) valueGaps() (all []gap) {
	for _, y := range r.Learned.JudgedYields() {
		brief := "some values in " + phrase.Shorten(y.Effect, judge.MaxName)
		if y.Inferred {
			brief = "the values in " + y.Effect + " (--output)"
		}
		if text := uncompared(&r.Settings, &y, &r.Learned); text != "" {
			all = append(all, gap{brief, text})
		}
	}
	return all
}
