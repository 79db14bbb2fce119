package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/oncelog/oncelog/conformance"
)

// Markdown writes a report as a Markdown page: a summary by area, the differences, and then a table of all cases.
func Markdown(w io.Writer, r conformance.Report) error {
	var b strings.Builder
	fmt.Fprintf(&b, "# Conformance of %s\n\n%s. Suite %s, run %s%s, %s.\n\n**%s**\n",
		escapeMarkdown(strings.Join(r.Target.Addresses, ",")), escapeMarkdown(targetLine(r)), r.Suite, r.Run,
		escapeMarkdown(madeBy(r)), r.Started.Format("2006-01-02 15:04 MST"), escapeMarkdown(r.Summary()))
	for line := range strings.Lines(r.LeftOut()) {
		fmt.Fprintf(&b, "\n%s\n", escapeMarkdown(strings.TrimSpace(line)))
	}
	all := areas(r.Results)
	markdownAreas(&b, all)
	markdownCauses(&b, r.Causes())
	for _, a := range all {
		for i, one := range a.shown() {
			if i == 0 {
				fmt.Fprintf(&b, "\n## Differences in %s\n", a.name)
			}
			markdownDifference(&b, one, r.Target.Addresses)
		}
	}
	b.WriteString("\n## All cases\n\n| case | rule | level | verdict |\n|---|---|---|---|\n")
	for _, one := range r.Results {
		verdict := one.Label()
		if one.Reason != "" {
			verdict += ": " + one.Reason
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", one.ID, escapeMarkdown(one.Title), one.Level, escapeMarkdown(verdict))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// markdownCauses writes the text of Report.Causes, with its indented lines as list items.
func markdownCauses(b *strings.Builder, causes string) {
	if causes != "" {
		b.WriteString("\n## Causes\n")
	}
	for line := range strings.Lines(causes) {
		if text := escapeMarkdown(strings.TrimSpace(line)); strings.HasPrefix(line, " ") {
			fmt.Fprintf(b, "- %s\n", text)
		} else {
			fmt.Fprintf(b, "\n%s\n\n", text)
		}
	}
}

// markdownAreas writes a Markdown table with the numbers of passed, failed, acceptably differing and untested
// conformance cases in each area, with links to the differences.
func markdownAreas(b *strings.Builder, all []areaCases) {
	b.WriteString("\n| area | rules kept | broken | differs (allowed) | not checked |\n|---|---|---|---|---|\n")
	for _, a := range all {
		name := a.name
		if len(a.shown()) > 0 {
			name = fmt.Sprintf("[%s](#differences-in-%s)", a.name, a.name)
		}
		fmt.Fprintf(b, "| %s: %s | %d of %d | %d | %d | %d |\n", name, subjects[a.name], a.kept(), a.tested(), a.broken(), a.differs(), len(a.results)-a.tested())
	}
}

func markdownDifference(b *strings.Builder, r conformance.Result, addresses []string) {
	d := differences(r)
	fmt.Fprintf(b, "\n### %s %s: %s\n\n%s; %s; %s. %s\n",
		r.Verdict, r.ID, escapeMarkdown(r.Title), escapeMarkdown(r.Requirement), r.Level, r.OracleLine(), escapeMarkdown(r.Reason))
	if len(d) == 0 {
		return
	}
	if effect := observedImpact(r); effect.Notice != "" {
		fmt.Fprintf(b, "\nIf a broker breaks rules of this kind, an application may notice: %s. Affected: %s.\n", effect.Notice, effect.Sender)
	}
	b.WriteString("\n| checked | expected | actual | Kafka |\n|---|---|---|---|\n")
	for _, c := range d {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", escapeMarkdown(c.What), escapeMarkdown(c.Want), escapeMarkdown(c.Got), escapeMarkdown(c.Kafka))
	}
	if len(r.Steps) > 0 {
		b.WriteString("\n")
	}
	for i, sentence := range r.Steps {
		fmt.Fprintf(b, "%d. %s\n", i+1, escapeMarkdown(sentence))
	}
	fmt.Fprintf(b, "\nRerun it with: %s\n", escapeMarkdown(r.Rerun(addresses)))
}

var markdownEscapes = strings.NewReplacer("\\", "\\\\", "|", "\\|", "\r", " ", "\n", " ", "<", "&lt;", ">", "&gt;", "&", "&amp;",
	"`", "\\`", "*", "\\*", "_", "\\_", "[", "\\[", "]", "\\]")

// escapeMarkdown escapes s, which may come from a broker, so that it appears as plain text in a Markdown table cell.
func escapeMarkdown(s string) string { return markdownEscapes.Replace(s) }
