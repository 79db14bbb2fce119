package pages

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

// chooseTopic clicks a topic in the list of the view of logs, or All topics if name is empty. The list need not be visible.
func (tb *tab) chooseTopic(t *testing.T, name string) {
	t.Helper()
	tb.click(t, fmt.Sprintf(`#index [data-do=topic][data-arg=%q]`, name))
}

// outOfSight is a script that returns the main controls of the view of logs that cannot be clicked without scrolling.
const outOfSight = `[...document.querySelectorAll(
	'header a, #views button, #past > *, [data-do=send], #faults .common button, [data-do=broker], [data-do=group], #happened h2')]
	.filter(e => (box => !e.contains(document.elementFromPoint(box.x + box.width / 2, box.bottom - 2)))(e.getBoundingClientRect()))
	.map(e => e.innerText || e.id)`

// fitsAProjector checks that the view of logs has one header line and shows all its main controls at 1366 x 768, and that nothing is cut
// or covered there, in a larger window and in narrower ones. It keeps a screenshot of the first under name.
func (tb *tab) fitsAProjector(t *testing.T, name string) {
	t.Helper()
	for _, size := range [][2]int64{{390, 800}, {800, 900}, {1920, 1080}, {1366, 768}} {
		tb.do(t, chromedp.EmulateViewport(size[0], size[1]))
		tb.judgeLayout(t, "#logs", 12)
		if width := eval[int64](t, tb, `document.documentElement.scrollWidth`); width > size[0] {
			t.Errorf("the page is %d pixels wide in a window of %d", width, size[0])
		}
	}
	tb.judge(t)
	if hidden := eval[[]string](t, tb, outOfSight); len(hidden) > 0 {
		t.Errorf("out of sight: %q", hidden)
	}
	if height := eval[int](t, tb, `document.querySelector('header').offsetHeight`); height > 50 {
		t.Errorf("the header is %d pixels high, want one line", height)
	}
	tb.untilText(t, "#to-logs", "Logs and faults")
	tb.capture(t, name)
}

func TestTheFrameOfAnEmptyBroker(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t, "--faults").HTTP+"#view=logs", looks[2])
	tb.untilText(t, "#counts", "No records yet")
	tb.fitsAProjector(t, "logs-empty.png")
	tb.quiet(t)

	tb.do(t, chromedp.EmulateViewport(1366, 300))
	if hidden := eval[[]string](t, tb, outOfSight); !slices.Contains(hidden, "Delay it 2 s") {
		t.Errorf("in a window of 300 pixels, only %q are out of sight", hidden)
	}
}

// With 30 topics, the lists show the state of each name, and the keyboard chooses among them. Typing scrolls nothing.
func TestTheFrameOfThirtyTopics(t *testing.T) {
	t.Parallel()
	args := []string{"--faults", "--topic", "a.topic.with.a.name.that.is.much.longer.than.its.list:1"}
	for i := range 28 {
		args = append(args, "--topic", fmt.Sprintf("shop-%02d:2", i))
	}
	tb, b := watch(t, args...)
	client := producer(t, b, "shop", kgo.DisableIdempotentWrite())
	for i := range 14 {
		tb.produce(t, client, &kgo.Record{Topic: fmt.Sprintf("shop-%02d", i), Value: []byte("pen")})
	}
	breaks(t, b, "lose-response api=Produce")
	send(tb.ctx, t, client, "twice")
	beat(t, tb, b, "billing-1", 0)
	tb.untilText(t, `#index [data-arg=orders]`, "1 duplicate")
	tb.untilText(t, `#index [data-arg=billing]`, "member") // its session can end on a busy machine
	tb.fitsAProjector(t, "logs-30-topics.png")

	eval[bool](t, tb, `document.querySelector('.logs').scrollTop = 100, true`)
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#send-value"), "eight letters"))
	if at := eval[[]int](t, tb, `[document.querySelector('.logs').scrollTop, scrollY]`); at[0] != 100 || at[1] != 0 {
		t.Errorf("the logs are scrolled to %d and the page to %d pixels, want 100 and 0", at[0], at[1])
	}

	tb.hit(t, `#index [data-arg=billing]`)
	tb.until(t, soon, "the tab of the group", `document.querySelector('[data-group=billing]').checkVisibility()`)
	tb.do(t, chromedp.SendKeys(chromedp.CSS("#filter"), "shop-13"))
	const listed = `[...document.querySelectorAll('[data-do=topic]')].map(e => e.textContent.trim()).join()`
	tb.until(t, soon, "one topic", listed+` === 'All topics,shop-13 1'`)
	tb.do(t, chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter))
	tb.until(t, soon, "its logs alone", `location.hash.endsWith('topic=shop-13') && document.querySelectorAll('#lanes .batch').length === 1`)
	tb.quiet(t)
}

