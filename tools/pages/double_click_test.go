package pages

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// secondClick makes the second click of a double click on an element, and reports whether that has started a request.
func (tb *tab) secondClick(t *testing.T, selector string) bool {
	t.Helper()
	at := eval[[]float64](t, tb, fmt.Sprintf(`(box => [box.x + box.width / 2, box.y + box.height / 2])(
		document.querySelector(%q).getBoundingClientRect())`, selector))
	tb.do(t, chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	return eval[bool](t, tb, fmt.Sprintf(`document.querySelector(%q).ariaBusy === 'true'`, selector))
}

// The second click of a double click neither ends the fault of the first, nor commits a plan that the first has brought up.
func TestADoubleClickPressesWhatWasSeen(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults", "--topic", "orders:1")
	store(t, b, kgo.StringRecord("a"), kgo.StringRecord("b"))
	printed(t, b, "group", "seek", "billing", "orders", "--to", "1")
	tb := open(t, browse(t), b.Console+"/#view=records&group=billing", looks[2])
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "moves back by 1 offset")
	printed(t, b, "group", "seek", "billing", "orders", "--to", "2")
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "in the meantime")
	tb.holdRequests(t, "api/group/offsets")
	if tb.secondClick(t, "dialog .submit") {
		t.Error("the second click commits the new plan")
	}
	tb.releaseRequests(t)
	tb.hit(t, "dialog .close")

	tb.hit(t, "#to-logs")
	tb.untilCard(t, 1, "up", "Kill,Pause,Slow disk")
	tb.on(t, 1, "Kill")
	tb.untilCard(t, 1, "down", "Start again")
	tb.holdRequests(t, "api/cluster")
	if tb.secondClick(t, `#cluster [data-do=endOutage]`) {
		t.Error("the second click starts the broker again")
	}
}
