package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// cellsOf returns the cells of one row of the table.
func cellsOf(f fault, r role) (cells []cell) {
	for _, l := range libraries {
		cells = append(cells, cell{f.String(), r.name, l.name})
	}
	return cells
}

// runsOf returns the failed writes, and the seconds of the longest write, of each run of c.
func runsOf(results []result, c cell) (failed, seconds []int) {
	for _, r := range results {
		if r.cell == c {
			failed = append(failed, r.failed)
			seconds = append(seconds, int(math.Round(r.longest.Seconds())))
		}
	}
	return failed, seconds
}

// compare returns an error for each cell in which oncelog differs from what all runs on Kafka have shown: that writes fail, or that
// none does.
func compare(kafka, oncelog []result) error {
	var errs []error
	for _, f := range faults {
		for _, r := range roles {
			for _, c := range cellsOf(f, r) {
				there, _ := runsOf(kafka, c)
				here, _ := runsOf(oncelog, c)
				switch {
				case len(there) == 0 || len(here) == 0:
					errs = append(errs, fmt.Errorf("%s, %s, %s: a result is missing", c.fault, c.role, c.library))
				case slices.Min(there) > 0 && slices.Min(here) == 0, slices.Max(there) == 0 && slices.Max(here) > 0:
					errs = append(errs, fmt.Errorf("%s, %s, %s: %v writes failed on Kafka, but %v on oncelog", c.fault, c.role, c.library, there, here))
				}
			}
		}
	}
	return errors.Join(errs...)
}

// table returns the results in Markdown.
func table(kafka, oncelog []result) string {
	var text strings.Builder
	text.WriteString("| fault | of the | on |")
	for _, l := range libraries {
		fmt.Fprintf(&text, " %s |", l.title)
	}
	fmt.Fprintf(&text, "\n%s|\n", strings.Repeat("|---", 3+len(libraries)))
	for _, f := range faults {
		for _, r := range roles {
			fmt.Fprintf(&text, "| `%s` | %s | Kafka |%s\n", f, r.name, row(kafka, cellsOf(f, r)))
			fmt.Fprintf(&text, "| | | oncelog |%s\n", row(oncelog, cellsOf(f, r)))
		}
	}
	return text.String()
}

// row returns, for each cell, the failed writes if a run had any, and otherwise the time of the longest write.
func row(results []result, cells []cell) string {
	var text strings.Builder
	for _, c := range cells {
		failed, seconds := runsOf(results, c)
		switch {
		case len(failed) == 0:
			text.WriteString(" |")
		case slices.Max(failed) > 0:
			fmt.Fprintf(&text, " **%s failed** |", span(failed))
		default:
			fmt.Fprintf(&text, " %s s |", span(seconds))
		}
	}
	return text.String()
}

func span(values []int) string {
	low, high := slices.Min(values), slices.Max(values)
	if low == high {
		return fmt.Sprint(low)
	}
	return fmt.Sprint(low, " to ", high)
}
