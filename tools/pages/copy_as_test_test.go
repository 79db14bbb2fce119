package pages

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var golden = flag.Bool("golden", false, "rewrite the copied tests in tools/packages/copied")

var measured = regexp.MustCompile(`for=\d+s`)

// copies compares what Copy as test gives in each language with the files that make test-packages runs.
func (tb *tab) copies(t *testing.T, name string) {
	t.Helper()
	tb.press(t, "Copy as test")
	for language, extension := range map[string]string{"Python": "py", "JavaScript": "mjs", "Java": "java", "Go": "go"} {
		tb.press(t, language)
		tb.until(t, patience, language, fmt.Sprintf(`document.querySelector('#test [aria-pressed=true]').innerText === %q`, language))
		got := measured.ReplaceAllString(eval[string](t, tb, `document.querySelector('#test pre').textContent`), "for=1s")
		file := filepath.Join(root(t), "tools", "packages", "copied", name+"."+extension+".txt")
		if *golden {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(file); err != nil || got != string(want) {
			t.Errorf("the page copies\n%s\nbut %s has (%v)\n%s\nRun tools/pages/run.sh -run %s -golden", got, file, err, want, t.Name())
		}
	}
	tb.judge(t)
	tb.quiet(t)
}

// The copy has the two faults of the page's first steps, but not one that was removed before it hit. A reset ends it.
func TestCopyAsTestAfterTheFirstSteps(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults")
	tb.addFault(t, patience, "Lose it")
	tb.press(t, "Remove")
	tb.until(t, patience, "no rule", `!document.querySelector('#faults .tag')`)
	tb.press(t, "Send")
	tb.told(t, "order-1: the broker responded")
	if eval[bool](t, tb, `Boolean(document.querySelector('[data-do=copy]'))`) {
		t.Error("the page offers a test, although no fault has happened")
	}
	for _, record := range []string{"order-2", "order-3"} {
		tb.addFault(t, patience, "Lose its response")
		tb.press(t, "Send")
		tb.told(t, record+": the broker responded")
		tb.hit(t, "#send-idempotent")
	}
	tb.copies(t, "first_steps")

	printed(t, b, "reset")
	tb.until(t, patience, "no test", `!document.querySelector('#test pre, [data-do=copy]')`)
	printed(t, b, "fault", "add", "--control", b.HTTP, "drop", "api=Produce")
	send(tb.ctx, t, producer(t, b, "shop", kgo.AllowAutoTopicCreation()), "after the reset")
	tb.press(t, "Copy as test")
	tb.untilText(t, "#test pre", "drop api=Produce topic=orders")
	if text := eval[string](t, tb, `document.querySelector('#test pre').textContent`); strings.Contains(text, "lose-response") {
		t.Errorf("after a reset, the page copies\n%s", text)
	}
	tb.press(t, "Close and start over")
	tb.until(t, patience, "no test", `!document.querySelector('#test pre, [data-do=copy]')`)
}

func TestCopyAsTestAfterTwoKills(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults", "--brokers", "3")
	for _, node := range []int{1, 2} {
		tb.on(t, node, "Kill")
		tb.on(t, node, "Start again")
		tb.until(t, patience, "its return", fmt.Sprintf(`document.querySelector('[data-node="%d"]').dataset.state === 'up'`, node))
	}
	tb.copies(t, "two_kills")
}

// A demo has its own rules, which a copied test lacks.
func TestCopyAsTestNamesTheFaultsOfADemo(t *testing.T) {
	t.Parallel()
	tb, _ := watch(t, "--faults")
	tb.run(t, "idempotence", true)
	tb.hit(t, `[data-do="leave"]`)
	tb.press(t, "Copy as test")
	tb.untilText(t, "#test", "Close and start over")
	if text := eval[string](t, tb, `document.querySelector('#test').innerText`); !strings.Contains(text, "not repeat the faults of demos") {
		t.Errorf("after a demo, the page says %q", text)
	}
}

// A pastHit is a hit of a rule. Its times are seconds, and ended is 0 unless it is a lasting fault, which lasts on if ended is -1.
type pastHit struct {
	id, line         string
	added, at, ended int
}

type replayed struct {
	Rounds [][]struct{ Rule, Clock string }
	Notes  []string
}

func (r replayed) String() string {
	var rounds []string
	for _, round := range r.Rounds {
		var steps []string
		for _, step := range round {
			steps = append(steps, step.Rule+step.Clock)
		}
		rounds = append(rounds, strings.Join(steps, " + "))
	}
	return strings.Join(rounds, " | ")
}

// replays returns the page's plan for each list of hits, at second 100. Only the rule with the id "active" still exists.
func replays(t *testing.T, histories [][]pastHit) (plans []replayed) {
	t.Helper()
	second := func(n int) time.Time { return time.Unix(int64(n), 0) }
	input := make([][]map[string]any, len(histories))
	for i, hits := range histories {
		for _, h := range hits {
			act, _, _ := strings.Cut(h.line, " ")
			hit := map[string]any{"rule": h.id, "line": h.line, "act": act, "added": second(h.added), "at": second(h.at), "lasting": h.ended != 0,
				"api": "Fetch", "event": map[string]any{"parts": []any{map[string]string{"topic": "orders"}}}}
			if h.ended > 0 {
				hit["ended"] = second(h.ended)
			}
			input[i] = append(input[i], hit)
		}
	}
	text, err := json.Marshal(input)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("node", "--input-type=module", "-e", `import { json } from 'node:stream/consumers'
		globalThis.document = { addEventListener() {} }
		const { replay } = await import('./replay.js')
		const facts = { active: new Set(['active']), state: { nodes: [], topics: [] }, events: [], now: 100000 }
		console.log(JSON.stringify((await json(process.stdin)).map(hits => replay(hits, facts))))`)
	cmd.Dir, cmd.Stdin, cmd.Stderr = consoleModules(t), strings.NewReader(string(text)), t.Output()
	if text, err = cmd.Output(); err == nil {
		err = json.Unmarshal(text, &plans)
	}
	if err != nil || len(plans) != len(histories) {
		t.Fatalf("%d plans for %d histories: %v", len(plans), len(histories), err)
	}
	return plans
}

func TestACopiedRuleDoesWhatItDid(t *testing.T) {
	t.Parallel()
	const drop = "drop api=Produce times=1"
	cases := []struct {
		hits       []pastHit
		want, note string
	}{
		{[]pastHit{{"1", drop, 1, 3, 0}, {"2", drop, 2, 4, 0}}, "drop api=Produce topic=orders + drop api=Produce topic=orders", ""},
		{[]pastHit{{"1", "bump-epoch txid=page", 1, 1, 0}}, "bump-epoch api=EndTxn txid=YOUR-TRANSACTIONAL-ID", "must use transactions"},
		{[]pastHit{{"1", "expire txid=lesson-guarantees", 1, 1, 0}}, "expire api=EndTxn txid=YOUR-TRANSACTIONAL-ID", "Replace YOUR-"},
		{[]pastHit{{"1", "drop api=EndTxn txid=* times=1", 1, 1, 0}}, "drop api=EndTxn txid=YOUR-TRANSACTIONAL-ID", "Replace YOUR-"},
		{[]pastHit{{"1", "drop api=Produce,AddOffsetsToTxn times=1", 1, 1, 0}}, "drop api=Produce,AddOffsetsToTxn topic=orders", ""},
		{[]pastHit{{"1", "expire txid=billing", 1, 1, 0}}, "expire txid=billing api=EndTxn", "must use transactions"},
		{[]pastHit{{"1", `drop api=Produce client="page producer" pid=7 times=5`, 1, 2, 0}}, "drop api=Produce topic=orders", ""},
		{[]pastHit{{"1", `drop client="page \"x\" 2" times=all`, 1, 2, 0}, {"1", "drop", 1, 3, 0}},
			`drop client="page \"x\" 2" times=2 api=Fetch idle=any`, ""},
		{[]pastHit{{"active", "delay api=Fetch times=all for=1s", 1, 2, 0}}, "delay api=Fetch times=all for=1s", ""},
		{[]pastHit{{"1", "delay api=Fetch times=all for=1s", 1, 2, 0}}, "delay api=Fetch for=1s idle=any", ""},
		{[]pastHit{{"1", "hold api=Produce times=all", 1, 2, 3}}, "", "cannot press Next"},
		{[]pastHit{{"1", "clock by=1m0s", 1, 1, 0}}, "1m0s", "move its call into exercise"},
		{[]pastHit{{"1", "kill api=EndTxn times=1", 1, 5, 8}}, "kill api=EndTxn for=3s", ""},
		{[]pastHit{{"active", "pause node=1", 60, 60, -1}}, "pause node=1 for=40s", "shorten its for="},
		{[]pastHit{{"1", "kill node=1", 1, 1, 6}, {"2", "slow-disk node=3 by=200ms", 4, 4, 20}, {"3", "kill node=2", 10, 10, 15}},
			"kill node=1 for=2s + slow-disk node=3 by=200ms for=16s | slow-disk node=3 by=200ms for=10s + kill node=2 for=5s", "added again"},
	}
	var histories [][]pastHit
	for _, c := range cases {
		histories = append(histories, c.hits)
	}
	for i, plan := range replays(t, histories) {
		c, notes := cases[i], strings.Join(plan.Notes, " ")
		if plan.String() != c.want || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%v: got %q with the notes %q, want %q and %q", c.hits, plan, notes, c.want, c.note)
		}
	}
}

