package pages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

// inField returns the XPath of the dialog's field with a label.
func inField(label string) string {
	return fmt.Sprintf(`//dialog//label[span=%q]/*[self::input or self::textarea]`, label)
}

// typeIn replaces the text of a dialog's field with the keyboard, and stays in the field.
func (tb *tab) typeIn(t *testing.T, label, text string) {
	t.Helper()
	tb.hit(t, inField(label))
	eval[any](t, tb, `document.activeElement.select(), 0`)
	tb.do(t, chromedp.KeyEvent(text))
}

// releaseRequests ends the effect of holdRequests.
func (tb *tab) releaseRequests(t *testing.T) {
	t.Helper()
	eval[any](t, tb, `waiting.push = go => go(), waiting.forEach(go => go()), 0`)
}

func (tb *tab) offersNoUndo(t *testing.T) {
	t.Helper()
	tb.until(t, soon, "no Undo", `![...document.querySelectorAll('dialog button')].some(button => button.innerText === 'Undo')`)
}

func TestAMoveCommitsThePlanOnTheScreen(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "orders:1")
	for i := range 10 {
		store(t, b, kgo.StringRecord(fmt.Sprint(i)))
	}
	seek := func(to string) { printed(t, b, "group", "seek", "billing", "orders", "--to", to) }
	tb := open(t, browse(t), b.Console+"/#view=records&group=billing", looks[2])
	isAt := func(want int) {
		t.Helper()
		const offset = `fetch('api/group?name=billing').then(response => response.json()).then(group => group.offsets[0].committed)`
		if got := await[int](t, tb, offset); got != want {
			t.Fatalf("the group is at %d, want %d", got, want)
		}
	}
	seek("5")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "What to do")
	tb.fillIn(t, "What to do", "offset")
	tb.dialogSays(t, "moves back by 5 offsets")
	tb.typeIn(t, "Offset", "1.5")
	tb.dialogSays(t, "must be a whole number")

	tb.holdRequests(t, "api/group/offsets")
	tb.typeIn(t, "Offset", "8"+kb.Enter)
	tb.releaseRequests(t)
	tb.dialogSays(t, "Nothing was changed yet")
	tb.dialogSays(t, "Skip 3 offsets")
	isAt(5)

	seek("6")
	tb.pressInDialog(t, "Skip 3 offsets")
	tb.dialogSays(t, "has moved in orders-0 in the meantime")
	tb.keepLooks(t, "move-outdated")
	isAt(6)
	tb.pressInDialog(t, "Skip 2 offsets")
	tb.dialogSays(t, "were moved")
	isAt(8)

	member := producer(t, b, "member", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	if err := member.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	tb.pressInDialog(t, "Undo")
	tb.dialogSays(t, "has members")
	member.Close()
	tb.pressInDialog(t, "Undo")
	tb.dialogSays(t, "are as before")
	if text := eval[string](t, tb, `document.querySelector('dialog').innerText`); strings.Contains(text, "has members") {
		t.Errorf("the old error stays: %s", text)
	}
	isAt(6)

	tb.pressInDialog(t, "Close")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "moves back by 6 offsets")
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "were moved")
	printed(t, b, "consume", "orders", "-g", "billing", "-e")
	tb.pressInDialog(t, "Undo")
	tb.dialogSays(t, "has moved in orders-0 in the meantime")
	tb.offersNoUndo(t)
	isAt(10)
}

func TestAShareGroupIsMovedFromWhereItIs(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "orders:1")
	for i := range 10 {
		store(t, b, kgo.StringRecord(fmt.Sprint(i)))
	}
	work := func(count int) {
		client := worker(t, b, "worker")
		for range count {
			take(t, client, kgo.AckAccept)
		}
		client.Close()
	}
	configureShipping(t, b, "share.auto.offset.reset", "earliest")
	printed(t, b, "consume", "orders", "--share", "shipping", "-n", "10")
	tb := open(t, browse(t), b.Console+"/#view=records&group=shipping", looks[2])
	move := func(target, effect, action string) {
		t.Helper()
		tb.press(t, "Read again or skip")
		tb.dialogSays(t, "What to do")
		tb.fillIn(t, "What to do", target)
		tb.dialogSays(t, effect)
		tb.dialogSays(t, "there is no Undo")
		tb.pressInDialog(t, action)
		tb.dialogSays(t, "were moved")
		tb.offersNoUndo(t)
		tb.pressInDialog(t, "Close")
	}
	move("start", "moves back by 10 offsets", "Move the offsets")
	work(4)
	move("end", "It skips 6 offsets", "Skip 6 offsets")
	tb.quiet(t)
	if got := await[string](t, tb, `fetch('api/problems').then(response => response.text())`); strings.Contains(got, "OffsetCommit") {
		t.Errorf("the move is reported as a problem: %s", got)
	}
}

