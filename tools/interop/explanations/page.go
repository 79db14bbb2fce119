package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// The tables are between these lines.
const (
	begin = "<!-- make explanations writes this -->\n"
	end   = "<!-- end -->\n"
)

// summarize returns the text of a cell: what happened, and what oncelog did not know. It has no counts, which vary between runs.
func summarize(t truth, said statements) string {
	var words []string
	add := func(happened bool, word string) {
		if happened && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	duplicates := len(t.where(t.isDuplicate))
	add(duplicates > 0, "duplicate")
	add(len(t.where(t.repeats)) > duplicates, "equal")
	add(t.lostSilently(), "lost")
	add(t.missing() > 0 && !t.lostSilently(), "not stored")
	for _, group := range []string{"", billing, mailer} {
		add(len(t.inState(group, "again")) > 0, "sent again")
		add(len(t.inState(group, "never")) > 0, "skipped")
		for kind, state := range stateOfProblem {
			listed := slices.ContainsFunc(said.problems, func(p problem) bool { return p.Problem == kind && p.Range.Group == group })
			add(len(t.inState(group, state)) > 0 && !listed, "not listed")
		}
	}
	add(len(words) == 0, "once")
	add(slices.ContainsFunc(said.problems, func(p problem) bool { return p.Cause == unexplained }), "cause not known")
	for _, a := range said.answers {
		add(a.Sent != nil && slices.ContainsFunc(a.Sent.Readers, func(r reader) bool { return r.State == "unknown" }), "group not known")
	}
	return strings.Join(words, ", ")
}

func writePage(path string, cells []*cell) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(old), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("%s must have the lines %q and %q", path, begin, end)
	}
	advice := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.mode != adviceMode })
	cells = without(cells, advice)
	producers := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.mode.records == 0 })
	consumers := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.mode.records > 0 || c.hazard != nil || c.healthy })
	healthy := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return !c.healthy })
	tables := table("Producers", producerSituations, producers) + table("Consumers", consumerSituations, consumers) +
		table("Results of the healthy tests", healthySituations, healthy) + hazardTable(cells) + adviceTable(advice)
	return os.WriteFile(path, []byte(before+begin+tables+end+after), 0o644)
}

// table returns a section with the rows that have a supported cell, and the reasons why other cells are not supported.
func table(title string, columns []situation, cells []*cell) string {
	text := "\n## " + title + "\n\n| client | use |"
	for _, s := range columns {
		text += " " + s.name + " |"
	}
	text += "\n" + strings.Repeat("|---", len(columns)+2) + "|\n"
	var reasons []string
	for row := range slices.Chunk(cells, len(columns)) {
		texts := []string{row[0].client.Title(), row[0].mode.title}
		for _, c := range row {
			texts = append(texts, c.text())
			if reason := c.unsupported(); reason != "" {
				reasons = append(reasons, "- "+reason+"\n")
			}
		}
		if slices.ContainsFunc(row, func(c *cell) bool { return c.unsupported() == "" }) {
			text += "| " + strings.Join(texts, " | ") + " |\n"
		}
	}
	if len(reasons) == 0 {
		return text
	}
	slices.Sort(reasons)
	return text + "\nThese cells and rows are left out:\n\n" + strings.Join(slices.Compact(reasons), "")
}

// hazardTable returns a section with a row for each hazard.
func hazardTable(cells []*cell) string {
	titles, results := map[string]string{}, map[[2]string]string{} // by library, and by hazard and library
	for _, c := range cells {
		if c.hazard == nil {
			continue
		}
		key, text := [2]string{c.hazard.name, c.client.Name}, c.text()
		if c.repaired() {
			text = results[key] + " → " + text
		} else if c.hazard.says == "" {
			text += ", not visible"
		} else if slices.Contains(c.hazard.noTwin, c.client.Name) {
			text += ", no repair"
		}
		titles[c.client.Name], results[key] = c.client.Title(), text
	}
	text := "\n## Results of the hazards\n\n| hazard |"
	for _, name := range allThree {
		text += " " + titles[name] + " |"
	}
	text += " other client |\n|---|---|---|---|---|\n"
	for _, h := range hazards {
		text += "| " + h.name + " |"
		for _, name := range allThree {
			text += " " + cmp.Or(results[[2]string{h.name, name}], "-") + " |"
		}
		for _, name := range without(h.clients, allThree) {
			text += " " + titles[name] + ": " + results[[2]string{h.name, name}]
		}
		text += " |\n"
	}
	return text
}

// adviceTable returns a section with a column for each misconfiguration.
func adviceTable(cells []*cell) string {
	var columns []situation
	for _, m := range misconfigurations {
		columns = append(columns, situation{name: m.name})
	}
	return table("Results of the advice", columns, cells)
}

func (c *cell) text() string {
	if len(c.wrong) > 0 {
		return "**failed** (" + c.summary + ")"
	}
	return cmp.Or(c.summary, "-")
}
