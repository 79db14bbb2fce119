package pages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestASuccessorHasItsOwnMarker checks that the console page attributes a commit marker, by name and color, to the
// producer instance that committed, after another was fenced.
func TestASuccessorHasItsOwnMarker(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	tb.run(t, "zombie", true)
	tb.showScene(t, 4)
	tb.shows(t, "#requests", "bank is fenced")
	tb.until(t, soon, "the successor's commit marker", `document.querySelector('[data-scene="4"] [data-control="commit"] title')
		?.textContent.includes('COMMIT marker of successor')`)
	if same := eval[bool](t, tb, `(scene => {
		const look = e => e.getAttribute('class').match(/hue-\S+/)[0]
		const written = [...scene.querySelectorAll('.batch')].find(e => e.querySelector('title').textContent.includes('from successor'))
		return look(written) === look(scene.querySelector('[data-control="commit"]'))
	})(document.querySelector('[data-scene="4"]'))`); !same {
		t.Error("the marker has another color than the records of its transaction")
	}
}

// When the user answers a demo's last question correctly, the console page still says so after the demo has ended.
func TestTheLastGuessIsJudged(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	tb.run(t, "lost-answer", false)
	tb.hurry(t)
	for scene, guess := range []string{"never", "once", "once", "more"} {
		tb.until(t, patience, "the scene", fmt.Sprintf(`document.querySelector('[data-scene="%d"]')`, scene+1))
		tb.until(t, patience, "its question", `document.querySelector('.question')`)
		tb.hit(t, fmt.Sprintf(`[data-do="guess"][data-arg=%q]`, guess))
	}
	tb.ended(t, "lost-answer")
	tb.shows(t, `[data-scene="4"]`, "✓ You were right: order-2 was stored twice.")
	tb.shows(t, `[data-scene="1"]`, "✓ You were right: order-2 was never stored.")
}

// A wrong guess gets its solution, also if the verdict is about another record.
func TestAWrongGuessGetsItsSolution(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	tb.run(t, "auto-commit", false)
	tb.hurry(t)
	for scene := range 2 {
		tb.until(t, patience, "the question", fmt.Sprintf(`document.querySelector('[data-scene="%d"] .question')`, scene+1))
		tb.press(t, "More than once")
	}
	tb.ended(t, "auto-commit")
	tb.shows(t, `[data-scene="2"]`, "✕ You guessed “More than once”, but order-5 was never packed.")
	tb.showScene(t, 1)
	tb.shows(t, ".said", "order-4 was packed more than once. ✕ You guessed “More than once”, but order-5 was packed once.")
}

// The view Start shows six demos, some about transactions, and folds the others.
func TestTheFirstDemos(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=start", looks[2])
	tb.until(t, patience, "the demos", `document.querySelector('[data-do="watch"]')`)
	const shown = `[...document.querySelectorAll('[data-do="watch"]')].filter(e => e.checkVisibility()).map(e => e.dataset.arg).join(' ')`
	if got, want := eval[string](t, tb, shown), "one-message lost-answer idempotence isolation zombie auto-commit"; got != want {
		t.Errorf("the demos are %s, want %s", got, want)
	}
}

// The focus stays on the stage when the button that had it disappears: at the start of a demo, after a guess, and at its end.
func TestTheStageKeepsTheFocus(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t)
	for link, start := range map[string]string{"#demo=window": `[data-do="demo"]`, "#view=start": `[data-arg="isolation"]`} {
		tb := open(t, browser, b.HTTP+link, looks[2])
		enter := func(button string) {
			t.Helper()
			tb.until(t, patience, button, fmt.Sprintf(`document.querySelector(%q)?.checkVisibility()`, button))
			eval[any](t, tb, fmt.Sprintf(`document.querySelector(%q).focus(), 0`, button))
			tb.do(t, chromedp.KeyEvent("\r"))
			tb.until(t, soon, "the focus on Next after "+button, `document.activeElement.matches('.toolbar [data-do="forward"]')`)
		}
		enter(start)
		tb.hurry(t)
		tb.until(t, patience, "the question", `document.querySelector('.question')`)
		tb.press(t, "Pause")
		enter(`[data-do="guess"]`)
		tb.press(t, "Play")
		if link == "#view=start" { // isolation has a second scene
			tb.until(t, patience, "the second question", `document.querySelector('.question')`)
			tb.press(t, "Ask no more")
		}
		tb.until(t, patience, "the focus on the ending", `document.activeElement.matches('[data-done] .ending')`)
		tb.quiet(t)
	}
}

