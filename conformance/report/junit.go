package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/junit"
)

// JUnit writes a report as JUnit XML, with a suite for each area and a test for each case. A case whose difference is
// only noted passes, with the difference in its output. A run with a gap has one more test, which fails.
func JUnit(w io.Writer, r conformance.Report) error {
	root := junit.Suites{Name: "conformance", Time: junit.Seconds(r.Seconds)}
	for _, area := range areas(r.Results) {
		suite := junit.Suite{Name: area.name, Timestamp: r.Started.Format(junit.Timestamp)}
		if r.Program != "" {
			suite.Property = &junit.Property{Name: "program", Value: r.Program}
		}
		for _, one := range area.results {
			suite.Cases = append(suite.Cases, junitCase(one, r.Target.Addresses))
			suite.Time += junit.Seconds(one.Seconds)
		}
		root.Suites = append(root.Suites, suite)
	}
	if gap := r.Gap(); gap != "" {
		c := junit.Case{Name: "the run is complete", ClassName: "run", Failure: &junit.Message{Message: gap}}
		root.Suites = append(root.Suites, junit.Suite{Name: "run", Timestamp: r.Started.Format(junit.Timestamp), Cases: []junit.Case{c}})
	}
	return junit.Write(w, root)
}

func junitCase(r conformance.Result, brokers []string) junit.Case {
	c := junit.Case{Name: r.ID + " " + r.Title, ClassName: strings.ReplaceAll(r.ID, "/", "."), Time: junit.Seconds(r.Seconds)}
	switch r.Verdict {
	case conformance.Skip, conformance.Planned:
		c.Skipped = &junit.Message{Message: r.Reason}
		if r.NotRun {
			c.Skipped.Message = "not run: " + r.Reason
		}
	case conformance.Fail, conformance.UnexpectedPass:
		c.Failure = &junit.Message{Message: firstDifference(r), Type: string(r.Level), Text: junitText(r, brokers)}
	case conformance.Note, conformance.ExpectedFail:
		c.Output = junitText(r, brokers)
	}
	return c
}

// junitText returns the body of a case that differs. Programs read it, so it does not follow the layout of the terminal.
func junitText(r conformance.Result, brokers []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-28s %-72s %-5s %5.0fms\n", r.ID, r.Title, r.Label(), r.Seconds*1000)
	if r.Reason != "" {
		fmt.Fprintf(&b, "   reason      %s\n", r.Reason)
	}
	fmt.Fprintf(&b, "   requirement %s; %s; %s\n", r.Requirement, r.Level, r.OracleLine())
	for _, c := range differences(r) {
		fmt.Fprintf(&b, "   expected    %s: %s\n   actual      %s: %s\n", c.What, c.Want, c.What, c.Got)
		if c.Kafka != "" {
			fmt.Fprintf(&b, "   kafka       %s: %s\n", c.What, c.Kafka)
		}
	}
	b.WriteString(r.StepsText())
	if r.Trace != "" {
		fmt.Fprintf(&b, "   trace       %s (%s, %s)\n", r.Trace, conformance.WireFile, conformance.TimelineFile)
	}
	fmt.Fprintf(&b, "   rerun       %s\n", r.Rerun(brokers))
	return b.String()
}

// firstDifference describes the result's first unexpected difference in one line, or returns its Reason if there is none.
func firstDifference(r conformance.Result) string {
	for _, c := range differences(r) {
		if c.Known {
			continue
		}
		if c.Setup {
			c.What = "the setup failed: " + c.What
		}
		return fmt.Sprintf("%s: expected %s, actual %s", c.What, c.Want, c.Got)
	}
	return r.Reason
}
