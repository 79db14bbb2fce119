package pages

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

var keepScenes = flag.Bool("scenes", false, "write a screenshot of each scene and ending, also without its sentences, to out/pages")

// leastOnStage is the height in pixels of the smallest text of a demo.
const leastOnStage = 16

// project gives the window the size of a projector.
func (tb *tab) project(t *testing.T) {
	t.Helper()
	tb.do(t, chromedp.EmulateViewport(1366, 768))
}

// showScene returns from the ending of a demo to the result of scene n, counted from 1. It returns the number of the ending's step.
func (tb *tab) showScene(t *testing.T, n int) (end int) {
	t.Helper()
	end = eval[int](t, tb, shownSteps)
	eval[any](t, tb, fmt.Sprintf(`document.querySelector('[data-scene="%d"] [data-do="scene"]').click()`, n))
	tb.until(t, patience, fmt.Sprint("scene ", n), fmt.Sprintf(`document.querySelector('.scenery[data-scene="%d"]')`, n))
	return end
}

// scrolling is an expression for the parts of the stage that must be scrolled to be seen whole. Steps and code may scroll.
const scrolling = `[...document.querySelectorAll('html, .act, #scenes, .now, #requests, .ending')]
	.filter(e => e.scrollHeight > e.clientHeight + 1 || e.scrollWidth > e.clientWidth + 1)
	.map(e => (e.id || e.className || 'the page') + ' does not fit')`

// shortened is an expression for the actions in the diagram that have lost a part of their text.
const shortened = `[...document.querySelectorAll('#requests .action')].map(e => e.textContent).filter(text => text.includes('…'))`

// stageProblems returns what is cut, covered or too small on the stage.
func (tb *tab) stageProblems(t *testing.T) []string {
	t.Helper()
	return append(tb.layoutProblems(t, "#stage", leastOnStage), eval[[]string](t, tb, scrolling)...)
}

// tour checks the layout of the ending of a demo and of each of its scenes, and returns their counts by their names.
func (tb *tab) tour(t *testing.T, demo string) map[string]outcome {
	t.Helper()
	check := func(part string) {
		for _, problem := range tb.stageProblems(t) {
			t.Errorf("%s, %s: %s", demo, part, problem)
		}
		if cut := eval[[]string](t, tb, shortened); len(cut) > 0 {
			t.Errorf("%s, %s: %q is shortened", demo, part, cut)
		}
		if *keepScenes {
			tb.capture(t, fmt.Sprintf("demo-%s-%s.png", demo, part))
			eval[any](t, tb, `for (const e of document.querySelectorAll('.said, #told')) e.style.visibility = 'hidden'`)
			tb.capture(t, fmt.Sprintf("demo-%s-%s-silent.png", demo, part))
		}
	}
	check("end")
	counts := map[string]outcome{}
	for i, name := range eval[[]string](t, tb, `[...document.querySelectorAll('[data-do="scene"] :last-child')].map(e => e.textContent)`) {
		end := tb.showScene(t, i+1)
		check(fmt.Sprint(i + 1))
		counts[name] = eval[outcome](t, tb, `(({ lost, doubled, dirty }) => ({ lost: +lost, doubled: +doubled, dirty: +dirty }))(
			document.querySelector('.headline').dataset)`)
		tb.stepTo(t, end)
	}
	return counts
}

// On a projector, each scene and the ending of every demo fit the window. The ending has the demo's own counts, and no details.
func TestEachDemoFitsAProjector(t *testing.T) {
	t.Parallel()
	b := dev(t, "--brokers", "3", "--faults")
	tb := openFor(t, 3*patience, browse(t), b.HTTP+"#view=start", looks[2])
	tb.project(t)
	demos := eval[[]string](t, tb, `[...document.querySelectorAll('[data-do="watch"]')].map(e => e.dataset.arg)`)
	if len(demos) < 20 {
		t.Fatalf("only these demos: %v", demos)
	}
	for _, demo := range demos {
		t.Run(demo, func(t *testing.T) {
			tb.run(t, demo, true)
			var lost, doubled int
			for _, scene := range tb.tour(t, demo) {
				lost, doubled = lost+scene.Lost, doubled+scene.Doubled
			}
			tb.until(t, soon, "the sums of the scenes", fmt.Sprintf(`document.querySelector('[data-lost="%d"][data-doubled="%d"]')`, lost, doubled))
			for _, outcome := range eval[[]string](t, tb, `[...document.querySelectorAll('.outcome')].map(e => e.textContent)`) {
				if outcome == "" || strings.Contains(outcome, "exactly once") {
					t.Errorf("a scene's outcome is %q, want what happened in it", outcome)
				}
			}
			if eval[bool](t, tb, `document.querySelector('.moral').checkVisibility()`) {
				t.Error("the details are open")
			}
			if demo == "acks" {
				tb.followReplicas(t)
			}
		})
	}
	tb.quiet(t)
}