// TestADemoThatFailsTeachesNothing checks that the console page shows an error instead of a demo's conclusion if the
// demo failed because its brokers were too slow.
func TestADemoThatFailsTeachesNothing(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	shown := await[string](t, tb, `(async () => {
		const load = name => import(new URL(name, document.querySelector('script[type=module]').src))
		const files = ['dom.js', 'panels/stage.js', 'view.js', 'store.js', 'run.js']
		const [{ show }, { stage }, { View }, { Store }, { Run }] = await Promise.all(files.map(load))
		const demo = { name: 'acks', question: 'Is it there?', summary: 'The moral.', moral: ['The moral.'] }
		const steps = [{ kind: 'failed', what: 'acks-1-0 ends at 0, want 20: not yet: context deadline exceeded' }]
		const run = Object.assign(new Run(demo, { fast: true, speed: 1 }, () => {}), { steps, shown: 1, ended: true })
		const place = document.createElement('div')
		show(place, stage(new View(new Store(), '', null, run), {}))
		const first = place.textContent
		steps[0].what = 'order-1: the producer is told NOT_ENOUGH_REPLICAS\n2 records are lost'
		show(place, stage(new View(new Store(), '', null, run), {}))
		return first + ' lines: ' + [...place.querySelector('[data-failure]').childNodes].map(node => node.textContent.slice(0, 11)).join('|')
	})()`)
	for text, want := range map[string]bool{
		"Is this computer busy": true, "Run it again": true, "The moral.": false, "lines: The brokers| |order-1: th| |2 records a": true,
	} {
		if strings.Contains(shown, text) != want {
			t.Errorf("the page says %q: %t, want %t; it says %s", text, !want, want, shown)
		}
	}
}

// TestACopyIsNews checks that the console page reports and explains the duplicate that a lost response causes without idempotence.
func TestACopyIsNews(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.hit(t, "#send-idempotent")
	tb.press(t, "Lose its response")
	tb.until(t, soon, "the rule in words", `document.querySelector('[data-rule]')
		?.innerText.includes('The next Produce request loses its response')`)
	tb.press(t, "Send")
	tb.until(t, soon, "the copy", `document.querySelector('.told-copy')
		?.innerText.includes('order-1 is now stored twice in orders-0: at offset 0, and again at 1')`)
	tb.until(t, soon, "the headline", `document.querySelector('.verdict').innerText === '1 record is stored twice'`)
	tb.click(t, ".told-copy button")
	tb.until(t, soon, "why", `document.querySelector('#details').innerText.includes('duplicate of offset 0')`)
}

// When a lesson that needs three brokers is opened with only one, the console page says how many it needs, and does not
// tell the user to choose another one.
func TestALessonWithoutItsBrokersSaysWhatToDo(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults")
	tb := open(t, browse(t), b.HTTP+"#lesson=failures", looks[2])
	tb.until(t, patience, "what the lesson needs", `document.querySelector('.lacks')?.innerText.includes('This lesson needs 3 brokers')`)
	if text := eval[string](t, tb, `document.querySelector('#logs').innerText`); strings.Contains(text, "Choose another one") {
		t.Errorf("the lesson says %s", text)
	}
}

// TestTheLogsComeFirst checks that the console page shows the first log near the top, has a header of one line, and
// keeps the buttons of its bottom bar inside the window.
func TestTheLogsComeFirst(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "first")
	tb.until(t, patience, "the first batch", `document.querySelector('.batch')`)
	for what, most := range map[string]int{
		"document.querySelector('header').getBoundingClientRect().bottom":     60,
		"document.querySelector('#lanes .batch').getBoundingClientRect().top": 350,
	} {
		if got := eval[int](t, tb, "Math.round("+what+")"); got > most {
			t.Errorf("%s is %d of 900 pixels, want at most %d", what, got, most)
		}
	}
	if below := eval[int](t, tb, `[...document.querySelectorAll('.dock button, #past button')]
		.filter(e => e.checkVisibility() && e.getBoundingClientRect().bottom > innerHeight).length`); below > 0 {
		t.Errorf("%d buttons of the bar are below the window", below)
	}
}

// TestAPhoneShowsALessonAtOnce checks that, in a lesson of the console page on a phone, the first batch of the log is
// visible without scrolling.
func TestAPhoneShowsALessonAtOnce(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults").HTTP+"#lesson=duplicates", look{390, false})
	tb.until(t, patience, "the lesson", `document.querySelector('[data-lesson="duplicates"]')`)
	tb.until(t, patience, "its log", `document.querySelector('#lanes [data-partition^="lesson-"]')`)
	tb.press(t, "Send")
	tb.until(t, patience, "its first batch", `document.querySelector('#lanes .batch')`)
	const end = `Math.round(document.querySelector('#lanes .batch').getBoundingClientRect().bottom + scrollY)`
	if bottom := eval[int](t, tb, end); bottom > 844 {
		t.Errorf("the first batch ends at %d pixels, and a phone has 844", bottom)
	}
}
