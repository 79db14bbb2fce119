package pages

import (
	"fmt"
	"testing"
)

// The console claims nothing about the records of a partition that has no leader.
func TestAPartitionWithoutALeaderIsNotCalledEmpty(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	follower := tb.leader(t)%3 + 1
	tb.on(t, follower, "Kill")
	tb.until(t, patience, "the first kill", fmt.Sprintf(`document.querySelector('[data-node="%d"][data-state="down"]')`, follower))
	tb.on(t, tb.leader(t), "Kill")
	tb.until(t, patience, "the lane", `document.querySelector('.lane')?.innerText.includes('its records and offsets are not known')`)
	tb.until(t, patience, "the note", `document.querySelector('[data-unread="1"]')`)
	if got := eval[string](t, tb, `document.querySelector('.verdict').innerText`); got == "No records yet" {
		t.Errorf("the headline is %q", got)
	}
	tb.quiet(t)
}
