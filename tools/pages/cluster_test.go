package pages

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

// on presses a button on a broker's card in the console page, opening the card if necessary.
func (tb *tab) on(t *testing.T, broker int, button string) {
	t.Helper()
	if !eval[bool](t, tb, fmt.Sprintf(`document.querySelector('[data-node="%d"] .sheet').checkVisibility()`, broker)) {
		tb.hit(t, fmt.Sprintf(`[data-node="%d"] [data-do=broker]`, broker))
	}
	tb.hit(t, fmt.Sprintf(`//*[@data-node="%d"]//button[normalize-space()=%q]`, broker, button))
}

// leader returns the id of the broker that the console page marks as the leader of orders-0, waiting until there is one.
func (tb *tab) leader(t *testing.T) int {
	t.Helper()
	tb.until(t, patience, "a crown", `document.querySelector('#cluster [data-leads]')`)
	return eval[int](t, tb, `Number(document.querySelector('#cluster [data-leads]').closest('[data-node]').dataset.node)`)
}

// fail presses the console page's button that stops the leader of orders-0, and returns that broker's id. On a busy
// machine the leader may change before the click; fail then restores the broker with the button named end, and tries
// again.
func (tb *tab) fail(t *testing.T, button, end string) int {
	t.Helper()
	for {
		leader := tb.leader(t)
		tb.on(t, leader, button)
		tb.until(t, patience, "the failure", fmt.Sprintf(`document.querySelector('.effect')?.innerText.startsWith('Broker %d was ')`, leader))
		if !eval[bool](t, tb, `document.querySelector('.effect').innerText.includes('It led no partition')`) {
			return leader
		}
		t.Logf("broker %d did not lead any more", leader)
		tb.on(t, leader, end)
		tb.until(t, patience, "its return", `document.querySelector('.effect').innerText.endsWith('is back and has caught up.')`)
	}
}

func TestWhatAFailureDoesToTheCluster(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	for _, c := range []struct{ button, end, state, says string }{
		{"Kill", "Start again", "down", "was killed"},
		{"Pause", "Resume", "paused", "was paused"},
		{"Isolate", "Reconnect", "isolated", "was isolated"},
	} {
		t.Run(c.button, func(t *testing.T) {
			leader := tb.fail(t, c.button, c.end)
			tb.until(t, patience, "another crown", fmt.Sprintf(`document.querySelector('#cluster [data-node="%d"][data-state=%q]') && document.querySelector('#cluster [data-leads]')?.closest('[data-node]').dataset.node !== "%d"`, leader, c.state, leader))
			sentence := fmt.Sprintf(`^Broker %d %s\. orders-0 moved from broker %d to broker \d in \d+ m?s\. No acknowledged record was lost\.`, leader, c.says, leader)
			tb.until(t, patience, "the sentence", fmt.Sprintf(`/%s$/.test(document.querySelector('.effect').innerText)`, sentence))
			next := eval[int](t, tb, `Number(/to broker (\d)/.exec(document.querySelector('.effect').innerText)[1])`)
			reached := kgo.SeedBrokers(strings.Split(b.Bootstrap, ",")[next-1]) // a paused broker keeps a client waiting
			send(tb.ctx, t, producer(t, b, "shop", reached, kgo.DisableIdempotentWrite()), "while it is away")
			tb.judge(t)
			tb.keep(t, filepath.Join(pictures(t), "cluster-"+c.state+".png"))
			tb.on(t, leader, c.end)
			tb.until(t, patience, "a replica without a lag", fmt.Sprintf(`document.querySelector('#cluster [data-node="%d"][data-state="up"] [data-lag="0"]')`, leader))
			tb.until(t, patience, "the end of the sentence", fmt.Sprintf(`/%s Broker %d is back and has caught up\.$/.test(document.querySelector('.effect').innerText)`, sentence, leader))
		})
	}
	tb.quiet(t)
}

// told waits until the response that the console page shows for the last record sent from it contains what.
func (tb *tab) told(t *testing.T, what string) {
	t.Helper()
	tb.until(t, patience, "the answer", fmt.Sprintf(`document.querySelector('.answers li')?.innerText.includes(%q)`, what))
}

// When the response to a record sent from the console page is lost, the page shows one copy of the record with
// idempotence and two without.
func TestTheRecordsOfThePageMeetFaults(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#send-value"), "tea "))
	send(tb.ctx, t, producer(t, b, "shop"), "of a client")
	tb.until(t, soon, "a page that was drawn anew", `document.querySelector('.batch')`)
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#send-value"), kb.Enter))
	tb.told(t, "tea order-1: the broker responded “stored in orders-0 at offset 1”.")
	tb.addFault(t, soon, "Lose its response")
	tb.press(t, "Send")
	tb.told(t, "tea order-2: the broker responded “stored in orders-0 at offset 2”.")
	tb.until(t, soon, "one copy", `document.querySelector('[data-resent="1"]') && !document.querySelector('[data-twin]')`)
	tb.hit(t, "#send-idempotent")
	tb.addFault(t, soon, "Lose its response")
	tb.press(t, "Send")
	tb.told(t, "tea order-3: the broker responded “stored in orders-0 at offset 4”.")
	tb.until(t, soon, "two copies", `document.querySelector('[data-offset="4"][data-twin="3"]')`)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "sending.png"))
	tb.quiet(t)
}

