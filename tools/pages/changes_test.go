package pages

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// printed runs an oncelog command against b and returns its standard output. It fails the test if the command fails.
func printed(t *testing.T, b broker, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), oncelog(t), append(args, "-b", b.Bootstrap)...)
	var errOut strings.Builder
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("oncelog %q: %v: %s", args, err, &errOut)
	}
	return string(out)
}

func store(t *testing.T, b broker, records ...*kgo.Record) {
	t.Helper()
	if err := producer(t, b, "shop").ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// dialogSays waits until the web page's open dialog contains text.
func (tb *tab) dialogSays(t *testing.T, text string) {
	t.Helper()
	tb.until(t, patience, text, fmt.Sprintf(`document.querySelector('dialog[open]')?.innerText.includes(%q)`, text))
}

// pressInDialog clicks a button of the dialog by its text.
func (tb *tab) pressInDialog(t *testing.T, name string) {
	t.Helper()
	tb.hit(t, fmt.Sprintf(`//dialog//button[normalize-space()=%q]`, name))
}

// fillIn sets the dialog's field with the given label to value.
func (tb *tab) fillIn(t *testing.T, label, value string) {
	t.Helper()
	eval[bool](t, tb, fmt.Sprintf(`(field => (field.value = %q, field.dispatchEvent(new Event('change', { bubbles: true }))))(
		[...document.querySelectorAll('dialog label')].find(label => label.firstChild.textContent === %q).control)`, value, label))
}

// A dead letter that the console page sends again reaches its original topic unchanged, although a text field would
// alter its line ends and bytes, and JSON.parse its number.
func TestADeadLetterGoesBackUnchanged(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:1", "--topic", "failed:1")
	const value = "{\"id\": 9007199254740993,\r\n\"note\": \"<img src=x onerror=alert(1)>\u202e{n}\"}"
	own := []kgo.RecordHeader{{Key: "<b>\n", Value: []byte{0xff, 0}}, {Key: "null"}, {Key: "empty", Value: []byte{}}}
	failure := []kgo.RecordHeader{{Key: "kafka_dlt-original-topic", Value: []byte("orders")}, {Key: "kafka_dlt-exception-message"}}
	store(t, b, &kgo.Record{Topic: "failed", Key: []byte{}, Value: []byte(value), Headers: append(failure, own...)},
		&kgo.Record{Topic: "orders", Key: []byte{}, Value: []byte(value), Headers: own})
	for _, l := range []look{{390, true}, {1440, false}} {
		tb := open(t, browser, b.Console+"/#view=records&topic=failed&record=failed:0@0", l)
		tb.press(t, "Edit and send again")
		tb.dialogSays(t, "a dead letter from orders")
		tb.judge(t)
		tb.keep(t, filepath.Join(pictures(t), "send-again-"+l.String()+".png"))
		tb.pressInDialog(t, "Send")
		tb.dialogSays(t, "Sent to orders")
		tb.quiet(t)
	}
	var lines []string
	for line := range strings.Lines(printed(t, b, "consume", "orders", "-e", "--json")) {
		_, content, _ := strings.Cut(line, `"key"`)
		lines = append(lines, content)
	}
	if len(lines) != 3 || lines[0] == "" || lines[1] != lines[0] || lines[2] != lines[0] {
		t.Errorf("want the same record three times: %q", lines)
	}
}

// editFields is a script that types into the dialog's text fields, which it finds by their text. Each edit is that text, a position
// and the text to insert there.
const editFields = `for (const [field, at, text] of %s.map(([was, ...edit]) =>
	[[...document.querySelectorAll('dialog textarea, dialog input')].find(field => field.value === was), ...edit])) {
	field.focus()
	field.setSelectionRange(at, at)
	document.execCommand('insertText', false, text)
} 0`

// An edit changes only what was edited, and a repaired dead letter gets the schema of its topic.
func TestAnEditedRecordIsSentAsMeant(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "notes:1", "--topic", "orders:1", "--topic", "orders.dlq:1", "--schema-registry=127.0.0.1:0")
	const order = `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}`
	mustPost(t, b.Registry+"/subjects/orders-value/versions", fmt.Sprintf(`{"schema": %q}`, order))
	note := func(key, value string, headers ...string) *kgo.Record {
		r := &kgo.Record{Topic: "notes", Key: []byte(key), Value: []byte(value)}
		for header := range slices.Chunk(headers, 2) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: header[0], Value: []byte(header[1])})
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "null"}, kgo.RecordHeader{Key: "empty", Value: []byte{}})
		return r
	}
	store(t, b, note("k\r1\n", "a\r\nb\nc\rd\t", "lines", "l1\nl2", "n\r\n1", "v\t\r", "\xffn", "\xfe\x00"),
		&kgo.Record{Topic: "orders.dlq", Key: []byte("anna"), Value: []byte(`{"id": "x"}`)})

	tb := open(t, browse(t), b.Console+"/#view=records&topic=typo&record=orders.dlq:0@0", looks[2])
	tb.untilText(t, "#topic-head", "does not exist")
	tb.untilText(t, "#history", "No other record has this key")
	if text := eval[string](t, tb, `document.querySelector('#topic-head').innerText`); strings.Contains(text, "Delete") {
		t.Errorf("a topic that does not exist has buttons: %s", text)
	}
	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "a dead letter from orders")
	tb.fillIn(t, "Value", `{"id": 1}`)
	tb.sendAndClose(t, "Sent to orders")
	if got := printed(t, b, "consume", "orders", "-e", "-f", "%k%v", "--schema-registry", "none"); got != "anna\x00\x00\x00\x00\x01\x02" {
		t.Errorf("orders has %q", got)
	}
	tb.until(t, soon, "the record that was sent", `document.querySelector('.same-key').innerText.includes('orders 0@0')`)

	eval[any](t, tb, `location.hash = 'view=records&topic=notes&record=notes:0@0', 0`)
	tb.untilText(t, "#record-title", "notes")
	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "Headers")
	eval[any](t, tb, fmt.Sprintf(editFields, `[['k\n1\n', 0, 'X'], ['a\nb\nc\nd\t', 8, 'X'], ['a\nb\nc\nd\t', 2, '\n'], ['l1\nl2', 5, 'X'],
		['n\n1', 3, 'X'], ['v\t\n', 0, 'X'], ['ff6e', 4, '58'], ['fe00', 0, '58']]`))
	tb.judge(t)
	tb.keepLooks(t, "edit-a-record")
	tb.sendAndClose(t, "Sent to notes")
	want := note("Xk\r1\n", "a\r\n\nb\nc\rd\tX", "lines", "l1\nl2X", "n\r\n1X", "Xv\t\r", "\xffnX", "X\xfe\x00")
	second := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"notes": {0: kgo.NewOffset().At(1)}})
	got := producer(t, b, "reader", second).PollFetches(tb.ctx).Records()[0]
	if !reflect.DeepEqual([]any{got.Key, got.Value, got.Headers}, []any{want.Key, want.Value, want.Headers}) {
		t.Errorf("got %q %q %q, want %q %q %q", got.Key, got.Value, got.Headers, want.Key, want.Value, want.Headers)
	}
}

