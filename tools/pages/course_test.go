package pages

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// choose sets the form field with the given element id to value and fires an input event, as a user's edit does.
func (tb *tab) choose(t *testing.T, id string, value any) {
	t.Helper()
	tb.until(t, soon, id, fmt.Sprintf(`document.getElementById(%q)`, id))
	eval[any](t, tb, fmt.Sprintf(`(field => {
		field[field.type === 'checkbox' ? 'checked' : 'value'] = %#v
		field.dispatchEvent(new Event('input', { bubbles: true }))
	})(document.getElementById(%q)), 0`, value, id))
}

// lessonTime is how long a step of a lesson may take, by a stopwatch.
const lessonTime = 15 * time.Second

// A learner does a lesson: first the usual mistakes, each of which shows a hint, and then the correct steps.
type learner struct {
	*testing.T
	*tab
}

// press presses buttons. After Send it waits for the result of that send, and after Read until the consumer runs.
func (l learner) press(buttons ...string) {
	l.Helper()
	for _, button := range buttons {
		switch button {
		case "Send":
			l.until(l.T, lessonTime, "the end of Send", l.beginSend())
		case "Read":
			l.tab.press(l.T, button)
			l.until(l.T, lessonTime, "the consumer", `document.querySelector('[data-do="stopReading"]')`)
		default:
			l.tab.press(l.T, button)
		}
	}
}

// canSend is an expression that is true if the button Send is enabled.
const canSend = `!document.querySelector('[data-do="send"]').hasAttribute('aria-disabled')`

// beginSend presses Send. It returns an expression that is true once the page has the result and the events of that send. The
// expression compares numbers, because the page shows the earlier sends until its next redraw.
func (l learner) beginSend() string {
	l.Helper()
	const newest = `Number(document.querySelector('.answers [data-send]')?.dataset.send ?? 0)`
	before := eval[int](l.T, l.tab, newest)
	l.tab.press(l.T, "Send")
	return fmt.Sprintf(`%s > %d && !document.querySelector('.answers .soft') && %s`, newest, before, canSend)
}

func (l learner) choose(id string, value any) { l.Helper(); l.tab.choose(l.T, id, value) }

// lose presses the console page's button that drops the next request or its response, and waits for the fault rule to appear.
func (l learner) lose(button string) {
	l.Helper()
	l.addFault(l.T, lessonTime, button)
}

func (l learner) hint(words string) {
	l.Helper()
	l.until(l.T, lessonTime, "hint: "+words, fmt.Sprintf(`document.querySelector('.hint')?.innerText.includes(%q)`, words))
}

// steps waits until the console page marks exactly n steps of the open lesson as done.
func (l learner) steps(n int) {
	l.Helper()
	l.until(l.T, lessonTime, fmt.Sprintf("%d green steps", n), fmt.Sprintf(`document.querySelectorAll('.todo [data-state="done"]').length === %d`, n))
}

// crashAfter starts a consumer with the button start, and lets it crash after one command and a look at another tab.
func (l learner) crashAfter(start, command string) {
	l.Helper()
	l.press(start, command)
	l.until(l.T, lessonTime, command, `/has (processed|committed)/.test(document.querySelector('[data-processor]').innerText)`)
	l.hide(l.T, true)
	l.hide(l.T, false)
	l.press("Crash")
}

// visitRecords opens the view of records, and returns with a click on Course.
func (l learner) visitRecords() {
	l.Helper()
	l.hit(l.T, "#to-records")
	l.untilView(l.T, "records")
	l.hit(l.T, `//a[.="Course"]`)
	l.untilView(l.T, "logs")
}

// inject adds a fault rule.
func (l learner) inject(rule string) {
	l.Helper()
	await[int](l.T, l.tab, fmt.Sprintf(`(async () => { %s await ask('POST', 'api/faults', { rule: %q }); return 0 })()`, inServer, rule))
}

// marked lists the lessons whose pictures have numbers from the broker's state.
var marked = []string{"groups", "duplicates", "idempotence", "transactions", "read_committed", "guarantees"}

