package pages

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var hintRuns = flag.Int("hint-runs", 3, "the number of generated runs of each lesson in TestTheHintsLeadToTheEnd")

const (
	// settleTime is how long a page may show something false after an action. It is no performance bound: the machine may be busy.
	settleTime = time.Minute
	// maxInstructions limits the hints and instructions that a learner follows for one step.
	maxInstructions = 20
	// concurrentRuns is the number of runs at a time. They mostly wait for the next redraw.
	concurrentRuns = 8
)

// A courseRun is one learner's way through a lesson, on brokers of its own.
type courseRun struct {
	*testing.T
	world
	lesson, address string
	page            lessonPage
	random          *rand.Rand
	judged          int      // the steps whose ticks are checked
	history         []string // all moves
}

func newCourseRun(t *testing.T, lesson string, seed uint64, modules string) *courseRun {
	brokers := cmp.Or(map[string]string{"failures": "3"}[lesson], "1")
	r := &courseRun{T: t, lesson: lesson, address: dev(t, "--faults", "--brokers", brokers).HTTP, random: rand.New(rand.NewPCG(seed, 0))}
	r.page = &headlessPage{modules: modules, address: r.address, lesson: lesson}
	if modules == "" {
		r.page = &browserPage{address: r.address, lesson: lesson}
	}
	r.do(reload)
	return r
}

func (r *courseRun) fail(problem string) {
	r.Fatalf("%s\nafter: %s\nstep %d: %s\nhint: %s\nsaid: %s", problem, strings.Join(r.history, ", "), r.Done+1, r.Step, r.Hint, r.Said)
}

func (r *courseRun) get(path string, into any) {
	response, err := http.Get(r.address + path)
	if err != nil {
		r.Fatal(err)
	}
	if err := errors.Join(json.NewDecoder(response.Body).Decode(into), response.Body.Close()); err != nil {
		r.Fatalf("%s: %v", path, err)
	}
}

// do makes a move, and waits until the page shows a true picture of its effect.
func (r *courseRun) do(m move) {
	r.history = append(r.history, m.String())
	for watch := time.Now(); m.button == "Send" && r.Busy > 0 && !r.offers(m) && time.Since(watch) < settleTime; {
		r.observe() // a send waits for a broker that has failed, and the next one for that send
	}
	switch {
	case !r.offers(m):
		r.fail("the page does not offer " + m.String())
	case m == reload:
		r.page.load(r.T)
		r.acts, r.judged = nil, 0
	case m == tooSlow:
		r.page.eval(r.T, `fetch('api/faults', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"rule": "clock by=16s"}' })`)
	case m.field == "send-idempotent":
		r.page.eval(r.T, fmt.Sprintf(`probe.edit(%q, 'checked', %s)`, m.field, m.value))
	case m.field != "":
		r.page.eval(r.T, fmt.Sprintf(`probe.edit(%q, 'value', %q)`, m.field, m.value))
	default:
		r.press(r.buttonsFor(m))
	}
	problem := r.observe()
	for watch := time.Now(); problem != "" && time.Since(watch) < settleTime; {
		problem = r.observe()
	}
	if problem != "" {
		r.fail(problem)
	}
	r.judged = r.Done
}

// press presses one of the buttons that have the same name. Only the order of the faults matters.
func (r *courseRun) press(buttons []button) {
	b := buttons[0]
	if b.Action != "heal" {
		b = buttons[r.random.IntN(len(buttons))]
	}
	r.acts = append(r.acts, act{
		button: b, fields: r.Fields, step: r.Done, after: final(r.events).N, leader: r.lastLeader(), committed: r.committed(0),
	})
	r.page.eval(r.T, fmt.Sprintf(`void probe.press(%q, %q)`, b.Action, b.Arg))
}

// observe reads the page after its next redraw, and then the broker. It returns what is unsettled or false, or "".
func (r *courseRun) observe() string {
	r.world = world{acts: r.acts, events: r.events}
	if err := json.Unmarshal(r.page.eval(r.T, fmt.Sprintf("probe.look(%d)", r.newestEvent())), &r.screen); err != nil {
		r.Fatal(err)
	}
	r.get("/api/state", &r.state)
	r.get("/api/faults", &struct{ Rules any }{&r.rules})
	var news []brokerEvent
	r.get(fmt.Sprint("/api/events?follow=false&after=", final(r.events).N), &news)
	r.events = append(r.events, news...)
	if len(r.failed()) == len(r.state.Nodes) { // the snapshot may be stale
		r.followBrokers()
	}
	if r.newestEvent() > min(r.Event, r.state.Event) {
		return "the page has not caught up with the broker"
	}
	if problem := r.unsettled(); problem != "" {
		return problem
	}
	return cmp.Or(r.undeservedTick(), r.falseHint())
}

