package pages

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// drawn is an expression for the visible marks, numbers of batches, and rows of what the broker remembers.
const drawn = `[...document.querySelectorAll('[data-mark=committed], [data-mark=LSO], .stamp, [data-remembers]')]
	.filter(e => e.closest('.lane, .remembered').checkVisibility())
	.map(e => e.dataset.remembers ??
		[e.closest('.lane').dataset.partition, e.dataset.mark ?? e.textContent, e.closest('[data-offset]').dataset.offset].join(' '))`

// compared is a script that waits until the broker is ending no transaction, and the picture shows the broker's logs and nothing
// that its state contradicts. It returns what is drawn, and what is still wrong after a minute.
const compared = `(async () => { ` + inServer + `
	for (const end = Date.now() + 60000; ; ) {
		const newest = (await ask('GET', 'api/events?follow=false&kind=append,marker,commit,transaction')).at(-1)?.n ?? 0
		const state = await ask('GET', 'api/state'), facts = state.transactions.map(t => [t.id, t.epoch, t.state]), wrong = []
		for (const t of state.topics) for (const p of t.partitions ?? []) {
			const name = t.name + '-' + p.partition, lane = document.querySelector('[data-partition="' + name + '"]')
			const offset = state.groups.flatMap(g => g.offsets).find(o => o.topic === t.name && o.partition === p.partition)
			facts.push([name, 'LSO', p.lso], [name, 'committed', offset?.committed ?? -1])
			for (const q of p.producers ?? []) facts.push([name, q.pid, q.epoch, q.last_seq])
			for (const b of p.batches ?? []) facts.push([name, 'epoch', b.epoch, b.base], [name, 'sequence', b.seq, b.base])
			const last = p.batches?.at(-1)
			if (last && lane?.checkVisibility() && !lane.querySelector('[data-key="' + name + '/' + last.base + '"]')) wrong.push(name)
		}
		const drawn = ` + drawn + `
		wrong.push(...drawn.filter(text => !facts.some(fact => fact.join(' ') === text)))
		if (state.event < newest || state.transactions.some(t => t.state.startsWith('Prepare'))) wrong.push('the state still changes')
		if (wrong.length === 0 || Date.now() > end) return [drawn, wrong]
		await new Promise(done => setTimeout(done, 100))
	}
})()`

// agrees checks the picture against the broker's state, and returns what is drawn.
func (tb *tab) agrees(t *testing.T) []string {
	t.Helper()
	result := await[[2][]string](t, tb, compared)
	if len(result[1]) > 0 {
		t.Fatalf("the broker's state contradicts %q", result[1])
	}
	return result[0]
}

// shows waits until the element of a selector contains each of the texts.
func (tb *tab) shows(t *testing.T, selector string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		tb.until(t, patience, text, fmt.Sprintf(`document.querySelector(%q).textContent.includes(%q)`, selector, text))
	}
}

const shownSteps = `Number(document.querySelector('.headline').dataset.shown)`

// stepTo presses an arrow key as often as it takes to show n steps of the demo.
func (tb *tab) stepTo(t *testing.T, n int) {
	t.Helper()
	eval[any](t, tb, fmt.Sprintf(`for (let by = %d - %s; by; by -= Math.sign(by)) {
		document.body.dispatchEvent(new KeyboardEvent('keydown', { key: by > 0 ? 'ArrowRight' : 'ArrowLeft', bubbles: true }))
	}; 0`, n, shownSteps))
	tb.until(t, patience, fmt.Sprint("step ", n), fmt.Sprintf(`%s === %d`, shownSteps, n))
}

