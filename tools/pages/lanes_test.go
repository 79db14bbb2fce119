package pages

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A partition with a duplicate comes first, and the empty ones share a line. The duplicate is as wide as its original,
// each box names its client, and an offset has a mark only while records lie behind it.
func TestLanesShowProblemsFirst(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--topic", "payments:4")
	bank := producer(t, b, "bank", kgo.TransactionalID("pay-1"))
	if err := bank.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	send(tb.ctx, t, bank, "order-1")
	tb.shows(t, "#lanes", "bank, open", "last stable offset 0: read_committed waits here")
	if err := bank.EndTransaction(tb.ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	tb.until(t, patience, "no mark", `document.querySelector('.marker.abort') && !document.querySelector('.mark')`)
	tb.shows(t, "#lanes", "bank, aborted")

	breaks(t, b, "error api=Produce at=response code=NOT_LEADER_OR_FOLLOWER")
	billing := producer(t, b, "billing-"+strings.Repeat("x", 60)+"-7", kgo.DisableIdempotentWrite(), kgo.DefaultProduceTopic("payments"))
	send(tb.ctx, t, billing, "pay-1")
	tb.shows(t, "#lanes", "duplicate of offset 0", "billing-xxx…xx-7", "3 partitions are empty")
	tb.shows(t, "#wire", "NOT_LEADER_OR_FOLLOWER")
	const shown = `[...document.querySelectorAll('.lane')].filter(e => e.checkVisibility()).map(e => e.dataset.partition).join()`
	if got := eval[string](t, tb, shown); got != "payments-0,orders-0" {
		t.Errorf("the lanes are %s, want payments-0,orders-0", got)
	}
	widths := eval[[]float64](t, tb, `[...document.querySelectorAll('[data-partition="payments-0"] .body')].map(e => e.getBBox().width)`)
	if len(widths) != 2 || widths[0] != widths[1] {
		t.Errorf("the original and its duplicate are %v pixels wide", widths)
	}
	tb.hit(t, ".empty-lanes summary")
	tb.until(t, soon, "the empty partitions", shown+` === 'payments-0,orders-0,payments-1,payments-2,payments-3'`)
	tb.do(t, chromedp.EmulateViewport(1366, 768))
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "lanes.png"))
	tb.quiet(t)
}

// crowded is a script that replaces the page with a long row of boxes with all kinds of captions and marks, and with
// the requests of four clients to three brokers. It is formatted with the width, and returns the number of omitted boxes.
const crowded = `(async width => {
	const [{ show }, { boxRow }, { wire }] = await Promise.all(['dom', 'panels/boxes', 'panels/wire'].map(name => import('./' + name + '.js')))
	const boxes = Array.from({ length: 9 }, (_, i) => i %% 4 === 3
		? { key: 'marker' + i, name: 'commit', control: 'commit', class: 'marker commit hue-0', base: 1e6 + i * 10, last: 1e6 + i * 10 }
		: { key: 'box' + i, name: 'order-' + i, class: 'batch hue-' + i %% 8, base: 1e6 + i * 10, last: 1e6 + i * 10 + 9,
			lines: [{ text: 'shop' }], note: i %% 2 ? { class: 'twin', text: 'duplicate of offset 999999 in orders-12' } : null })
	const marks = [-1, 0, 1000045, 1000060, 1000080, 1000080, 1000090]
		.map((offset, i) => ({ name: 'mark' + i, offset, text: 'last stable offset ' + offset + ': read_committed waits here' }))
	const row = boxRow(boxes, { width, zoom: 4 / 3, maxLines: 3, marks, label: 'log' })
	const fates = [{ responded: true, code: 45 }, { responded: true, answerLost: true }, { requestLost: true }, { held: true }, { oneWay: true }]
	const requests = fates.map((fate, i) => ({
		key: 'request' + i, client: 'consumer-with-a-long-name-' + i %% 4, node: i %% 3 + 1, api: 28, at: '2026-01-01T00:00:00Z',
		events: [{ kind: 'commit', offset: 1e6, group: 'billing' }], ...fate,
	}))
	const view = { userOf: () => '' }, stage = document.createElement('section')
	show(stage, row.drawing, wire(view, width, [...requests, { key: 'crash', client: 2, action: 'is cut off', crash: true }], { zoom: 4 / 3 }))
	for (const part of document.body.children) part.style.display = 'none'
	document.body.append(stage)
	return row.omitted
})(%d)`

// At any width, enlarged drawings keep their text at 16 pixels and clear of lines. A row wraps before it omits boxes.
func TestCrowdedDrawingsStayReadable(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	var omitted []int
	for _, width := range []int{1300, 900, 700, 500, 440} {
		omitted = append(omitted, await[int](t, tb, fmt.Sprintf(crowded, width)))
		tb.judgeLayout(t, "body", 16)
		tb.keep(t, filepath.Join(pictures(t), fmt.Sprintf("crowded-%d.png", width)))
	}
	if omitted[1] != 0 || omitted[4] == 0 || !slices.IsSorted(omitted) {
		t.Errorf("the rows omit %v boxes, want none in the wide ones and some in the narrowest", omitted)
	}
}
