package main

import (
	"fmt"
	"slices"
	"strings"
)

// A row is one outage of one cluster.
type row struct {
	replicas, minInSync int
	outage              string // "stopped", "killed" or "empty"
	role                string // of the broker that fails: "leader" or "follower"
}

// A cell is one probe during an outage.
type cell struct {
	row
	probe string
}

// String returns the cell as the first five fields of its line in a file of results.
func (c cell) String() string {
	return fmt.Sprintf("%d\t%d\t%s\t%s\t%s", c.replicas, c.minInSync, c.outage, c.role, c.probe)
}

// results records for each cell whether its probe succeeded.
type results map[cell]bool

func rowsOf(outages ...string) (rows []row) {
	for replicas := 1; replicas <= 3; replicas++ {
		for minInSync := 1; minInSync <= replicas; minInSync++ {
			for _, outage := range outages {
				rows = append(rows, row{replicas, minInSync, outage, "leader"})
				if replicas > 1 {
					rows = append(rows, row{replicas, minInSync, outage, "follower"})
				}
			}
		}
	}
	return rows
}

func (r row) cells() []cell {
	cells := []cell{{r, "write"}, {r, "read"}, {r, "offsets"}, {r, "transaction"}}
	if r.outage == "empty" {
		cells = append(cells, cell{r, "epoch"}, cell{r, "group"})
	}
	return cells
}

func allCells() (cells []cell) {
	for _, r := range rowsOf("stopped", "killed", "empty") {
		cells = append(cells, r.cells()...)
	}
	return cells
}

// parseResults parses a file that run.sh wrote. It requires one line for each cell, and an error for each "no".
func parseResults(text string) (results, error) {
	missing, parsed := allCells(), results{}
	for line := range strings.Lines(text) {
		i := slices.IndexFunc(missing, func(c cell) bool { return strings.HasPrefix(line, c.String()+"\t") })
		if i < 0 {
			return nil, fmt.Errorf("unknown or repeated cell: %q", line)
		}
		result := strings.TrimSpace(strings.TrimPrefix(line, missing[i].String()))
		if result != "yes" && !strings.HasPrefix(result, "no\t") {
			return nil, fmt.Errorf("a result must be yes, or no with an error: %q", line)
		}
		parsed[missing[i]] = result == "yes"
		missing = slices.Delete(missing, i, i+1)
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("%d results are missing, first that of %v", len(missing), missing[0])
	}
	return parsed, nil
}
