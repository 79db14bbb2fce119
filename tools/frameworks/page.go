package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

// page is the first part of docs/results/frameworks.md, without its tables.
//
//go:embed page.md.tmpl
var page string

// A row is a framework with the verdicts of its two programs.
type row struct {
	*framework
	Default, Safe judged
}

// Helps reports whether the framework's safe variant has a stronger delivery guarantee than its default variant.
// It is also true if the two cannot be compared, because one has no verdict.
func (r row) Helps() bool {
	if r.Default.Guarantee == "" || r.Safe.Guarantee == "" {
		return true
	}
	worstFirst := []string{"no guarantee", "stops", "at most once", "at least once", "differs", "effectively once"}
	return slices.Index(worstFirst, r.Safe.Guarantee) > slices.Index(worstFirst, r.Default.Guarantee)
}

// Conditions returns the text that follows the verdict of a program ("default" or "safe").
func (r row) Conditions(program string) string {
	var tries []*conditions.Set
	for _, v := range r.Verdicts {
		if v.Program == program {
			tries = append(tries, v.Conditions)
		}
	}
	if r.together(program).Tries == 0 {
		return ""
	}
	return conditions.Describe(tries, r.Known[program], r.Caveats[program])
}

// Cell returns the cell of j. If the client library has broken its guarantee in the other tests of consume, transform, produce,
// those contradict "effectively once", and the cell says so.
func (r row) Cell(j judged) string {
	if j.Guarantee == "effectively once" && strings.Contains(r.failures, "#consume-transform-produce") {
		return "**" + j.Verdict() + " only in this try**"
	}
	return j.Cell()
}

// judged combines all verdicts on one program: a failure that happened once can happen.
type judged struct {
	Guarantee   string
	failures    verdict // the failures that show the guarantee
	Tries, Runs int
	finished    bool // one of the tries has caused all failures that oncelog try plans
	dropped     bool // one of them did not finish in time
}

// Cell returns the verdict as the table shows it, or why there is none.
func (j judged) Cell() string {
	switch {
	case j.Tries > 0:
		return "**" + j.Verdict() + "**"
	case j.dropped:
		return "no verdict: the try did not finish in ten minutes"
	}
	return "not judged yet"
}

// isSoFar reports whether failures that were not tried could make the guarantee worse.
func (j judged) isSoFar() bool { return j.Tries > 0 && !j.finished && j.Guarantee != "no guarantee" }

// Verdict returns the guarantee, with "so far" if failures that were not tried could make it worse.
func (j judged) Verdict() string {
	if j.isSoFar() {
		return j.Guarantee + " so far"
	}
	return j.Guarantee
}

// writePage writes the first part of docs/results/frameworks.md, with all frameworks that have verdicts. It reads them anew,
// because another process may judge other frameworks.
func writePage(root string) error {
	all, err := readFrameworks(root)
	if err != nil {
		return err
	}
	text, err := render(all)
	if err != nil {
		return err
	}
	_, patterns, err := conditions.ReadPage(root)
	if err != nil {
		return err
	}
	return writeFile(conditions.PagePath(root), []byte(text+conditions.PatternsMarker+patterns))
}

// A table holds the rows of the page.
type table []row

// HasShortTries reports whether a verdict says "so far" because its tries had a budget of one minute, and no planned failures.
func (rows table) HasShortTries() bool {
	return slices.ContainsFunc(rows, func(r row) bool {
		return slices.ContainsFunc(r.Verdicts, func(v verdict) bool { return v.Planned == 0 && !v.Dropped && r.together(v.Program).isSoFar() })
	})
}

// A section holds the frameworks that are built on one client library.
type section struct {
	Client   string
	Failures string // of Client, which are a condition of all verdicts in the section
	Rows     table
}

// Sections groups the rows by their client library, in the order in which the libraries first occur.
func (rows table) Sections() (all []section) {
	for _, r := range rows {
		i := slices.IndexFunc(all, func(s section) bool { return s.Client == r.Client })
		if i < 0 {
			i, all = len(all), append(all, section{Client: r.Client, Failures: r.framework.failures})
		}
		all[i].Rows = append(all[i].Rows, r)
	}
	return all
}

// rowsOf returns a table row for each framework that has verdicts.
func rowsOf(all []*framework) (rows table) {
	for _, f := range all {
		if len(f.Verdicts) > 0 {
			rows = append(rows, row{f, f.together("default"), f.together("safe")})
		}
	}
	return rows
}

func render(all []*framework) (string, error) {
	t, err := template.New("page").Parse(page)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = t.Execute(&text, rowsOf(all))
	return text.String(), err
}

// together combines all results of oncelog try for one program ("default" or "safe") into its overall delivery
// guarantee, the failures that show it, and the counts of invocations and of program runs.
func (f *framework) together(program string) (j judged) {
	all := verdict{}
	for _, v := range f.Verdicts {
		if v.Program != program {
			continue
		}
		if v.Dropped {
			j.dropped = true
			continue
		}
		j.Tries++
		j.Runs += v.Runs
		j.finished = j.finished || v.Planned > 0 && v.Untried == 0
		all.Lost = cmp.Or(all.Lost, v.Lost)
		all.Doubled = cmp.Or(all.Doubled, v.Doubled)
		all.Stops = cmp.Or(all.Stops, v.Stops)
		all.Differs = cmp.Or(all.Differs, v.Differs)
	}
	if j.Tries > 0 {
		j.Guarantee = guaranteeOf(all)
		j.failures = all
	}
	return j
}

func guaranteeOf(v verdict) string {
	switch {
	case v.Lost != "" && v.Doubled != "":
		return "no guarantee"
	case v.Stops != "":
		return "stops"
	case v.Lost != "":
		return "at most once"
	case v.Doubled != "":
		return "at least once"
	case v.Differs != "":
		return "differs"
	}
	return "effectively once"
}

// Takes lists the failures that made the program lose or duplicate records, stop, or change a value, separated by <br>.
func (j judged) Takes() string {
	var all []string
	for _, harm := range []struct{ what, failure string }{
		{"lost", j.failures.Lost}, {"duplicated", j.failures.Doubled}, {"stops", j.failures.Stops}, {"differs", j.failures.Differs},
	} {
		if harm.failure != "" {
			all = append(all, fmt.Sprintf("%s: %s", harm.what, harm.failure))
		}
	}
	return strings.Join(all, "<br>")
}