// lessons holds the solution of each lesson in lessons.js, in the same order.
var lessons = []struct {
	id string
	do func(l learner)
}{
	{"partitions", func(l learner) {
		const place = `JSON.stringify(document.querySelector('[data-do="send"]').getBoundingClientRect())`
		l.shows(l.T, "#lanes", "lesson-partitions-2")
		l.until(l.T, lessonTime, "the form", `document.querySelector('[data-do="send"]').checkVisibility()`) // it can follow the logs
		before := eval[string](l.T, l.tab, place)
		l.press("Send")
		l.hint("Your last record has no key")
		if after := eval[string](l.T, l.tab, place); after != before {
			l.Errorf("the response has moved the button Send from %s to %s", before, after)
		}
		l.choose("send-key", "anna")
		l.press("Send", "Send")
		l.steps(1)
		// The record without a key is no mistake in the second step.
		l.until(l.T, lessonTime, "no hint", `!document.querySelector('.hint')`)
		l.press("Send")
		l.hint("The same key, so the same partition")
		l.choose("send-key", "tom")
		l.press("Send")
	}},
	{"groups", func(l learner) {
		l.press("Start a consumer")
		l.steps(1)
		l.visitRecords()
		l.shows(l.T, "[data-consumer]", "reads partitions 0, 1, 2")
		l.steps(1)
		l.press("Stop")
		l.hint("The group is empty")
		l.press("Start a consumer", "Start another consumer")
		l.steps(2)
		for _, partition := range []string{"0", "1", "2"} {
			l.steps(2)
			l.choose("send-partition", partition)
			l.press("Send")
			l.shows(l.T, `[data-partition="lesson-groups-`+partition+`"]`, "committed offset 1")
		}
		l.steps(3)
		l.press("Stop")
	}},
	{"acks", func(l learner) {
		l.press("Send")
		l.hint("Your last request was not lost")
		l.lose("Lose it")
		l.press("Send")
		l.hint("You sent it with acks=all")
		l.choose("send-idempotent", false)
		l.until(l.T, soon, "acks=0", `document.querySelector('#send-acks').options.length === 3`)
		l.choose("send-acks", "0")
		l.lose("Lose it")
		l.press("Send")
		l.steps(1)
		l.until(l.T, lessonTime, "the name of the lost record",
			`/^Produce order-\d+/.test([...document.querySelectorAll('#wire .exchange')].at(-1).querySelector('text').textContent)`)
		l.choose("send-acks", "all")
		l.press("Send")
		l.hint("Your last request was not lost")
		l.lose("Lose it")
		l.press("Send")
	}},
	{"duplicates", func(l learner) {
		l.press("Send")
		l.hint("The response arrived")
		l.lose("Lose its response")
		l.press("Send")
		l.hint("You sent it with idempotence: the broker recognized the retry.")
		l.choose("send-idempotent", false)
		l.lose("Lose its response")
		l.press("Send")
	}},
	{"idempotence", func(l learner) {
		l.lose("Lose it")
		l.press("Send")
		l.hint("The request was lost")
		l.choose("send-idempotent", false)
		l.lose("Lose its response")
		l.press("Send")
		l.hint("You sent it without idempotence")
		l.choose("send-idempotent", true)
		l.lose("Lose its response")
		l.press("Send")
		const limit = `document.querySelector('.lesson').innerText.includes('KafkaJS')`
		l.hit(l.T, ".limits summary")
		l.until(l.T, lessonTime, "the limits", limit)
		l.hit(l.T, ".limits summary")
		l.until(l.T, lessonTime, "the lesson without them", "!"+limit)
	}},
	{"transactions", func(l learner) {
		// until EndTxn arrives, the transaction looks as if it was left open
		l.inject("delay for=1s api=EndTxn")
		l.choose("send-transaction", "commit")
		l.press("Send")
		l.hint("Your transaction has ended")
		l.choose("send-transaction", "open")
		l.choose("send-partition", "0")
		l.press("Send")
		l.steps(1)
		l.inject("expire txid=page")
		l.hint("the broker has aborted it")
		l.press("Send")
		l.shows(l.T, ".answers li", "The transaction was left open")
		l.press("Send")
		l.hint("Choose Partition 1")
		l.choose("send-partition", "1")
		l.press("Send")
		l.steps(2)
		l.press("Abort")
	}},
	{"read_committed", func(l learner) {
		l.press("Send")
		l.hint("is in no transaction")
		l.choose("send-transaction", "open")
		l.press("Send")
		l.steps(1)
		l.choose("read-isolation", "read_uncommitted")
		l.press("Read")
		l.hint("choose read_committed")
		l.press("Stop")
		l.choose("read-isolation", "read_committed")
		l.press("Read")
		l.steps(2)
		l.shows(l.T, "#lanes", "last stable offset 1: read_committed waits here", "transaction open")
		l.press("Stop")
		l.choose("read-isolation", "read_uncommitted")
		l.press("Read", "Commit")
		l.hint("Your consumer uses read_uncommitted")
		l.press("Stop")
		l.choose("read-isolation", "read_committed")
		l.press("Read")
		l.steps(3)
		l.press("Start a consumer")
		l.shows(l.T, "#lanes", "committed offset 2", "end offset 3: lag 3 − 2 = 1")
	}},
	{"guarantees", func(l learner) {
		l.press("Send", "Start", "Crash")
		l.hint("This crash did no harm")
		l.crashAfter("Start", "Commit")
		l.steps(1)
		l.shows(l.T, "#lanes", "committed offset 1", "never processed")
		for i, start := range []string{"Start", "Start with transactions"} {
			l.press("Send")
			l.crashAfter(start, "Process")
			l.steps(i + 1)
			l.press(start, "Process")
			l.shows(l.T, "[data-processor]", "has processed")
			l.press("Commit")
			l.steps(i + 2)
			l.shows(l.T, "#lanes", fmt.Sprint("committed offset ", i+2), "2 results")
			if i == 0 {
				l.press("Crash")
			}
		}
	}},
	{"share", func(l learner) {
		l.press("Send", "Start a worker")
		l.hint("No worker has asked for your record yet")
		l.press("Take a record", "Reject")
		l.hint("You rejected the record")
		l.press("Take a record", "Send", "Accept")
		l.steps(1)
		l.press("Take a record", "Send")
		l.until(l.T, lessonTime, "the lock", `document.querySelector('[data-worker]').innerText.includes('locked for')`)
		l.inject("clock by=16s")
		l.until(l.T, lessonTime, "its end", `document.querySelector('[data-worker]').innerText.includes('was too slow')`)
		l.press("Take a record")
		l.steps(2)
		l.press("Release", "Take a record", "Release")
		l.until(l.T, lessonTime, "two records that were given up", `[...document.querySelectorAll('#lanes text')].filter(e => e.textContent === 'given up').length === 2`)
	}},
	{"failures", func(l learner) {
		l.press("Send")
		l.steps(1)
		leader := l.leader(l.T)
		follower := leader%3 + 1
		l.on(l.T, follower, "Kill")
		l.hint("was only a follower")
		l.on(l.T, follower, "Start again")
		l.until(l.T, lessonTime, "the follower", fmt.Sprintf(`document.querySelector('[data-node="%d"][data-state="up"] [data-lag="0"]')`, follower))
		l.on(l.T, leader, "Kill")
		l.steps(2)
		l.press("Send")
		l.steps(3)
		l.on(l.T, leader, "Start again")
	}},
}

