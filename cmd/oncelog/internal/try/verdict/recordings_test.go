package verdict

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// A twin is a program of tools/try/family/hazards.go with no mistake, apart from those that its guarantee admits.
type twin struct {
	name      string
	guarantee Guarantee
	causes    string // that are true of it, separated by spaces
}

var (
	neverLoses      = twin{"twin-never-loses", AtLeastOnce, "output-and-offset-apart revoked-partition"}
	neverDuplicates = twin{"twin-never-duplicates", AtMostOnce, "commit-before-work"}
	session         = twin{"twin-session", EffectivelyOnce, ""}
	transactor      = twin{"twin-transactor", EffectivelyOnce, ""}
	idempotentCall  = twin{"twin-idempotent-call", EffectivelyOnce, ""}
	uniqueRow       = twin{"twin-unique-row", EffectivelyOnce, ""}
	versionedUpsert = twin{"twin-versioned-upsert", EffectivelyOnce, ""}
)

// The ways in which oncelog try reports a hazard.
const (
	asLoss       = "finds the loss"
	asDuplicate  = "finds the duplicate"
	asOldValue   = "finds the old value"
	asAborted    = "finds the aborted records"
	asCondition  = "states the condition"
	asNotChecked = "names it as not checked"
)

// A faulty program has one hazard more than its twin.
type faulty struct {
	hazard string // its id
	name   string
	twin   twin
	report string
	id     string // of the cause, the condition or the unchecked hazard
	also   string // other causes that are true of it, separated by spaces
}

var faultyPrograms = []faulty{
	{"unchecked-send", "acks-0", neverLoses, asLoss, "acks", "no-idempotence"},
	{"unchecked-send", "unchecked-send", neverLoses, asLoss, "gives-up", "committed-in-outage"},
	{"leader-failure", "acks-1", neverLoses, asCondition, "acks-1", "no-idempotence"},
	{"retry-without-idempotence", "no-idempotence", neverDuplicates, asDuplicate, "no-idempotence", ""},
	{"application-resend", "new-producer", neverDuplicates, asDuplicate, "sent-as-new", ""},
	{"reused-sequence", "reuses-sequence", neverLoses, asLoss, "reused-sequence", ""},
	{"unclean-election", session.name, session, asNotChecked, "unclean-election", ""}, // a setting of the brokers
	{"commit-timeout", "repeats-transaction", transactor, asDuplicate, "transaction-repeated", ""},
	{"late-end-txn", "tv1", session, asCondition, "tv1", ""},
	{"abort-without-seek", "no-seek", transactor, asLoss, "abort-without-seek", ""},
	{"offset-one-behind", "last-offset", transactor, asDuplicate, "offset-one-behind", ""},
	{"offset-outside-transaction", "offsets-outside", transactor, asDuplicate, "offset-outside-transaction", ""},
	{"shared-transactional-id", "shared-id", transactor, asNotChecked, "shared-transactional-id", ""},
	{"transaction-timeout", "slow-work", transactor, asNotChecked, "transaction-timeout", ""},
	{"open-transaction", "long-timeout", transactor, asNotChecked, "open-transaction", ""},
	{"aborted-input", "read-uncommitted", idempotentCall, asAborted, "reads-uncommitted", ""},
	{"transaction-markers", "delivers-aborted", idempotentCall, asAborted, "client-delivers-aborted", ""},
	{"commit-before-work", "commit-first", idempotentCall, asLoss, "commit-before-work", ""},
	{"commit-before-work", "commit-by-timer", idempotentCall, asLoss, "commit-before-work", "committed-in-outage committed-at-shutdown"},
	{"crash-before-commit", "no-transaction", session, asDuplicate, "output-and-offset-apart", "revoked-partition"},
	{"shutdown", "shutdown-in-batch", uniqueRow, asLoss, "committed-at-shutdown", ""},
	{"shutdown", "shutdown-in-outage", idempotentCall, asLoss, "committed-at-shutdown", ""},
	{"gives-up", "gives-up", idempotentCall, asLoss, "ignores-service-error", ""},
	{"dead-letter-failure", "ignores-dead-letter", neverLoses, asLoss, "dead-letter-failed", ""},
	{"repeated-side-effect", "no-idempotency-key", idempotentCall, asDuplicate, "no-idempotency-key", ""},
	{"repeated-side-effect", "no-unique-key", uniqueRow, asDuplicate, "retry-not-idempotent", "effect-and-offset-apart"},
	{"changed-key", "key-of-process", idempotentCall, asDuplicate, "key-changed-after-restart", ""},
	{"changed-key", "key-of-batch", idempotentCall, asDuplicate, "batch-key-changed", ""},
	{"stale-overwrite", "plain-upsert", versionedUpsert, asOldValue, "stale-overwrite", ""},
	{"offsets-without-generation", "no-generation", transactor, asDuplicate, "offsets-without-generation", ""},
	// franz-go aborts if all sends fail.
	{"commit-after-failed-send", "ignores-send", transactor, asLoss, "commit-after-failed-send", "abort-without-seek"},
	{"expired-transactional-id", "keeps-producer", transactor, asNotChecked, "expired-transactional-id", ""},
	{"offsets-in-later-transaction", "offsets-later", transactor, asDuplicate, "offsets-in-later-transaction", ""},
	{"epoch-bump", "bumps-epoch", neverDuplicates, asDuplicate, "sent-as-new", ""},
}