// A consumer started on the console page waits for a transaction that the page has left open, and shows the record once
// it is committed.
func TestAReaderOfThePageWaits(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	tb.press(t, "More options")
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#send-transaction"), "leave open"))
	tb.press(t, "Send")
	tb.told(t, "The transaction was left open.")
	tb.press(t, "Read")
	tb.until(t, soon, "what it waits for", `document.querySelector('.got[data-records="0"]')?.innerText.includes('It waits at offset 0 of orders-0, because a transaction is open: page.')`)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "reading.png"))
	tb.press(t, "Commit")
	tb.until(t, soon, "the record", `document.querySelector('.got[data-records="1"]')?.innerText.includes('order-1')`)
	tb.told(t, "The transaction was committed.")
	tb.quiet(t)
	tb.press(t, "Stop")
	tb.until(t, soon, "the end", `document.querySelector('.got').innerText.includes('Stopped.')`)
}

// When a follower and then the leader of three brokers are killed, the console page says that the partition has no
// leader, and shows a new one once the follower has restarted.
func TestWithoutAMajorityThereIsNoLeader(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	send(tb.ctx, t, producer(t, b, "shop"), "before")
	leader := tb.leader(t)
	follower := leader%3 + 1
	says := func(what string) {
		t.Helper()
		tb.until(t, patience, what, fmt.Sprintf(`document.querySelector('.effect')?.innerText === %q`, what))
	}
	tb.on(t, follower, "Kill")
	says(fmt.Sprintf("Broker %d was killed. It led no partition, so nothing moved.", follower))
	tb.until(t, soon, "the head", `document.querySelector('#status .down') && document.querySelector('#status').innerText.includes('2 of 3 brokers up')`)
	tb.untilText(t, fmt.Sprintf(`[data-node="%d"] [data-do=broker]`, follower), "killed")
	tb.fitsAProjector(t, "logs-broker-down.png")
	leader = tb.leader(t) // the same, unless the machine is busy
	tb.on(t, leader, "Kill")
	says(fmt.Sprintf("Broker %d was killed. orders-0 has no leader: 2 of its 3 replicas are down.", leader))
	tb.on(t, follower, "Start again")
	tb.until(t, patience, "a leader", `document.querySelector('#cluster [data-state="up"] [data-leads]')`)
	tb.until(t, patience, "the new leader in the sentence", `/ orders-0 moved from broker \d to broker \d in .* No acknowledged record was lost\.$/.test(document.querySelector('.effect').innerText)`)
	tb.quiet(t)
}

// When a producer keeps writing with acks=1 while the leader is isolated, the console page counts as lost exactly the
// acknowledged records that are not stored.
func TestRecordsThatOnlyTheOldLeaderHad(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3")
	client := producer(t, b, "shop", kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	send(tb.ctx, t, client, "before")
	acked := 1
	writing, stop := context.WithCancel(tb.ctx)
	written := make(chan struct{})
	go func() {
		defer close(written)
		for i := 0; writing.Err() == nil && i < 30; i++ { // as many batches as the page shows
			if client.ProduceSync(tb.ctx, kgo.StringRecord(fmt.Sprint("more ", i))).FirstErr() == nil { // even the last one: it may be stored
				acked++
			}
			select {
			case <-time.After(250 * time.Millisecond): // so that it still writes when the leader is cut off
			case <-writing.Done():
			}
		}
	}()
	leader := tb.fail(t, "Isolate", "Reconnect")
	tb.until(t, patience, "another crown", fmt.Sprintf(`document.querySelector('#cluster [data-leads]')?.closest('[data-node]').dataset.node !== "%d"`, leader))
	stop()
	<-written
	tb.until(t, patience, "what was lost", `/ \d+ acknowledged records? of orders-0 (was|were) lost \(acks=1\)/.test(document.querySelector('.effect.bad')?.innerText)`)
	lost := eval[int](t, tb, `Number(/(\d+) acknowledged/.exec(document.querySelector('.effect').innerText)[1])`)
	if headline := eval[string](t, tb, `document.querySelector('.verdict').innerText`); !strings.HasSuffix(headline, " lost") {
		t.Errorf("before the old leader is back, the headline is %q", headline)
	}
	tb.on(t, leader, "Reconnect")
	tb.until(t, patience, "the end", fmt.Sprintf(`document.querySelector('.effect').innerText.endsWith('Broker %d is back and has caught up.')`, leader))
	if lost == 0 {
		t.Error("the page reports a loss of 0 records")
	}
	// The count comes from a snapshot, which can be older than the last write.
	tb.until(t, patience, fmt.Sprintf("%d acknowledged records without the %d lost ones", acked, lost),
		fmt.Sprintf(`document.querySelector('[data-count="stored"][data-value="%d"]')`, acked-lost))
	tb.untilText(t, `#index [data-arg=orders]`, fmt.Sprintf("%d lost", lost))
	tb.keep(t, filepath.Join(pictures(t), "cluster-lost.png"))
	tb.quiet(t)
}
