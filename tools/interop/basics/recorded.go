package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// observed holds the results of a run.
type observed struct {
	passed, failed []string // the names of cells
	warnings, odd  []string // as in warnings.txt and odd.txt
}

// variable lists what differs between two runs, with its replacement.
var variable = [][2]string{
	{`interop-odd-[0-9]+(-[a-z0-9]+)*`, "ODD"},
	{`interop-[0-9]+(-[a-z]+)*`, "PREFIX"},
	{`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`, "UUID"},
	{`localhost|127\.0\.0\.1|\[?::1\]?`, "HOST"},
	{`(Metadata refresh: failed) (Cancelled|Transport closed for writes)\n`, "$1, the client closes\n"},
	// kafka-python's close removes the socket before its network thread stops reading.
	{`(\(closed\)>: Error receiving network data) closing socket\nTraceback .*\n(  .*\n)+` +
		`AttributeError: 'NoneType' object has no attribute 'recv'\n`, "$1, the client closes\n"},
	{`SASL (PLAIN|OAUTHBEARER|SCRAM-SHA-[0-9]+) `, "SASL LOGIN "},
	{`0x[0-9a-f]+`, "N"},
	{`[0-9]+`, "N"},
	{`[\t\r ]+`, " "},
}

// normalize returns the standard error of a library as lines of warnings.txt.
func normalize(library, text string) (lines []string) {
	for _, v := range variable {
		text = regexp.MustCompile(v[0]).ReplaceAllString(text, v[1])
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, " \n"); line != "" {
			lines = append(lines, library+"\t"+line)
		}
	}
	return lines
}

// compare returns an error if a cell has failed, or if a warning or an odd read is not in the files of dir.
func (o observed) compare(dir string) (err error) {
	if len(o.failed) > 0 {
		err = fmt.Errorf("cells have failed; repeat one: make interop ONLY=%s V=1", o.failed[0])
	}
	return errors.Join(err,
		requireRecorded(filepath.Join(dir, "warnings.txt"), o.warnings, "warnings that Apache Kafka does not cause"),
		requireRecorded(filepath.Join(dir, "odd.txt"), o.odd, "odd batches that are read differently from Apache Kafka"))
}

func requireRecorded(path string, lines []string, problem string) error {
	recorded, err := readLines(path)
	if err != nil {
		return err
	}
	if unknown := without(lines, recorded, unreadable); len(unknown) > 0 { // the reason can be in other words
		return fmt.Errorf("%s:\n  %s", problem, strings.Join(unknown, "\n  "))
	}
	return nil
}

// record adds the warnings to the files of dir, and replaces the odd reads.
func (o observed) record(dir string) error {
	return errors.Join(update(filepath.Join(dir, "warnings.txt"), nil, o.warnings), update(filepath.Join(dir, "odd.txt"), o.odd, o.odd))
}

func (o observed) savePassed(dir string) error {
	return update(filepath.Join(dir, "basics", "passed.txt"), o.failed, o.passed)
}

// update removes the lines that are equal to an outdated one up to their first colon, and adds others.
func update(path string, outdated, added []string) error {
	lines, err := readLines(path)
	if err != nil {
		return err
	}
	lines = distinct(append(without(lines, outdated, ":"), added...))
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}

// without returns the distinct lines that are not among others. It ignores what follows separator.
func without(lines, others []string, separator string) []string {
	key := func(line string) string { return strings.SplitAfter(line, separator)[0] }
	return slices.DeleteFunc(distinct(lines), func(line string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return key(other) == key(line) })
	})
}

func distinct(lines []string) []string { return slices.Compact(slices.Sorted(slices.Values(lines))) }

func readLines(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}
