//go:build unix

package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"strings"
	"text/template"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

//go:embed page.md.tmpl
var pageTemplate string

// A section is a part of the page's table.
type section struct {
	Title string
	Rows  []row
}

// A row is a pattern with what its verdicts have shown.
type row struct {
	pattern
	Verdict    string // empty if the pattern has none to publish
	Conditions string
	Lost       string // the failure that lost records
}

// writePage writes the second part of docs/results/frameworks.md.
func writePage(root string, stored verdicts) error {
	text, err := render(root, stored)
	if err != nil {
		return err
	}
	frameworks, _, err := conditions.ReadPage(root)
	if err != nil {
		return err
	}
	return os.WriteFile(conditions.PagePath(root), []byte(frameworks+conditions.PatternsMarker+text), 0o644)
}

// library is the Kafka client of all patterns, as docs/results/clients.md names it.
const library = "confluent-kafka"

func render(root string, stored verdicts) (string, error) {
	clients, err := conditions.ReadClients(root)
	if err != nil {
		return "", err
	}
	failures, known := clients[library]
	if !known {
		return "", fmt.Errorf("docs/results/clients.md has no client %q", library)
	}
	var sections []section
	for _, p := range patterns {
		if len(sections) == 0 || sections[len(sections)-1].Title != p.Section {
			sections = append(sections, section{Title: p.Section})
		}
		last := &sections[len(sections)-1]
		last.Rows = append(last.Rows, newRow(p, stored[p.Name]))
	}
	t, err := template.New("page").Parse(pageTemplate)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = t.Execute(&text, map[string]any{"Sections": sections, "LibraryFailures": failures})
	return text.String(), err
}

// newRow combines the results of oncelog try for the example program p, which all agree, into a row of the page. It leaves out
// a result without conditions, because its plan lacked too many failures.
func newRow(p pattern, all []verdict) row {
	r := row{pattern: p}
	var tries []*conditions.Set
	for _, v := range all {
		if v.Conditions == nil {
			continue
		}
		tries = append(tries, v.Conditions)
		r.Verdict, r.Lost = v.Verdict, cmp.Or(r.Lost, v.Lost)
	}
	r.Conditions = conditions.Describe(tries)
	return r
}
