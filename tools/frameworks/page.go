package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
)

// page is docs/frameworks.md without its table.
//
//go:embed page.md.tmpl
var page string

// A row of the table.
type row struct {
	*framework
	Default, Safe judged
}

// Helps says that the program with the change has a better guarantee.
func (r row) Helps() bool {
	worstFirst := []string{"none", "stops", "at most once", "at least once", "differs", "effectively once"}
	return slices.Index(worstFirst, r.Safe.Guarantee) > slices.Index(worstFirst, r.Default.Guarantee)
}

// short is the row as the README has it.
func (r row) short() string {
	return fmt.Sprintf("| %s | %s | %s: %s |", r.Name, r.Default.Guarantee, r.Change, r.Safe.Guarantee)
}

// judged is what all verdicts on one program say together: a failure that happened once can happen.
type judged struct {
	Guarantee   string
	failures    verdict // that show it
	Tries, Runs int
}

// writePage writes the table of all frameworks that have been judged.
func writePage(root string, all []*framework) error {
	text, err := render(all)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, "docs", "frameworks.md"), []byte(text), 0o644)
}

// rowsOf are those of the frameworks that have been judged.
func rowsOf(all []*framework) (rows []row) {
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

// together joins the verdicts on one program.
func (f *framework) together(program string) (j judged) {
	all := verdict{}
	for _, v := range f.Verdicts {
		if v.Program != program {
			continue
		}
		j.Tries++
		j.Runs += v.Runs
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
		return "none"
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

// Takes says what it takes to lose or double a record.
func (j judged) Takes() string {
	var all []string
	for _, harm := range []struct{ what, failure string }{
		{"lost", j.failures.Lost}, {"doubled", j.failures.Doubled}, {"stops", j.failures.Stops}, {"differs", j.failures.Differs},
	} {
		if harm.failure != "" {
			all = append(all, fmt.Sprintf("%s: %s", harm.what, harm.failure))
		}
	}
	return strings.Join(all, "<br>")
}
