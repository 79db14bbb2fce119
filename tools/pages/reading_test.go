package pages

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// review judges the page, and saves a screenshot of it.
func (tb *tab) review(t *testing.T, name string) {
	t.Helper()
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "reading-"+name+".png"))
}

func long(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func TestWhatIsFoundCanBeRead(t *testing.T) {
	t.Parallel()
	const escaped = `{"name": "M\u00fcller", "friend": "\u738b\u5c0f\u660e", "gift": true, "note": "\u003cb\u003e"}`
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, err := packer.Write([]byte(`{"city":"Osaka"}`))
	if err = errors.Join(err, packer.Close()); err != nil {
		t.Fatal(err)
	}
	b := dev(t, "--topic", topic+":1")
	store(t, b, kgo.KeySliceRecord(long(4711), []byte(escaped)), kgo.KeySliceRecord(long(50_000_000), packed.Bytes()),
		kgo.KeyStringRecord("İpek", "Gr\xfc\xdfe aus K\xf6ln"), kgo.StringRecord("Zu\u0308rich"))
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders&record=orders:0@1", looks[2])
	for _, text := range []string{"int64 4711", "int64 50000000", `gzip {"city":"Osaka"}`, "Latin-1 Grüße aus Köln", "王小明", "<b>"} {
		tb.untilText(t, "#rows", text)
	}
	tb.untilText(t, "#record-body", "JSON · gzip")
	tb.review(t, "table")
	for query, mark := range map[string]string{"ipek": "İpek", "zürich": "Zu\u0308rich", "osaka": "Osaka", "key=4711": "4711"} {
		tb.enter(t, "#q", query)
		tb.untilText(t, "#rows mark", mark)
		tb.untilText(t, "#extent", "Searched all 4 records")
	}
	tb.enter(t, "#q", "total>490")
	tb.untilText(t, "#read-as", `read as the text "total>490"`)
	tb.review(t, "no-match")

	tb.enter(t, "#q", "name=müller gift==true")
	tb.untilRows(t, "orders:0@0", 1)
	tb.hit(t, "#rows td.key")
	tb.untilText(t, "#record-body mark", `"name": "Müller"`)
	tb.untilText(t, "#record-body mark ~ mark", `"gift": true`)
	tb.review(t, "terms")
	eval[any](t, tb, `navigator.clipboard.writeText = async text => { window.copied = text }, 0`)
	tb.hit(t, "[data-part=value][data-does=copy]")
	tb.untilText(t, "#record-body", "Copied")
	if copied := eval[string](t, tb, "window.copied"); copied != escaped {
		t.Errorf("Copy gives %s", copied)
	}
	tb.press(t, "Edit and send again")
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "Show the new record")
	if sent := printed(t, b, "consume", topic, "-o", "4", "-e", "-f", "%k%v"); sent != string(long(4711))+escaped {
		t.Errorf("the record was sent again as %q", sent)
	}
	tb.quiet(t)
}

func TestTheHeadersOfADeadLetterCanBeRead(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 20)
	trace := "java.lang.IllegalStateException: no such customer\n" + strings.Repeat("\tat com.shop.Billing.charge(Billing.java:42)\n", 30)
	store(t, b, &kgo.Record{Value: []byte("failed"), Headers: []kgo.RecordHeader{
		{Key: "kafka_dlt-original-topic", Value: []byte(topic)}, {Key: "kafka_dlt-original-partition", Value: long(1)[4:]},
		{Key: "kafka_dlt-original-offset", Value: long(7)}, {Key: "kafka_dlt-original-timestamp", Value: long(1797300000000)},
		{Key: "kafka_dlt-exception-stacktrace", Value: []byte(trace)},
	}})
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=orders&record=orders:0@10", looks[3])
	for _, text := range []string{"int32 1", "int64 7", "(2026-12-1", "31 lines: java.lang"} {
		tb.untilText(t, "#record-body dl", text)
	}
	if eval[bool](t, tb, `document.querySelector('#record-body details').open`) {
		t.Error("the stack trace is not folded")
	}
	tb.hit(t, "#record-body summary")
	tb.untilText(t, "#record-body details div", "customer\n\tat com.shop")
	if !eval[bool](t, tb, `(trace => trace.clientWidth === trace.closest('dl').clientWidth)(document.querySelector('dd.long'))`) {
		t.Error("the stack trace does not have the full width")
	}
	tb.review(t, "dead-letter")
	tb.hit(t, "#original")
	tb.untilText(t, "#record-body", "order-15")
	tb.quiet(t)
}

