package pages

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestASearchSaysHowMuchItHasRead(t *testing.T) {
	t.Parallel()
	b, client := filled(t, 250)
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.enter(t, "#q", "order-24")
	tb.untilText(t, "#headline", "order-24 is in 11 records")
	tb.untilText(t, "#extent", "Searched all 250 records of orders.")
	const highlighted = `[...document.querySelectorAll('#rows mark')].filter(mark => mark.innerText === 'order-24').length`
	if marks := eval[int](t, tb, highlighted); marks != 11 {
		t.Errorf("%d matches are highlighted, want 11", marks)
	}
	tb.produce(t, client, kgo.StringRecord("another order"), kgo.StringRecord("about order-24"))
	tb.untilText(t, "#headline", "order-24 is in 12 records")

	tb.enter(t, "#q", "even=true")
	tb.untilText(t, "#headline", "even=true is in at least 100 records")
	tb.press(t, "Search on")
	tb.untilText(t, "#headline", "even=true is in 125 records")
	tb.untilText(t, "#extent", "Searched all 252 records of orders.")
	tb.untilRows(t, "orders:0@24", 25)

	tb.enter(t, "#q", "nowhere")
	tb.untilText(t, "#headline", "No record matches nowhere")
	tb.hit(t, `//a[.="Search all topics"]`)
	tb.untilText(t, "#extent", "Searched all 252 records of all topics.")
	tb.quiet(t)
}

func TestAnUnfinishedSearchIsNotCalledComplete(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 250)
	between := newRelay(t, b.HTTP)
	between.cutSearches(broken)
	tb := open(t, browse(t), between.URL+"/#view=records&q=nowhere", looks[2])
	tb.untilText(t, "#extent", "The search broke off")
	tb.untilText(t, "#headline", "No match for nowhere so far")

	between.cutSearches(stalled)
	tb.enter(t, "#q", "order-24")
	tb.untilText(t, "#headline", "order-24 is in at least 11 records")
	tb.untilText(t, "#extent", "Searching")
	tb.press(t, "Stop")
	tb.untilText(t, "#extent", "You stopped the search")
	between.untilOpen(t, "/api/find", 0)

	tb.press(t, "Search again")
	between.untilOpen(t, "/api/find", 1)
	if err := chromedp.Cancel(tb.ctx); err != nil { // closes the tab
		t.Fatal(err)
	}
	between.untilOpen(t, "/api/find", 0)
}

func TestATableRecoversFromABrokenStream(t *testing.T) {
	t.Parallel()
	b, client := filled(t, 10)
	between := newRelay(t, b.HTTP)
	tb := open(t, browse(t), between.URL+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#live", "Live")
	tb.press(t, "Pause")
	between.CloseClientConnections()
	tb.untilText(t, "#live", "Not live")
	send(tb.ctx, t, client, "meanwhile")
	tb.press(t, "Reload")
	tb.untilRows(t, "orders:0@5", 11)

	tb.untilText(t, "#live", "Live")
	between.CloseClientConnections()
	send(tb.ctx, t, client, "without a click")
	tb.untilRows(t, "orders:0@6", 12)
}
