package main

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"text/template"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

// page is the first part of docs/results/frameworks.md, without its table.
//
//go:embed page.md.tmpl
var page string

// A row is a program of a framework, with its verdict.
type row struct {
	*framework
	judged
	Changed    bool   // it is the program "safe"
	Conditions string // the text that follows the verdict
}

// Cell returns the verdict as the table shows it. If the client library has broken its guarantee in the other tests of consume,
// transform, produce, those contradict "effectively once", and the cell says so.
func (r row) Cell() string {
	if r.Guarantee == "effectively once" && strings.Contains(r.framework.failures, "#consume-transform-produce") {
		return "**" + r.Guarantee + " only in these runs**"
	}
	return "**" + r.Guarantee + "**"
}

// Lost returns the failure that made the program lose records, or "".
func (r row) Lost() string { return r.judged.failures.Lost }

// judged combines all verdicts on one program: a failure that happened once can happen.
type judged struct {
	Guarantee   string
	failures    verdict // the failures that show the guarantee
	Tries, Runs int
	finished    bool // one of the tries has caused all failures that oncelog try plans
	dropped     bool // one of them did not finish in time
}

// summary returns the verdict, or why there is none.
func (j judged) summary() string {
	switch {
	case j.Tries > 0:
		return j.Verdict()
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

// A table is the content of the page.
type table struct {
	Rows     []row
	Failures []string // of the client libraries of Rows, each once
	Again    []string // the directories of the frameworks that lack a row for one of their programs

	// The names of the frameworks whose default or changed program has no row, and has lost records.
	Losers, ChangedLosers []string
}

// LostWithoutRow names the programs of Losers and ChangedLosers, or returns "" if there are none.
func (t table) LostWithoutRow() string {
	return strings.Join(slices.Concat(programsOf("default", t.Losers), programsOf("changed", t.ChangedLosers)), ", and ")
}

// programsOf returns a phrase such as "the default programs of A and B", or none if there are no names.
func programsOf(kind string, names []string) []string {
	switch len(names) {
	case 0:
		return nil
	case 1:
		return []string{"the " + kind + " program of " + names[0]}
	}
	return []string{"the " + kind + " programs of " + conditions.ListOf(names)}
}

// tableOf returns a row for each program whose verdict is complete. A verdict is incomplete if it says "so far", or if it has no
// conditions: then its plan had no input from transactions, and lacked several other failures.
func tableOf(all []*framework) (t table) {
	for _, f := range all {
		for _, program := range programs {
			var tries []*conditions.Set
			for _, v := range f.Verdicts {
				if v.Program == program && v.Conditions != nil {
					tries = append(tries, v.Conditions)
				}
			}
			j := f.together(program)
			switch {
			case len(tries) > 0 && !j.isSoFar():
				t.Rows = append(t.Rows, row{f, j, program == "safe", conditions.Describe(tries, f.Caveats[program])})
				if f.failures != "" && !slices.Contains(t.Failures, f.failures) {
					t.Failures = append(t.Failures, f.failures)
				}
			case f.line(program) != "":
				t.leaveOut(f, program, j)
			}
		}
	}
	return t
}

// leaveOut notes that a program of f, whose verdict is j, has no row.
func (t *table) leaveOut(f *framework, program string, j judged) {
	if !slices.Contains(t.Again, f.Folder) {
		t.Again = append(t.Again, f.Folder)
	}
	if j.failures.Lost == "" {
		return
	}
	if program == "safe" {
		t.ChangedLosers = append(t.ChangedLosers, f.Name)
	} else {
		t.Losers = append(t.Losers, f.Name)
	}
}

var functions = template.FuncMap{
	"join":    strings.Join,
	"library": func(failures string) string { return strings.TrimPrefix(failures, "in other tests, ") },
}

func render(all []*framework) (string, error) {
	t, err := template.New("page").Funcs(functions).Parse(page)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = t.Execute(&text, tableOf(all))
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
