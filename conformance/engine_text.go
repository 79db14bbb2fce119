package conformance

import (
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
)

// The layout of results in a terminal, in characters.
const (
	textWidth       = 100
	idWidth         = 22 // the longest id of a broker's case
	registryIDWidth = 32 // and of a schema registry's
	verdictWidth    = len("NOT RUN")
)

// WriteText writes the whole report for a terminal.
func (r Report) WriteText(w io.Writer) error {
	var b strings.Builder
	b.WriteString(r.head())
	for _, one := range r.Results {
		b.WriteString(one.Text(r.Target.Addresses))
	}
	b.WriteString(r.tail())
	_, err := io.WriteString(w, b.String())
	return err
}

// head returns the start of a run's output: the target, and the id of the run.
func (r Report) head() string {
	target := fmt.Sprintf("speaks Kafka %s (from ApiVersions), brokers: %d, cluster id %s",
		strings.TrimPrefix(r.Target.Speaks, "v"), r.Target.Brokers, r.Target.ClusterID)
	if r.Target.Speaks == "" {
		target = "the schema registry at " + strings.Join(r.Target.Addresses, ", ")
	}
	run := r.Run
	if r.Program != "" {
		run += ", by " + r.Program
	}
	return fmt.Sprintf("target  %s\nrun     %s\n", target, run)
}

// tail returns the end of a run's output: the causes of its failures, if any, what it left out, and the summary.
func (r Report) tail() string {
	if causes := r.Causes(); causes != "" {
		return "\n" + causes + "\n" + r.LeftOut() + r.Summary() + "\n"
	}
	return r.LeftOut() + r.Summary() + "\n"
}

// Text formats the result for a terminal of 100 columns. The id, the verdict and the title form three columns. If checks
// have failed, these follow between empty lines, with the command that reruns the case against brokers.
func (r Result) Text(brokers []string) string {
	if r.Verdict == Pass || r.Verdict == Skip || r.Verdict == Planned {
		return r.columns()
	}
	return "\n" + r.columns() + r.differences(brokers) + "\n"
}

// columns returns the lines with the id, the verdict, the title and the reason. A verdict that fails the run has a marker.
func (r Result) columns() string {
	width := idWidth
	if isRegistryCase(r.ID) {
		width = registryIDWidth
	}
	verdict := r.Label()
	if r.Verdict.bad() {
		verdict = (verdict + " <<")[:verdictWidth]
	}
	title := r.Title
	if r.Seconds > 0 {
		title += fmt.Sprintf(" (%.0fms)", r.Seconds*1000)
	}
	head := fmt.Sprintf("%-*s %-*s ", width, r.ID, verdictWidth, verdict)
	text := wrapped(head, title)
	if r.Reason != "" {
		text += wrapped(strings.Repeat(" ", len(head))+"reason: ", r.Reason)
	}
	return text
}

// differences returns the lines with the failed checks. Values and commands stay on one line, so that they can be copied.
func (r Result) differences(brokers []string) string {
	var b strings.Builder
	b.WriteString(wrapped("   requirement ", fmt.Sprintf("%s; %s; %s", r.Requirement, r.Level, oracleLine(r.Oracle))))
	for _, c := range r.Checks {
		if c.OK {
			continue
		}
		fmt.Fprintf(&b, "   expected    %s: %s\n   actual      %s: %s\n", c.What, c.Want, c.What, c.Got)
		if c.Kafka != "" {
			fmt.Fprintf(&b, "   kafka       %s: %s\n", c.What, c.Kafka)
		}
	}
	b.WriteString(r.StepsText())
	if r.Trace != "" {
		fmt.Fprintf(&b, "   trace       %s (%s, %s)\n", r.Trace, WireFile, TimelineFile)
	}
	fmt.Fprintf(&b, "   rerun       %s\n", r.Rerun(brokers))
	return b.String()
}

// StepsText returns Steps as numbered lines, in the layout of the failed checks.
func (r Result) StepsText() string {
	var b strings.Builder
	label := "steps"
	for i, sentence := range r.Steps {
		fmt.Fprintf(&b, "   %-10s %2d. %s\n", label, i+1, sentence)
		label = ""
	}
	return b.String()
}

// wrapped returns head and text as lines of at most textWidth, with the text in one column.
func wrapped(head, text string) string {
	return strings.Join(phrase.Wrap(head, strings.Repeat(" ", len(head)), text, textWidth), "\n") + "\n"
}
