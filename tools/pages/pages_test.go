package pages

import (
	_ "embed"
	"net/url"
	"os"
	"path/filepath"
	"testing"
)

//go:embed readable.js
var readable string

//go:embed axe.js
var accessible string

// A page is a page that must be readable. Add a new one to the function that lists the pages of its kind.
type page struct {
	name string // used in the names of its screenshots
	url  string
}

// fileURL returns the URL of a file.
func fileURL(path string) string { return (&url.URL{Scheme: "file", Path: path}).String() }

// pictures creates the directory for screenshots and returns its path.
func pictures(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(root(t), "out", "pages")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// axe returns the source of axe-core, which run.sh fetches, or "" if it is not available.
func axe(t *testing.T) string {
	t.Helper()
	path := os.Getenv("AXE")
	if path == "" {
		t.Log("axe-core is not here: what it would find stays unknown (tools/pages/run.sh fetches it)")
		return ""
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// judge fails the test for each readability, layout or accessibility problem of the page in its current state.
func (tb *tab) judge(t *testing.T) {
	t.Helper()
	problems := tb.layoutProblems(t, "body", leastText) // first, because it waits until the drawings stand still
	problems = append(problems, eval[[]string](t, tb, readable)...)
	if judge := axe(t); judge != "" {
		if eval[bool](t, tb, `typeof axe === 'undefined'`) {
			eval[any](t, tb, judge+";0")
		}
		problems = append(problems, await[[]string](t, tb, accessible)...)
	}
	for _, problem := range problems {
		t.Error(problem)
	}
}

// TestPagesAreReadable opens each console and conformance page at each window width and color scheme. The browser's
// console must be empty, no text may be cut off, too small or too pale, and axe-core must find nothing serious.
// Screenshots go to out/pages.
func TestPagesAreReadable(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	pictures := pictures(t)
	for _, p := range append(conformancePages(t), consolePages(t)...) {
		for _, l := range looks {
			t.Run(p.name+"-"+l.String(), func(t *testing.T) {
				tb := open(t, browser, p.url, l)
				tb.judge(t)
				if dark := eval[bool](t, tb, `getComputedStyle(document.body).backgroundColor.match(/\d+/g).every(v => v < 64)`); dark != l.dark {
					t.Errorf("the page is dark: %t, want %t", dark, l.dark)
				}
				tb.keep(t, filepath.Join(pictures, p.name+"-"+l.String()+".png"))
				tb.quiet(t)
			})
		}
	}
}
