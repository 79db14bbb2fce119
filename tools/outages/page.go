package main

import (
	_ "embed"
	"fmt"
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
		"{stopped}", tableRows("stopped", oncelog, kafka),
		"{killed}", tableRows("killed", oncelog, kafka),
		"{empty}", tableRows("empty", oncelog, kafka),
	).Replace(pageTemplate)
}

func tableRows(outage string, oncelog, kafka results) string {
	var lines []string
	for _, r := range rowsOf(outage) {
		line := fmt.Sprintf("| %d | %d | %s |", r.replicas, r.minInSync, r.role)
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
