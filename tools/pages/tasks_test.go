package pages

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/oncelog/oncelog/tools/pages/shop"
)

var shopRecords = flag.Int("records", 2000, "how many records the shop of TestEverydayTasks has")

// tasks lists everyday tasks of users. Each starts at the page's plain address, and uses only what the page shows.
var tasks = []struct {
	name string
	do   func(*testing.T, *tab, broker)
}{
	{"find an order", findAnOrder},
	{"see whether billing has read it", seeWhoHasReadIt},
	{"find why it is there twice", findWhyItIsThereTwice},
	{"read an Avro record", readAnAvroRecord},
	{"send a dead letter again", sendADeadLetterAgain},
	{"make a group read the last hour again", readTheLastHourAgain},
}

func TestEverydayTasks(t *testing.T) {
	t.Parallel()
	browser, b := browse(t), dev(t, "--faults", "--schema-registry=127.0.0.1:0")
	if err := (shop.Shop{Bootstrap: b.Bootstrap, Console: b.HTTP, Registry: b.Registry, Records: *shopRecords}).Fill(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, l := range []look{{1440, false}, {800, true}, {390, false}} {
		t.Run("looks "+l.String(), func(t *testing.T) {
			tb := open(t, browser, b.HTTP, l)
			findAnOrder(t, tb, b)
			tb.judge(t)
			tb.hit(t, "#rows .same")
			tb.untilText(t, `[data-history="key"]`, "shop.payments")
			tb.untilText(t, `[data-history="groups"]`, "billing")
			tb.judge(t)
			tb.do(t, chromedp.EmulateViewport(l.width, 955)) // down to the end of the explanation
			tb.keep(t, filepath.Join(pictures(t), "records-"+l.String()+".png"))
			tb.quiet(t)
		})
	}
	for _, task := range tasks {
		t.Run(task.name, func(t *testing.T) {
			tb := open(t, browser, b.HTTP, looks[2])
			task.do(t, tb, b)
			tb.quiet(t)
		})
	}
}

// pick clicks the named topic or group in the console page's navigation list, and waits until it is shown.
func (tb *tab) pick(t *testing.T, name string) {
	t.Helper()
	tb.hit(t, fmt.Sprintf(`//nav//a[span=%q]`, name))
	tb.until(t, patience, "the title "+name, fmt.Sprintf(`middle.querySelector('h2')?.innerText === %q`, name))
}

func findAnOrder(t *testing.T, tb *tab, _ broker) {
	tb.enter(t, "#q", shop.Doubled)
	tb.untilText(t, "#headline", shop.Doubled+" is in 4 topics, and twice in "+shop.Orders)
	tb.untilText(t, "#extent", "Searched all")
	tb.untilText(t, "#extent", "2 more offsets had no record")
	got := eval[string](t, tb, `[...document.querySelectorAll('#rows td.topic')].map(cell => cell.innerText).join(' ')`)
	if want := "emails shop.shipments shop.shipments shop.payments shop.orders shop.orders"; got != want {
		t.Errorf("the results are in %s, want %s", got, want)
	}
}

func seeWhoHasReadIt(t *testing.T, tb *tab, _ broker) {
	tb.pick(t, shop.Orders)
	tb.enter(t, "#q", "id="+shop.Doubled)
	tb.untilText(t, "#headline", "is twice in "+shop.Orders)
	tb.hit(t, "#rows td.key")
	tb.untilText(t, "#opened", "billing was sent it once, and has committed past it")
	tb.untilText(t, "#opened", "mailer was sent it once, and has not committed it yet")
}

func findWhyItIsThereTwice(t *testing.T, tb *tab, b broker) {
	findAnOrder(t, tb, b)
	tb.hit(t, "#rows .same")
	for _, text := range []string{"This is a duplicate", "lost", "DisableIdempotentWrite"} {
		tb.untilText(t, `[data-history="copies"]`, text)
	}
}

func readAnAvroRecord(t *testing.T, tb *tab, _ broker) {
	tb.pick(t, shop.Customers)
	tb.enter(t, "#q", "name=Björn Lind")
	tb.untilText(t, "#rows mark", "Björn Lind")
	tb.hit(t, "#rows td.value")
	tb.untilText(t, `[data-part="value"]`, "Avro")
	tb.untilText(t, `[data-part="value"] pre`, `"name": "Björn Lind",`)
}

func sendADeadLetterAgain(t *testing.T, tb *tab, _ broker) {
	tb.pick(t, shop.DeadLetters)
	tb.hit(t, fmt.Sprintf(`//td[.=%q]`, shop.Dead))
	tb.untilText(t, "#opened", "the payment service did not answer")
	tb.press(t, "Edit and send again")
	tb.hit(t, `//dialog//button[.="Send"]`)
	tb.hit(t, `//dialog//a[.="Show the new record"]`)
	tb.until(t, patience, "the new record in "+shop.Orders, fmt.Sprintf(`document.querySelector('#record-title h2')?.innerText === %q &&
		document.querySelector('#rows .opened .key')?.innerText === %q`, shop.Orders, shop.Dead))
}

func readTheLastHourAgain(t *testing.T, tb *tab, b broker) {
	tb.pick(t, "billing")
	tb.press(t, "Read again or skip")
	tb.untilText(t, "dialog", "moves back")
	tb.press(t, "Move the offsets")
	tb.untilText(t, "dialog", "were moved")
	// The shop has written a sixth of its orders in the last hour, less those of the minutes that this test has taken.
	orders := *shopRecords / 10
	read := strings.Count(printed(t, b, "consume", shop.Orders, "-g", "billing", "-e", "-f", `%k\n`), "\n")
	if read < orders/8 || read > orders/6+3 {
		t.Errorf("billing reads %d of %d orders again, want a sixth", read, orders)
	}
}
