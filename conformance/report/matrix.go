package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/conformance"
)

// A Named is a report with the name that Matrix shows for its target.
type Named struct {
	Name   string
	Report conformance.Report
}

// cells are the verdicts as the matrix shows them.
var cells = map[conformance.Verdict]string{
	"": " ", conformance.Pass: "✓", conformance.Fail: "**fails**", conformance.Skip: "–",
	conformance.Note: "differs", conformance.ExpectedFail: "**fails**", conformance.UnexpectedPass: "✓",
}

// Matrix writes a Markdown comparison of the conformance reports of several brokers: a table with the verdict counts of
// each broker, and a table with a row for each case and a column for each broker.
func Matrix(w io.Writer, reports []Named) error {
	var b strings.Builder
	b.WriteString("| target | kept | fails | differs (allowed) | not offered | seconds | setup fails |\n|---|---|---|---|---|---|---|\n")
	for _, n := range reports {
		r := n.Report
		all, notSetUp := areaCases{results: r.Results}, 0
		for _, one := range r.Results {
			if one.SetupFailed() {
				notSetUp++
			}
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %.0f | %d |\n",
			escapeMarkdown(n.Name), all.kept(), all.broken(), all.differs(), all.count(conformance.Skip), r.Seconds, notSetUp)
	}
	b.WriteString("\n| case | rule | level |")
	for _, n := range reports {
		fmt.Fprintf(&b, " %s |", escapeMarkdown(n.Name))
	}
	b.WriteString("\n|---|---|---|" + strings.Repeat("---|", len(reports)) + "\n")
	for _, row := range rows(reports) {
		fmt.Fprintf(&b, "| %s | %s | %s |", row[0].ID, escapeMarkdown(row[0].Title), row[0].Level)
		for _, one := range row[1:] {
			fmt.Fprintf(&b, " %s |", matrixCell(one))
		}
		b.WriteString("\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func matrixCell(r conformance.Result) string {
	if r.SetupFailed() {
		return "setup fails"
	}
	return cells[reached(r)]
}

// reached returns the result's verdict, or "" if the case was not run, just as for a case that is missing from a report.
func reached(r conformance.Result) conformance.Verdict {
	if r.NotRun {
		return ""
	}
	return r.Verdict
}

// rows returns one row for each case, in order of first appearance. Element 0 of a row describes the case, and element
// 1+i is its result in reports[i], or zero if that report lacks it.
func rows(reports []Named) [][]conformance.Result {
	var all [][]conformance.Result
	at := map[string]int{}
	for i, n := range reports {
		for _, r := range n.Report.Results {
			j, ok := at[r.ID]
			if !ok {
				j = len(all)
				at[r.ID] = j
				all = append(all, make([]conformance.Result, 1+len(reports)))
				all[j][0] = r
			}
			all[j][1+i] = r
		}
	}
	return all
}
