package pages

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// sendAndClose presses Send in the dialog, waits for a text, and closes the dialog.
func (tb *tab) sendAndClose(t *testing.T, want string) {
	t.Helper()
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, want)
	tb.pressInDialog(t, "Close")
}

// partitionBeside returns one of six partitions that is n after the one that Java's producer chooses for a key.
func partitionBeside(key string, n int) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(kgo.KeyStringRecord(key, ""), 6)+n) % 6
}

func TestARecordGoesWhereItsKeyIs(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:6", "--topic", "failed:1")
	home, original := partitionBeside("c-1", 1), partitionBeside("c-1", 2)
	store(t, b, &kgo.Record{Key: []byte("c-1"), Value: []byte("a"), Partition: home},
		&kgo.Record{Topic: "failed", Key: []byte("c-1"), Value: []byte("b"), Headers: []kgo.RecordHeader{
			{Key: "kafka_dlt-original-topic", Value: []byte("orders")}, {Key: "kafka_dlt-original-offset", Value: make([]byte, 8)},
			{Key: "kafka_dlt-original-partition", Value: []byte{0, 0, 0, byte(original)}},
		}})
	tb := open(t, browser, b.Console+"/#view=records&topic=orders&record=failed:0@0", look{1440, false})
	tb.press(t, "Send a record")
	tb.dialogSays(t, "without a key")
	tb.fillIn(t, "Key", "c-1")
	tb.fillIn(t, "Value format", "null")
	tb.dialogSays(t, fmt.Sprint("already in partition ", home))
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "send-to-key.png"))
	tb.sendAndClose(t, fmt.Sprintf("partition %d, offset 1", home))

	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "keeps the partition of the original")
	tb.sendAndClose(t, fmt.Sprintf("Sent to orders, partition %d, offset 0", original))

	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "keeps the partition of the original")
	tb.fillIn(t, "Key", "c-2")
	tb.dialogSays(t, "This key is new")
	tb.sendAndClose(t, fmt.Sprintf("Sent to orders, partition %d,", partitionBeside("c-2", 0)))

	eval[int](t, tb, `window.fetch = (real => (url, options) => options?.body?.includes('find_key')
		? Promise.resolve(new Response('too slow', { status: 409 })) : real(url, options))(window.fetch); 0`)
	tb.press(t, "Send a record")
	tb.dialogSays(t, "without a key")
	tb.fillIn(t, "Key", "c-3")
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "Nothing was sent. The partition of this key is not known: too slow")
	tb.sendAndClose(t, "Sent to orders")
	if got := printed(t, b, "consume", "orders", "-e"); strings.Count(got, "\n") != 5 {
		t.Errorf("want five records:\n%s", got)
	}
	tb.quiet(t)
}

func TestAvroStartsFromTheNewestRecord(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:6", "--schema-registry=127.0.0.1:0")
	const order = `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"},
		{"name": "day", "type": {"type": "int", "logicalType": "date"}}, {"name": "note", "type": ["null", "string"]}]}`
	mustPost(t, b.Registry+"/subjects/orders-key/versions", fmt.Sprintf(`{"schema": %q}`, `"string"`))
	mustPost(t, b.Registry+"/subjects/orders-value/versions", fmt.Sprintf(`{"schema": %q}`, order))
	const key, value = "\x00\x00\x00\x00\x01\x0aord-1", "\x00\x00\x00\x00\x02\x82\x80\x80\x80\x80\x80\x80\x20\x02\x02\x02x"
	home := partitionBeside(key, 1)
	store(t, b, &kgo.Record{Key: []byte(key), Value: []byte(value), Partition: home}, &kgo.Record{Key: []byte(key), Partition: home})
	tb := open(t, browser, b.Console+"/#view=records&topic=orders", look{800, true})
	tb.press(t, "Send a record")
	tb.dialogSays(t, "Filled from the newest record")
	tb.fillIn(t, "Key", "ord-1")
	tb.dialogSays(t, fmt.Sprint("already in partition ", home))
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "send-avro.png"))
	tb.sendAndClose(t, fmt.Sprintf("partition %d, offset 2", home))
	if got := printed(t, b, "consume", "orders", "-e", "-f", "%k%v", "--schema-registry", "none"); got != key+value+key+key+value {
		t.Errorf("orders has %q", got)
	}
	tb.quiet(t)
}

func mustPost(t *testing.T, url, body string) {
	t.Helper()
	response, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", url, response.Status)
	}
}

func TestAPartitionWithoutACommitIsSkippedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--topic", "orders:3")
	for p := range int32(3) {
		store(t, b, &kgo.Record{Partition: p, Value: fmt.Append(nil, "old", p), Timestamp: time.Now().Add(-3 * time.Hour)},
			&kgo.Record{Partition: p, Value: fmt.Append(nil, "new", p)})
	}
	printed(t, b, "group", "seek", "billing", "orders", "-p", "0", "--to", "end")
	tb := open(t, browser, b.Console+"/#view=records&group=billing", look{1440, false})
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "In 2 partitions, it has no offset, and gets none")
	tb.keep(t, filepath.Join(pictures(t), "move-without-commit.png"))
	tb.pressInDialog(t, "Move the offsets")
	tb.dialogSays(t, "were moved")
	tb.dialogSays(t, "Undo")

	tb = open(t, browser, b.Console+"/#view=records&group=billing", look{390, true})
	tb.untilText(t, "#middle", "behind, plus 2 partitions without a commit")
	tb.press(t, "Read again or skip")
	tb.dialogSays(t, "New offset")
	tb.fillIn(t, "What to do", "time")
	tb.untilText(t, "dialog .submit.danger", "Skip 2 offsets")
	tb.fillIn(t, "What to do", "offset")
	tb.fillIn(t, "Partition", "2")
	tb.fillIn(t, "Offset", "1")
	tb.untilText(t, "dialog .submit.danger", "Skip 1 offset")
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "move-one-partition.png"))
	tb.pressInDialog(t, "Skip 1 offset")
	tb.dialogSays(t, "were moved")
	got := slices.Sorted(strings.FieldsSeq(printed(t, b, "consume", "orders", "-g", "billing", "-e", "-f", "%v ")))
	if !slices.Equal(got, []string{"new0", "new1", "new2", "old1"}) {
		t.Errorf("the group reads %q", got)
	}
	tb.quiet(t)
}

// The page takes the last millisecond of a time, and the commands take the first.
func TestThePageParsesAsTheCommandsDo(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).Console+"/#view=records", looks[2])
	zone := emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Berlin"}
	if _, err := chromedp.Call(tb.ctx, emulation.SetTimezoneOverride, zone); err != nil {
		t.Fatal(err)
	}
	for file, mismatches := range map[string]string{
		"cmd/oncelog/internal/times/testdata/times.json": `import('./records/text.js').then(({ parseTime }) => table.cases
			.filter(c => parseTime(c.text, Date.parse(table.now)) !== (c.first ? Date.parse(c.first) + c.span_ms - 1 : null)).map(c => c.text))`,
		"testkit/explain/testdata/record-names.json": `import('./records/address.js')
			.then(({ parseRecord, recordName }) => Object.keys(table)
			.filter(name => (parseRecord(name) ? recordName(parseRecord(name)) : '') !== table[name]))`,
	} {
		table, err := os.ReadFile(filepath.Join(root(t), file))
		if err != nil {
			t.Fatal(err)
		}
		if wrong := await[[]string](t, tb, fmt.Sprintf("(table => %s)(%s)", mismatches, table)); len(wrong) > 0 {
			t.Errorf("%s: the page misreads %q", file, wrong)
		}
	}
}

func TestBillingKeepsItsAnswerAndItsConsumersApart(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults").Console+"/#view=logs", look{1280, false})
	tb.run(t, "billing", false)
	if heading := eval[string](t, tb, `document.querySelector('.headline h2').innerText`); strings.Contains(heading, "twice") {
		t.Errorf("the heading answers the question: %s", heading)
	}
	tb.keep(t, filepath.Join(pictures(t), "billing-question.png"))

	tb = open(t, browse(t), dev(t, "--faults").Console+"/#view=logs", look{1280, false})
	tb.run(t, "billing", true)
	tb.showScene(t, 1)
	names := eval[[]string](t, tb, `[...document.querySelectorAll('.life .name')].map(name => name.textContent)`)
	if !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "-2") }) {
		t.Errorf("the diagram does not name consumer-2: %q", names)
	}
	tb.keep(t, filepath.Join(pictures(t), "billing-names.png"))
	for most := 4; most <= 10; most++ {
		name := await[string](t, tb, fmt.Sprintf(`import('./words.js').then(words => words.shortName('consumer-2', %d.5))`, most))
		if len([]rune(name)) != most || !strings.HasSuffix(name, "2") {
			t.Errorf("in %d characters, consumer-2 is %q", most, name)
		}
	}
}
