// Package report formats the results of the conformance suite for machines (JSON, which it also reads, and JUnit) and
// for people (Markdown, one HTML page), and compares two runs.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It works only on reports and never contacts a broker.
package report

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/textfile"
)

// ErrNotAReport indicates that a file does not contain a report of a known schema version.
var ErrNotAReport = errors.New("not a report of the conformance suite")

// A Writer writes a report in one format.
type Writer func(io.Writer, conformance.Report) error

// Forms maps the name of each output format to its Writer.
var Forms = map[string]Writer{
	"text":     func(w io.Writer, r conformance.Report) error { return r.WriteText(w) },
	"json":     func(w io.Writer, r conformance.Report) error { return r.WriteJSON(w) },
	"junit":    JUnit,
	"markdown": Markdown,
	"html":     HTML,
}

// FormNames returns the names of the output formats, sorted and separated by commas.
func FormNames() string { return strings.Join(slices.Sorted(maps.Keys(Forms)), ", ") }

// maxReport bounds a report, in bytes.
const maxReport = 256 << 20

// Read reads a report that was written as JSON.
func Read(r io.Reader) (conformance.Report, error) {
	var report conformance.Report
	if err := textfile.DecodeDocument(r, maxReport, &report); err != nil {
		return report, fmt.Errorf("%w: %w", ErrNotAReport, err)
	}
	if report.Schema != conformance.SchemaVersion {
		return report, fmt.Errorf("%w: its schema is %d; this version of oncelog reads schema %d", ErrNotAReport, report.Schema, conformance.SchemaVersion)
	}
	for _, one := range report.Results {
		if !one.Verdict.IsKnown() {
			return report, fmt.Errorf("%w: %s has the unknown verdict %q", ErrNotAReport, one.ID, one.Verdict)
		}
	}
	return report, nil
}

// ReadFile reads a report from a file.
func ReadFile(name string) (conformance.Report, error) {
	file, err := os.Open(name)
	if err != nil {
		return conformance.Report{}, err
	}
	defer file.Close()
	r, err := Read(file)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return r, err
}

// WriteFile writes r to the named file with write. It makes relative trace paths relative to that file's directory.
func WriteFile(name string, write Writer, r conformance.Report) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	r.Results = slices.Clone(r.Results)
	for i := range r.Results {
		one := &r.Results[i]
		// Links in the file must be relative to its own directory.
		if path, err := filepath.Rel(filepath.Dir(name), one.Trace); err == nil && one.Trace != "" && !filepath.IsAbs(one.Trace) {
			one.Trace = path
		}
	}
	return errors.Join(write(file, r), file.Close())
}

// differences returns the result's failed checks.
func differences(r conformance.Result) []conformance.Check {
	return slices.DeleteFunc(slices.Clone(r.Checks), func(c conformance.Check) bool { return c.OK })
}

// targetLine describes the tested broker in one line: its addresses, Kafka version, broker count and features.
func targetLine(r conformance.Report) string {
	line := fmt.Sprintf("%s, speaks Kafka %s (from ApiVersions), brokers: %d", strings.Join(r.Target.Addresses, ","),
		strings.TrimPrefix(r.Target.Speaks, "v"), r.Target.Brokers)
	for _, name := range slices.Sorted(maps.Keys(r.Target.Features)) {
		line += fmt.Sprintf(", %s=%d", name, r.Target.Features[name])
	}
	return line
}

// madeBy returns the words that follow the id of a run and name its program, or "" if the report does not have them.
func madeBy(r conformance.Report) string {
	if r.Program == "" {
		return ""
	}
	return " by " + r.Program
}