func TestTheCleanUpTakesWhatItLists(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--faults", "--topic", "oncelog-demo-sales-1-2024:1", "--topic", "lesson-groups:1")
	l := learner{t, open(t, browser, b.HTTP+"/#lesson=acks", looks[2])}
	l.shows(t, `[data-partition="lesson-acks-0"]`, "empty")
	eval[any](t, l.tab, `location.hash = 'lesson=partitions', 0`)
	l.shows(t, "#lanes", "lesson-partitions-2")
	tb := open(t, browser, b.HTTP+"/#view=logs", looks[2])
	tb.untilText(t, "#lists [data-key=own]", "oncelog-demo-sales-1-2024")
	const listed = `[...document.querySelectorAll('dialog li')].map(name => name.innerText).join()`
	tb.hit(t, `[data-do="clean"]`)
	tb.until(t, soon, "the list", listed+` === 'lesson-acks,lesson-partitions'`)
	tb.judge(t)
	tb.keepLooks(t, "clean-up")
	printed(t, b, "topic", "delete", "lesson-acks")
	printed(t, b, "topic", "create", "lesson-acks")
	tb.pressInDialog(t, "Delete")
	tb.dialogSays(t, "nothing was deleted")
	tb.until(t, soon, "the new list", listed+` === 'lesson-partitions'`)
	tb.pressInDialog(t, "Delete")
	tb.until(t, soon, "no dialog", `!document.querySelector('dialog')`)
	topics := printed(t, b, "topic", "list")
	for _, name := range []string{"oncelog-demo-sales-1-2024", "lesson-groups", "lesson-acks", "lesson-partitions"} {
		stays := name != "lesson-partitions"
		if strings.Contains(topics, name) != stays {
			t.Errorf("%s should stay: %v, but the topics are\n%s", name, stays, topics)
		}
	}
}

func TestADeletionListsItsTopicAndSparesALaterOne(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "orders:1")
	store(t, b, kgo.StringRecord("a"), kgo.StringRecord("b"))
	printed(t, b, "group", "seek", "billing", "orders", "--to", "start")
	tb := open(t, browse(t), b.Console+"/#view=records&topic=orders", looks[2])
	for _, press := range [][2]string{{"Delete", "Delete the topic"}, {"Empty", "Delete all records"}} {
		tb.press(t, press[0])
		if tb.dialogSays(t, "all its records"); press[0] == "Delete" {
			tb.dialogSays(t, "2 records now")
			tb.dialogSays(t, "the offsets of the group billing")
			tb.keepLooks(t, "delete-topic")
		}
		printed(t, b, "topic", "delete", "orders")
		printed(t, b, "topic", "create", "orders")
		store(t, b, kgo.StringRecord("later"))
		tb.pressInDialog(t, press[1])
		tb.dialogSays(t, "was deleted and created again")
		tb.pressInDialog(t, "Cancel")
		if got := printed(t, b, "consume", "orders", "-e", "-f", "%v"); got != "later" {
			t.Errorf("after %s, the later topic has %q", press[0], got)
		}
	}
}

// The view of records drops a deleted group, and all that it has found in an earlier run or in a deleted topic.
func TestTheRecordsDoNotOutliveTheirRunOrTopic(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "orders:1", "--topic", "refunds:1")
	store(t, b, kgo.KeyStringRecord("k", "a"), &kgo.Record{Topic: "refunds", Key: []byte("k")})
	printed(t, b, "group", "seek", "billing", "orders", "--to", "start")
	tb := open(t, browse(t), b.Console+"/#view=records&group=billing&record=orders:0@0", looks[2])
	tb.untilText(t, ".same-key", "refunds")
	tb.untilText(t, "#middle .facts", "Committed")
	tb.until(t, soon, "the check", `document.querySelector('#problems button:not([aria-disabled])')`)
	const checks = `performance.getEntriesByType('resource').filter(e => e.name.endsWith('api/problems')).length`
	printed(t, b, "topic", "delete", "refunds")
	printed(t, b, "group", "delete", "billing")
	tb.until(t, soon, "no fact about them", checks+` === 2 && !/refunds|Committed/.test(document.querySelector('#records').innerText)`)

	eval[any](t, tb, `(fetch => {
		document.querySelectorAll('.pane').forEach(pane => pane.dataset.old = '')
		window.fetch = async (path, options) => path === 'api/overview'
			? Response.json({ ...await (await fetch(path)).json(), run: 'another' }) : fetch(path, options)
	})(fetch), 0`)
	tb.until(t, soon, "new panes", checks+` === 3 && document.querySelectorAll('.pane:not([data-old])').length === 2`)
}

