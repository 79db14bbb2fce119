// Command matrix shortens the output of oncelog conformance matrix for docs/results/conformance-matrix.md. It copies standard
// input to standard output, with one column for all targets of oncelog, and without the duration of each run.
package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// prefix begins the name of each target of oncelog.
const prefix = "oncelog, "

func main() {
	text, err := io.ReadAll(os.Stdin)
	if err == nil {
		_, err = io.WriteString(os.Stdout, shorten(string(text)))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

// shorten returns text with shorter Markdown tables.
func shorten(text string) string {
	var out strings.Builder
	var titles []string // of the current table
	for line := range strings.Lines(text) {
		switch {
		case strings.HasPrefix(line, "|-"):
			line = strings.Repeat("|---", len(shortenRow(titles, titles))) + "|\n"
		case strings.HasPrefix(line, "| "):
			cells := strings.Split(strings.TrimSuffix(line[len("| "):], " |\n"), " | ")
			if titles == nil {
				titles = cells
			}
			line = "| " + strings.Join(shortenRow(titles, cells), " | ") + " |\n"
		default:
			titles = nil
		}
		out.WriteString(line)
	}
	return out.String()
}

// shortenRow returns cells without the seconds, and with one cell in place of the adjacent ones of oncelog.
func shortenRow(titles, cells []string) (short []string) {
	var targets, verdicts []string
	at := 0
	for i, title := range titles {
		if target, own := strings.CutPrefix(title, prefix); own {
			targets, verdicts, at = append(targets, target), append(verdicts, cells[i]), len(short)
		} else if title != "seconds" {
			short = append(short, cells[i])
		}
	}
	switch {
	case targets == nil:
		return short
	case slices.Equal(cells, titles):
		return slices.Insert(short, at, "oncelog")
	}
	return slices.Insert(short, at, join(targets, verdicts))
}

// join returns the verdict that all targets have. If they differ, it lists each one that offers the rule, with its verdict.
func join(targets, verdicts []string) string {
	if len(slices.Compact(slices.Clone(verdicts))) == 1 {
		return verdicts[0]
	}
	var parts []string
	for i, verdict := range verdicts {
		switch verdict {
		case "–":
		case " ":
			parts = append(parts, "not run ("+targets[i]+")")
		default:
			parts = append(parts, verdict+" ("+targets[i]+")")
		}
	}
	return strings.Join(parts, ", ")
}
