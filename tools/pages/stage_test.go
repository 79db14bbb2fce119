package pages

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// offer opens the named demo with its link, and sets its option "fast". The demo is then ready to be started.
func (tb *tab) offer(t *testing.T, demo string, fast bool) {
	t.Helper()
	eval[any](t, tb, fmt.Sprintf(`document.querySelector('[data-do="leave"]')?.click()
		location.hash = new URLSearchParams({ ...Object.fromEntries(new URLSearchParams(location.hash.slice(1))), view: 'logs', demo: %q })
		0`, demo))
	const option = `#stage [data-do="option"][data-arg="fast"]`
	tb.until(t, patience, "the offer of "+demo, fmt.Sprintf(`document.querySelector('[data-offered=%q]')`, demo))
	if eval[string](t, tb, fmt.Sprintf(`document.querySelector(%q).ariaChecked`, option)) != fmt.Sprint(fast) {
		tb.hit(t, option)
	}
}

// run makes the console page run the named demo: to its end if fast is set, and otherwise up to its first question to the user.
func (tb *tab) run(t *testing.T, demo string, fast bool) {
	t.Helper()
	tb.offer(t, demo, fast)
	tb.hit(t, `#stage [data-do="demo"]`)
	if fast {
		tb.ended(t, demo)
	} else {
		tb.until(t, patience, "question", `document.querySelector('.question')`)
	}
}

func (tb *tab) ended(t *testing.T, demo string) {
	t.Helper()
	tb.until(t, patience, "end of "+demo, fmt.Sprintf(`document.querySelector('.headline[data-demo=%q][data-done]')`, demo))
	if failed := eval[string](t, tb, `[...document.querySelectorAll('[data-failure]')].map(e => e.textContent).join()`); failed != "" {
		t.Fatalf("%s failed: %s", demo, failed)
	}
}

// hurry presses Faster in the menu of the stage until the demo has the highest speed.
func (tb *tab) hurry(t *testing.T) {
	t.Helper()
	tb.hit(t, `.toolbar [aria-label="More"]`)
	for range 3 {
		tb.press(t, "Faster")
	}
	tb.hit(t, `.toolbar [aria-label="More"]`)
}

// TestALostRecordLeavesAGhost checks that, after a demo, the console page shows its lost and duplicated records in the
// logs and its lost response among the requests.
func TestALostRecordLeavesAGhost(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"/?demo=lost-answer", looks[2])
	tb.until(t, patience, "the demo of the link", `document.querySelector('[data-offered="lost-answer"]')`)
	tb.run(t, "lost-answer", true)
	end := tb.showScene(t, 1)
	tb.until(t, soon, "the record that was lost", `document.querySelector('[data-scene="1"] [data-ghost="order-2"]')`)
	tb.stepTo(t, end)
	tb.showScene(t, 4)
	tb.until(t, soon, "the record that is stored twice",
		`document.querySelector('[data-scene="4"] [data-twin="1"]')?.textContent.includes('duplicate of offset 1')`)
	tb.until(t, soon, "the answer that was lost", `document.querySelector('#requests [data-lost="answer"]')`)
	tb.keep(t, filepath.Join(pictures(t), "demo.png"))
	tb.keepExcerpt(t)
	tb.hit(t, `[data-scene="4"] [data-twin] .name`)
	tb.until(t, soon, "details", `document.querySelector('#details').checkVisibility() && document.querySelector('#details').innerText.includes('order-2')`)
	tb.judge(t)
	tb.hit(t, `[data-do="leave"]`)
	tb.until(t, soon, "the page without a demo", `!document.querySelector('#stage').hasChildNodes() && document.querySelector('#lanes [data-twin]')`)
	tb.hit(t, `[data-do="clean"]`)
	tb.pressInDialog(t, "Delete")
	tb.until(t, soon, "the page without topics of demos", `!document.querySelector('#lanes [data-partition]')`)
	tb.quiet(t)
}

// excerptStyle reduces the stage to the requests and the log of a scene, and gives each a caption.
const excerptStyle = `.toolbar, .act > h2, .said, .panels, .beneath, .scenery > h3 { display: none !important } .act { padding: 10px 16px }
	.scenery { grid-template: "tabs caption" auto "aside picture" minmax(0, 1fr) / 44fr 56fr !important }
	.scenery::before, .scenery::after { font-size: 18px; font-weight: 650; white-space: nowrap }
	.scenery::before { grid-area: tabs; content: 'A response is lost. The producer retries.' }
	.scenery::after { grid-area: caption; content: 'Now the log has order-2 twice.' }`

