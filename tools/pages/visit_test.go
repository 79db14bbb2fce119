package pages

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/chromedp"
)

var (
	visitSeeds = flag.Uint64("seeds", 4, "the number of seeds of TestGeneratedVisits, which begin with ONCELOG_SEED")
	visitSeed  = flag.Uint64("seed", 0, "the only seed of TestGeneratedVisits")
)

const (
	stepsOfVisit     = 20
	concurrentVisits = 6                      // they mostly wait for the page's timers
	agreeTime        = 20 * time.Second       // by a stopwatch; the view of records polls, and a paused broker causes timeouts
	mostAgreeTime    = 25 * time.Second       // by the clock
	reportAge        = 500 * time.Millisecond // after which the commands run again, while the page disagrees with them

	laptopWidth, laptopHeight = 1366, 650 // of the window on a small laptop
)

//go:embed visit.js
var visitScript string

// After each of a few dozen random steps, in the page and outside it, the page agrees with oncelog's commands and with a new tab.
func TestGeneratedVisits(t *testing.T) {
	t.Parallel()
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("ONCELOG_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("ONCELOG_SEED must be a number: %v", err)
	}
	count := *visitSeeds
	if *visitSeed != 0 {
		first, count = *visitSeed, 1
	}
	var visits sync.WaitGroup
	defer visits.Wait()
	browser, slots := browse(t), make(chan struct{}, concurrentVisits) // each visit has its own origin
	for seed := first; seed < first+count; seed++ {
		slots <- struct{}{}
		visits.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) { newVisit(t, browser, seed).wander() })
		})
	}
}

// A visit is a user with one oncelog, a terminal and up to two tabs of its console.
type visit struct {
	*testing.T
	seed    uint64
	random  *rand.Rand
	history [][]string // what each step did

	broker
	port int    // of the console, which stays after a restart
	dir  string // of the data
	stop func()

	browser    context.Context
	tab, other *tab   // the one in use, and nil or the one that was left
	witness    *tab   // loads the page anew after each step
	cached     string // its address, whose origin shares no storage with the others

	report   *commandReport
	effect   func(visitScreen) *disagreement // checks the result of the current step
	sentOnce []string                        // the values of records that were sent without a fault
	isDoomed bool                            // the page's transactional producer is fenced, or has lost its topic
	isOrphan bool                            // the page's open transaction has lost its producer
	created  map[string]bool                 // the topics that a step has created or sent to since their last deletion
	answer   string                          // of the last send before the current step, from which the user may have scrolled away

	restartedAt int // the length of history at the last restart
}

// A visitScreen is what a tab shows.
type visitScreen struct {
	View, Hash              string
	Shown                   map[string]string // by kind
	Loading                 bool
	Changing                int    // requests that change something, and have no response
	Dialog, Plan, Submitted string // the open dialog, its preview, and that at the last press
	Trouble, Answer         string
	Refused                 bool     // the answer is an error
	Unseen                  []string // the errors that are covered, or outside the window
	Partial                 bool     // the list of events says that it can lack older ones
	Chosen                  string   // the batch whose details are open
	Retried                 []string // the values that are marked as sent again
	Doubled                 int      // the duplicates that the headline counts
	Rows                    []string // of the table of records
}

// A disagreement is a reason why a step has not settled.
type disagreement struct{ kind, text string }

// lacks returns a disagreement unless ok is true.
func lacks(ok bool, kind, text string) *disagreement {
	if ok {
		return nil
	}
	return &disagreement{kind, text}
}

func newVisit(t *testing.T, browser context.Context, seed uint64) *visit {
	v := &visit{T: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), port: freePorts(t, 3), dir: t.TempDir(), browser: browser}
	v.created = map[string]bool{}
	v.startOncelog()
	v.cached = withCachedFiles(t, v.HTTP)
	v.tab, v.witness = v.newTab(), v.blankTab()
	return v
}