// Each lesson of the console page's course can be completed, gives hints after the usual mistakes, and stays readable
// on a desktop and on a phone. All run on one cluster, one after the other.
func TestEachLessonTurnsGreen(t *testing.T) {
	t.Parallel()
	b := dev(t, "--brokers", "3", "--faults")
	browser := browse(t)
	for _, lesson := range lessons {
		t.Run(lesson.id, func(t *testing.T) {
			tb := open(t, browser, b.HTTP+"/#lesson="+lesson.id, looks[2])
			tb.do(t, chromedp.EmulateViewport(1366, 768))
			l := learner{t, tb}
			tb.until(t, patience, "its form", `document.querySelector('[data-do="send"]').checkVisibility()`)
			tb.until(t, patience, "the lesson and its log", fmt.Sprintf(`document.querySelector('[data-lesson=%q]:not([data-done])') && document.querySelector('#lanes [data-partition^="lesson-"]')`, lesson.id))
			l.steps(0)
			tb.judge(t)
			lesson.do(l)
			tb.until(t, lessonTime, "green lesson", `document.querySelector('[data-lesson][data-done]') && !document.querySelector('.todo li:not(.done)')`)
			tb.until(t, lessonTime, "the names of the records", `![...document.querySelectorAll('.name')].some(e => e.textContent === '…')`)
			tb.judge(t)
			if height := eval[int](t, tb, `course.offsetTop + course.scrollHeight`); height > 768 {
				t.Errorf("the lesson is %d pixels high, want at most 768", height)
			}
			tb.keep(t, filepath.Join(pictures(t), "lesson-"+lesson.id+".png"))
			tb.do(t, chromedp.EmulateViewport(390, 800))
			tb.judge(t)
			if width := eval[int](t, tb, `document.documentElement.scrollWidth`); width > 390 {
				t.Errorf("the lesson is %d pixels wide in a window of 390", width)
			}
			tb.keep(t, filepath.Join(pictures(t), "lesson-"+lesson.id+"-390.png"))
			tb.quiet(t)
			if slices.Contains(marked, lesson.id) {
				tb.agrees(t)
			}
			if lesson.id == "read_committed" {
				described := printed(t, b, "group", "describe", "lesson-read_committed")
				if !regexp.MustCompile(`lesson-read_committed +0 +2 +3 +1 `).MatchString(described) {
					t.Errorf("the lesson shows a lag of 1, and group describe has:\n%s", described)
				}
				tb.hit(t, "#to-logs")
				tb.until(t, lessonTime, "the form without the lesson's choices", `document.getElementById('send-transaction').value === ''`)
			}
		})
	}
}