// keepExcerpt writes readme.png, an excerpt of the last scene of the demo lost-answer, at a higher resolution.
func (tb *tab) keepExcerpt(t *testing.T) {
	t.Helper()
	eval[any](t, tb, fmt.Sprintf(`document.adoptedStyleSheets = [new CSSStyleSheet()]
		document.adoptedStyleSheets[0].replaceSync(%q), 0`, excerptStyle))
	tb.do(t, chromedp.EmulateViewport(1040, 376, chromedp.EmulateScale(1.5)))
	tb.until(t, soon, "the narrow diagram", `document.querySelector('#requests svg').getAttribute('width') < 450`)
	tb.judgeLayout(t, "#stage", leastOnStage)
	tb.capture(t, "readme.png")
	eval[any](t, tb, `document.adoptedStyleSheets = [], 0`)
	tb.do(t, chromedp.EmulateViewport(looks[2].width, 900))
}

// On the console page, a paused demo advances only one step per click, confirms the user's correct guess after it
// resumes, and runs to its end without noticeable layout shifts.
func TestADemoIsPaced(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	eval[any](t, tb, `window.jumped = 0; new PerformanceObserver(list => {
		for (const shift of list.getEntries()) if (!shift.hadRecentInput) jumped += shift.value
	}).observe({ type: 'layout-shift' })`)
	tb.run(t, "lost-answer", false)
	tb.judge(t)
	tb.hit(t, `[data-do="pause"]`)
	tb.hit(t, `[data-do="guess"][data-arg="never"]`)
	const steps = `document.querySelectorAll('#told li').length`
	for want := 3; want <= 5; want++ { // the scene and its explanation are there
		if got := eval[int](t, tb, steps); got != want-1 {
			t.Errorf("%d steps while the demo is paused, want %d", got, want-1)
		}
		tb.hit(t, `[data-do="forward"]`)
		tb.until(t, soon, "next step", fmt.Sprintf(`%s === %d`, steps, want))
	}
	tb.hurry(t)
	tb.hit(t, `[data-do="pause"]`)
	tb.until(t, patience, "verdict on the guess", `document.querySelector('.headline[data-lost="1"]')?.innerText.includes('You were right')`)
	tb.until(t, patience, "second question", `document.querySelector('.question')`)
	tb.hit(t, `//button[.="Ask no more"]`)
	tb.ended(t, "lost-answer")
	if jumped := eval[float64](t, tb, `jumped`); jumped >= 0.1 {
		t.Errorf("layout shift %.3f, want less than 0.1", jumped)
	}
	tb.quiet(t)
}

// A demo runs although a broker was killed after the page had listed the demos. The console draws no log for it, and offers
// to restart the broker.
func TestADemoRunsBesideADeadBroker(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--brokers", "3", "--faults")
	tb.on(t, 2, "Kill")
	tb.until(t, patience, "the dead broker", `document.querySelector('[data-node="2"]:not([data-state="up"])')`)
	tb.run(t, "zombie", true)
	tb.showScene(t, 4)
	tb.shows(t, ".elsewhere", "Your broker 2 is down")
	if eval[bool](t, tb, `Boolean(document.querySelector('#scenes .batch'))`) {
		t.Error("the console draws a log that it cannot read")
	}
	tb.press(t, "Restart it and repeat the demo")
	tb.ended(t, "zombie")
	tb.press(t, "← Back")
	tb.until(t, patience, "the aborted debit of the last scene", `document.querySelector('[data-scene="4"] .batch.aborted')`)
}

// After the user leaves a running demo on the console page, another demo can start immediately and run without an error.
func TestADemoIsStopped(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	tb.run(t, "lost-answer", false)
	tb.hit(t, `.toolbar [aria-label="More"]`)
	tb.press(t, "Run again")
	tb.until(t, patience, "question", `document.querySelector('.question')`)
	tb.hit(t, `[data-do="leave"]`)
	tb.run(t, "billing", true)
	if trouble := eval[string](t, tb, `document.querySelector('#trouble').innerText`); trouble != "" {
		t.Error(trouble)
	}
}

// In a phone-sized window, the console page stays readable during a demo, and every part of the demo can be reached
// without scrolling sideways.
func TestAPhoneShowsAllOfADemo(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#demo=payments", look{390, false})
	tb.until(t, patience, "button that runs the demo", `document.querySelector('[data-do="demo"]')?.getBoundingClientRect().bottom < innerHeight`)
	tb.judge(t)
	tb.run(t, "payments", false)
	tb.judge(t)
	tb.hit(t, `[data-do="guess"]`)
	tb.hit(t, `[data-do="leave"]`)
	tb.run(t, "payments", true)
	tb.judge(t)
	tb.showScene(t, 1)
	tb.judge(t)
	for _, part := range []string{".fates", `[data-arg="told"]`, "#scenes", "#requests", `.toolbar [aria-label="More"]`} {
		if !eval[bool](t, tb, fmt.Sprintf(`(e => { e.scrollIntoView(); const box = e.getBoundingClientRect(); return box.left >= 0 && box.right <= innerWidth && box.height > 0 })(document.querySelector(%q))`, part)) {
			t.Errorf("%s cannot be reached", part)
		}
	}
	tb.quiet(t)
}

