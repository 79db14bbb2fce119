package pages

import (
	_ "embed"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

//go:embed layout.js
var layout string

// leastText is the size in pixels below which no page may render a text.
const leastText = 12

// layoutProblems returns the texts of the page that overlap, are cut off or covered, or lie within the selector scope
// and are rendered smaller than least pixels.
func (tb *tab) layoutProblems(t *testing.T, scope string, least int) []string {
	t.Helper()
	return await[[]string](t, tb, fmt.Sprintf("(%s)(%q, %d)", layout, scope, least))
}

// judgeLayout fails the test for each of the page's layoutProblems. It is much quicker than judge, which includes it.
func (tb *tab) judgeLayout(t *testing.T, scope string, least int) {
	t.Helper()
	for _, problem := range tb.layoutProblems(t, scope, least) {
		t.Error(problem)
	}
}

// The layout check finds each kind of problem, and accepts the pages that only resemble one.
func TestTheLayoutCheckSaysNo(t *testing.T) {
	t.Parallel()
	const (
		svg   = `<svg width="200" height="60" stroke-width="2"><text x="20" y="30">label</text>`
		above = `<p>text</p><div style="position: fixed; inset: 0; background: white; `
		tight = `<p style="width: 40px; white-space: nowrap; `
	)
	tb := open(t, browse(t), "data:text/html,"+url.PathEscape("<!doctype html><body>page"), looks[0])
	for _, c := range []struct{ name, page, want string }{
		{"text over text", `<p>one</p><p style="margin-top: -30px">two</p>`, `"one" overlaps "two"`},
		{"tight lines", `<p style="line-height: 1">gy<br>Th</p>`, ""},
		{"label over an arrow", svg + `<path d="M0 26H200" stroke="red" fill="none"/></svg>`, `"label" touches a line`},
		{"label over an arrowhead", svg + `<path d="M30 26l8 10h-8z"/></svg>`, `"label" touches a line`},
		{"label above an arrow", svg + `<path d="M0 38H200" stroke="red"/></svg>`, ""},
		{"line through a label", svg + `<line x1="30" x2="30" y2="60" stroke="red"/></svg>`, `"label" touches a line`},
		{"line around a label", svg + `<path d="M30 0V12M30 38V60" stroke="red"/></svg>`, ""},
		{"label beyond its drawing", svg + `<text x="180" y="30">another</text></svg>`, `"another" runs out of its drawing`},
		{"label beyond its box", svg + `<g><rect x="90" width="30" height="50" fill="none"/><text x="95" y="30">another</text></g></svg>`,
			`"another" runs out of its box`},
		{"cut text", tight + `overflow: hidden">a long text</p>`, `"a long text" is cut off by p`},
		{"cut line", `<p style="height: 24px; overflow: hidden">one<br>two</p>`, `"two" is cut off by p`},
		{"ellipsis", tight + `overflow: hidden; text-overflow: ellipsis">a long text</p>`, ""},
		{"scrolled text", `<p style="height: 20px; margin: 0; overflow: auto">one<br>two</p>three`, ""},
		{"folded text", `<details><summary>one</summary>two</details>three`, ""},
		{"covered text", above + `"></div>`, `"text" is covered by div`},
		{"covered label", svg + `<rect width="90" height="50" fill="white"/></svg>`, `"label" is covered by rect`},
		{"floating panel", above + `box-shadow: 0 0 9px"><p>panel</p></div>`, ""},
		{"small text", `<p style="font-size: 15px">text</p>`, `"text" is 15.0 px high, want at least 16`},
		{"shrunk drawing", `<svg width="100" viewBox="0 0 200 60"><text y="30">label</text></svg>`, `"label" is 8.0 px high`},
		{"enlarged drawing", `<svg width="400" viewBox="0 0 200 60"><text y="30" font-size="8">label</text></svg>`, ""},
		{"no text", `<p hidden>text</p>`, "body has no text"},
	} {
		eval[string](t, tb, fmt.Sprintf("document.body.innerHTML = %q", c.page))
		got := tb.layoutProblems(t, "body", 16)
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], c.want)) {
			t.Errorf("%s: the problems are %q, want %q", c.name, got, c.want)
		}
	}
}
