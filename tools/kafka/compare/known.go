package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A probeID names a probe in the file of known differences.
type probeID struct {
	template string
	version  int16
	path     string
	edge     string
}

func (id probeID) String() string {
	return fmt.Sprintf("%s v%d %s = %s", id.template, id.version, id.path, id.edge)
}

// parseKnown parses the file of known differences. Its paragraphs consist of a reason in comments, and of lines such as
//
//	Fetch v4,18 MaxBytes = min -1 | ok | INVALID_REQUEST
//
// with the result of Kafka and then that of oncelog. A line stands for each of its versions with each of its edges; there are no patterns.
func parseKnown(text string) (map[probeID]difference, error) {
	known := map[probeID]difference{}
	hasReason := false
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "":
			hasReason = false
		case strings.HasPrefix(line, "#"):
			hasReason = hasReason || strings.Trim(line, "# ") != ""
		case !hasReason:
			return nil, fmt.Errorf("line %d has no reason; begin its paragraph with a comment", i+1)
		default:
			if err := addKnown(known, line); err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
		}
	}
	return known, nil
}

func addKnown(known map[probeID]difference, line string) error {
	columns := strings.Split(line, " | ")
	words := strings.Fields(columns[0])
	if len(columns) != 3 || len(words) < 5 || words[3] != "=" {
		return errors.New("the form must be: TEMPLATE vVERSIONS FIELD = EDGES | KAFKA | ONCELOG")
	}
	if strings.HasPrefix(columns[2], failed) {
		return errors.New("a missing response of oncelog cannot be a known difference")
	}
	for number := range strings.SplitSeq(strings.TrimPrefix(words[1], "v"), ",") {
		version, err := strconv.ParseInt(number, 10, 16)
		if err != nil {
			return err
		}
		for _, edge := range words[4:] {
			id := probeID{words[0], int16(version), words[2], edge}
			if _, ok := known[id]; ok {
				return fmt.Errorf("%v is listed twice", id)
			}
			known[id] = difference{columns[1], columns[2]}
		}
	}
	return nil
}

// without returns the differences of a that b does not contain with the same results.
func without(a, b map[probeID]difference) map[probeID]difference {
	rest := maps.Clone(a)
	maps.DeleteFunc(rest, func(id probeID, d difference) bool { return b[id] == d })
	return rest
}

// formatDifferences returns sorted lines for the file of known differences. It merges the edges and versions that have equal results.
func formatDifferences(differences map[probeID]difference) []string {
	type line struct {
		probeID
		difference
	}
	edges := map[line][]string{}
	for id, d := range differences {
		key := line{probeID{template: id.template, version: id.version, path: id.path}, d}
		edges[key] = append(edges[key], id.edge)
	}
	versions := map[line][]string{}
	for _, l := range slices.SortedFunc(maps.Keys(edges), func(a, b line) int { return cmp.Compare(a.version, b.version) }) {
		slices.Sort(edges[l])
		key := line{probeID{template: l.template, path: l.path, edge: strings.Join(edges[l], " ")}, l.difference}
		versions[key] = append(versions[key], fmt.Sprint(l.version))
	}
	var lines []string
	for l, numbers := range versions {
		lines = append(lines, fmt.Sprintf("%s v%s %s = %s | %s | %s", l.template, strings.Join(numbers, ","), l.path, l.edge, l.kafka, l.oncelog))
	}
	slices.Sort(lines)
	return lines
}