// A lesson says that requests are held, and its end is in sight on a phone, below which the user has pressed the last button.
func TestTheLastLessonOnAPhone(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--brokers", "3", "--faults").HTTP+"/#view=logs", looks[2])
	l := learner{t, tb}
	l.press("More faults", "Hold requests")
	tb.until(t, patience, "the hold", `document.querySelector('#faults [aria-pressed=true]')`)
	tb.do(t, chromedp.EmulateViewport(390, 700))
	eval[any](t, tb, `location.hash = 'lesson=failures', 0`)
	tb.until(t, patience, "the lesson's log", `document.querySelector('#lanes [data-partition^="lesson-"]')`)
	t.Run("hold", func(t *testing.T) {
		learner{t, tb}.hint("Hold requests is still on")
		tb.screenshot(t, filepath.Join(pictures(t), "lesson-held.png"))
		tb.press(t, "End the hold")
		tb.until(t, lessonTime, "no hint", `!document.querySelector('.hint')`)
	})
	await[int](t, tb, `fetch('/api/faults', { method: 'DELETE' }).then(response => response.status)`)
	l.press("Send")
	l.steps(1)
	l.on(t, l.leader(t), "Kill")
	l.steps(2)
	l.press("Send")
	l.steps(3)
	eval[any](t, tb, `{ // whichever broker was killed, the user has scrolled as far as for the last one
		document.querySelector('[data-node="3"] .sheet').scrollIntoView()
		Array.from(document.querySelectorAll('#cluster button')).find(button => button.innerText === 'Start again').click()
	} 0`)
	tb.until(t, lessonTime, "the last step and Next in sight", `['.todo li:last-child', '.onward .main'].every(selector => {
		const element = document.querySelector(selector), box = element?.getBoundingClientRect()
		return box && element.contains(document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2))
	})`)
	tb.screenshot(t, filepath.Join(pictures(t), "lesson-done-on-a-phone.png"))
}

// The course ends with three programs that exist, and whose recorded verdicts are not the ones that their commands expect.
func TestTheCourseEndsWithFaultyPrograms(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"/#lesson=repair", looks[2])
	tb.shows(t, ".exercises", "--expect")
	text, err := os.ReadFile(filepath.Join(root(t), "examples", "patterns", "verdicts.json"))
	var verdicts map[string][]struct{ Verdict string }
	if err = errors.Join(err, json.Unmarshal(text, &verdicts)); err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`--expect (\S+) .*\n.* (examples/patterns/(\w+)\.py) ?(\w*)`)
	commands := command.FindAllStringSubmatch(eval[string](t, tb, `document.querySelector('.exercises').innerText`), -1)
	if len(commands) != 3 {
		t.Fatalf("the commands are %q, want three", commands)
	}
	for _, c := range commands {
		if _, err := os.Stat(filepath.Join(root(t), c[2])); err != nil {
			t.Error(err)
		}
		passing := []string{strings.ReplaceAll(c[1], "-", " "), "effectively once"}
		if runs := verdicts[strings.TrimSuffix(c[3]+"-"+c[4], "-")]; len(runs) == 0 || slices.Contains(passing, runs[0].Verdict) {
			t.Errorf("%s is not known to fail --expect %s: %v", c[2], c[1], runs)
		}
	}
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "lesson-repair.png"))
	tb.quiet(t)
}

