package pages

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// oddName is a name that would run a script and reverse the text after it, if the page read it as HTML.
const oddName = "<img src=x onerror=\"window.ran=1\">&group=a/b#\u202e"

func registerSchema(t *testing.T, b broker, subject, doc string) {
	t.Helper()
	body, err := json.Marshal(map[string]string{"schema": fmt.Sprintf(
		`{"type": "record", "name": "Order", "doc": %q, "fields": [{"name": "id", "type": "long", "default": 9007199254740993}]}`, doc)})
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.Post(b.Registry+"/subjects/"+url.PathEscape(subject)+"/versions", "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("register %s: %s", subject, response.Status)
	}
}

// The console's records view leads from its overview to the details of a schema, a group and a duplicated record's
// history, keeps them up to date, and never interprets the markup in their names as HTML.
func TestTheOverviewAndTheHistory(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	b := dev(t, "--topic", topic+":1", "--topic", "receipts:1", "--schema-registry=127.0.0.1:0")
	registerSchema(t, b, "s"+oddName, "first")
	registerSchema(t, b, "s"+oddName, `</pre><img src=x onerror="window.ran=1">`)
	shop := producer(t, b, "c"+oddName)
	for _, to := range []string{topic, topic, "receipts"} {
		if err := shop.ProduceSync(t.Context(), &kgo.Record{Topic: to, Key: []byte(oddName), Value: []byte("paid")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	member := producer(t, b, "m"+oddName, kgo.ConsumerGroup("g"+oddName), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	commitNext := func() {
		if err := member.CommitRecords(t.Context(), member.PollRecords(t.Context(), 1).Records()...); err != nil {
			t.Fatal(err)
		}
	}
	commitNext()

	tb := openFor(t, 3*patience, browser, b.Console+"/#view=records", looks[2])
	check := func(name string) {
		tb.judge(t)
		tb.keep(t, filepath.Join(pictures(t), "overview-"+name+".png"))
	}
	tb.untilText(t, `#nav [aria-label=Groups]`, "1 behind")
	tb.hit(t, `//section[@aria-label="Schemas"]//a`)
	tb.untilText(t, `.schema`, "</pre><img")
	tb.untilText(t, `.schema`, "9007199254740993")
	check("subject")
	tb.press(t, "Version 1")
	tb.untilText(t, `.schema`, `"doc": "first"`)
	tb.hit(t, `//section[@aria-label="Groups"]//a`)
	tb.untilText(t, `[aria-label=Members]`, "m<img")
	check("group")

	tb.hit(t, `//a[@title="Show the next record"]`)
	tb.untilText(t, `[data-history=copies]`, "The records are equal")
	tb.untilText(t, `[data-history=groups]`, "has not committed it yet")
	tb.untilText(t, `[data-history=writer]`, "Client c<img")
	tb.untilText(t, `[data-history=key]`, "receipts")
	tb.hit(t, `//summary[contains(., "Partitions and settings")]`)
	tb.untilText(t, `[aria-label=Settings]`, "retention.ms")
	check("history")

	tb.do(t, chromedp.SendKeys(chromedp.CSS(`#nav input`), "IMG"))
	tb.untilText(t, `#nav [aria-label=Topics]`, "No name matches.")
	commitNext()
	tb.untilText(t, `[data-history=groups]`, "has committed past it")
	tb.untilText(t, `#nav [aria-label=Groups]`, "up to date")
	if !eval[bool](t, tb, `document.activeElement.matches('#nav input') && document.querySelector('#topic-head details').open`) {
		t.Error("a redraw has taken the focus from the filter, or closed the settings")
	}
	tb.hit(t, `//button[contains(., "are in the topic twice.")]`)
	tb.until(t, patience, "the focus", `document.activeElement.textContent === 'Equal records'`)
	tb.hit(t, `//section[@data-history="copies"]//a`)
	tb.untilText(t, `[data-history=copies]`, "The same key and value are at offset")
	if eval[bool](t, tb, `Boolean(window.ran || document.querySelector('#records img'))`) {
		t.Error("a name was read as markup")
	}
	tb.quiet(t)

	beside := start(t, "console", "-b", b.Bootstrap, "--listen", "127.0.0.1:0", "--schema-registry", b.Registry)
	tb = open(t, browser, beside.Console+"/#view=records&topic=orders&record=orders:0@1", looks[3])
	tb.untilText(t, `#nav [aria-label=Schemas]`, "v2")
	tb.untilText(t, `[data-history=writer]`, "The client and its user are not known.")
	check("any-broker")
	tb.quiet(t)
}

// If a record is open in the console page while its topic is deleted and created again, the page says that it was
// deleted, and then that another record has its offset, instead of showing it with that record's history.
func TestAnOpenedRecordNeverGetsAnotherHistory(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":1")
	store(t, b, &kgo.Record{Topic: topic, Value: []byte("old-value")})
	tb := openFor(t, 3*patience, browse(t), b.Console+"/#view=records&topic=orders&record=orders:0@0", looks[2])
	tb.untilText(t, `[data-history=copies]`, "No other record")
	printed(t, b, "consume", topic, "-g", "audit", "-e")
	tb.untilText(t, ".readers-of", "audit up to date")

	printed(t, b, "topic", "delete", topic)
	tb.untilText(t, "#record-body", "This record was deleted")
	tb.until(t, patience, "no history", `!document.querySelector('[data-history]')`)
	tb.untilText(t, "#topic-head", "does not exist")
	tb.until(t, patience, "no old lag", `!document.querySelector('.readers-of')`)

	printed(t, b, "topic", "create", topic, "-p", "1")
	store(t, b, &kgo.Record{Topic: topic, Value: []byte("new-value")}, &kgo.Record{Topic: topic, Value: []byte("new-value")})
	tb.untilText(t, "#record-brief", "are in the topic twice")
	if body := eval[string](t, tb, `document.querySelector('#record-body').innerText`); !strings.Contains(body, "new-value") ||
		!strings.Contains(body, "another one now has its offset") {
		t.Errorf("the history of the new record is shown with: %s", body)
	}

	member := producer(t, b, "billing-1", kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	if err := member.CommitRecords(t.Context(), member.PollRecords(t.Context(), 1).Records()...); err != nil {
		t.Fatal(err)
	}
	tb.untilText(t, `[data-history=groups] .good`, "was sent it once, and has committed past it")
	tb.press(t, "Empty")
	tb.pressInDialog(t, "Delete all records")
	tb.untilText(t, `#nav [aria-label=Groups]`, "missed up to 1")
}