// rejudge returns the verdict on a try that make hazards has recorded. It judges the stored observations again; the other
// runs keep their recorded harm, but no causes.
func rejudge(t *testing.T, name string) *Result {
	t.Helper()
	file, err := os.Open(filepath.Join("testdata", "hazards", name+".json.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	var recording struct {
		Result       *Result
		Observations map[int]*judge.Observation
	}
	if err := json.NewDecoder(text).Decode(&recording); err != nil || len(recording.Observations) == 0 {
		t.Fatalf("%s has no observations: %v", name, err)
	}
	r := recording.Result
	for i := range r.Tried {
		run := &r.Tried[i]
		run.Causes = nil
		if e := recording.Observations[run.N]; e != nil {
			run.Outcome = Kept
			run.Apply(e)
			run.RequireSituation(e)
		}
	}
	if err := r.RejectBaseline(r.Tried[0].BaselineCauses); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	r.SetTransactions(plan.Planned(&r.Learned, &r.Settings))
	r.ExplainRestarts()
	if r.Effects, r.Runs = Tally(r.Learned.Yields, r.Tried); len(r.Effects) != 1 {
		t.Fatalf("%s has %d verdicts", name, len(r.Effects))
	}
	r.RequireEvidence()
	r.Qualify()
	return r
}

// check returns an error unless r is a whole try with the guarantee of w, and with no other finding.
func (w twin) check(r *Result) error {
	withAborts := Kept
	if w == versionedUpsert { // All its keys repeat, so a try writes no aborted record, and must say so.
		withAborts = Untried
	}
	switch e := r.Effects[0]; {
	case e.Guarantee != w.guarantee || e.Stops+e.Differs+len(e.Conditions) > 0:
		return fmt.Errorf("the verdict is %+v, want %s", e, w.guarantee)
	case len(r.UntriedKinds) > 0:
		return fmt.Errorf("never tried: %v", r.UntriedKinds)
	case r.runsWithoutSituation() > 0:
		return fmt.Errorf("%d runs lack their situation: %q", r.runsWithoutSituation(), r.outcomeNote(Missed))
	case r.Transactions.Outcome != withAborts:
		return fmt.Errorf("with input from transactions: %s", r.Transactions.What)
	}
	return onlyCauses(r, w.causes)
}

// check returns an error unless r reports the hazard of f, and neither another harm nor a false cause.
func (f faulty) check(r *Result) error {
	e := r.Effects[0]
	isCaveat := func(c Caveat) bool { return c.ID == f.id }
	explains := func(run int) bool {
		return run > 0 && slices.ContainsFunc(r.Tried[run-1].Causes, func(c judge.Cause) bool { return c.Name == f.id })
	}
	reported := map[string]bool{
		asLoss:       explains(e.LostRun),
		asDuplicate:  explains(e.DoubledRun),
		asOldValue:   explains(e.DiffersRun) || explains(e.LostRun),
		asAborted:    explains(r.Transactions.Run) && len(r.Transactions.Aborted) > 0,
		asCondition:  slices.ContainsFunc(e.Conditions, isCaveat),
		asNotChecked: slices.ContainsFunc(r.UncheckedHazards, isCaveat),
	}
	loses := f.report == asLoss || f.report == asOldValue || f.twin.guarantee == AtMostOnce
	duplicates := f.report == asDuplicate || f.twin.guarantee == AtLeastOnce
	switch {
	case !reported[f.report]:
		return fmt.Errorf("want a try that %s (%s), got %+v", f.report, f.id, e)
	case e.Lost > 0 && !loses, e.Doubled > 0 && !duplicates, e.Differs > 0 && f.report != asOldValue, e.Stops > 0:
		return fmt.Errorf("false alarm: %+v", e)
	}
	return onlyCauses(r, f.id+" "+f.also+" "+f.twin.causes)
}

// onlyCauses returns an error for each cause in any run that is not among the names.
func onlyCauses(r *Result, names string) (err error) {
	for _, run := range r.Tried {
		for _, c := range run.Causes {
			if !slices.Contains(strings.Fields(names), c.Name) {
				err = errors.Join(err, fmt.Errorf("false cause %s in run %d (%s)", c.Name, run.N, run.What))
			}
		}
	}
	return err
}

func TestEachHazardIsFoundOrNamed(t *testing.T) {
	twins := map[twin]*Result{}
	for _, f := range faultyPrograms {
		t.Run(f.name, func(t *testing.T) {
			if twins[f.twin] == nil {
				twins[f.twin] = rejudge(t, f.twin.name)
				if err := f.twin.check(twins[f.twin]); err != nil {
					t.Errorf("%s: %v", f.twin.name, err)
				}
			}
			if err := f.check(rejudge(t, f.name)); err != nil {
				t.Error(err)
			}
			// A short try leaves much unchecked, so the twin's whole try must name such a hazard too. It must report no other.
			if err := f.check(twins[f.twin]); (err == nil) != (f.report == asNotChecked) {
				t.Errorf("the same check of %s returns %v", f.twin.name, err)
			}
		})
	}
}

func TestWrongReportsOfHazardsFail(t *testing.T) {
	checks := map[string]func(*Result) error{uniqueRow.name: uniqueRow.check}
	for _, f := range faultyPrograms {
		checks[f.name] = f.check
	}
	guess := func(r *Result) { r.Tried[1].Causes = append(r.Tried[1].Causes, judge.Cause{Name: "gives-up"}) }
	for name, c := range map[string]struct {
		program string
		change  func(*Result)
	}{
		"no loss":              {"no-seek", func(r *Result) { r.Effects[0].LostRun = 0 }},
		"no cause":             {"no-seek", func(r *Result) { r.Tried[r.Effects[0].LostRun-1].Causes = nil }},
		"a false cause":        {"no-seek", guess},
		"a false duplicate":    {"no-seek", func(r *Result) { r.Effects[0].Doubled++ }},
		"a false loss":         {"last-offset", func(r *Result) { r.Effects[0].Lost++ }},
		"no aborted record":    {"read-uncommitted", func(r *Result) { r.Transactions.Aborted = nil }},
		"no condition":         {"tv1", func(r *Result) { r.Effects[0].Conditions = nil }},
		"silence":              {"slow-work", func(r *Result) { r.UncheckedHazards = nil }},
		"a twin that loses":    {uniqueRow.name, func(r *Result) { r.Effects[0].Guarantee = AtMostOnce }},
		"a twin with a cause":  {uniqueRow.name, guess},
		"a twin, half tried":   {uniqueRow.name, func(r *Result) { r.UntriedKinds = []plan.Case{{Act: "stop"}} }},
		"only plain input":     {uniqueRow.name, func(r *Result) { r.Transactions.Outcome = Untried }},
		"a needless condition": {uniqueRow.name, func(r *Result) { r.Effects[0].Conditions = []Caveat{{ID: "tv1"}} }},
	} {
		r := rejudge(t, c.program)
		if c.change(r); checks[c.program](r) == nil {
			t.Errorf("%s passes", name)
		}
	}
}

func TestThePublishedHazardsAreTheTestedOnes(t *testing.T) {
	rows := hazardRows(t)
	for _, f := range faultyPrograms {
		if rows[f.hazard] == "" {
			t.Errorf("the page lacks %s", f.hazard)
		}
		if f.report == asNotChecked && (f.id != f.hazard || rows[f.hazard] != "no") {
			t.Errorf("%s: the page must say that oncelog try does not test it", f.hazard)
		}
	}
}