func (r *courseRun) undeservedTick() string {
	for step := r.judged; step < r.Done; step++ {
		if !ticks[r.lesson][step](&r.world) {
			return fmt.Sprintf("the tick of step %d is undeserved", step+1)
		}
	}
	if r.Finished != (r.Done == len(ticks[r.lesson])) {
		return "the lesson does not end with its last step"
	}
	return ""
}

// claimPatterns has the compiled keys of claims.
var claimPatterns = sync.OnceValue(func() map[*regexp.Regexp]claim {
	all := map[*regexp.Regexp]claim{}
	for pattern, check := range claims {
		all[regexp.MustCompile(`^\s*`+pattern)] = check
	}
	return all
})

// readHint returns the moves that the hint asks for, and its first sentence that is false or that no claim checks.
func (w *world) readHint() (moves []move, problem string) {
	for _, text := range sentence.FindAllString(w.Hint, -1) {
		isClaim := false
		for pattern, check := range claimPatterns() {
			if parts := pattern.FindStringSubmatch(text); parts != nil {
				if isClaim = true; !check(w, parts) {
					return nil, "the hint is false: " + text
				}
			}
		}
		if !isClaim && len(movesIn(text)) == 0 {
			return nil, "no claim checks: " + text
		} else if !isClaim {
			moves = append(moves, movesIn(text)...)
		}
	}
	return moves, ""
}

// falseHint returns what is wrong with the hint, or with the lack of one.
func (w *world) falseHint() string {
	moves, problem := w.readHint()
	switch {
	case problem != "" || w.Finished:
		return problem
	case w.Hint == "" && !w.hasMajority():
		return "a dead end: the majority is gone, and no hint says so"
	case w.Hint == "" && !slices.ContainsFunc(movesIn(w.Step), w.offers):
		return "a dead end: the page offers nothing that the step asks for"
	case w.Hint == "":
		return ""
	case len(moves) == 0 || !w.offers(moves[0]):
		return "a dead end: the page does not offer what the hint asks for"
	}
	first := moves[0]
	if first.field != "" && w.Fields[first.field].Value == first.value || slices.Contains(w.armed(), faultRules[first.button]) {
		return "the hint asks for what is done: " + first.String()
	}
	return ""
}

// follow does what the hint says, or else the step, until the page has something new to say. It skips those parts of a step that the
// page does not offer, such as Start while a consumer runs. A learner stumbles before the move with that number, if there is one.
func (r *courseRun) follow(stumble int) {
	step, hint := r.Done, r.Hint
	moves, _ := r.readHint()
	if hint == "" {
		moves = movesIn(r.Step)
	}
	for i, m := range moves {
		if i == stumble {
			return
		}
		if hint != "" || r.offers(m) {
			r.do(m)
		}
		if r.Done != step || r.Hint != "" && r.Hint != hint {
			return
		}
	}
}

// finishStep follows the page until the present step is green.
func (r *courseRun) finishStep() {
	for step, n := r.Done, 0; r.Done == step && !r.Finished; n++ {
		if n == maxInstructions {
			r.fail("the hints do not lead to the end of the step")
		}
		r.follow(-1)
	}
}

// wander begins each step correctly, goes on with random moves, and then follows the page. After a reload, it only follows.
func (r *courseRun) wander() {
	for wandered := 0; !r.Finished; r.finishStep() {
		step := r.Done
		if step < wandered {
			continue
		}
		wandered = step + 1
		r.follow(r.random.IntN(len(movesIn(r.Step))))
		for n := r.random.IntN(2 + 12/len(ticks[r.lesson])); n > 0 && !r.Finished; n-- {
			r.do(r.anyMove(r.random))
		}
	}
}