func TestAKeyInTwoPartitionsOfATopicGetsARemark(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":2", "--topic", "refunds:2")
	split, whole := []byte("split"), []byte("whole")
	store(t, b, &kgo.Record{Key: split}, &kgo.Record{Key: split, Partition: 1},
		&kgo.Record{Key: whole}, &kgo.Record{Key: whole, Partition: 1, Topic: "refunds"})
	tb := open(t, browse(t), b.HTTP+"/#view=records&record=orders:0@0", looks[2])
	tb.untilText(t, ".split-key", "several partitions of orders, so these records have no common order")
	tb.untilText(t, ".split-key", "partitioner=murmur2_random")
	tb.review(t, "split-key")
	tb.hit(t, `#rows [data-key="orders:0@1"] .key`)
	tb.untilText(t, ".same-key", "refunds")
	if eval[bool](t, tb, `Boolean(document.querySelector('.split-key'))`) {
		t.Error("partitions of different topics get a remark")
	}
	tb.quiet(t)
}

func TestASchemaInAHeaderIsDecoded(t *testing.T) {
	t.Parallel()
	b := dev(t, "--schema-registry=localhost:0", "--fixture", "../../cmd/oncelog/e2e/testdata/schemas-in-headers.jsonl", "--topic", topic+":1")
	store(t, b, kgo.KeyStringRecord("ord-1044", "ordered"))
	tb := open(t, browse(t), b.HTTP+"/#view=records&record=orders:0@0", looks[2])
	tb.untilText(t, "#rows", `{"weightGrams":750}`)
	tb.untilText(t, "#rows", `{"size":0}`) // it has no bytes
	tb.untilText(t, ".same-key", "payments")
	tb.hit(t, `#rows [data-key="payments:0@0"] .key`)
	tb.untilText(t, "#record-body", `"due": "2026-12-01"`)
	tb.untilText(t, ".same-key", "orders")
	tb.review(t, "avro")
	tb.press(t, "Edit and send again")
	tb.dialogSays(t, "in the header")
	const edited = `{"cents":5,"due":20788,"paid":null}`
	tb.fillIn(t, "Value", edited)
	tb.pressInDialog(t, "Send")
	tb.dialogSays(t, "Show the new record")
	if sent := printed(t, b, "consume", "payments", "-o", "1", "-e", "-f", "%v"); sent != edited {
		t.Errorf("the record was sent again as %q", sent)
	}
	tb.quiet(t)
}

func TestCountsAndTheOldestRecords(t *testing.T) {
	t.Parallel()
	b, _ := filled(t, 250)
	printed(t, b, "group", "seek", "billing", topic, "--to", "start")
	browser := browse(t)
	tb := open(t, browser, b.HTTP+"/#view=records&topic=orders", looks[2])
	tb.untilText(t, "#topic-head", "250 records")
	tb.untilText(t, "#nav", "250 behind")
	tb.until(t, patience, "exact numbers", `!/≤|At most/.test(document.querySelector('#records').innerText)`)
	tb.untilText(t, "#live", "Live")
	tb.press(t, "Oldest")
	tb.untilRows(t, "orders:1@49", 100)
	tb.untilText(t, "#pager", "There are no older records.")
	tb.until(t, patience, "the oldest record in sight",
		`document.querySelector('[data-key="orders:0@0"]').getBoundingClientRect().bottom <= below.getBoundingClientRect().top + 1`)
	tb.review(t, "oldest")
	for _, word := range []string{"start", "oldest"} {
		tb.enter(t, "#jump", "newest")
		tb.untilRows(t, "orders:1@124", 100)
		tb.enter(t, "#jump", word)
		tb.untilRows(t, "orders:1@49", 100)
	}
	tb.quiet(t)

	phone := open(t, browser, b.HTTP+"/#view=records&topic=orders&time=0", look{390, false})
	phone.untilRows(t, "orders:1@49", 100)
	phone.review(t, "phone")
}