// For a dead letter that holds only the position of the original record, the console page edits and sends that
// original, or says that it cannot be read. Otherwise it would send a tombstone.
func TestADeadLetterWithoutACopyIsSentFromItsOriginal(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:1", "--topic", "dlq.packers:1")
	letter := func(offset string) *kgo.Record {
		return &kgo.Record{Topic: "dlq.packers", Headers: []kgo.RecordHeader{
			{Key: "__dlq.errors.topic", Value: []byte("orders")}, {Key: "__dlq.errors.partition", Value: []byte("0")},
			{Key: "__dlq.errors.offset", Value: []byte(offset)},
		}}
	}
	store(t, b, kgo.KeyStringRecord("k", "a\r\nbroken"), letter("0"), letter("7"))
	tb := open(t, browser, b.Console+"/#view=records&record=dlq.packers:0@0", looks[2])
	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "this is the original at offset 0")
	tb.fillIn(t, "Value", "a\nrepaired")
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "Sent to orders")
	tb.pressInDialog(t, "Close")
	if got := printed(t, b, "consume", "orders", "-e", "-f", `%k=%v\n`); got != "k=a\r\nbroken\nk=a\r\nrepaired\n" {
		t.Errorf("orders has %q", got)
	}
	tb = open(t, browser, b.Console+"/#view=records&record=dlq.packers:0@1", looks[2])
	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "the original cannot be read")
}

