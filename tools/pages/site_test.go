package pages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// play opens the playground (the console page with brokers that run inside the browser) from a plain file server, with
// query appended to its URL, in a tab that expires after limit. The server stops as soon as the brokers respond,
// because the page needs no server from then on. It forbids caching, which would hide a later request.
func play(t *testing.T, limit time.Duration, query string) *tab {
	t.Helper()
	browser := browse(t)
	files := http.FileServer(http.Dir(filepath.Join(root(t), "dist", "site")))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		files.ServeHTTP(w, r)
	}))
	defer server.Close()
	tb := openFor(t, limit, browser, server.URL+query, looks[2])
	tb.until(t, patience, "broker (make site)", `document.documentElement.dataset.broker === 'ready'`)
	t.Logf("the broker answered after %d ms", eval[int](t, tb, `Math.round(performance.getEntriesByName('broker-ready')[0].startTime)`))
	return tb
}

// inServer is a statement that imports the functions with which the page calls its server.
const inServer = `const { ask, stream } = await import(new URL('server.js', document.querySelector('script[type=module]').src));`

// In the in-browser playground, a lost response makes a producer without idempotence store a record twice, and the page
// shows the duplicate and its cause.
func TestThePlaygroundLosesAnAnswer(t *testing.T) {
	t.Parallel()
	tb := play(t, patience, "#view=logs")
	tb.hit(t, "#send-idempotent")
	tb.press(t, "Send")
	tb.told(t, "order-1: the broker responded “stored in orders-0 at offset 0”.")
	tb.addFault(t, patience, "Lose its response")
	tb.press(t, "Send")
	tb.told(t, "order-2: the broker responded “stored in orders-0 at offset 2”.")
	tb.until(t, patience, "two copies", `document.querySelector('[data-offset="2"][data-twin="1"]') && document.querySelector('[data-doubled="1"][data-lost="0"]')`)
	tb.click(t, `.batch[data-offset="2"]`)
	tb.until(t, patience, "why", `document.getElementById('why')?.innerText.includes('The broker\'s response was lost')`)
	tb.keep(t, filepath.Join(pictures(t), "playground.png"))
	tb.quiet(t)
}

// TestThePlaygroundSuggestsWhatWorks checks that the in-browser playground suggests no terminal commands, which could
// not reach its brokers, and that a copied rule without a topic names the one that it hit.
func TestThePlaygroundSuggestsWhatWorks(t *testing.T) {
	t.Parallel()
	tb := play(t, patience, "")
	tb.hit(t, `//a[.="Send records and inject faults"]`)
	tb.until(t, patience, "first steps", `document.querySelector('#welcome').innerText.includes('press “Send”')`)
	for _, command := range eval[[]string](t, tb, `[...document.querySelectorAll('main code')].map(e => e.innerText).filter(text => text.includes('oncelog'))`) {
		t.Errorf("the page suggests %q", command)
	}
	tb.addFault(t, patience, "Lose its response")
	tb.press(t, "Send")
	tb.press(t, "Copy as test")
	tb.untilText(t, "#test pre", "lose-response api=Produce topic=orders")
	tb.quiet(t)
}

// When the leader among the three brokers of the in-browser playground is killed, the page reports a new leader and no
// lost record, and the broker catches up after its restart.
func TestThePlaygroundElectsALeader(t *testing.T) {
	t.Parallel()
	tb := play(t, patience, "?brokers=3#view=logs")
	tb.press(t, "Send")
	tb.told(t, "order-1: the broker responded")
	leader := tb.fail(t, "Kill", "Start again")
	tb.until(t, patience, "the new leader", fmt.Sprintf(`/^Broker %d was killed\. orders-0 moved from broker %d to broker \d in \d+ m?s\. No acknowledged record was lost\.$/.test(document.querySelector('.effect')?.innerText)`, leader, leader))
	if end := eval[int](t, tb, `Math.round(document.querySelector('header').getBoundingClientRect().bottom)`); end > 60 {
		t.Errorf("the head of the page ends at %d pixels, want one line", end)
	}
	tb.on(t, leader, "Start again")
	tb.until(t, patience, "its return", `document.querySelector('.effect').innerText.endsWith('is back and has caught up.')`)
	tb.quiet(t)
}

