package pages

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// newestRule is a script that returns the highest id of the fault rules on the page, or 0.
const newestRule = `Math.max(0, ...[...document.querySelectorAll('[data-rule]')].map(rule => Number(rule.dataset.key)))`

// addFault presses the button of a fault, and waits until the broker has the new rule.
func (tb *tab) addFault(t *testing.T, limit time.Duration, button string) {
	t.Helper()
	tb.until(t, limit, "the rule", tb.requestFault(t, button))
}

// requestFault presses the button of a fault. It returns an expression that is true once the page shows the new rule.
// The expression compares ids, because the page can still show an earlier rule after a request has used it up.
func (tb *tab) requestFault(t *testing.T, button string) string {
	t.Helper()
	before := eval[int](t, tb, newestRule)
	tb.press(t, button)
	return fmt.Sprintf(`%s > %d`, newestRule, before)
}

// heldFault is a script that holds the page's request for a new fault rule until window.release is called.
const heldFault = `(real => {
	window.fetch = async (path, options) => {
		if (path === 'api/faults' && options.method === 'POST') await new Promise(done => window.release = done)
		return real(path, options)
	}
})(fetch), 0`

func TestAnEarlierRuleDoesNotEndTheWaitForAFault(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.addFault(t, patience, "Lose its response")
	eval[any](t, tb, heldFault)
	added := tb.requestFault(t, "Lose its response")
	tb.until(t, patience, "the held request", `window.release`)
	if eval[bool](t, tb, added) {
		t.Error("the fault counts as added before the broker has its rule")
	}
	eval[any](t, tb, `window.release(), 0`)
	tb.until(t, patience, "the second rule", added)
}