// At each explanation of a demo, the picture equals the broker's state, and Back shows the same picture later. At the end of a
// scene, the picture alone has the numbers that explain its outcome.
func TestADemoDrawsTheBrokersState(t *testing.T) {
	t.Parallel()
	for demo, numbers := range map[string][]string{
		"one-message": {
			"committed 3 when consumer-1 crashed", "committed 2 when consumer-1 crashed", "processed twice",
			"broker 1\nOffsetCommit: offset 3\nok\n✕ crashes",
			"broker 1\nprocesses message-3\n✕ crashes\nprocesses message-3\nOffsetCommit: offset 3",
		},
		"idempotence": {"1 retry dropped", "epoch 0, sequence 1", "already stored, offset 1", "last sequence"},
		"zombie":      {"current epoch 3", "EndTxn: commit", "EndTxn: epoch 0", "INVALID_PRODUCER_EPOCH"},
		"hanging":     {"read_committed waits here", "transaction open"},
	} {
		t.Run(demo, func(t *testing.T) {
			t.Parallel()
			tb := openFor(t, 2*patience, browse(t), dev(t, "--faults").HTTP+"#view=logs", look{1280, false})
			tb.do(t, chromedp.EmulateViewport(1280, 720))
			pictures, text := tb.walk(t, demo)
			for _, want := range numbers {
				if !strings.Contains(text, want) {
					t.Errorf("no picture shows %q", want)
				}
			}
			for step, want := range slices.Backward(pictures) {
				if len(want) == 0 {
					continue
				}
				tb.stepTo(t, step)
				got := eval[[]string](t, tb, drawn)
				if slices.ContainsFunc(want, func(one string) bool { return !slices.Contains(got, one) }) {
					t.Errorf("back at step %d, the picture has %q, but the broker had %q", step, got, want)
				}
			}
			tb.press(t, "Code")
			tb.until(t, soon, "the code", `document.querySelector('#code:not([hidden])').innerText.includes('func ')`)
			tb.judge(t)
			tb.quiet(t)
		})
	}
}

// walk steps through a demo with the keyboard. It returns what is drawn at each explanation, by step, and the text of all pictures.
func (tb *tab) walk(t *testing.T, demo string) (pictures [][]string, text string) {
	t.Helper()
	tb.offer(t, demo, false)
	eval[any](t, tb, `document.querySelector('#stage [data-do="demo"]').click()
		document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft', bubbles: true }))`) // paused from the start
	tb.until(t, patience, "the first step", shownSteps+` === 1`)
	pictures = make([][]string, 2)
	for !eval[bool](t, tb, `Boolean(document.querySelector('.headline[data-done]'))`) {
		tb.stepTo(t, len(pictures))
		var picture []string
		if eval[bool](t, tb, `Boolean(document.querySelector('#told > .step-explain:last-child'))`) {
			picture = tb.agrees(t)
			for _, problem := range tb.stageProblems(t) {
				t.Errorf("at step %d: %s", len(pictures), problem)
			}
			if height := eval[int](t, tb, `document.querySelector('.scenery').clientHeight`); height < 720*6/10 {
				t.Errorf("at step %d, the picture has %d of 720 pixels", len(pictures), height)
			}
		}
		pictures = append(pictures, picture)
		text += eval[string](t, tb, `[...document.querySelectorAll('.scenery text, .remembered')].map(e => e.textContent).join('\n')`)
	}
	tb.ended(t, demo)
	tb.stepTo(t, len(pictures)-2)
	if len(tb.agrees(t)) == 0 {
		t.Error("nothing was compared")
	}
	return pictures, text
}

// An offset in a transaction moves the mark only when that transaction commits, at each moment to which the page goes back.
func TestAnAbortedOffsetMovesNoMark(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	got := await[string](t, tb, `import('/store.js').then(({ Store }) => {
		const store = new Store(), commit = { kind: 'commit', group: 'g', topic: 't', partition: 0 }, end = { kind: 'transaction', txid: 'x' }
		const events = [
			{ ...commit, offset: 1 }, { ...commit, offset: 2, txid: 'x' }, { ...end, state: 'CompleteAbort' },
			{ ...end, state: 'CompleteCommit' }, { ...commit, offset: 3, txid: 'x' }, { ...end, state: 'CompleteCommit' },
		]
		events.forEach((e, i) => store.add({ ...e, n: i + 1 }))
		store.snapshot({ ...structuredClone(store.live), event: 4, last_event: 6 }) // taken while the last two events happened
		return events.map((_, i) => (store.seek(i + 1), store.state.groups[0].offsets[0].committed)).join(' ')
	})`)
	if want := "1 1 1 1 1 3"; got != want {
		t.Errorf("the committed offsets are %s, want %s", got, want)
	}
}