func TestAGroupIsMovedBackAnHour(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:1")
	for _, minutes := range []time.Duration{180, 90, 30, 1} {
		store(t, b, &kgo.Record{Value: fmt.Appendf(nil, "%d", minutes), Timestamp: time.Now().Add(-minutes * time.Minute)})
	}
	printed(t, b, "group", "seek", "<b>billing", "orders", "--to", "3")
	tb := open(t, browser, b.Console+"/#view=records&group=<b>billing", looks[1])
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "moves back by 1 offset")
	tb.fillIn(t, "What to do", "end")
	tb.dialogSays(t, "Skip 1 offset")
	tb.fillIn(t, "What to do", "3600000")
	tb.dialogSays(t, "moves back by 1 offset")
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "move-group.png"))
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "were moved")
	tb.pressInDialog(t, "Undo")
	tb.dialogSays(t, "are as before")
	tb.pressInDialog(t, "Close")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "moves back by 1 offset")
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "were moved")
	tb.pressInDialog(t, "Close")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "What to do")
	tb.quiet(t) // the browser reports the next response as an error
	tb.fillIn(t, "What to do", "offset")
	tb.fillIn(t, "Offset", fmt.Sprint(time.Now().UnixMilli()))
	tb.dialogSays(t, "Choose “Go to a time”")
	tb.keepLooks(t, "move-undo")
	tb.pressInDialog(t, "Undo the last move")
	tb.dialogSays(t, "are as before")
	tb.pressInDialog(t, "Close")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "moves back by 1 offset")
	tb.offersNoUndo(t)
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "were moved")
	if got := printed(t, b, "consume", "orders", "-g", "<b>billing", "-e", "-f", `%v\n`); got != "30\n1\n" {
		t.Errorf("the group reads %q", got)
	}
}

// The button names both directions of a move, and an error stays in sight below a long preview.
func TestAMoveInBothDirections(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", "orders:24")
	record := func(partition int32) *kgo.Record { return &kgo.Record{Partition: partition, Value: []byte("a")} }
	store(t, b, record(1), record(1), record(1))
	printed(t, b, "group", "seek", "billing", "orders", "--to", "end")
	store(t, b, record(0))
	tb := open(t, browse(t), b.Console+"/#view=records&group=billing", looks[2])
	tb.do(t, chromedp.EmulateViewport(laptopWidth, laptopHeight))
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "What to do")
	tb.fillIn(t, "What to do", "offset")
	tb.fillIn(t, "Offset", "1")
	tb.untilText(t, "dialog .submit", "Skip 1 offset")
	if got := eval[string](t, tb, `document.querySelector('dialog .submit').innerText`); got != "Skip 1 offset, and go back by 2" {
		t.Errorf("the button says %q", got)
	}
	printed(t, b, "group", "seek", "billing", "orders", "--to", "2", "-p", "1")
	tb.hit(t, "dialog .submit")
	tb.showsError(t, "has moved", "move-both-ways")
}

// When the console page moves a group back to a time that the group has not reached yet, it changes nothing, so that no
// unread record is skipped.
func TestReadingAgainNeverSkips(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:1")
	store(t, b, &kgo.Record{Value: []byte("old"), Timestamp: time.Now().Add(-3 * time.Hour)}, kgo.StringRecord("new"))
	printed(t, b, "group", "seek", "mailer", "orders", "--to", "start")
	tb := open(t, browser, b.Console+"/#view=records&group=mailer", looks[2])
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "has not got that far")
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "Nothing was changed")
	if got := printed(t, b, "consume", "orders", "-g", "mailer", "-e", "-f", `%v\n`); got != "old\nnew\n" {
		t.Errorf("the group reads %q", got)
	}
}