// Two brokers are down together in a copied test if and only if they were on the page.
func TestCopiedKillsOverlapAsTheyDid(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	histories := make([][]pastHit, 300)
	for i := range histories {
		for node := range 1 + random.IntN(5) {
			from := 1 + random.IntN(20)
			histories[i] = append(histories[i], pastHit{fmt.Sprint(node), fmt.Sprint("kill node=", node), from, from, from + 1 + random.IntN(8)})
		}
	}
	for i, plan := range replays(t, histories) {
		for _, a := range histories[i] {
			for _, b := range histories[i] {
				hasBoth := func(round string) bool { return strings.Contains(round, a.line) && strings.Contains(round, b.line) }
				if got, want := slices.ContainsFunc(strings.Split(plan.String(), "|"), hasBoth), a.at <= b.ended && b.at <= a.ended; got != want {
					t.Fatalf("%v gives %q: %q and %q together is %v, want %v", histories[i], plan, a.line, b.line, got, want)
				}
			}
		}
	}
}

// The command beside a copied fixture starts a broker that can decode its record, while the first broker still runs.
func TestACopiedFixtureStartsAsShown(t *testing.T) {
	t.Parallel()
	b := dev(t, "--schema-registry=localhost:0", "--fixture", "../../cmd/oncelog/e2e/testdata/schemas-in-headers.jsonl", "--topic", topic+":1")
	tb := open(t, browse(t), b.HTTP+"/#view=records&topic=payments&record=payments:0@0", looks[2])
	tb.press(t, "Copy as fixture")
	tb.until(t, patience, "the fixture", `document.querySelector('dialog textarea')?.value`)
	file := filepath.Join(t.TempDir(), "fixture.jsonl")
	if err := os.WriteFile(file, []byte(eval[string](t, tb, `document.querySelector('dialog textarea').value`)), 0o644); err != nil {
		t.Fatal(err)
	}
	command := strings.Fields(eval[string](t, tb, `document.querySelector('dialog code').innerText`))
	command[slices.Index(command, "fixture.jsonl")] = file
	if got := printed(t, start(t, command[1:]...), "consume", "payments", "-e", "-f", "%v"); !strings.Contains(got, `"cents"`) {
		t.Errorf("after %q, the record is %q", command, got)
	}
	tb.pressInDialog(t, "Cancel")

	records := make([]*kgo.Record, 150)
	for i := range records {
		records[i] = kgo.StringRecord(fmt.Sprint("order ", i))
	}
	store(t, b, records...)
	eval[string](t, tb, `location.hash = 'view=records&topic=orders'`)
	tb.untilText(t, "#rows", "order 50")
	tb.press(t, "Copy rows as fixture")
	tb.dialogSays(t, "only the 100 rows of this page")
}
