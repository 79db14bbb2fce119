package conformance

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
)

// SchemaVersion is the version of the JSON a report is written as.
const SchemaVersion = 1

// A Verdict is the outcome of a case.
type Verdict string

const (
	// Pass means that all checks succeeded.
	Pass Verdict = "PASS"
	// Fail means that a check differs and the case's level does not allow it, that a check newly differs
	// since Config.Baseline, or that the target died.
	Fail Verdict = "FAIL"
	// Skip means that the target does not offer what the case needs, or that the run did not reach the case; see Result.NotRun.
	Skip Verdict = "SKIP"
	// Note means that a check differs and the case's level allows it.
	Note Verdict = "NOTE"
	// ExpectedFail means that a case listed in Config.Expect failed, or that a case failed as in Config.Baseline.
	ExpectedFail Verdict = "XFAIL"
	// UnexpectedPass means that a case listed in Config.Expect passed.
	UnexpectedPass Verdict = "XPASS"
	// Planned means that the case would be run.
	Planned Verdict = "PLAN"
)

// IsKnown reports whether v is one of the verdicts above.
func (v Verdict) IsKnown() bool {
	return slices.Contains([]Verdict{Pass, Fail, Skip, Note, ExpectedFail, UnexpectedPass, Planned}, v)
}

// bad reports whether the verdict fails the conformance run, that is, whether it is Fail or UnexpectedPass.
func (v Verdict) bad() bool { return v == Fail || v == UnexpectedPass }

// severity returns the rank of the verdict; higher is worse. The worst verdict among the repetitions of a case is kept.
func (v Verdict) severity() int {
	return slices.Index([]Verdict{"", Planned, Skip, Pass, Note, ExpectedFail, UnexpectedPass, Fail}, v)
}

// A Result is the verdict on one case and the checks that it is based on.
type Result struct {
	ID          string  `json:"id"`
	Title       string  `json:"title"`
	Requirement string  `json:"requirement"`
	Level       Level   `json:"level"`
	Verdict     Verdict `json:"verdict"`
	// with SKIP: the run ended before the case did, so the result says nothing about the target
	NotRun      bool    `json:"not_run,omitempty"`
	Reason      string  `json:"reason,omitempty"` // explains the verdict
	Seconds     float64 `json:"seconds"`          // of the run that is shown
	Runs        int     `json:"runs"`
	Differed    int     `json:"differed,omitempty"` // how many of the runs had a failed check
	Trace       string  `json:"trace,omitempty"`    // directory with all requests and responses
	Destructive bool    `json:"destructive,omitempty"`
	// CheckedBefore reports whether a skipped case was checked in Config.Baseline.
	CheckedBefore bool `json:"checked_before,omitempty"`
	// Oracle names the recordings of Apache Kafka that confirm the rule. If it is empty, the rule is only argued.
	Oracle []string `json:"oracle,omitempty"`
	Checks []Check  `json:"checks,omitempty"`
	// Steps tells a failed sequence in sentences, shortened if possible, and ends with what was expected and what came.
	Steps []string `json:"steps,omitempty"`
	// NeedsRestart reports whether Steps has a restart.
	NeedsRestart bool `json:"needs_restart,omitempty"`

	generation int            // of the target when the case started
	looks      []RecordedLook // the normalized checks, for a recording
	exchanges  []string       // the normalized requests and responses, for a recording
}

// add merges another run of the same case into r: it updates the counts of runs and keeps the result with the worst verdict.
func (r *Result) add(next Result) {
	runs, differed := r.Runs, r.Differed
	if next.isWorseThan(*r) || next.targetDied() {
		*r = next
	}
	r.Runs, r.Differed = runs, differed
	if !next.NotRun {
		r.Runs++
	}
	if next.Verdict != Pass && next.Verdict != Skip && next.Verdict != UnexpectedPass {
		r.Differed++
	}
}

// isWorseThan compares two runs of a case. A case of a disruption passes only if each of its runs observed one.
func (r Result) isWorseThan(other Result) bool {
	disrupted := slices.ContainsFunc(everyDisruption, Case{ID: r.ID}.matches) || Case{ID: r.ID}.matches(sequenceArea)
	switch {
	case disrupted && r.Verdict == Skip && other.Verdict == Pass:
		return true
	case disrupted && r.Verdict == Pass && other.Verdict == Skip:
		return false
	}
	return r.Verdict.severity() > other.Verdict.severity()
}

// Label returns the verdict for display: "NOT RUN" for a case that was not run, so that readers do not mistake it for SKIP.
func (r Result) Label() string {
	if r.NotRun {
		return "NOT RUN"
	}
	return string(r.Verdict)
}

// flaky reports whether some runs of the case had a failed check and others did not.
func (r Result) flaky() bool { return r.Differed > 0 && r.Differed < r.Runs }

// A Report holds the results of one run against one target.
type Report struct {
	Schema  int       `json:"schema"`
	Suite   string    `json:"suite"`
	Program string    `json:"program,omitempty"` // see Config.Program
	Run     string    `json:"run"`
	Seed    uint64    `json:"seed,omitempty"` // of the order of the cases
	Started time.Time `json:"started"`
	Seconds float64   `json:"seconds"`
	Target  Target    `json:"target"`
	Results []Result  `json:"results"`
}

// Count returns the number of results with the verdict v.
func (r Report) Count(v Verdict) int {
	return len(r.ids(func(one Result) bool { return one.Verdict == v }))
}

// NotRun returns the number of cases that the run did not reach or did not finish. Count includes them under Skip.
func (r Report) NotRun() int {
	return len(r.ids(func(one Result) bool { return one.NotRun }))
}

