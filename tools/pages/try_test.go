package pages

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// billing is the program in the pictures of oncelog try in docs. It loses some records and duplicates others.
const billing = `oncelog consume orders --group billing --format '%k paid\n' -b "$KAFKA_BOOTSTRAP_SERVERS" |
  oncelog produce receipts -b "$KAFKA_BOOTSTRAP_SERVERS"
`

// tries writes billing.sh to dir, runs oncelog try there with oncelog in PATH, and returns its output. It must exit with code.
func tries(t *testing.T, dir string, code int, args ...string) []byte {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "billing.sh"), []byte(billing), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), oncelog(t), append([]string{"try"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(oncelog(t))+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%v: %v, want exit code %d\n%s", args, err, code, out)
	}
	return out
}

// tried runs oncelog try on the sample script billing, and returns the name and URL of its HTML report.
func tried(t *testing.T) page {
	t.Helper()
	dir := t.TempDir()
	tries(t, dir, 1, "--input", "orders", "--html", "report.html", "--", "sh", "billing.sh")
	return page{"try", fileURL(filepath.Join(dir, "report.html"))}
}

// The HTML report of oncelog try is readable, fits the window and shows both a lost and a duplicated record, in each
// width and color scheme and on a phone. The test keeps a picture of its beginning for docs/reference/try.md.
func TestATryIsReadable(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	pictures, p := pictures(t), tried(t)
	for _, l := range append([]look{{390, false}, {390, true}}, looks...) {
		t.Run(l.String(), func(t *testing.T) {
			tb := open(t, browser, p.url, l)
			tb.judge(t)
			if wide := eval[int64](t, tb, `document.documentElement.scrollWidth`); wide > l.width {
				t.Errorf("the page is %d pixels wide in a window of %d", wide, l.width)
			}
			if shown := eval[[]string](t, tb, `[...document.querySelectorAll("article h3")].map(h => h.textContent)`); len(shown) != 2 {
				t.Errorf("the failures shown are %q, want a lost and a doubled record", shown)
			}
			tb.keep(t, filepath.Join(pictures, p.name+"-"+l.String()+".png"))
			if l == looks[0] {
				tb.keepUntil(t, "article", filepath.Join(pictures, p.name+".png"))
			}
			tb.quiet(t)
		})
	}
}

// keepUntil writes a screenshot of the page down to the end of an element.
func (tb *tab) keepUntil(t *testing.T, selector, file string) {
	t.Helper()
	size := eval[[]int64](t, tb, `[innerWidth, Math.ceil(document.querySelector("`+selector+`").getBoundingClientRect().bottom + scrollY) + 4]`)
	tb.do(t, chromedp.EmulateViewport(size[0], size[1]))
	tb.screenshot(t, file)
}