// TestALessonInAnotherPage checks that a lesson of the console page's course, in its form for embedding, shows only the
// panels that it needs, that its demo can be opened and left, and that it can be completed on a phone.
func TestALessonInAnotherPage(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults").HTTP+"/#lesson=duplicates&only", look{390, true})
	tb.until(t, patience, "the lesson", `document.querySelector('[data-lesson="duplicates"]').checkVisibility()`)
	tb.until(t, patience, "its log", `document.querySelector('#lanes [data-partition^="lesson-"]')?.checkVisibility()`)
	const seen = `['header', '#lists', '#past', '.lesson nav', '#sending', '#faults', '#lanes', '#wire', '#story', '#counts'].filter(s => document.querySelector(s)?.checkVisibility()).join()`
	if got := eval[string](t, tb, seen); got != "#sending,#faults,#lanes,#wire" {
		t.Errorf("beside the lesson there are %s", got)
	}
	tb.press(t, "See it in slow motion")
	tb.untilText(t, "#stage .headline p", "lost-answer")
	tb.hit(t, `[data-do="leave"]`)
	tb.until(t, patience, "the lesson again", `document.querySelector('[data-lesson="duplicates"]').checkVisibility()`)
	lessons[3].do(learner{t, tb})
	tb.until(t, lessonTime, "green lesson", `document.querySelector('[data-lesson][data-done]')`)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "lesson-alone.png"))
	tb.quiet(t)
}

// An empty broker offers its address, the demos and the course, which continues where the visitor has stopped.
func TestANewVisitorIsInvited(t *testing.T) {
	t.Parallel()
	b := dev(t)
	tb := open(t, browse(t), b.HTTP, looks[2])
	tb.untilText(t, "#start .address", strings.TrimPrefix(b.Bootstrap, "localhost"))
	tb.hit(t, `#start [data-arg="lost-answer"]`)
	tb.untilText(t, "#stage .headline p", "lost-answer")
	tb.hit(t, `[data-do="leave"]`)
	tb.untilView(t, "start")
	tb.hit(t, `//a[.="Start the course"]`)
	tb.until(t, lessonTime, "the first lesson", `document.querySelector('[data-lesson="partitions"]')`)
	l := learner{t, tb}
	lessons[0].do(l)
	l.steps(2)
	tb.hit(t, `//a[.="Next: Consumer groups"]`)
	tb.until(t, lessonTime, "the second lesson, at its name", `document.activeElement === document.querySelector('[data-lesson="groups"] h2')`)
	tb.hit(t, `//a[.="Leave the course"]`)
	tb.untilText(t, "#start", "You have done 1 of 10 lessons.")
	tb.untilText(t, "#start", "Continue with “Consumer groups”")
	tb.do(t, chromedp.Reload())
	tb.untilView(t, "start") // the topics of demos and lessons are not the user's
	tb.do(t, chromedp.Navigate(eval[string](t, tb, `location.origin + '/#lesson=failures'`)), chromedp.Reload())
	tb.until(t, lessonTime, "what the lesson needs", `document.querySelector('.lacks')?.innerText.includes('oncelog dev --brokers 3 --faults')`)
	tb.untilText(t, ".lacks", "Stop this broker first")
	tb.judge(t)
}

// TestLessonsLeaveNoTopics checks that the console page's button that deletes the topics of demos also deletes those of
// lessons, but keeps the open lesson's and the user's own.
func TestLessonsLeaveNoTopics(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	send(tb.ctx, t, producer(t, b, "shop"), "own")
	const topics = `[...document.querySelectorAll('#lanes [data-partition$="-0"]')].map(e => e.dataset.partition).join()`
	learn := func(lesson string) {
		t.Helper()
		eval[any](t, tb, fmt.Sprintf(`location.hash = 'lesson=%s', 0`, lesson))
		tb.until(t, lessonTime, "the lesson "+lesson, fmt.Sprintf(`%s === 'lesson-%s-0'`, topics, lesson))
	}
	learn("partitions")
	tb.press(t, "Send")
	learn("transactions")
	tb.chooseTopic(t, "")
	tb.until(t, lessonTime, "people's own topic first", topics+` === 'orders-0,lesson-partitions-0' && document.querySelector('#lanes').innerText.includes('1 topic of earlier demos and lessons is not shown')`)
	tb.click(t, `[data-do="clean"]`)
	tb.pressInDialog(t, "Delete")
	tb.until(t, lessonTime, "the open lesson without the other", topics+` === 'orders-0,lesson-transactions-0'`)
	eval[any](t, tb, `location.hash = 'view=logs', 0`)
	tb.until(t, lessonTime, "the page without a lesson", `!document.querySelector('[data-lesson]')`)
	tb.click(t, `[data-do="clean"]`)
	tb.pressInDialog(t, "Delete")
	tb.until(t, lessonTime, "people's own topic alone", topics+` === 'orders-0' && !document.querySelector('[data-do="clean"]')`)
	tb.quiet(t)
}

