package report

import (
	"errors"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestEachReportNamesMissingEvidence(t *testing.T) {
	r, _ := qualified(nil) // No crash follows a write.
	r.RequireEvidence()
	for expected, fails := range map[verdict.Guarantee]bool{"": true, verdict.AtLeastOnce: false, verdict.EffectivelyOnce: true} {
		var text, page, cases strings.Builder
		Write(r, &text)
		if err := errors.Join(HTML(r, &page, nil), JUnit(r, &cases, expected)); err != nil {
			t.Fatal(err)
		}
		for _, report := range []string{text.String(), page.String(), cases.String()} {
			if !strings.Contains(report, "duplicates were not checked") {
				t.Errorf("the reason is missing in:\n%s", report)
			}
		}
		if !strings.Contains(text.String(), "CANNOT TELL") || strings.Contains(cases.String(), "<failure") != fails {
			t.Errorf("--expect %q:\n%s\n%s", expected, &text, &cases)
		}
	}
}
