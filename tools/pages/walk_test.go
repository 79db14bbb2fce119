package pages

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestTheFirstWalk follows the steps for the browser in docs/guides/demos/README.md, checks that the console page shows its
// retry, duplicate and open transaction, and takes its screenshots.
func TestTheFirstWalk(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults")
	tb := open(t, browse(t), b.HTTP+"#view=logs", looks[2])
	tb.run(t, "one-message", true)
	tb.hit(t, `[data-scene="2"] [data-do="scene"]`)
	tb.do(t, chromedp.EmulateViewport(1366, 640))
	tb.shows(t, "#requests", "processes message-3")
	tb.capture(t, "first-demo.png")
	tb.do(t, chromedp.EmulateViewport(looks[2].width, 900))
	tb.hit(t, `[data-do="leave"]`)
	tb.hit(t, `[data-do="clean"]`)
	tb.pressInDialog(t, "Delete")
	tb.until(t, patience, "the page without a topic", `!document.querySelector('#lanes [data-partition]')`)

	write := func(records string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), oncelog(t), append([]string{"produce", topic, "-b", b.Bootstrap}, args...)...)
		cmd.Stdin = strings.NewReader(records)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("produce %v: %v\n%s", args, err, out)
		}
	}
	tb.addFault(t, patience, "Lose its response")
	write("1\n2\n3\n")
	tb.addFault(t, patience, "Lose its response")
	write("1\n2\n3\n", "--no-idempotence")
	write("1\n2\n", "--txn", "pay-1", "--hang")
	tb.until(t, patience, "the retry", `document.querySelector('[data-resent="1"]')`)
	tb.until(t, patience, "the copy", `document.querySelector('[data-offset="6"][data-twin="3"]')`)
	tb.until(t, patience, "the open transaction", `document.querySelector('.mark.held[data-offset="9"]')`)
	tb.chooseTopic(t, topic) // hide the demo's requests
	tb.until(t, patience, "its requests alone", `!document.querySelector('#wire').textContent.includes('LeaveGroup')`)
	tb.keepWindow(t, "lost-answer.png")
}

// keepWindow writes a screenshot of the window to the file name in out/pages.
func (tb *tab) keepWindow(t *testing.T, name string) {
	t.Helper()
	tb.hit(t, "h1") // so that no button looks selected
	tb.capture(t, name)
}

// capture is like keepWindow, but leaves the mouse where it is.
func (tb *tab) capture(t *testing.T, name string) {
	t.Helper()
	eval[bool](t, tb, `document.activeElement.blur(), document.getAnimations().forEach(moving => moving.finish()), true`)
	tb.screenshot(t, filepath.Join(pictures(t), name))
}