// When a produce response is lost, the console page shows the record stored twice for a producer without idempotence,
// and resent but stored once for an idempotent one.
func TestALostAnswerDoublesOneRecord(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		opts    []kgo.Opt
		doubled int
		shown   string // what the page draws on the batch
	}{
		{"without idempotence", []kgo.Opt{kgo.DisableIdempotentWrite()}, 1, `[data-twin]`},
		{"with idempotence", nil, 0, `[data-resent="1"]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			tb, b := watch(t, "--faults")
			client := producer(t, b, "shop", c.opts...)
			send(tb.ctx, t, client, "before")
			tb.until(t, soon, "the first batch", `document.querySelectorAll('.batch').length === 1`)
			clicked := newStopwatch()
			tb.addFault(t, soon, "Lose its response")
			send(tb.ctx, t, client, "once")
			tb.since(t, clicked, soon, "the verdict", fmt.Sprintf(`document.querySelectorAll('.batch%s').length === 1 && document.querySelector('[data-doubled="%d"][data-lost="0"]')`, c.shown, c.doubled))
			tb.until(t, soon, "the broken arrow", `document.querySelector('[data-lost="answer"]')`)
			if got := eval[int](t, tb, `document.querySelectorAll('.batch').length`); got != 2+c.doubled {
				t.Errorf("%d batches, want %d", got, 2+c.doubled)
			}
			tb.quiet(t)
		})
	}
}

// lateAnswer is a script that holds the first response with the page's rules until window.let is called. It sets
// window.late when the page has read it.
const lateAnswer = `(real => {
	let first = true
	window.fetch = async (path, options) => {
		const answer = await real(path, options)
		if (path !== 'api/faults' || options.method !== 'GET' || !first) return answer
		first = false
		const text = await answer.text()
		await new Promise(done => window.let = done)
		setTimeout(() => setTimeout(() => window.late = true))
		return new Response(text)
	}
})(fetch), 0`

// The console page still shows both of two added fault rules if the response that lists only the first arrives after
// the one that lists both.
func TestAnOlderAnswerHidesNoFault(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	eval[any](t, tb, lateAnswer)
	tb.press(t, "Lose it")
	tb.until(t, soon, "the first answer", `window.let`)
	tb.press(t, "Lose its response")
	tb.until(t, soon, "both rules", `document.querySelectorAll('[data-rule]').length === 2`)
	eval[any](t, tb, `window.let(), 0`)
	tb.until(t, soon, "the late answer", `window.late`)
	eval[any](t, tb, `location.hash = 'topic=none', 0`)
	tb.until(t, soon, "the page as it is now", `document.querySelector('#lanes').innerText.includes('There is no topic none')`)
	if got := eval[int](t, tb, `document.querySelectorAll('[data-rule]').length`); got != 2 {
		t.Errorf("the page shows %d rules, want 2", got)
	}
}

// While the console page holds requests, it shows a producer's request as waiting, and the batch is not stored until
// the user presses Next.
func TestARequestWaitsForNext(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	client := producer(t, b, "shop")
	send(tb.ctx, t, client, "before")
	breaks(t, b, "hold api=Fetch topic=other times=all")
	tb.untilRules(t, "hold")
	tb.press(t, "More faults")
	tb.press(t, "Hold requests")
	tb.until(t, soon, "step mode", `document.querySelector('[data-do="heal"][aria-pressed="true"]')`)
	done := make(chan error, 1)
	go func() { done <- client.ProduceSync(tb.ctx, kgo.StringRecord("held")).FirstErr() }()
	tb.until(t, soon, "the request that waits", `document.querySelector('#wire').innerText.includes('waits here') && document.querySelector('#held').innerText.includes('from shop waits on its way to broker 1') && document.querySelector('[data-do="next"]:not([aria-disabled])')`)
	if got := eval[int](t, tb, `document.querySelectorAll('.batch').length`); got != 1 {
		t.Errorf("%d batches while the second is held, want 1", got)
	}
	eval[any](t, tb, `location.hash = 'topic=other', 0`)
	tb.untilText(t, "#lanes", "There is no topic other")
	tb.untilText(t, "#held", "from shop waits")
	tb.judge(t)
	tb.keepLooks(t, "held")
	tb.hit(t, "#held button")
	eval[any](t, tb, `location.hash = 'topic=orders', 0`)
	tb.until(t, soon, "the second batch", `document.querySelectorAll('.batch').length === 2`)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// A fault button spares the topics that are not chosen. Records then shows the duplicate above its table.
func TestAFaultHitsTheChosenTopic(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--topic", "labels:1")
	tb.chooseTopic(t, "labels")
	tb.untilText(t, "#faults", "The next produce request to labels")
	tb.press(t, "Lose its response")
	tb.until(t, patience, "the rule", `document.querySelector('[data-rule^="lose-response api=Produce topic=labels"]')`)
	tb.judge(t)

	client := producer(t, b, "shop", kgo.DisableIdempotentWrite())
	send(tb.ctx, t, client, "input")
	tb.hit(t, "#to-records")
	tb.untilText(t, "#problems [data-tone=quiet]", "Found no record that the broker has lost")
	tb.produce(t, client, &kgo.Record{Topic: "labels", Value: []byte("output")})
	tb.press(t, "Check again")
	tb.untilText(t, "#problems [data-tone=problem]", "labels-0: the record at offset 1 is a duplicate")
	tb.untilText(t, "#problems dl", "remove kgo.DisableIdempotentWrite()")
	tb.judge(t)
	want, err := exec.CommandContext(tb.ctx, oncelog(t), "why", "-b", b.Bootstrap).Output()
	if got := eval[string](t, tb, `document.querySelector('#problems pre').textContent`); err != nil || got != string(want) {
		t.Errorf("the console shows\n%s\noncelog why prints (%v)\n%s", got, err, want)
	}
	tb.hit(t, "#problems a")
	tb.untilText(t, "#opened", "This is a duplicate.")
	checkIncompleteAnalyses(t, tb)
	tb.quiet(t)
}

// checkIncompleteAnalyses replaces the response of /api/problems, and checks that the console does not report a success.
func checkIncompleteAnalyses(t *testing.T, tb *tab) {
	t.Helper()
	const list = `Response.json({ problems: [], present: [], text: '', %s })`
	for _, c := range []struct{ response, want string }{
		{`new Response('no broker', { status: 502 })`, "The check for problems failed: no broker"},
		{fmt.Sprintf(list, `unknown: ['A gap.'], since: new Date()`), "Not everything could be checked"},
		{fmt.Sprintf(list, `unknown: []`), "No writes were checked"},
	} {
		const replace = `(real => window.fetch = async (path, options) => path === 'api/problems' ? %s : real(path, options))(fetch), 0`
		eval[any](t, tb, fmt.Sprintf(replace, c.response))
		tb.press(t, "Check again")
		tb.untilText(t, "#problems [role=status]", c.want)
	}
}

// busyServer is a script that removes the results of the check for duplicates from the first three states that have a duplicate.
const busyServer = `(real => {
	let left = 3
	window.fetch = async (path, options) => {
		const response = await real(path, options)
		if (path !== 'api/state') return response
		const text = await response.text(), busy = text.includes('"copies"') && left-- > 0
		const unchecked = (key, value) => ['copies', 'doubled'].includes(key) || key === 'checked' && value === true ? undefined : value
		return new Response(busy ? JSON.stringify(JSON.parse(text), unchecked) : text, response)
	}
})(window.fetch), 0`

// If the server has had no time to check a batch, the page asks again, although no more events arrive.
func TestADuplicateIsShownAfterALateCheck(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	eval[any](t, tb, busyServer)
	tb.addFault(t, soon, "Lose its response")
	send(tb.ctx, t, producer(t, b, "shop", kgo.DisableIdempotentWrite()), "once")
	tb.until(t, patience, "the duplicate", `document.querySelector('.batch[data-twin]')`)
	tb.quiet(t)
}
