package pages

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// learn waits until a tab shows the topic and the form of a lesson.
func learn(t *testing.T, tb *tab, lesson string) learner {
	t.Helper()
	tb.until(t, patience, "the lesson's log", fmt.Sprintf(`document.querySelector('#lanes [data-partition^="lesson-%s"]')`, lesson))
	tb.until(t, patience, "the form", `document.querySelector('[data-do=send]').checkVisibility()`) // it can follow the logs
	return learner{t, tb}
}

// Each of two tabs keeps the tick that the other has earned since it was opened.
func TestTwoTabsKeepEachOthersTicks(t *testing.T) {
	t.Parallel()
	b, browser := dev(t, "--faults"), browse(t)
	l := learn(t, open(t, browser, b.HTTP+"/#lesson=idempotence", looks[2]), "idempotence")
	other := learn(t, open(t, browser, b.HTTP+"/#lesson=duplicates", looks[2]), "duplicates")
	other.choose("send-idempotent", false)
	other.lose("Lose its response")
	other.lose("Lose its response")
	other.press("Send")
	other.steps(1)
	other.untilText(t, ".feedback", "at offset 0, and again at offsets 1 and 2.")
	l.lose("Lose its response")
	l.press("Send")
	l.steps(1)
	l.do(t, chromedp.Reload())
	l.until(t, patience, "the list of lessons", `document.querySelector('.lesson nav')`)
	const ticked = `[...document.querySelectorAll('.lesson nav .done')].map(a => a.hash).join()`
	if got := eval[string](t, l.tab, ticked); got != "#lesson=duplicates,#lesson=idempotence" {
		t.Errorf("the ticks are %q", got)
	}

	// A hidden tab leaves the browser's connections to another one that needs them, and says so.
	for _, one := range []learner{l, other} {
		eval[any](t, one.tab, `location.hash = 'lesson=guarantees', 0`)
		learn(t, one.tab, "guarantees").press("Start")
		one.hide(t, true)
	}
	l.hide(t, false)
	l.untilText(t, "[data-processor]", "another tab has started a consumer")
	l.hint("Press Crash")
}

// The consumers of a lesson that waits leave enough of the browser's connections to another view.
func TestAWaitingLessonDoesNotBlockAnotherView(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults", "--topic", topic+":1")
	l := learn(t, open(t, browse(t), b.HTTP+"/#lesson=groups", looks[2]), "groups")
	l.hit(t, "#to-start")
	l.hit(t, `//a[.="Continue with “Consumer groups”"]`)
	for i := range 4 {
		l.hit(t, "[data-do=consume]")
		l.until(t, soon, "another consumer", fmt.Sprintf(`document.querySelectorAll('[data-consumer]').length === %d`, i+1))
	}
	l.hit(t, "#to-logs")
	l.press("More options", "Read")
	l.inject("hold api=Produce")
	l.hit(t, "[data-do=send]")
	l.hit(t, "#held button")
	l.untilText(t, ".answers", "at offset 0")
	l.hit(t, `//a[.="Course"]`)
	l.untilText(t, `[data-consumer="consumer 3"]`, "stopped when you opened another view")
	l.untilText(t, `[data-consumer="consumer 2"]`, "reads partition")
}

// A lesson whose topic is deleted says so, offers nothing that would create the topic, and can begin again with all its partitions.
func TestALessonEndsWithItsTopic(t *testing.T) {
	t.Parallel()
	b := dev(t, "--faults")
	l := learn(t, open(t, browse(t), b.HTTP+"/#lesson=partitions", looks[2]), "partitions")
	for _, c := range []struct {
		end  func()
		says string
	}{
		{func() { printed(t, b, "topic", "delete", "lesson-partitions") }, "The topic lesson-partitions was deleted"},
		{func() { printed(t, b, "reset") }, "The brokers were restarted or reset"},
	} {
		l.choose("send-key", "anna")
		l.press("Send", "Send")
		l.steps(1)
		c.end()
		l.hint(c.says)
		if eval[bool](t, l.tab, `document.querySelector('[data-do=send]').checkVisibility()`) {
			t.Errorf("%s, but the lesson offers Send", c.says)
		}
		l.press("Begin again")
		l.steps(0)
		l.until(t, lessonTime, "three empty logs and the form", `document.querySelector('[data-do=send]').checkVisibility() &&
			document.querySelectorAll('#lanes .lane').length === 3 && !document.querySelector('#lanes .batch, .hint')`)
	}
	l.quiet(t)
}

// The browser's Back and the button Close both lead from a lesson's demo to that lesson, with its steps. Back then leaves the lesson.
func TestBackFromSlowMotionKeepsTheLesson(t *testing.T) {
	t.Parallel()
	l := learn(t, open(t, browse(t), dev(t, "--faults").HTTP+"/#lesson=duplicates", looks[2]), "duplicates")
	l.hit(t, `//a[.="Skip"]`)
	learn(t, l.tab, "idempotence")
	l.lose("Lose its response")
	l.press("Send")
	l.steps(1)
	const lessonAndSteps = `document.querySelector('.lesson').dataset.lesson + ' ' + document.querySelectorAll('.todo .done').length`
	for _, leave := range []string{`history.back()`, `document.querySelector('[data-do=leave]').click()`} {
		l.press("See it in slow motion")
		l.untilText(t, "#stage .headline p", "idempotence")
		await[bool](t, l.tab, `new Promise(done => { addEventListener('popstate', () => done(true)); `+leave+` })`)
		l.until(t, lessonTime, "a lesson", `document.querySelector('.taught .lesson').checkVisibility()`)
		if got := eval[string](t, l.tab, lessonAndSteps); got != "idempotence 1" {
			t.Fatalf("after %s, the lesson and its ticks are %q", leave, got)
		}
	}
	eval[any](t, l.tab, `history.back(), 0`)
	l.until(t, lessonTime, "the previous lesson", `document.querySelector('[data-lesson=duplicates]')`)
}

// The links to the lessons are in one row. On a phone, the present step is in sight with each button of the lesson about brokers.
func TestTheLessonStaysInSight(t *testing.T) {
	t.Parallel()
	l := learn(t, open(t, browse(t), dev(t, "--faults", "--brokers", "3").HTTP+"/#lesson=failures", look{1280, false}), "failures")
	const rows = `new Set([...document.querySelectorAll('.lesson nav a')].map(a => a.getBoundingClientRect().top)).size`
	const apart = `[...document.querySelectorAll('#cluster .breaks button, [data-do=send]')].filter(button => {
		const isSeen = (e, box = e.getBoundingClientRect()) =>
			e.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2))
		button.scrollIntoView({ block: 'nearest' })
		return !isSeen(button) || !isSeen(document.querySelector('.todo .now'))
	}).map(button => button.textContent).join()`
	for _, size := range [][2]int64{{1280, 720}, {390, 664}} {
		l.do(t, chromedp.EmulateViewport(size[0], size[1]))
		if got := eval[int](t, l.tab, rows); got != 1 {
			t.Errorf("%v: the links to the lessons are in %d rows", size, got)
		}
		if got := eval[string](t, l.tab, apart); got != "" {
			t.Errorf("%v: the step is not in sight with the buttons %s", size, got)
		}
	}
	l.judge(t)
}