// OK reports whether no case failed, no case that was expected to fail passed, and the run has no Gap.
func (r Report) OK() bool { return r.Count(Fail) == 0 && r.Count(UnexpectedPass) == 0 && r.Gap() == "" }

// Gap returns why the run is incomplete, or "". It is if it ended early, if the broker returned from a crash without any
// data, if it checked no case, if it skipped one that Config.Baseline has checked, or if a new seed has left a doubt.
// Other skipped cases are no gap.
func (r Report) Gap() string {
	const shown = 10
	dropped, doubts := r.ids(func(one Result) bool { return one.CheckedBefore }), r.ids(Result.isDoubt)
	switch {
	case r.NotRun() > 0:
		return fmt.Sprintf("the run ended before all cases had a result (%d not run)", r.NotRun())
	case slices.ContainsFunc(r.Results, Result.skippedForNoData):
		return "the broker returned from the crash without any data; keep its data on a volume, or leave out --restart if it stores none"
	case len(dropped) > 0:
		return fmt.Sprintf("this run skipped cases that the earlier report has checked: %s; if that is intended, replace the report",
			phrase.FirstOf(dropped, shown))
	case len(doubts) > 0:
		return fmt.Sprintf("new seeds differ from the model: %s; run them on Apache Kafka, and if it passes, the broker has a bug",
			phrase.FirstOf(doubts, shown))
	case !slices.ContainsFunc(r.Results, Result.Checked):
		return "nothing was checked; select a case that is not skipped"
	}
	return ""
}

// isDoubt reports whether r is a sequence that differs from the model, and that Kafka has not run.
func (r Result) isDoubt() bool {
	_, isNew := newSeed(r.ID)
	return isNew && r.Verdict == Note
}

// ids returns the ids of the results for which with returns true.
func (r Report) ids(with func(Result) bool) (ids []string) {
	for _, one := range r.Results {
		if with(one) {
			ids = append(ids, one.ID)
		}
	}
	return ids
}

// Summary returns the last line of a run's output: the counts of each verdict, any flaky cases, and the duration.
func (r Report) Summary() string {
	line := fmt.Sprintf("%d passed · %d failed", r.Count(Pass), r.Count(Fail)) + counted(r.Count(ExpectedFail), "expected failures")
	line += fmt.Sprintf(" · %d skipped (unsupported)", r.Count(Skip)-r.NotRun())
	line += counted(r.Count(UnexpectedPass), "unexpected passes") + counted(r.NotRun(), "not run") + counted(r.Count(Note), "noted")
	if n := r.Count(Planned); n > 0 {
		line = fmt.Sprintf("%d would run · %d skipped (unsupported)", n, r.Count(Skip))
	}
	if flaky := r.ids(Result.flaky); len(flaky) > 0 {
		line += " · flaky: " + strings.Join(flaky, " ")
	}
	line += fmt.Sprintf(" · %.1f s", r.Seconds)
	if r.Count(Skip) == len(r.Results) {
		line += " · nothing was checked"
	}
	return line
}

// counted returns a count as a part of the summary, or "" if it is zero.
func counted(n int, what string) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" · %d %s", n, what)
}

// LeftOut returns a line for each disruption whose cases were all skipped, and one if a run of the whole suite has no
// case of a crash.
func (r Report) LeftOut() (lines string) {
	if r.Target.Speaks == "" { // a schema registry
		return ""
	}
	for _, d := range []disruption{compactionDisruption, leaderDisruption, crashDisruption} {
		results := slices.DeleteFunc(slices.Clone(r.Results), func(one Result) bool { return !Case{ID: one.ID}.matches(d.area) })
		ran := slices.ContainsFunc(results, func(one Result) bool { return one.Verdict != Skip })
		switch {
		case len(results) > 0 && !ran:
			lines += fmt.Sprintf("left out: %s; %s\n", d.name, results[0].Reason)
		case len(results) == 0 && d.area == crashArea && r.hasEveryOtherArea():
			lines += "left out: a crash; to try one, select the area crash and pass --restart COMMAND\n"
		}
	}
	return lines
}

// hasEveryOtherArea reports whether the results are from all areas but that of a crash. A report does not store the filter
// of its run, and a stored one can lack some cases, so the areas stand for the whole suite.
func (r Report) hasEveryOtherArea() bool {
	areas := map[string]bool{crashArea: true}
	for _, one := range r.Results {
		areas[areaOf(one.ID)] = true
	}
	return !slices.ContainsFunc(Cases(), func(c Case) bool { return !areas[areaOf(c.ID)] })
}

// areaOf returns the first part of a case's id.
func areaOf(id string) string {
	area, _, _ := strings.Cut(id, "/")
	return area
}

// WriteJSON writes the whole report as one JSON document.
func (r Report) WriteJSON(w io.Writer) error {
	return writeJSON(w, r)
}

// writeJSON writes value to w as indented JSON.
func writeJSON(w io.Writer, value any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// Rerun returns the command line that runs only this case against brokers.
func (r Result) Rerun(brokers []string) string {
	flag := "-b"
	if isRegistryCase(r.ID) {
		flag = "--registry-url"
	}
	command := "oncelog conformance run " + shell.Quote(flag, strings.Join(brokers, ","), r.ID)
	if r.Destructive {
		command += " --destructive"
	}
	if r.NeedsRestart || (Case{ID: r.ID}).needsCrash() {
		command += " --restart COMMAND"
	}
	return command
}

// isRegistryCase reports whether the id is that of a case of package schemas.
func isRegistryCase(id string) bool { return areaOf(id) == "registry" }
