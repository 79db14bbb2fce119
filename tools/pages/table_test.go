package pages

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

// rowNames is an expression for the records in the table, from the top, as in orders:0@12.
const rowNames = `[...document.querySelectorAll('#rows tbody tr')].map(row => row.dataset.key)`

// untilRows waits until the console page's table of records has the given number of rows and starts with first, such as
// "orders:0@12".
func (tb *tab) untilRows(t *testing.T, first string, rows int) {
	t.Helper()
	shown := fmt.Sprintf(`%s[0] === %q && %[1]s.length === %[3]d`, rowNames, first, rows)
	tb.until(t, patience, fmt.Sprintf("%d rows from %s", rows, first), shown)
}

// untilText waits until an element contains a text.
func (tb *tab) untilText(t *testing.T, selector, text string) {
	t.Helper()
	tb.until(t, patience, selector+" with "+text, fmt.Sprintf(`document.querySelector(%q)?.innerText.includes(%q)`, selector, text))
}

// enter replaces the text of a field, and presses Enter.
func (tb *tab) enter(t *testing.T, selector, text string) {
	t.Helper()
	tb.hit(t, selector)
	eval[any](t, tb, `document.activeElement.select(), 0`)
	tb.do(t, chromedp.KeyEvent(text+kb.Enter))
}

