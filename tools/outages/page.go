package main

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

//go:embed page.tmpl
var pageTemplate string

// page returns the content of docs/results/outages.md.
func page(oncelog, kafka results) string {
	same := 0
	for _, c := range allCells() {
		if oncelog[c] == kafka[c] {
			same++
		}
	}
	return strings.NewReplacer(
		"{same}", fmt.Sprintf("%d of %d", same, len(allCells())),
		"{different}", differentRows(oncelog, kafka),
	).Replace(pageTemplate)
}

// differentRows returns a table row for each outage in which a result differs. After a start with an empty disk, compare allows none.
func differentRows(oncelog, kafka results) string {
	var lines []string
	for _, r := range rowsOf("stopped", "killed") {
		if !slices.ContainsFunc(r.cells(), func(c cell) bool { return oncelog[c] != kafka[c] }) {
			continue
		}
		line := fmt.Sprintf("| %s | %d | %d | %s |", r.outage, r.replicas, r.minInSync, r.role)
		for _, c := range r.cells() {
			switch {
			case oncelog[c] == kafka[c]:
				line += " " + yesOrNo(kafka[c]) + " |"
			case kafka[c]:
				line += " **only Kafka** |"
			default:
				line += " **only oncelog** |"
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}
