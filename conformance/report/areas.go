package report

import (
	"strings"

	"github.com/oncelog/oncelog/conformance"
)

// An areaCases is the cases of one area.
type areaCases struct {
	name    string
	results []conformance.Result
}

// area returns the part of a case id before the first slash.
func area(id string) string {
	first, _, _ := strings.Cut(id, "/")
	return first
}

// areas groups results by area (the part of the case id before the first slash), in order of first appearance.
func areas(results []conformance.Result) (all []areaCases) {
	at := map[string]int{}
	for _, one := range results {
		i, ok := at[area(one.ID)]
		if !ok {
			i = len(all)
			at[area(one.ID)] = i
			all = append(all, areaCases{name: area(one.ID)})
		}
		all[i].results = append(all[i].results, one)
	}
	return all
}

// count returns the number of cases with one of the verdicts, excluding those that were not run or not set up.
func (a areaCases) count(verdicts ...conformance.Verdict) (n int) {
	for _, r := range a.results {
		for _, v := range verdicts {
			if r.Verdict == v && !r.NotRun && !r.SetupFailed() {
				n++
			}
		}
	}
	return n
}

// kept, broken and differs count the rules of an area that passed, that failed, and that differ in an allowed way. A
// case that passed although it was expected to fail counts as kept.
func (a areaCases) kept() int    { return a.count(conformance.Pass, conformance.UnexpectedPass) }
func (a areaCases) broken() int  { return a.count(conformance.Fail, conformance.ExpectedFail) }
func (a areaCases) differs() int { return a.count(conformance.Note) }

// tested returns the number of the area's conformance cases that were run and not skipped.
func (a areaCases) tested() int { return a.kept() + a.broken() + a.differs() }

// shown returns the results that the report explains in detail: those with a failed check, and unexpected passes.
func (a areaCases) shown() (some []conformance.Result) {
	for _, r := range a.results {
		if len(differences(r)) > 0 || r.Verdict == conformance.UnexpectedPass {
			some = append(some, r)
		}
	}
	return some
}
