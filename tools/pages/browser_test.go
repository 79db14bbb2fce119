package pages

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// patience is the timeout of a wait, and of the whole session with most pages. It is not a performance bound: the
// machine may be busy.
const patience = 4 * time.Minute

// programs lists the executable names of Chromium, in order of preference. On GitHub's Ubuntu runners, only
// google-chrome may use its sandbox.
var programs = []string{"chromium-headless-shell", "google-chrome", "chromium", "chromium-browser"}

// stopChromium ends the browser of sharedChromium, if a test has started it.
var stopChromium = func() {}

// sharedChromium returns the chromedp context of the browser that all tests use. The first call starts it.
var sharedChromium = sync.OnceValues(func() (context.Context, error) {
	for _, name := range programs {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		options := []chromedp.ExecAllocatorOption{chromedp.ExecPath(path)}
		if os.Getuid() == 0 {
			options = append(options, chromedp.NoSandbox) // the sandbox does not work for root
		}
		ctx, stop := chromedp.NewContext(context.Background(), chromedp.WithAllocatorOptions(options...))
		stopChromium = stop
		if err := chromedp.Do(ctx); err != nil {
			return nil, fmt.Errorf("%s does not start: %w", path, err)
		}
		return ctx, nil
	}
	return nil, fmt.Errorf("none of %s is installed (apt-get install chromium-headless-shell)", strings.Join(programs, ", "))
})

// browse returns a new browser context, which lasts until the test ends. Like a private window, it has its own
// storage, cookies, cache, connections and downloads.
func browse(t *testing.T) context.Context {
	t.Helper()
	chromium, err := sharedChromium()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(chromium, chromedp.WithNewBrowserContext())
	end := sync.OnceFunc(cancel)
	context.AfterFunc(t.Context(), end) // the cleanup of a server may wait for the requests of open pages
	t.Cleanup(end)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("create a browser context: %v", err)
	}
	return ctx
}

// The tabs of one browser context share storage and cookies. Those of another see neither, and do not take the focus.
func TestBrowserContextsAreSeparate(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<p>page") }))
	t.Cleanup(server.Close)
	const stored = `(localStorage.note ?? '') + document.cookie`
	browser := browse(t)
	eval[string](t, open(t, browser, server.URL, looks[0]), `localStorage.note = 'a', document.cookie = 'b=c'`)
	same := open(t, browser, server.URL, looks[0])
	same.until(t, patience, "what the first tab has stored", stored+` === 'ab=c'`)
	if got := eval[string](t, open(t, browse(t), server.URL, looks[0]), stored); got != "" {
		t.Errorf("another context sees %q", got)
	}
	if !eval[bool](t, same, `document.hasFocus() && !document.hidden`) {
		t.Error("a tab of another context has taken the focus")
	}
}

// A look is a window width and a color scheme.
type look struct {
	width int64 // pixels
	dark  bool
}

// looks lists the looks in which every page must be readable.
var looks = []look{{800, false}, {800, true}, {1440, false}, {1440, true}}

func (l look) String() string {
	if l.dark {
		return fmt.Sprintf("%d-dark", l.width)
	}
	return fmt.Sprintf("%d-light", l.width)
}

// A tab shows one page, and collects the errors that the browser reports for it.
type tab struct {
	ctx context.Context

	mu     sync.Mutex
	faults []string
}

// open opens url in a new browser tab with the window width and color scheme of l, and waits until the page is ready.
func open(t *testing.T, browser context.Context, url string, l look) *tab {
	t.Helper()
	return openFor(t, patience, browser, url, l)
}

// openFor opens url in a new browser tab with the window width and color scheme of l, and waits until the page is
// ready. The tab's context expires after limit.
func openFor(t *testing.T, limit time.Duration, browser context.Context, url string, l look) *tab {
	t.Helper()
	ctx, end := chromedp.NewContext(browser)
	t.Cleanup(end)
	ctx, stop := context.WithTimeout(ctx, limit)
	t.Cleanup(stop)
	tb := &tab{ctx: ctx}
	if err := chromedp.Listen(ctx, tb.hear); err != nil {
		t.Fatal(err)
	}
	// Reports of each request and each style sheet would take a fifth of the time. The browser's log has the failed loads.
	_, networkErr := chromedp.Call(ctx, network.Disable, cdp.Empty{})
	_, cssErr := chromedp.Call(ctx, css.Disable, cdp.Empty{})
	if err := errors.Join(networkErr, cssErr); err != nil {
		t.Fatal(err)
	}
	scheme := "light"
	if l.dark {
		scheme = "dark"
	}
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media); err != nil {
		t.Fatal(err)
	}
	tb.do(t, chromedp.EmulateViewport(l.width, 900), chromedp.Navigate(url), chromedp.WaitReady(chromedp.CSS("body:not([aria-busy])")))
	return tb
}