func TestATopicIsCreatedFilledEmptiedAndDeleted(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t)
	tb := open(t, browser, b.Console+"/#view=records", looks[2])
	tb.press(t, "New topic")
	tb.dialogSays(t, "Partitions")
	tb.fillIn(t, "Name", "no spaces")
	tb.pressInDialog(t, "Create")
	tb.dialogSays(t, "was not created")
	tb.fillIn(t, "Name", "orders")
	tb.pressInDialog(t, "Create")
	tb.press(t, "Send a record")
	tb.dialogSays(t, "Headers")
	tb.fillIn(t, "Value", "first")
	tb.pressInDialog(t, "Add a header")
	tb.do(t, chromedp.KeyEvent("trace\t7"))
	tb.pressInDialog(t, "Send")
	tb.hit(t, `//a[normalize-space()="Show the new record"]`)
	tb.press(t, "Copy as fixture")
	tb.until(t, patience, "the fixture", `/"value":"first","headers":{"trace":"7"}/.test(document.querySelector('dialog textarea')?.value)`)
	tb.dialogSays(t, "new offsets from 0")
	tb.judge(t)
	tb.keepLooks(t, "copy-as-fixture")
	tb.pressInDialog(t, "Cancel")
	for _, asks := range []string{"Empty", "Delete"} {
		tb.press(t, asks)
		tb.dialogSays(t, asks+" orders?")
		tb.do(t, chromedp.KeyEvent("\r")) // the focus is on Cancel
		tb.until(t, patience, "no dialog", `!document.querySelector('dialog')`)
	}
	if got := printed(t, b, "consume", "orders", "-e", "-f", `%v\n`); got != "first\n" {
		t.Errorf("after canceling, orders has %q", got)
	}
	tb.press(t, "Empty")
	tb.pressInDialog(t, "Delete all records")
	tb.until(t, patience, "no dialog", `!document.querySelector('dialog')`)
	tb.until(t, patience, "an empty table", `!document.querySelector('#middle').innerText.includes('first')`)
	mustPost(t, b.HTTP+"/api/records", `{"topic": "orders", "value": "undone", "transaction": "abort"}`)
	tb.untilText(t, "#middle", "undone")
	tb.press(t, "Copy rows as fixture")
	tb.dialogSays(t, "There is nothing to copy")
	tb.pressInDialog(t, "Close")
	tb.press(t, "Delete")
	tb.pressInDialog(t, "Delete the topic")
	tb.until(t, patience, "no topic", `!document.querySelector('dialog') && !document.querySelector('#nav').innerText.includes('orders')`)
}

func TestAConsoleBesideABrokerChangesNothing(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:1")
	store(t, b, kgo.StringRecord("first"))
	beside := start(t, "console", "-b", b.Bootstrap, "--listen", "127.0.0.1:0")
	tb := open(t, browser, beside.Console+"/#view=records&topic=orders&record=orders:0@0", looks[2])
	tb.until(t, patience, "the topics", `document.querySelector('#nav').innerText.includes('orders')`)
	tb.press(t, "Copy as fixture")
	tb.until(t, patience, "the fixture", `document.querySelector('dialog textarea')?.value.includes('"first"')`)
	if shown := eval[[]string](t, tb, `[...document.querySelectorAll('#records button')].map(button => button.innerText)
		.filter(text => /send|delete|empty|new topic/i.test(text))`); len(shown) > 0 {
		t.Errorf("the page offers %q", shown)
	}
	for _, request := range []string{"DELETE api/topic?name=orders", "DELETE api/topic/records?name=orders", "POST api/record",
		"POST api/group/offsets"} {
		method, target, _ := strings.Cut(request, " ")
		got := await[string](t, tb, fmt.Sprintf(`fetch(%q, { method: %q }).then(response => response.text())`, target, method))
		if !strings.Contains(got, "the console is read-only here") {
			t.Errorf("%s: %s", request, got)
		}
	}
}

// The page polls the list of topics, so a topic can be shown before it is listed.
func TestARecordCanBeSentToATopicThatIsNotListedYet(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).Console+"/#view=records", looks[2])
	tb.press(t, "New topic")
	tb.dialogSays(t, "Partitions")
	eval[int](t, tb, `{
		const real = window.fetch
		const clicked = new Promise(resolve => addEventListener('click', event => event.target.innerText === 'Send a record' && resolve()))
		window.fetch = (url, options) => String(url).includes('api/overview') ? clicked.then(() => real(url, options)) : real(url, options)
	} 0`)
	tb.fillIn(t, "Name", "orders")
	tb.pressInDialog(t, "Create")
	tb.press(t, "Send a record")
	tb.dialogSays(t, "Send a record")
	if text := eval[string](t, tb, `document.querySelector('dialog[open]').innerText`); !strings.Contains(text, "Headers") {
		t.Errorf("the dialog says %q, want the form for a record", text)
	}
}