func TestTheDialogSendsWhatItShows(t *testing.T) {
	t.Parallel()
	const fixture = "../../cmd/oncelog/e2e/testdata/schemas-in-headers.jsonl"
	b := dev(t, "--schema-registry=localhost:0", "--fixture", fixture, "--topic", "orders:1")
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.press(t, "Send a record")
	tb.dialogSays(t, "Headers")
	if eval[bool](t, tb, `[...document.querySelectorAll('dialog .row > *')].some(e => getComputedStyle(e).borderLeftWidth !== '0px')`) {
		t.Error("the dialog has a stray line")
	}
	tb.keepLooks(t, "send-a-record")
	tb.holdRequests(t, "api/record") // the last events of the key must not reach the button Close
	tb.typeIn(t, "Key", "anna"+kb.Enter)
	tb.until(t, soon, "the request", `waiting.length === 1`)
	tb.releaseRequests(t)
	tb.dialogSays(t, "Sent to orders")
	tb.pressInDialog(t, "Close")
	if got := printed(t, b, "consume", "orders", "-e", "-f", "<%k>"); got != "<anna>" {
		t.Errorf("the key is %q", got)
	}

	compose := func(topic string) {
		t.Helper()
		eval[any](t, tb, fmt.Sprintf(`location.hash = 'view=records&topic=%s', 0`, topic))
		tb.untilText(t, "#topic-head h2", topic)
		tb.press(t, "Send a record")
		tb.dialogSays(t, "Filled from the newest record")
	}
	compose("payments")
	tb.fillIn(t, "Value", `{"cents":5,"due":"2026-12-01","paid":"2026-12-01T10:00:00.000Z"}`)
	tb.sendAndClose(t, "Sent to payments")

	// An id and the indexes of the message Truck.Parcel precede its field.
	store(t, b, &kgo.Record{Topic: "parcels", Value: []byte{0, 0, 0, 0, 4, 4, 2, 0, 8, 9}})
	compose("parcels")
	tb.sendAndClose(t, "Sent to parcels")
	if got := printed(t, b, "consume", "parcels", "-e", "-f", "%v"); strings.Count(got, `{"weightGrams":9}`) != 2 {
		t.Errorf("parcels has %s", got)
	}

	compose("payments")
	eval[any](t, tb, `document.querySelectorAll('dialog textarea')[1].value = 'x'.repeat(4.3e6), 0`)
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "this is too large")
}

func TestABacklogIsPagedForward(t *testing.T) {
	t.Parallel()
	b, client := filled(t, 250)
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders&time=0", looks[2])
	tb.untilRows(t, "orders:1@49", 100)
	tb.until(t, soon, "Newer", `document.querySelector('[data-table="newer"]:not([aria-disabled])')`)
	tb.press(t, "Newer")
	tb.untilRows(t, "orders:1@99", 100)
	tb.keepLooks(t, "newer")
	tb.press(t, "Older")
	tb.untilRows(t, "orders:1@49", 100)
	tb.press(t, "Newer")
	tb.untilRows(t, "orders:1@99", 100)
	tb.press(t, "Newer")
	tb.untilRows(t, "orders:1@124", 50)

	tb.enter(t, "#jump", "0@7")
	tb.untilRows(t, "orders:0@7", 8)
	tb.press(t, "Newer")
	tb.untilRows(t, "orders:0@107", 100)
	tb.produce(t, client, &kgo.Record{Partition: 1, Value: []byte("elsewhere")})
	tb.enter(t, "#q", "elsewhere")
	tb.untilText(t, "#headline", "elsewhere is in 1 record")
	tb.quiet(t)
}

// A move asks whether its group is a share group. The response that it is not is no failed request.
func TestAMoveShowsNoFailedRequest(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	store(t, b, kgo.StringRecord("a"))
	printed(t, b, "group", "seek", "billing", topic, "--to", "start")
	tb.untilText(t, "#wire", "OffsetCommit")
	if eval[bool](t, tb, `document.getElementById('wire').textContent.includes('GROUP_ID_NOT_FOUND')`) {
		t.Error("the requests have the error GROUP_ID_NOT_FOUND")
	}
}
