package pages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// save makes the console page download its session as an HTML file into dir, and returns the file's path.
func (tb *tab) save(t *testing.T, dir string) string {
	t.Helper()
	allow := browser.SetDownloadBehaviorParams{
		Behavior:         browser.SetDownloadBehaviorBehaviorAllow,
		BrowserContextID: chromedp.FromContext(tb.ctx).BrowserContextID,
		DownloadPath:     dir,
	}
	if _, err := chromedp.Call(tb.ctx, browser.SetDownloadBehavior, allow); err != nil {
		t.Fatal(err)
	}
	tb.press(t, "Save")
	for began := time.Now(); time.Since(began) < patience; {
		if files, err := filepath.Glob(filepath.Join(dir, "oncelog-*.html")); err != nil || len(files) > 0 {
			return files[0]
		}
		eval[any](t, tb, `0`)
	}
	t.Fatal("no file was saved")
	return ""
}

// A session file saved from the console page works after the broker has ended: it explains a duplicate as the live page
// did, shows a record that looks like markup as text, and replays its events and a demo.
func TestASavedSessionNeedsNoServer(t *testing.T) {
	t.Parallel()
	const markup = "</script><script>document.title = 'broken'</script>\u2028"
	chromium := browse(t)
	dir, file, said := t.TempDir(), "", ""
	t.Run("save", func(t *testing.T) {
		b := dev(t, "--faults", "--topic", topic+":1")
		tb := open(t, chromium, b.HTTP+"#view=logs", looks[2])
		tb.run(t, "lost-answer", true)
		tb.hit(t, `[data-do="leave"]`)
		client := producer(t, b, "shop", kgo.DisableIdempotentWrite())
		send(tb.ctx, t, client, markup)
		breaks(t, b, "lose-response api=Produce")
		send(tb.ctx, t, client, "twice")
		tb.until(t, patience, "the copy", `document.querySelector('[data-partition="orders-0"] [data-twin]')`)
		tb.click(t, `[data-partition="orders-0"] [data-twin]`)
		tb.until(t, patience, "why it is there", `document.getElementById('why')?.innerText.includes('cannot recognize')`)
		said = eval[string](t, tb, `document.getElementById('why').innerText`)
		file = tb.save(t, dir)
		tb.quiet(t)
	})
	if t.Failed() {
		return
	}
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > 5e6 {
		t.Errorf("the file has %d bytes", info.Size())
	}
	tb := open(t, chromium, fileURL(file), looks[2])
	tb.until(t, patience, "what it is", `document.title.startsWith('oncelog session, saved 2') && document.getElementById('place').innerText.startsWith('Saved 2')`)
	tb.click(t, `[data-partition="orders-0"] [data-twin]`)
	tb.until(t, patience, "the same sentence", `document.getElementById('why')?.innerText.includes('cannot recognize')`)
	if again := eval[string](t, tb, `document.getElementById('why').innerText`); again != said {
		t.Errorf("the saved page says\n%s\nthe page said\n%s", again, said)
	}
	if text := eval[string](t, tb, `document.getElementById('lanes').textContent + document.getElementById('readers').textContent`); !strings.Contains(text, "</script>") {
		t.Errorf("the record that looks like markup is not there: %s", text)
	}
	if buttons := eval[int](t, tb, `document.querySelectorAll('[data-do="save"], [data-do="send"], [data-do="fault"], [data-do="clean"]').length`); buttons != 0 {
		t.Errorf("%d buttons need a broker", buttons)
	}
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "saved.png"))
	const batches = `document.querySelectorAll('#lanes .batch').length`
	all := eval[int](t, tb, batches)
	for range 5 {
		tb.hit(t, `[aria-label="One event back"]`)
	}
	tb.until(t, patience, "the past", `document.body.classList.contains('back-then')`)
	eval[any](t, tb, `(bar => { bar.value = bar.min; bar.dispatchEvent(new Event('input', { bubbles: true })) })(document.getElementById('when')), 0`)
	tb.until(t, patience, "an earlier log", batches+` === 0`)
	tb.hit(t, `[data-do="now"]`)
	tb.until(t, patience, "the end", batches+` > 0`)
	if again := eval[int](t, tb, batches); again != all {
		t.Errorf("%d batches after the time bar was used, %d before", again, all)
	}
	tb.run(t, "lost-answer", true)
	tb.showScene(t, 4)
	tb.until(t, patience, "the record that is stored twice", `document.querySelector('[data-scene="4"] [data-twin="1"]')`)
	tb.quiet(t)
}

// bounded is a script that saves a store that exceeds the size limit, restores it into another store, and returns the
// results of its checks.
const bounded = `(async () => {
	const { Store } = await import('/store.js')
	const old = new Store(), fresh = new Store()
	for (let n = 1; n <= 1000; n++) {
		old.add({ n, kind: 'append', at: new Date(n * 1000).toISOString(), node: 1, topic: 'orders', partition: 0, offset: n - 1, last_offset: n - 1, leader_epoch: 1, pid: -1 })
		if (n % 100 === 0) old.snapshot(structuredClone(old.live))
	}
	const { kept, cut } = old.save(90000), text = JSON.stringify(kept)
	fresh.restore(JSON.parse(JSON.stringify(kept)))
	const first = fresh.events[0].n
	fresh.seek(first)
	const { leo } = fresh.state.topics[0].partitions[0]
	return [cut, text.length <= 91000, first > 1, leo === first, fresh.events.at(-1).n === 1000, old.save(1e9).cut === false].join()
})()`

// TestASavedSessionIsBounded checks that the console page saves a session that exceeds the size limit without its
// oldest events, and that the rest can be replayed.
func TestASavedSessionIsBounded(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	if got := await[string](t, tb, bounded); got != "true,true,true,true,true,true" {
		t.Errorf("cut, small, without the oldest, replayed, with the newest, whole if there is room: %s", got)
	}
}