// The in-browser playground starts inside an iframe of another page, with the demo and the number of brokers that its URL names.
func TestThePlaygroundRunsInAFrame(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/playground/", http.StripPrefix("/playground", http.FileServer(http.Dir(filepath.Join(root(t), "dist", "site")))))
	mux.HandleFunc("/lesson", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<!doctype html><title>Lesson</title><main></main><iframe src="playground/#demo=lost-answer&brokers=3"></iframe>`)
	})
	browser, server := browse(t), httptest.NewServer(mux)
	defer server.Close()
	tb := open(t, browser, server.URL+"/lesson", looks[2])
	tb.until(t, patience, "broker in the frame", `frames[0].document.documentElement.dataset.broker === 'ready'`)
	tb.until(t, patience, "its demo, and three brokers", `frames[0].document.querySelector('[data-offered="lost-answer"]') && frames[0].document.querySelector('#place b')?.textContent.includes('3 brokers')`)
}

// The in-browser playground shows the progress of the download of its broker, and reports a failure if the connection
// is lost halfway.
func TestThePlaygroundTellsHowFarItIs(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(root(t), "dist", "site")
	lose := make(chan struct{})
	browser, server := browse(t), httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, ".bin") {
			http.FileServer(http.Dir(folder)).ServeHTTP(w, r)
			return
		}
		program, err := os.ReadFile(filepath.Join(folder, r.URL.Path))
		if err != nil {
			t.Error(err)
		}
		_, _ = w.Write(program[:len(program)/2]) // the browser waits for the rest
		_ = http.NewResponseController(w).Flush()
		<-lose
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	ctx, end := chromedp.NewContext(browser)
	defer end()
	ctx, stop := context.WithTimeout(ctx, patience)
	defer stop()
	tb := &tab{ctx: ctx}
	tb.do(t, chromedp.Navigate(server.URL))
	tb.until(t, patience, "progress", `Math.abs(document.querySelector('#place progress')?.value - 0.5) < 0.01`)
	close(lose)
	tb.until(t, patience, "the reason", `document.documentElement.dataset.broker === 'failed' && document.querySelector('#place .bad')?.innerText.includes('could not be loaded')`)
}

// An outcome is the result of one scene of a demo.
type outcome struct {
	Lost, Doubled, Dirty int
}

// varying lists the scenes in which the number of affected records depends on the timing of a fault.
var varying = map[string]bool{
	"cost: measurements over a connection that breaks, acks=0": true,
	"ordering: five requests in flight, without idempotence":   true,
	"unclean-election: an outdated replica is elected":         true,
}

// Every demo of the in-browser playground ends with the same counts of lost, duplicated and dirty records as in the
// oncelog binary, except where they depend on timing. Its scenes fit a projector.
func TestDemosEndInTheBrowserAsInTheBinary(t *testing.T) {
	t.Parallel()
	const limit = 3 * patience
	want := inBinary(t)
	tb := play(t, limit, "")
	tb.project(t)
	demos := eval[[]string](t, tb, `[...document.querySelectorAll('[data-do="watch"]')].map(e => e.dataset.arg)`)
	if len(demos) < 20 {
		t.Fatalf("the playground has %d demos", len(demos))
	}
	for _, demo := range demos {
		t.Run(demo, func(t *testing.T) {
			tb.run(t, demo, true)
			got := tb.tour(t, demo)
			for scene := range got {
				if varying[demo+": "+scene] {
					got[scene] = want[demo][scene]
				}
			}
			if !maps.Equal(got, want[demo]) {
				t.Errorf("%s ends with\n%+v, in the binary with\n%+v", demo, got, want[demo])
			}
		})
	}
	tb.quiet(t)
}

// inBinary runs all demos with the oncelog binary, and returns the counts of lost, duplicated and dirty records by demo
// name and scene (a part of a demo).
func inBinary(t *testing.T) map[string]map[string]outcome {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), oncelog(t), "demo", "run", "all", "--assert-only", "-o", "json")
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatalf("%v (make build)", err)
	}
	all := map[string]map[string]outcome{}
	for lines := json.NewDecoder(out); ; {
		var result struct {
			Demo   string
			Scenes []struct {
				Scene string
				outcome
			}
		}
		err := lines.Decode(&result)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		all[result.Demo] = map[string]outcome{}
		for _, s := range result.Scenes {
			all[result.Demo][s.Scene] = s.outcome
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("oncelog demo run all: %v", err)
	}
	return all
}
