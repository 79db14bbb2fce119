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

// A page is one that has to be readable; add yours to the list that makes it.
type page struct {
	name string // of its pictures
	url  string
}

// fileURL is the address of a file.
func fileURL(path string) string { return (&url.URL{Scheme: "file", Path: path}).String() }

// pictures is the folder of what the pages looked like.
func pictures(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(root(t), "out", "pages")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// axe is the text of axe-core, which run.sh has fetched; "" where it could not.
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

// judge says what keeps people from reading or using the page as it is now.
func (tb *tab) judge(t *testing.T) {
	t.Helper()
	problems := eval[[]string](t, tb, readable)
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

// TestPagesAreReadable opens each page in each look: nothing is on the console,
// nothing is cut off, too small or too pale, and axe-core finds nothing serious.
// Pictures of all are in out/pages.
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
