package pages

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
)

//go:embed screen.js
var screenScript string

// A screen is what a learner sees of a lesson.
type screen struct {
	Done                      int // steps
	Finished                  bool
	Step, Hint, Said, Clients string
	Buttons                   []button // those that can be pressed
	Fields                    map[string]field
	Topic                     string // to which the form sends
	Busy                      int    // requests of the page that change something and have no response yet
	Ruling                    int    // those of them that change the fault rules
	Event                     int    // the newest one that both the page's snapshot and its stream have reached
}

type button struct {
	Name, Action, Arg string
	Broker            int // on whose card it is, or 0
}

type field struct {
	Value   string
	Options []string
}

// A lessonPage shows a lesson. Its global variable probe has the functions look, press and edit.
type lessonPage interface {
	// load opens the lesson, or reloads it.
	load(t *testing.T)
	// eval returns the value of an expression or of its promise, as JSON.
	eval(t *testing.T, expression string) []byte
}

// A headlessPage runs the modules of the console in Node.js, without a browser.
type headlessPage struct {
	modules, address, lesson string

	input  *json.Encoder
	output *bufio.Reader
	stop   func()
}

// consoleModules returns a copy of the console's files, in a directory whose scripts Node.js takes for modules.
func consoleModules(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	err := os.CopyFS(dir, os.DirFS(filepath.Join(root(t), "testkit", "console", "page")))
	for name, text := range map[string]string{
		"package.json": `{"type": "module"}`,
		"names.js":     `export const apis = {}, errors = {}`, // the server generates it, for the drawings
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func (p *headlessPage) load(t *testing.T) {
	t.Helper()
	if p.stop != nil {
		p.stop()
	}
	cmd := exec.Command("node", "--single-threaded", "headless.mjs", p.modules, p.address, p.lesson)
	cmd.Stderr = t.Output()
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatalf("start Node.js: %v", err)
	}
	p.input, p.output = json.NewEncoder(input), bufio.NewReader(output)
	p.stop = sync.OnceFunc(func() {
		if err := errors.Join(input.Close(), cmd.Wait()); err != nil {
			t.Errorf("the page ends with %v", err)
		}
	})
	t.Cleanup(p.stop)
	p.eval(t, screenScript)
}

func (p *headlessPage) eval(t *testing.T, expression string) []byte {
	t.Helper()
	err := p.input.Encode(expression)
	line, readErr := p.output.ReadBytes('\n')
	if err = errors.Join(err, readErr); err != nil {
		t.Fatalf("%.80s: %v", expression, err)
	}
	return line
}

// A browserPage is the whole console in Chromium.
type browserPage struct {
	address, lesson string
	tab             *tab
}

// browserProbe is a script that sets probe. It finds the page's store at the next call of one of its methods.
const browserProbe = `(async () => {
	const { prototype } = (await import('/store.js')).Store, { changed } = prototype
	const store = await new Promise(found => {
		prototype.changed = function (rest) { found(this), changed.call(this, rest) }
		dispatchEvent(new Event('resize'))
	})
	const describe = node => !node.localName ? node.data : {
		tag: node.localName, attributes: Object.fromEntries([...node.attributes].map(a => [a.name, a.name === 'value' ? a.value : a.value || true])),
		children: [...node.childNodes].filter(child => !child.localName || child.localName === 'option' || child.checkVisibility()).map(describe),
	}
	globalThis.probe = {
		store,
		roots: () => [...document.querySelectorAll('#course, #cluster, .dock > *')].filter(e => e.checkVisibility()).map(describe),
		press: (name, arg) => [...document.querySelectorAll('button')].find(e => e.dataset.do === name && (e.dataset.arg ?? '') === arg).click(),
		edit(id, property, value) {
			document.getElementById(id)[property] = value
			document.getElementById(id).dispatchEvent(new Event('input', { bubbles: true }))
		},
	}
})()`

func (p *browserPage) load(t *testing.T) {
	t.Helper()
	if p.tab == nil {
		p.tab = open(t, browse(t), p.address+"/#lesson="+p.lesson, looks[2])
	} else {
		p.tab.do(t, chromedp.Reload(), chromedp.WaitReady(chromedp.CSS("body:not([aria-busy])")))
	}
	p.eval(t, browserProbe)
	p.eval(t, screenScript)
}

func (p *browserPage) eval(t *testing.T, expression string) []byte {
	t.Helper()
	return []byte(await[string](t, p.tab, fmt.Sprintf("(async () => JSON.stringify(await (\n%s\n) ?? null))()", expression)))
}