// withCachedFiles returns another address of a console, at which a browser need not revalidate the page's files at each load.
func withCachedFiles(t *testing.T, console string) string {
	t.Helper()
	target, err := url.Parse(console)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = log.New(io.Discard, "", 0) // each load cancels requests
	proxy.ModifyResponse = func(response *http.Response) error {
		if !strings.HasPrefix(response.Request.URL.Path, "/api/") {
			response.Header.Set("Cache-Control", "max-age=3600")
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// freePorts returns the first of n free ports. They are below those that the system gives to connections, so they stay free
// while oncelog restarts.
func freePorts(t *testing.T, n int) int {
	t.Helper()
	var err error
	for range 100 {
		first := 20000 + rand.IntN(10000)
		err = nil
		for port := first; port < first+n && err == nil; port++ {
			var listener net.Listener
			if listener, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
				err = listener.Close()
			}
		}
		if err == nil {
			return first
		}
	}
	t.Fatal(err)
	return 0
}

// startOncelog starts one broker for an even seed, and three for an odd one.
func (v *visit) startOncelog() {
	v.created[topic] = true
	v.broker, v.stop = startStoppable(v.T, "dev", "--verbose", "--faults", "--brokers", fmt.Sprint(1+2*(v.seed%2)), "--topic", topic+":2",
		"--port", "0", "--console-port", strconv.Itoa(v.port), "--log-dirs", v.dir,
		"--set", "offsets.topic.num.partitions=2", "--set", "transaction.state.log.num.partitions=2")
}

// blankTab opens a tab that does not report its elements to the test, which would take much of the time.
func (v *visit) blankTab() *tab {
	tb := openFor(v.T, stepsOfVisit*mostAgreeTime, v.browser, "about:blank", looks[2])
	if _, err := chromedp.Call(tb.ctx, dom.Disable, cdp.Empty{}); err != nil {
		v.Fatal(err)
	}
	tb.do(v.T, chromedp.EmulateViewport(laptopWidth, laptopHeight))
	return tb
}

func (v *visit) newTab() *tab {
	tb := v.blankTab()
	v.load(tb, chromedp.Navigate(v.HTTP+"/#view=logs"))
	return tb
}

// load loads a page into a tab, and adds visit.js.
func (v *visit) load(tb *tab, navigate chromedp.Action[chromedp.Void]) {
	tb.do(v.T, navigate)
	eval[any](v.T, tb, visitScript+";0")
}

// wander takes the steps of the visit. Some repeat the one before, with the same choices.
func (v *visit) wander() {
	v.history = [][]string{{"open the page"}}
	v.settle()
	steps := rand.New(rand.NewPCG(v.seed, 1))
	var step visitStep
	var choices uint64
	for n := range stepsOfVisit {
		if repeats := steps.IntN(6) == 0; n == 0 || !repeats || !step.possible(v.report) {
			step, choices = v.drawStep(steps), steps.Uint64()
		}
		v.random, v.effect, v.history = rand.New(rand.NewPCG(v.seed, choices)), nil, append(v.history, nil)
		began := time.Now()
		step.do(v)
		v.settle()
		v.answer = v.look(v.tab).Answer
		v.isOrphan = v.isOrphan && (!v.report.hasMajority() || v.report.stateOfPage() == "Ongoing")
		v.tell("(%v)", time.Since(began).Round(100*time.Millisecond))
	}
	v.Log(v.steps())
}

func (v *visit) drawStep(random *rand.Rand) visitStep {
	var lots []visitStep
	for _, step := range visitSteps {
		if step.possible(v.report) {
			lots = append(lots, slices.Repeat([]visitStep{step}, step.weight)...)
		}
	}
	return lots[random.IntN(len(lots))]
}

// tell adds to the description of the current step.
func (v *visit) tell(format string, args ...any) {
	v.history[len(v.history)-1] = append(final(v.history), fmt.Sprintf(format, args...))
}

func (v *visit) steps() string {
	var text strings.Builder
	for n, parts := range v.history {
		fmt.Fprintf(&text, "\n%2d. %s", n, strings.Join(parts, "; "))
	}
	return text.String()
}

func (v *visit) fail(d *disagreement) {
	v.Fatalf("seed %d, step %d, %s: %s\nThe steps:%s\nTo repeat them: tools/pages/run.sh -run TestGeneratedVisits -seed %[1]d",
		v.seed, len(v.history)-1, d.kind, d.text, v.steps())
}

// waitFor calls check after each change of the page, until it finds no disagreement. It fails the test if that takes too long.
func (v *visit) waitFor(check func() *disagreement) {
	for watch := newStopwatch(); ; {
		isLast := watch.elapsed() > agreeTime || time.Since(watch.began) > mostAgreeTime
		d := check()
		if d == nil {
			return
		}
		if isLast {
			v.fail(d)
		}
		await[bool](v.T, v.tab, `visit.changed(100)`)
	}
}

func (v *visit) look(tb *tab) visitScreen { return eval[visitScreen](v.T, tb, `visit.look()`) }

// tryPress clicks a control among those of a CSS selector, by the words that it begins with, and reports whether the page offers it.
func (v *visit) tryPress(tb *tab, scope, name string, clicks int) bool {
	return eval[bool](v.T, tb, fmt.Sprintf(`visit.press(%q, %q, %d)`, scope, name, clicks))
}

// press waits until the page offers a control, and clicks it. Without clicks, it only waits.
func (v *visit) press(scope, name string, clicks int) {
	if name != "" {
		v.tell("%s %s", map[int]string{1: "click", 2: "double-click"}[clicks], name)
	}
	v.waitFor(func() *disagreement {
		return lacks(v.tryPress(v.tab, scope, name, clicks), "dead end", fmt.Sprintf("the page offers no %q in %s", name, scope))
	})
}

func (v *visit) fill(label string, value any) {
	v.waitFor(func() *disagreement {
		filled := eval[bool](v.T, v.tab, fmt.Sprintf(`visit.fill(%q, %#v)`, label, value))
		return lacks(filled, "dead end", fmt.Sprintf("the field %s does not take %#v", label, value))
	})
}

// run runs a command as a step.
func (v *visit) run(input string, args ...string) {
	v.tell("oncelog %s", strings.Join(args, " "))
	if _, err := v.command(input, args...); err != nil {
		v.fail(&disagreement{"command", err.Error()})
	}
}

// expect sets the result that the current step must have.
func (v *visit) expect(what string, holds func(visitScreen) bool) {
	v.effect = func(s visitScreen) *disagreement {
		return lacks(holds(s), "action", fmt.Sprintf("want %s; the page says %q, and the commands %+v", what, s.Answer+s.Dialog, *v.report))
	}
}

// settle waits until the page agrees with the commands, and then also with a tab that loads its address.
func (v *visit) settle() {
	var asked time.Time
	var failure error
	var loaded, chosen string // in the witness
	v.waitFor(func() *disagreement {
		s := v.look(v.tab)
		if s.Changing > 0 {
			return &disagreement{"action", "a request has no response: " + s.Answer}
		}
		if asked.IsZero() || time.Since(asked) > reportAge && (failure != nil || v.againstCommands(s) != nil) {
			v.report, failure = v.askCommands()
			asked, s = time.Now(), v.look(v.tab)
		}
		if failure != nil {
			return &disagreement{"command", failure.Error()}
		}
		if d := v.againstCommands(s); d != nil {
			return d
		}
		if loaded != s.Hash || chosen != "" && chosen != s.Chosen {
			loaded, chosen = s.Hash, ""
			v.load(v.witness, chromedp.Navigate(fmt.Sprintf("%s/?load=%d%s", v.cached, time.Now().UnixNano(), s.Hash)))
		}
		if s.Chosen != "" && s.Chosen != chosen && v.tryPress(v.witness, boxOf(s.Chosen), "", 1) {
			chosen = s.Chosen
		}
		return v.againstNewTab(s, v.look(v.witness))
	})
	for _, tb := range []*tab{v.tab, v.other, v.witness} {
		if err := tb.exceptions(); err != nil {
			v.fail(&disagreement{"exception", err.Error()})
		}
	}
}

// exceptions returns the uncaught exceptions of a tab, which may be nil. Its failed requests are the results of faults.
func (tb *tab) exceptions() (err error) {
	if tb == nil {
		return nil
	}
	tb.mu.Lock()
	defer tb.mu.Unlock()
	for _, fault := range tb.faults {
		if strings.HasPrefix(fault, "exception") {
			err = errors.Join(err, errors.New(fault))
		}
	}
	return err
}

func (v *visit) againstCommands(s visitScreen) *disagreement {
	if s.Loading {
		return &disagreement{"dead end", "the page does not load: " + s.Shown["status"]}
	}
	if s.Trouble != "" {
		return &disagreement{"action", "the page reports: " + s.Trouble}
	}
	for _, text := range s.Unseen {
		if text != v.answer {
			return &disagreement{"sight", "this error is out of sight: " + text}
		}
	}
	for _, t := range v.report.topics {
		if !v.created[t.Name] {
			return &disagreement{"topics", "nobody has created the topic " + t.Name}
		}
	}
	if v.effect != nil {
		if d := v.effect(s); d != nil {
			return d
		}
	}
	return cmp.Or(firstDifference(s.Shown, v.report.expected(s.View), "the commands"), v.falseStatement(s))
}

// falseStatement compares the headline and the marks of records with what the visit has done.
func (v *visit) falseStatement(s visitScreen) *disagreement {
	if !v.report.hasMajority() {
		return nil
	}
	for _, value := range s.Retried {
		if slices.ContainsFunc(v.sentOnce, func(prefix string) bool { return strings.HasPrefix(value, prefix) }) {
			return &disagreement{"statement", value + " is marked as sent again, but no fault has hit it"}
		}
	}
	if s.View == "records" {
		rows := v.report.rows()
		isUnknown := func(row string) bool { return !slices.Contains(rows, row) }
		isTrue := len(s.Rows) >= min(len(rows), pageOfRecords) && !slices.ContainsFunc(s.Rows, isUnknown)
		return lacks(isTrue, "statement", fmt.Sprintf("the table has %q, and the consumer got %q", s.Rows, rows))
	}
	known, all := v.duplicates()
	stored, headline := len(v.report.data()), s.Shown["headline"]
	isFalse := stored > 0 && strings.HasPrefix(headline, "No record") ||
		all > 0 && strings.Contains(headline, "is stored once") ||
		all == 0 && strings.Contains(headline, " stored twice |") ||
		s.View == "logs" && (s.Doubled < known || s.Doubled > all)
	return lacks(!isFalse, "statement", fmt.Sprintf("%d of %d records are duplicates, and the headline is %q", all, stored, headline))
}

// againstNewTab compares two tabs. Without a majority, a new tab cannot read the logs that the old one still shows.
func (v *visit) againstNewTab(s, witness visitScreen) *disagreement {
	if witness.Loading {
		return &disagreement{"dead end", "a new tab does not load: " + witness.Shown["status"]}
	}
	if !v.report.hasMajority() {
		maps.DeleteFunc(witness.Shown, func(kind, _ string) bool { return !slices.Contains([]string{"brokers", "rules", "status"}, kind) })
	}
	if s.View == "records" && len(v.report.data()) > pageOfRecords { // a table that was open keeps more rows
		delete(witness.Shown, "records")
	}
	if witness.Partial {
		allowFewerEvents(s.Shown, witness.Shown)
	}
	return firstDifference(s.Shown, witness.Shown, "a new tab")
}

// allowFewerEvents removes from newer what differs only because that tab lacks the older events: the end of its list and of its
// headline, and the names of clients.
func allowFewerEvents(older, newer map[string]string) {
	events, _, _ := strings.CutLast(newer["events"], "; ") // its oldest line can be a part of a series
	for kind, start := range map[string]string{"events": events, "headline": newer["headline"]} {
		if newer[kind] != "" && strings.HasPrefix(older[kind], start) {
			delete(newer, kind)
		}
	}
	client := regexp.MustCompile(`from [^(;]*\(`)
	if client.ReplaceAllString(older["marks"], "") == client.ReplaceAllString(newer["marks"], "") {
		delete(newer, "marks")
	}
}

// firstDifference compares what the page shows with each kind of want, which comes from source.
func firstDifference(shown, want map[string]string, source string) *disagreement {
	for _, kind := range slices.Sorted(maps.Keys(want)) {
		if got, ok := shown[kind]; !ok || got != want[kind] {
			return &disagreement{kind + " against " + source, fmt.Sprintf("\nthe page: %s\n%s: %s", got, source, want[kind])}
		}
	}
	return nil
}