// A lesson begins with empty logs each time, and leaves a topic of the user's alone that has its name.
func TestALessonTakesAFreeTopic(t *testing.T) {
	t.Parallel()
	const own = "lesson-guarantees"
	b := dev(t, "--topic", own+":1", "--topic", own+"-run2-results:1")
	store(t, b, &kgo.Record{Topic: own, Value: []byte("mine")})
	l := learner{t, open(t, browse(t), b.HTTP+"/#lesson=guarantees", looks[2])}
	for _, run := range []string{"-run3", "-run4"} {
		l.shows(t, `[data-partition="`+own+run+`-0"]`, "empty")
		l.press("Send")
		l.crashAfter("Start", "Commit")
		l.steps(1)
		l.keep(t, filepath.Join(pictures(t), "lesson-again.png"))
		l.do(t, chromedp.Reload())
	}
	for topic, want := range map[string]string{own: own + "-0 0  mine", own + "-run2-results": ""} {
		if got := strings.TrimSpace(printed(t, b, "consume", topic, "--exit-at-end")); got != want {
			t.Errorf("%s has %q, want %q", topic, got, want)
		}
	}
	l.quiet(t)
}

func TestALessonShowsOnlyItsOwnRequests(t *testing.T) {
	t.Parallel()
	const skip = `//a[normalize-space()="Skip"]`
	l := learner{t, open(t, browse(t), dev(t).HTTP+"/#lesson=transactions", looks[2])}
	l.shows(t, `[data-partition="lesson-transactions-0"]`, "empty")
	l.choose("send-transaction", "commit")
	l.press("Send")
	l.until(t, lessonTime, "the commit", `document.querySelector('#wire').textContent.includes('EndTxn')`)
	l.hit(t, skip)
	l.shows(t, `[data-partition="lesson-read_committed-0"]`, "empty")
	l.choose("send-transaction", "commit")
	l.press("Send")
	l.hit(t, skip)
	l.shows(t, `[data-partition="lesson-guarantees-0"]`, "empty")
	l.press("Send", "Start", "Process")
	l.until(t, lessonTime, "the consumer's request", `document.querySelector('#wire').textContent.includes('consumer 1')`)
	if wire := eval[string](t, l.tab, `document.querySelector('#wire').textContent`); strings.Contains(wire, "EndTxn") {
		t.Errorf("the diagram has a request of an earlier lesson: %s", wire)
	}
	l.quiet(t)
}

// All lessons of the course can be completed in the playground (three brokers that run inside the browser tab), and the
// session can be saved and reopened, without a server.
func TestTheCourseInThePlayground(t *testing.T) {
	t.Parallel()
	const limit = 3 * patience
	tb := play(t, limit, "?brokers=3#lesson=partitions")
	l := learner{t, tb}
	for _, lesson := range lessons {
		tb.until(t, lessonTime, "the lesson "+lesson.id, fmt.Sprintf(`document.querySelector('[data-lesson=%q]') && document.querySelector('#lanes [data-partition="lesson-%s-0"]')`, lesson.id, lesson.id))
		if eval[bool](t, tb, `Boolean(document.querySelector('.answers'))`) {
			t.Errorf("lesson %s shows a response of an earlier lesson", lesson.id)
		}
		lesson.do(l)
		tb.until(t, lessonTime, "green lesson", `document.querySelector('[data-lesson][data-done]')`)
		tb.hit(t, `.onward .main`)
	}
	tb.shows(t, `[data-lesson="repair"]`, "--expect")
	tb.hit(t, `//a[.="Leave the course"]`)
	tb.untilText(t, "#start", "You have done 10 of 10 lessons.")
	tb.hit(t, "#to-logs")
	tb.until(t, lessonTime, "the whole page", `document.querySelector('[data-do="save"]')?.checkVisibility()`)
	saved := open(t, browse(t), fileURL(tb.save(t, t.TempDir())), looks[2])
	saved.until(t, patience, "the logs of the lessons", `document.querySelector('[data-partition="lesson-failures-0"] .batch')`)
	saved.quiet(t)
	tb.quiet(t)
}