// hear records a browser event as an error of the tab if it would appear in the browser's console: an exception,
// or a log entry such as that of a failed load.
func (tb *tab) hear(event any) {
	fault := ""
	switch e := event.(type) {
	case *log.EventEntryAdded:
		fault = fmt.Sprintf("%s: %s %s", e.Entry.Level, e.Entry.Text, e.Entry.URL)
	case *runtime.EventExceptionThrown:
		fault = "exception: " + e.ExceptionDetails.Text
	case *runtime.EventConsoleAPICalled:
		fault = fmt.Sprintf("console.%s", e.Type)
	default:
		return
	}
	tb.mu.Lock()
	defer tb.mu.Unlock()
	tb.faults = append(tb.faults, fault)
}

func (tb *tab) do(t *testing.T, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	for _, step := range steps {
		err := chromedp.Do(tb.ctx, step)
		for err != nil && strings.Contains(err.Error(), "Could not find node with given id") {
			err = chromedp.Do(tb.ctx, step) // the page redrew the element after it was found
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// eval returns the value of an expression in the page.
func eval[V any](t *testing.T, tb *tab, expression string) V {
	t.Helper()
	value, err := chromedp.Run(tb.ctx, chromedp.Evaluate[V](expression))
	if err != nil {
		t.Fatalf("%.80s: %v", expression, err)
	}
	return value
}

// await evaluates an expression in the page and returns the value of the resulting promise.
func await[V any](t *testing.T, tb *tab, expression string) V {
	t.Helper()
	value, err := chromedp.Run(tb.ctx, chromedp.Evaluate[V](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		t.Fatalf("%.80s: %v", expression, err)
	}
	return value
}

// heard returns the errors that the browser has reported. Browser events arrive in order, so a final evaluation ensures
// that all earlier ones have been received.
func (tb *tab) heard(t *testing.T) []string {
	t.Helper()
	eval[bool](t, tb, "true")
	tb.mu.Lock()
	defer tb.mu.Unlock()
	return slices.Clone(tb.faults)
}

// quiet checks that the browser has reported no errors.
func (tb *tab) quiet(t *testing.T) {
	t.Helper()
	for _, fault := range tb.heard(t) {
		t.Errorf("the console says: %s", fault)
	}
}

// A tab hears of each way in which a load can fail, except when the page itself cancels it.
func TestATabHearsOfFailedLoads(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/missing":
			http.NotFound(w, r)
		case "/closed":
			panic(http.ErrAbortHandler)
		case "/cut":
			w.Header().Set("Content-Type", "text/event-stream")
			w.Header().Set("Content-Length", "99")
			fmt.Fprint(w, "data: part")
		default:
			fmt.Fprint(w, `<link rel="icon" href="data:,"><p>page`)
		}
	}))
	t.Cleanup(server.Close)
	loads := map[string]string{
		"fetch":  `fetch(path).then(response => response.text())`,
		"module": `import(path)`,
		"stream": `new Promise(done => { const source = new EventSource(path); source.onerror = () => done(source.close()) })`,
	}
	tb := open(t, browse(t), server.URL, looks[0])
	await[bool](t, tb, `(stop => [fetch('/', stop), stop.abort()][0])(new AbortController()).then(() => false, () => true)`)
	tb.quiet(t)
	for how, load := range loads {
		for _, failure := range []string{"missing", "closed", "cut"} {
			path := "/" + failure + "?" + how
			await[bool](t, tb, fmt.Sprintf(`(path => %s)(%q).then(() => true, () => true)`, load, path))
			if !slices.ContainsFunc(tb.heard(t), func(fault string) bool { return strings.Contains(fault, path) }) {
				t.Errorf("no fault names %s", path)
			}
		}
	}
}

// keep resizes the window to the height of the whole page, with what its logs and requests have scrolled away, and
// writes a screenshot to file.
func (tb *tab) keep(t *testing.T, file string) {
	t.Helper()
	await[bool](t, tb, `Promise.allSettled(document.getAnimations().map(moving => moving.finished)).then(() => true)`)
	size := eval[[]int64](t, tb, `(panes => [
		innerWidth, document.documentElement.scrollHeight + panes.reduce((sum, pane) => sum + pane.scrollHeight - pane.clientHeight, 0),
	])([...document.querySelectorAll('.board, .board > .logs, .board > [data-view]')])`)
	tb.do(t, chromedp.EmulateViewport(size[0], size[1]))
	eval[bool](t, tb, `document.body.scrollTop = 0, document.getAnimations().forEach(moving => moving.finish()), true`)
	tb.screenshot(t, file)
}

// screenshot writes a picture of the window to file. One of the full page would resize the window for a moment, in
// which the console may redraw.
func (tb *tab) screenshot(t *testing.T, file string) {
	t.Helper()
	picture, err := chromedp.Call(tb.ctx, cdppage.CaptureScreenshot, cdppage.CaptureScreenshotParams{OptimizeForSpeed: new(true)})
	if err == nil && *smallPictures {
		picture.Data, err = smaller(picture.Data)
	}
	if err == nil {
		err = os.WriteFile(file, picture.Data, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