// followReplicas checks the brokers' logs in the demo acks, which has ended.
func (tb *tab) followReplicas(t *testing.T) {
	t.Helper()
	const logs = `[...document.querySelectorAll('[data-replica]')].map(row =>
		[...row.querySelectorAll('h4 span, .name, .why, .remark text')].map(e => e.textContent).join(', ')).sort().join('; ')`
	want := func(text string) {
		t.Helper()
		if got := eval[string](t, tb, logs); got != text {
			t.Errorf("the brokers have\n%s, want\n%s", got, text)
		}
	}
	end := tb.showScene(t, 1)
	tb.shows(t, "#requests", "No response (acks=0)", "is cut off")
	tb.stepTo(t, end)
	tb.showScene(t, 2)
	want("follower, 20 records; new leader, 20 records; old leader, 20 records, 20 records, lost")
	tb.shows(t, `.fates [data-fate="lost"]`, "20 records", "acknowledged, but lost")
	tb.stepTo(t, 1+eval[int](t, tb, `[...document.querySelectorAll('#told > li')].findLastIndex(e => /after the election/.test(e.textContent))`))
	want("cut off, 20 records, 20 records, only here; follower, 20 records; new leader, 20 records")
}

// The check of the stage finds small text, and a picture that does not fit.
func TestACrowdedStageIsNoticed(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), `data:text/html,<div id=stage><p id=scenes style="height: 5px; overflow: auto; font-size: 15px">small`, looks[2])
	if got := strings.Join(tb.stageProblems(t), "\n"); !strings.Contains(got, `"small"`) || !strings.Contains(got, "scenes does not fit") {
		t.Errorf("the problems are: %s", got)
	}
}

// If a demo is playing in another tab, the page offers to stop it. That tab then says so, and draws no conclusion.
func TestAnotherDemoIsReplaced(t *testing.T) {
	t.Parallel()
	b := dev(t)
	first, second := open(t, browse(t), b.HTTP, looks[2]), open(t, browse(t), b.HTTP, looks[2])
	first.run(t, "lost-answer", false)
	for _, demo := range []string{"lost-answer", "payments"} { // declining the first offer stops nothing
		second.offer(t, demo, true)
		second.press(t, "Start the demo")
		second.shows(t, ".ending", "The demo lost-answer is playing")
	}
	second.judge(t)
	second.press(t, "Stop it and start this one")
	second.ended(t, "payments")
	second.quiet(t)

	first.press(t, "Just show it")
	first.shows(t, ".ending", "did not come to its end", "It was stopped")
	if eval[bool](t, first, `Boolean(document.querySelector('.outcome, .moral'))`) {
		t.Error("the demo that was stopped has a conclusion")
	}
	first.quiet(t)
}

// The keyboard reaches the menu of the stage, the details of the ending, and the next demo.
func TestTheStageNeedsNoMouse(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP, looks[3])
	press := func(name string) {
		t.Helper()
		const focused = `(e => e.ariaLabel ?? e.textContent)(document.activeElement)`
		for tabs := 0; eval[string](t, tb, focused) != name; tabs++ {
			if tabs == 30 {
				t.Fatalf("the Tab key does not reach %q", name)
			}
			tb.do(t, chromedp.KeyEvent("\t"))
		}
		tb.do(t, chromedp.KeyEvent("\r"))
	}
	tb.run(t, "payments", true)
	press("Details and limits")
	tb.until(t, soon, "the details", `document.querySelector('.moral').checkVisibility()`)
	tb.judge(t)
	press("Next demo →")
	tb.ended(t, "billing")
	tb.until(t, soon, "its link", `location.hash.includes('demo=billing')`)
	press("More")
	press("All panels")
	tb.until(t, soon, "the other panels", `document.querySelector('#lanes').checkVisibility() && !document.querySelector(':popover-open')`)
	tb.quiet(t)
}
