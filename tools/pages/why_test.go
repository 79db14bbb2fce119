package pages

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// click clicks the last element that a selector finds.
func (tb *tab) click(t *testing.T, selector string) {
	t.Helper()
	tb.until(t, soon, selector, fmt.Sprintf(`document.querySelector(%q)`, selector))
	eval[bool](t, tb, fmt.Sprintf(`[...document.querySelectorAll(%q)].at(-1).dispatchEvent(new MouseEvent('click', { bubbles: true }))`, selector))
}

// asked is an expression for the subject of the page's newest request to /api/why.
const asked = `new URL(performance.getEntriesByType('resource').map(e => e.name).filter(n => n.includes('/api/why?')).at(-1)).searchParams.get('about')`

// saysSame checks that the console page's explanation of the selected item contains want, and that `oncelog why` prints
// the same explanation.
func (tb *tab) saysSame(t *testing.T, b broker, want string) {
	t.Helper()
	tb.until(t, soon, want, fmt.Sprintf(`document.getElementById('why')?.innerText.includes(%q)`, want))
	question := eval[string](t, tb, asked)
	out, err := exec.Command(oncelog(t), "why", question, "-b", b.Bootstrap, "--console", strings.TrimPrefix(b.HTTP, "http://")).Output()
	if err != nil {
		t.Fatalf("oncelog why %s: %v", question, err)
	}
	said, _, _ := strings.Cut(string(out), "\n")
	said = regexp.MustCompile(`\d\d:\d\d:\d\d UTC`).ReplaceAllStringFunc(said, func(at string) string {
		return eval[string](t, tb, fmt.Sprintf(`new Date(new Date().toISOString().slice(0, 11) + '%sZ').toTimeString().slice(0, 8)`, at[:8]))
	})
	// The page first shows a placeholder of its own.
	tb.until(t, soon, "what oncelog why says", fmt.Sprintf(`document.getElementById('why').innerText === %q`, said))
}

// Clicking a duplicate, a lost response, a commit marker, an aborted batch or a refused write on the console page shows
// its cause, in the same words as oncelog why.
func TestAClickSaysWhy(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	breaks(t, b, "lose-response api=Produce")
	send(tb.ctx, t, producer(t, b, "kiosk", kgo.DisableIdempotentWrite()), "twice")

	tb.click(t, `[data-twin]`)
	tb.saysSame(t, b, "A duplicate of offset 1. The broker's response was lost (injected fault 1, ")
	tb.saysSame(t, b, "and without a producer id the broker cannot recognize it")
	tb.until(t, soon, "folded fields", `document.querySelector('#details details:not([open]) dl')`)
	tb.click(t, `[data-lost="answer"]`)
	tb.saysSame(t, b, "Fault 1 (lose-response) hit the Produce request of kiosk")

	older := producer(t, b, "older", kgo.TransactionalID("pay-1"))
	begin(tb.ctx, t, older, "paid")
	if err := older.EndTransaction(tb.ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	tb.click(t, `[data-control="commit"]`)
	tb.saysSame(t, b, "The marker of pay-1's commit: offset 3 became readable")

	begin(tb.ctx, t, older, "never paid")
	begin(tb.ctx, t, producer(t, b, "newer", kgo.TransactionalID("pay-1")), "paid again")
	tb.click(t, `[data-outcome="aborted"]`)
	tb.saysSame(t, b, "The transaction of pay-1 was aborted, because newer started with the same transactional id")

	if err := older.ProduceSync(tb.ctx, kgo.StringRecord("too late")).FirstErr(); !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the older instance was told %v", err)
	}
	tb.click(t, `.told-refused:first-child button`)
	tb.saysSame(t, b, "A newer instance has started with the same transactional id")
	tb.quiet(t)
}

// After a leader is killed, clicking the leader change on the console page names the kill as its cause, in the same
// words as oncelog why.
func TestAClickSaysWhyALeaderChanged(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	tb.fail(t, "Kill", "Start again")
	tb.until(t, patience, "another leader", `document.querySelector('.effect').innerText.includes(' moved from broker ')`)
	eval[bool](t, tb, `[...document.querySelectorAll('.told-leader button')].find(e => e.innerText.includes('is now the leader')).dispatchEvent(new MouseEvent('click', { bubbles: true }))`)
	tb.saysSame(t, b, "was killed")
	tb.quiet(t)
}
