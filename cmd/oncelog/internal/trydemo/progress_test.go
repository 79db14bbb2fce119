package trydemo

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestEachKindOfHarmIsPrintedOnce(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out, stderr strings.Builder
		g, key := newProgress(&cli.App{Out: &out, Err: &stderr, Format: format}), []string{"order-1"}
		for i, w := range []judge.Wrong{{Lost: key}, {Lost: key}, {Lost: key, Doubled: key}} {
			w.Effect = "receipts"
			g.print(try.Progress{Run: &verdict.Run{N: i + 2, What: "killed", Outcome: verdict.Broken, Effects: []judge.Wrong{w}}})
		}
		const want = "Found: a loss in receipts (killed)\nFound: a duplicate in receipts (killed)\n"
		if stderr.String() != want || out.Len() > 0 {
			t.Errorf("%s: printed %q, and on standard error %q, want only %q", format, &out, &stderr, want)
		}
	}
}