// counts waits until the headline has exactly these numbers, before and after a reload.
func (tb *tab) counts(t *testing.T, want string) {
	t.Helper()
	equal := fmt.Sprintf(`[...document.querySelectorAll('.numbers span')].map(e => e.textContent).join(', ') === %q`, want)
	tb.until(t, patience, want, equal)
	eval[any](t, tb, `location.hash = 'view=logs', 0`)
	tb.do(t, chromedp.Reload())
	tb.until(t, patience, want+" after a reload", equal)
}

// Markers and aborted records before the newest batches are not counted as readable records.
func TestCountsOfAbortedTransactions(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	client := producer(t, b, "shop", kgo.TransactionalID("pay"))
	for i := range 50 {
		begin(tb.ctx, t, client, fmt.Sprint("order-", i))
		if err := client.EndTransaction(tb.ctx, i < 2); err != nil {
			t.Fatal(err)
		}
	}
	tb.counts(t, "50 sent, 50 acknowledged, 50 stored, 2 readable")
	outside := start(t, "console", "-b", b.Bootstrap, "--listen", "127.0.0.1:0")
	open(t, browse(t), outside.Console+"/#view=logs", looks[2]).counts(t, "50 stored, 2 readable")
}

// A retry after a lost response counts once, and a record whose producer got an error is not acknowledged.
func TestCountsAfterFailedResponses(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	client := producer(t, b, "shop", kgo.DisableIdempotentWrite())
	breaks(t, b, "lose-response api=Produce")
	send(tb.ctx, t, client, "retried")
	tb.counts(t, "1 sent, 1 acknowledged, 2 stored, 2 readable")
	breaks(t, b, "error api=Produce at=response code=INVALID_RECORD")
	if client.ProduceSync(tb.ctx, kgo.StringRecord("failed")).FirstErr() == nil {
		t.Fatal("the producer got no error")
	}
	tb.counts(t, "2 sent, 1 acknowledged, 3 stored, 3 readable")
}

// With several requests in flight, a rejected one has the name of its own record. The name of a scene leads back to its end.
func TestRejectedRequestsNameTheirRecords(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.do(t, chromedp.EmulateViewport(1440, 1200)) // for all requests of the scene
	tb.run(t, "ordering", true)
	end := tb.showScene(t, 1)
	tb.shows(t, `[data-scene="1"] .fate-marked`, "late")
	tb.shows(t, "#requests", "NOT_LEADER_OR_FOLLOWER") // the cause
	tb.stepTo(t, end)
	tb.hit(t, `[data-scene="3"] [data-do="scene"]`)
	tb.shows(t, "#requests", "Produce step-3: epoch 0, sequence 2. Response: OUT_OF_ORDER_SEQUENCE_NUMBER: expected 1")
	tb.agrees(t)
}

// Back at the step that deletes a group or records, the marks show the deletion, although no event reports it.
func TestDeletionsMoveTheMarks(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t)
	tb.run(t, "missed", true)
	tb.showScene(t, 4)
	for who, want := range map[string]string{"group": "no committed offset", "retention": "log start offset 3"} {
		const find = `[...document.querySelectorAll('#told > li')].findIndex(e => e.querySelector('b')?.textContent.trim() === %q)`
		end := eval[int](t, tb, shownSteps)
		tb.stepTo(t, eval[int](t, tb, fmt.Sprintf(find, who))+1)
		tb.shows(t, "#scenes", want)
		tb.stepTo(t, end)
	}
}