// mistakes has ways through lessons that have misled learners. A hint must then have the given text, or there must be none.
var mistakes = []struct{ lesson, moves, hint string }{
	{"partitions", "Type `Anna` *Send* Type `anna` *Send* *Send* *Send*", "The same key"},
	{"partitions", "Type `anna` *Send* Type `tom` *Send* *Send* *Send*", "Type `anna`"},
	{"duplicates", "*Lose its response* *Send* *Idempotent* off *Send*", "is used up"},
	{"duplicates", "*Idempotent* off *Send it twice* *Send*", "The response arrived"},
	{"acks", "*Idempotent* off acks *0* *Lose it* *Send* acks *1* *Lose it* *Send*", ""},
	{"guarantees", "*Send* *Start* *Commit* *Crash* *Send* *Start* *Process* *reload* *Send* *Start* *Commit* *Crash*", ""},
	{"guarantees", "*Send* *Start* *Process* *Commit* *Send*", "the record at offset 0."},
	{"groups", "*Start a consumer* Partition *0* *Send* Partition *1* *Send* Partition *2* *Send* *Start another consumer*", "no record"},
	{"failures", "*Send* *Kill* on broker follower *Kill* on broker crown", "The majority is gone"},
	{"failures", "*Send* *Kill* on broker 1 *Kill* on broker 2 *Kill* on broker 3", "3 of 3 brokers have failed"},
	{"failures", "*Send* *Isolate* on broker follower *Kill* on broker follower *Start again* on broker follower", ""},
	{"failures", "*Send* *Kill* on broker crown *reload*", "a lesson begins with all brokers"},
}

// replay makes the moves of a text, checks the hint, and follows the page to the end.
func (r *courseRun) replay(moves, hint string) {
	for _, m := range movesIn(moves) {
		if m.card == "follower" {
			m.card = strconv.Itoa(r.log(0).Leader%3 + 1)
		}
		r.do(m)
	}
	if !strings.Contains(r.Hint, hint) || hint == "" && (r.Hint != "" || r.Done == 0) {
		r.fail(fmt.Sprintf("want the hint %q, or a tick without one", hint))
	}
	for !r.Finished {
		r.finishStep()
	}
}

// rejectRedelivery rejects the record that completes step 2 of the lesson on share groups, and checks that the sentence of success does
// not return. If late is set, the events of the delivery and of the rejection reach the page together.
func (r *courseRun) rejectRedelivery(late bool) {
	play := func(moves string) {
		for _, m := range movesIn(moves) {
			r.do(m)
		}
	}
	play("*Start a worker* *Take a record* *Send* *Accept* *Send* *Take a record* *wait*")
	if late {
		r.page.eval(r.T, `globalThis.held = []; probe.store.add = event => { held.push(event); probe.store.last = event.n }`)
	}
	play("*Take a record* *Reject*")
	if late {
		r.page.eval(r.T, `delete probe.store.add; probe.store.last = 0; for (const event of held) probe.store.add(event)`)
	}
	play("*Take a record* *Send*")
	if r.Done != 2 || r.Said != "" {
		r.fail("want two ticks, and no sentence about the rejected record")
	}
}

// From any state of a lesson, each hint is true, following the page finishes the lesson, and no tick is undeserved. Each run has real
// brokers and the page's real modules. ONCELOG_SEED selects other runs.
func TestTheHintsLeadToTheEnd(t *testing.T) {
	t.Parallel()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("ONCELOG_SEED"), "1"), 10, 32)
	if err != nil {
		t.Fatalf("ONCELOG_SEED must be a number: %v", err)
	}
	var runs sync.WaitGroup
	defer runs.Wait()
	modules, slots := consoleModules(t), make(chan struct{}, concurrentRuns)
	run := func(name string, do func(t *testing.T)) {
		slots <- struct{}{}
		runs.Go(func() {
			defer func() { <-slots }()
			t.Run(name, do)
		})
	}
	for i, m := range mistakes {
		run(fmt.Sprint(m.lesson, "-mistake", i), func(t *testing.T) { newCourseRun(t, m.lesson, seed, modules).replay(m.moves, m.hint) })
	}
	run("share-success", func(t *testing.T) { newCourseRun(t, "share", seed, modules).rejectRedelivery(false) })
	run("share-success-late", func(t *testing.T) { newCourseRun(t, "share", seed, modules).rejectRedelivery(true) })
	for n := range uint64(*hintRuns) {
		for i, lesson := range lessons {
			run(fmt.Sprint(lesson.id, "-", n), func(t *testing.T) { newCourseRun(t, lesson.id, seed<<32|n<<8|uint64(i), modules).wander() })
		}
	}
	for i, lesson := range []string{"acks", "read_committed", "failures"} {
		run(lesson+"-browser", func(t *testing.T) { newCourseRun(t, lesson, seed<<32|uint64(100+i), "").wander() })
	}
}
