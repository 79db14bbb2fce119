package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A cell is one library's producer, in one fault of a broker with one role.
type cell struct{ fault, role, library string }

// A result is what the producer of a cell has met in one run.
type result struct {
	cell
	failed  int           // the writes for which the library has reported an error
	longest time.Duration // of all its writes, until their result
}

// formatResults returns a line for each result, with tabs between the fields.
func formatResults(results []result) string {
	var text strings.Builder
	for _, r := range results {
		fmt.Fprintf(&text, "%s\t%s\t%s\t%d\t%v\n", r.fault, r.role, r.library, r.failed, r.longest)
	}
	return text.String()
}

// parseResults is the inverse of formatResults.
func parseResults(text string) (results []result, err error) {
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if len(fields) != 5 {
			return nil, fmt.Errorf("the line %q must have five fields", line)
		}
		r := result{cell: cell{fields[0], fields[1], fields[2]}}
		r.failed, err = strconv.Atoi(fields[3])
		if err == nil {
			r.longest, err = time.ParseDuration(fields[4])
		}
		if err != nil {
			return nil, fmt.Errorf("the line %q: %w", line, err)
		}
		results = append(results, r)
	}
	return results, nil
}