func (tb *tab) produce(t *testing.T, client *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := client.ProduceSync(tb.ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// numbered returns count records with the keys order-0, order-1 and so on, for partitions 0 and 1 in turn. Their
// timestamps are a minute apart, and the last is a minute old.
func numbered(count int) []*kgo.Record {
	records, first := make([]*kgo.Record, count), time.Now().Add(-time.Duration(count)*time.Minute)
	for i := range records {
		records[i] = kgo.KeyStringRecord(fmt.Sprintf("order-%d", i), fmt.Sprintf(`{"number":%d,"even":%t}`, i, i%2 == 0))
		records[i].Partition, records[i].Timestamp = int32(i%2), first.Add(time.Duration(i)*time.Minute)
	}
	return records
}

// filled starts a broker whose topic orders has count sample records in two partitions, and returns it with a client.
func filled(t *testing.T, count int) (broker, *kgo.Client) {
	t.Helper()
	b := dev(t, "--topic", topic+":2")
	client := producer(t, b, "shop")
	if err := client.ProduceSync(t.Context(), numbered(count)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return b, client
}

func TestTheTablePagesAndJumps(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 250)
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	var got, want []string
	for i := 249; i >= 0; i-- {
		want = append(want, fmt.Sprintf("orders:%d@%d", i%2, i/2))
	}
	for page := range slices.Chunk(want, 100) {
		if len(got) > 0 {
			tb.press(t, "Older")
		}
		tb.untilRows(t, page[0], len(page))
		got = append(got, eval[[]string](t, tb, rowNames)...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the pages have %v, want %v", got, want)
	}
	tb.untilText(t, "#pager", "Rows 201–250. There are no older records.")
	tb.press(t, "Newer")
	tb.untilRows(t, want[100], 100)

	tb.enter(t, "#jump", "7")
	tb.untilText(t, "#tools", "Choose a partition")
	tb.enter(t, "#jump", "yesterday noon")
	tb.untilText(t, "#tools", "Type a time")
	tb.enter(t, "#jump", "1@7")
	tb.untilRows(t, "orders:1@7", 8)
	tb.press(t, "Newest")
	tb.untilRows(t, "orders:1@124", 100)
	eval[any](t, tb, `partition.value = '0', partition.dispatchEvent(new Event('change', { bubbles: true }))`)
	tb.untilRows(t, "orders:0@124", 100)
	tenth := eval[string](t, tb, `document.querySelectorAll('#rows td.time')[10].innerText`)
	tb.enter(t, "#jump", tenth)
	tb.untilRows(t, "orders:0@114", 100)
	tb.quiet(t)
}

func TestNewRecordsDoNotMoveWhatIsRead(t *testing.T) {
	t.Parallel()
	b, client := filled(t, 250)
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#live", "Live")
	send(tb.ctx, t, client, "first")
	tb.untilRows(t, "orders:0@125", 100)

	eval[any](t, tb, `middle.scrollTop = 600`)
	const inSight = `document.elementFromPoint(800, 400).closest('tr').dataset.key`
	before := eval[string](t, tb, inSight)
	send(tb.ctx, t, client, "second")
	send(tb.ctx, t, client, "third")
	tb.untilText(t, "#live", "2 new records")
	if after := eval[string](t, tb, inSight); after != before {
		t.Errorf("%s is where %s was", after, before)
	}
	tb.press(t, "↑ 2 new records")
	tb.untilRows(t, "orders:0@127", 100)

	// More records than the page keeps: the next page still continues the one that is shown.
	tb.press(t, "Pause")
	flood := make([]*kgo.Record, 4000)
	for i := range flood {
		flood[i] = kgo.StringRecord(fmt.Sprint(i))
	}
	tb.produce(t, client, flood...)
	tb.untilText(t, "#live", "4,000 new records")
	tb.untilRows(t, "orders:0@127", 100)
	tb.press(t, "Older")
	tb.until(t, patience, "older records", rowNames+`[0] === 'orders:0@76' || `+rowNames+`[1] === 'orders:0@76'`)
	tb.press(t, "Newest")
	tb.untilRows(t, "orders:0@4127", 100)
	tb.quiet(t)
}

func TestTheTableMarksRecords(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1")
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#pager", "This topic has no records")
	plain := producer(t, b, "shop")
	paying := producer(t, b, "payments", kgo.TransactionalID("pay-1"), kgo.TransactionTimeout(10*time.Minute))
	tb.produce(t, plain,
		kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("b", "1"), kgo.KeyStringRecord("a", "1"), &kgo.Record{Key: []byte("a")})
	marks := func(want string) {
		t.Helper()
		const all = `[...document.querySelectorAll('#rows .badge')]
			.map(badge => badge.closest('tr').dataset.key + ' ' + badge.innerText).join(', ')`
		tb.until(t, patience, want, fmt.Sprintf(`%s === %q`, all, want+"orders:0@3 tombstone, orders:0@2 same as 0"))
	}
	begin(tb.ctx, t, paying, "paid")
	marks("orders:0@4 open, ")
	if err := paying.EndTransaction(tb.ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	begin(tb.ctx, t, paying, "paid") // no repetition: no consumer with read_committed got the first
	marks("orders:0@6 open, orders:0@4 aborted, ")
	tb.quiet(t)
}

const hostile = "<img src=x onerror=alert(1)></pre><script>alert(2)</script>\u202e\x00"

func TestARecordOpensAsItIsStored(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1")
	const exact = `{"z":12345678901234567890123,"10":1.10,"2":[],"z":{"a,\"}":[1e400,null]}}`
	tb := open(t, browse(t), b.HTTP+"/#view=records", looks[2])
	tb.produce(t, producer(t, b, "shop"),
		&kgo.Record{Key: []byte(hostile), Value: []byte(hostile + strings.Repeat(" long", 2000)), Headers: []kgo.RecordHeader{
			{Key: hostile, Value: []byte(hostile)}, {Key: "__proto__"}, {Key: "markup", Value: []byte("<b>bold</b>")},
			{Key: "stacktrace", Value: []byte(strings.Repeat("at Billing.charge\n", 500))},
		}},
		kgo.SliceRecord([]byte{0xff, 0xfe, 'h', 'i'}), kgo.StringRecord(exact))
	tb.untilRows(t, "orders:0@2", 3)

	tb.hit(t, "#rows td.value")
	tb.untilText(t, `[data-part="value"] pre`, `{
  "z": 12345678901234567890123,
  "10": 1.10,
  "2": [],
  "z": {
    "a,\"}": [
      1e400,
      null
    ]
  }
}`)
	eval[any](t, tb, `navigator.clipboard.writeText = async text => { window.copied = text }, 0`)
	tb.hit(t, `[data-part="value"][data-does="copy"]`)
	tb.until(t, patience, "the stored text in the clipboard", fmt.Sprintf(`window.copied === %q`, exact))
	tb.press(t, "Hex")
	tb.untilText(t, `[data-part="value"] pre`, `0000  7b 22 7a 22 3a 31 32 33  {"z":123`)

	eval[any](t, tb, `document.querySelector('#rows a[tabindex="0"]').focus()`)
	tb.do(t, chromedp.KeyEvent(kb.ArrowDown))
	tb.untilText(t, `[data-part="value"] pre`, "ff fe 68 69")
	tb.do(t, chromedp.KeyEvent(kb.ArrowDown))
	tb.untilText(t, `[data-part="headers"]`, "<b>bold</b>")
	tb.untilText(t, `[data-part="headers"] dt`, `<img src=x onerror=alert(1)></pre><script>alert(2)</script>\u202e␀`)
	tb.judge(t)
	tb.do(t, chromedp.KeyEvent(kb.Escape))
	tb.until(t, patience, "the row with the focus", `!opened.firstChild && document.activeElement.closest('tr')?.dataset.key === 'orders:0@0'`)

	tb.do(t, chromedp.KeyEvent("/"))
	tb.until(t, patience, "the focus in the search field", `document.activeElement === q`)
	tb.enter(t, "#q", "<b>bold")
	tb.untilText(t, "#headline", "<b>bold is in 1 record")
	tb.untilText(t, "#rows .in-header mark", "<b>bold")
	if eval[bool](t, tb, `Boolean(records.querySelector('img, script, b')) || document.body.textContent.includes('\u202e')`) {
		t.Error("the text of a record became markup, or changes the direction of the page's text")
	}
	tb.quiet(t)
}