// TestAClientKeepsItsColor checks that the console page draws each client's batches in a color of its own, which stays
// the same under a topic filter and in other windows.
func TestAClientKeepsItsColor(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1", "--topic", "payments:1")
	clients := 0
	for _, to := range []string{topic, "payments", topic} {
		for _, opts := range [][]kgo.Opt{nil, {kgo.DisableIdempotentWrite()}} {
			clients++
			client := producer(t, b, fmt.Sprint("client-", clients), append(opts, kgo.DefaultProduceTopic(to))...)
			send(t.Context(), t, client, fmt.Sprint("first of ", clients))
			send(t.Context(), t, client, fmt.Sprint("second of ", clients))
		}
	}
	const looksOf = `Object.fromEntries([...document.querySelectorAll('#lanes .batch')].map(b => [b.querySelector('.name').textContent, b.getAttribute('class').match(/hue-\S+/)?.[0]]))`
	browser := browse(t)
	var all map[string]string
	for _, l := range []look{{1800, false}, {1920, true}} {
		tb := open(t, browser, b.HTTP+"#view=logs", l)
		tb.until(t, soon, "all batches by name", fmt.Sprintf(`Object.keys(%s).filter(name => name.includes('of')).length === %d`, looksOf, 2*clients))
		got := eval[map[string]string](t, tb, looksOf)
		if all == nil {
			all = got
		}
		different := map[string]bool{}
		for name, look := range got {
			if look == "" || look != all[name] || look != got[strings.Replace(name, "second", "first", 1)] {
				t.Errorf("%s has the color %q, and before %q", name, look, all[name])
			}
			different[look] = true
		}
		if len(different) != clients {
			t.Errorf("%d clients have %d colors", clients, len(different))
		}
		tb.chooseTopic(t, "payments")
		tb.until(t, soon, "one topic", `document.querySelectorAll('#lanes .batch').length === 4`)
		for name, look := range eval[map[string]string](t, tb, looksOf) {
			if look != all[name] {
				t.Errorf("%s has the color %q behind the filter, and %q without", name, look, all[name])
			}
		}
		if other := eval[int](t, tb, `[...document.querySelectorAll('#wire .exchange title')].filter(e => e.textContent.includes('orders')).length`); other > 0 {
			t.Errorf("%d requests about another topic are not filtered", other)
		}
	}
}

// A link to the console page that names a topic, a demo and two faults preselects the topic and the demo and offers the
// faults, but injects none until it is clicked.
func TestALinkOffersFaults(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults", "--topic", topic+":1")
	tb := open(t, browse(t), b.HTTP+"/#demo=billing&topic=orders&faults=lose-response%20api%3DProduce&faults=drop%20api%3DProduce", looks[2])
	tb.until(t, soon, "two faults, a demo and a topic", `document.querySelectorAll('[data-do="inject"]').length === 2 &&
		document.querySelector('[data-offered="billing"]') && document.querySelector('#index [aria-current]').dataset.arg === 'orders'`)
	tb.judge(t)
	if eval[bool](t, tb, `Boolean(document.querySelector('[data-rule]'))`) {
		t.Error("a fault is in force that nobody has clicked")
	}
	tb.hit(t, `[data-do="inject"]`)
	tb.until(t, soon, "the fault", `document.querySelector('[data-rule^="lose-response api=Produce"]')`)
	tb.quiet(t)
}

// The diagram of a demo fills its column in the first frame, although the column has no width before it is drawn.
func TestTheFirstFrameOfADemoHasItsWidth(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults").Console+"/#view=logs", look{1280, false})
	tb.run(t, "lost-answer", true)
	tb.showScene(t, 4)
	tb.until(t, patience, "diagram", `document.querySelector('#requests svg')`)
	share := await[float64](t, tb, `new Promise(resolve => {
		const stage = document.getElementById('stage')
		stage.replaceChildren()
		new MutationObserver(() => {
			const column = document.getElementById('requests')
			resolve(column.querySelector('svg').getAttribute('width') / column.clientWidth)
		}).observe(stage, { childList: true })
		dispatchEvent(new Event('resize'))
	})`)
	if share < 0.9 {
		t.Errorf("the diagram takes %.0f%% of its column", 100*share)
	}
}

func TestTheMenuOfADemoLeavesItsButtonsFree(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	tb.offer(t, "one-message", false)
	tb.hit(t, `[data-do="demo"]`)
	tb.hit(t, `#stage [aria-label="More"]`)
	for _, width := range []int64{390, 599, 600, 1280} {
		tb.do(t, chromedp.EmulateViewport(width, 800))
		if gap := eval[float64](t, tb, `document.getElementById('demo-menu').getBoundingClientRect().top -
			document.querySelector('.toolbar .controls').getBoundingClientRect().bottom`); gap < 0 {
			t.Errorf("at %d pixels, the menu covers %.0f pixels of the buttons", width, -gap)
		}
	}
}
