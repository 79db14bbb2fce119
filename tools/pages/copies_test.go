package pages

import (
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A record that comes again in another batch, with a new timestamp, is a copy in both views. Their times are in the browser's zone.
func TestACopyInAnotherBatchAndTimeZone(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	zone := emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"}
	if _, err := chromedp.Call(tb.ctx, emulation.SetTimezoneOverride, zone); err != nil {
		t.Fatal(err)
	}
	breaks(t, b, "error api=Produce at=response code=INVALID_RECORD") // franz-go does not retry this one itself
	shop := producer(t, b, "shop", kgo.DisableIdempotentWrite())
	if shop.ProduceSync(tb.ctx, kgo.StringRecord("twice")).FirstErr() == nil {
		t.Fatal("the fault has not hit")
	}
	again := producer(t, b, "shop", kgo.DisableIdempotentWrite(), kgo.ManualFlushing())
	for _, value := range []string{"new", "twice"} {
		again.Produce(tb.ctx, kgo.StringRecord(value), nil)
	}
	if err := again.Flush(tb.ctx); err != nil {
		t.Fatal(err)
	}
	tb.untilText(t, `.verdict`, "1 record is stored twice")
	local := await[string](t, tb, `fetch('api/events?follow=false&kind=fault').then(response => response.json())
		.then(([fault]) => new Date(Date.parse(fault.at) + 330 * 60000).toISOString().slice(11, 19))`)
	tb.until(t, soon, "the time of the fault", `[...document.querySelectorAll('time')].some(e => e.textContent === '`+local+`')`)
	tb.click(t, `[data-twin="0"]`)
	tb.saysSame(t, b, "A duplicate of offset 0. The response was INVALID_RECORD (injected fault 1, "+local+")")
	tb.keep(t, filepath.Join(pictures(t), "copy-in-logs.png"))

	eval[string](t, tb, `location.hash = 'view=records&topic=orders&record=orders:0@2'`)
	tb.untilText(t, `[data-history=copies]`, "This is a duplicate.")
	tb.untilText(t, `[data-history=copies]`, "(injected fault 1, "+local+")")
	tb.keep(t, filepath.Join(pictures(t), "copy-in-records.png"))
	tb.quiet(t)
}
