package pages

import (
	"strings"
	"testing"
)

// While no broker runs, the view of records says where to start one. A file that is saved then offers no start, and once oncelog has
// ended, the page calls no broker up.
func TestThePageOffersOnlyWhatItCanReach(t *testing.T) {
	t.Parallel()
	var tb *tab
	parent, chromium, dir := t, browse(t), t.TempDir()
	t.Run("running", func(t *testing.T) {
		tb = open(parent, chromium, dev(t, "--faults", "--topic", "orders:2").Console+"/#view=logs", looks[2])
		tb.on(t, 1, "Kill")
		tb.untilText(t, "#welcome", "No broker responds")
		tb.untilText(t, ".effect", "have no leader")
		if got := eval[string](t, tb, `document.querySelector('.effect').innerText`); !strings.Contains(got, "orders-0’s only replica") {
			t.Errorf("the page does not say whose replica is down: %s", got)
		}
		saved := open(t, chromium, fileURL(tb.save(t, dir)), looks[2])
		saved.untilText(t, "#welcome", "Broker 1: killed")
		if eval[bool](t, saved, `Boolean(document.querySelector('[data-do=endOutage]'))`) {
			t.Error("the saved page offers to start a broker")
		}
		records := open(t, browse(t), eval[string](t, tb, `location.origin`)+"/#view=records", looks[2])
		records.untilText(t, "#records", "down or paused")
		if !eval[bool](t, records, `document.getElementById('records').innerText.includes('under Logs and faults')`) {
			t.Error("the view of records does not say where to start a broker")
		}
		records.hit(t, "#to-logs")
		records.press(t, "Start again")
		tb.untilCard(t, 1, "up", "Kill,Pause,Slow disk")
	})
	if tb == nil {
		return
	}
	tb.untilText(t, "#status", "does not respond")
	if got := eval[string](t, tb, `document.querySelector('[data-do=broker]').textContent`); got != "broker 1 not known" {
		t.Errorf("without a server, the page says %q", got)
	}
}