// The console has one lag for a group, which does not count the markers after its records. The view of logs links to it.
func TestAGroupHasOneLag(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--topic", "labels:2")
	shop := producer(t, b, "shop", kgo.DefaultProduceTopic("labels"), kgo.TransactionalID("shop"))
	if err := shop.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	tb.produce(t, shop, &kgo.Record{Partition: 0, Value: []byte("first")}, &kgo.Record{Partition: 1, Value: []byte("second")})
	if err := shop.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	mailer := producer(t, b, "mailer", kgo.ConsumerGroup("mailer"), kgo.ConsumeTopics("labels"), kgo.DisableAutoCommit())
	for range 2 {
		if err := mailer.CommitRecords(t.Context(), mailer.PollRecords(t.Context(), 1).Records()...); err != nil {
			t.Fatal(err)
		}
	}
	tb.untilText(t, `#index [data-arg=mailer]`, "1 member")
	tb.hit(t, `#index [data-arg=mailer]`)
	tb.untilText(t, `[data-group=mailer]`, "labels-0\t1\t2\nlabels-1\t1\t2")
	if text := eval[string](t, tb, `document.querySelector('#logs').innerText`); strings.Contains(text, "behind") {
		t.Errorf("the view of logs has a lag of its own:\n%s", text)
	}
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "group-in-logs.png"))
	tb.hit(t, `//a[.="Show its lag"]`)
	tb.untilText(t, `#nav [aria-label=Groups]`, "up to date")
	tb.untilText(t, "#middle", "Not counted: 1 offset with a transaction marker")
}

// The steps of a rebalance are one line until it is opened, in both protocols, and no line shows the id of a member.
func TestARebalanceIsOneEvent(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--set", "group.consumer.assignment.interval.ms=0")
	send(tb.ctx, t, producer(t, b, "shop"), "pen")
	for _, c := range []struct {
		group string
		opts  []kgo.Opt
	}{
		{"classic", nil},
		{"consumer", []kgo.Opt{kgo.ServerSideBalancer()}},
	} {
		member := producer(t, b, "mailer", append(c.opts, kgo.ConsumerGroup(c.group), kgo.ConsumeTopics(topic))...)
		if err := member.PollFetches(tb.ctx).Err(); err != nil {
			t.Fatal(err)
		}
		member.Close()
		want := fmt.Sprintf("Group %s is empty: member mailer left|Group %[1]s rebalanced: member mailer joined", c.group)
		tb.until(t, patience, want, fmt.Sprintf(`[...document.querySelectorAll('.story > .told-group')].map(e => e.querySelector('span'))
			.map(e => e.firstChild.data).filter(text => text.startsWith('Group %s')).join('|') === %q`, c.group, want))
	}
	if text := eval[string](t, tb, `story.textContent`); regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}|member [\w+/-]{22}`).MatchString(text) {
		t.Errorf("the events show the id of a member: %s", text)
	}
	const step = "Group classic is now in state CompletingRebalance: all members have joined; mailer assigns the partitions"
	if strings.Contains(eval[string](t, tb, `story.innerText`), step) {
		t.Error("the steps are shown before the line is opened")
	}
	tb.do(t, chromedp.SendKeys(chromedp.Search(`//summary[contains(., "classic rebalanced")]`), kb.Enter))
	tb.hit(t, fmt.Sprintf(`//button[span=%q]`, step))
	tb.until(t, soon, "the id in the details", `/mailer-[0-9a-f]{8}-/.test(details.textContent)`)
	tb.judge(t)
	tb.quiet(t)
}

// rareLines is a script that returns the lines for events that clients in a test do not cause quickly.
const rareLines = `(async () => {
	const { linesOf, withoutMemberIds } = await import('/lines.js')
	const uuid = '6da49e5b-e262-4896-956d-d66074130c8c', member = 'slow one-' + uuid
	const step = (group, from, state, reason, more) => ({ kind: 'group', group, from, state, reason, text: reason, generation: 1, ...more })
	const events = [
		step('a', 'Stable', 'Stable', 'member ' + member + ' is removed: no heartbeat', { member, action: 'expire' }),
		step('b', 'Empty', 'PreparingRebalance', 'member other-' + uuid + ' joins'),
		step('a', 'Stable', 'PreparingRebalance', 'members left'),
		{ kind: 'refused', member: uuid, client: 'late', text: 'member "' + uuid + '" cannot commit test-' + uuid },
		step('a', 'PreparingRebalance', 'CompletingRebalance', 'all members have joined'),
		step('b', 'PreparingRebalance', 'CompletingRebalance', 'all members have joined'),
		step('a', 'CompletingRebalance', 'Stable', 'every member has its assignment'),
		step('a', 'Stable', 'Stable', 'member c has stopped'),
	].map((e, n) => ({ ...e, n }))
	return linesOf(events).map(line => line.events.length + ' ' + withoutMemberIds(events, [])(line.text))
})()`

// A line keeps the cause of a rebalance, and claims no end that has not happened. Rebalances of different groups stay apart.
func TestTheLinesOfEvents(t *testing.T) {
	t.Parallel()
	tb := open(t, browse(t), dev(t).HTTP+"#view=logs", looks[2])
	want := []string{
		`1 member "late" cannot commit test-6da49e5b-e262-4896-956d-d66074130c8c`,
		"2 Group b is rebalancing: member other joined",
		"4 Group a rebalanced: member slow one is removed: no heartbeat",
		"1 member c has stopped",
	}
	if got := await[[]string](t, tb, rareLines); !slices.Equal(got, want) {
		t.Errorf("the lines are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
