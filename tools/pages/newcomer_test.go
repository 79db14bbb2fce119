package pages

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// A screen is a terminal of this size.
const screenRows, screenColumns = 24, 100

var (
	consoleBlock  = regexp.MustCompile("(?s)```console\n.*?```")
	typedCommand  = regexp.MustCompile(`(?m)^\$ (.+)$`)
	bannerAddress = regexp.MustCompile(`^ +(Kafka|Console) +(\S+)`)
)

// commandsOf returns the commands in the console blocks of a page of the repository. TestManual compares their output.
func commandsOf(t *testing.T, page string) (commands []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), page))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range consoleBlock.FindAllString(string(text), -1) {
		for _, m := range typedCommand.FindAllStringSubmatch(block, -1) {
			commands = append(commands, m[1])
		}
	}
	return commands
}

// A newcomer has oncelog dev --faults in one terminal, and types commands into another.
type newcomer struct {
	broker
	env    []string
	banner string
	log    *os.File
}

func newNewcomer(t *testing.T) *newcomer {
	t.Helper()
	n := &newcomer{log: logFile(t, "dev")}
	isSetting := func(v string) bool { return strings.HasPrefix(v, "KAFKA_") || strings.HasPrefix(v, "ONCELOG_") }
	n.env = append(slices.DeleteFunc(os.Environ(), isSetting),
		"TMPDIR="+t.TempDir(), "PATH="+filepath.Dir(oncelog(t))+":"+os.Getenv("PATH"))
	cmd := exec.Command(oncelog(t), "dev", "--faults", "--port", "0", "--console-port", "0")
	cmd.Env, cmd.Stderr = n.env, n.log
	out, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatalf("%v (make build)", err)
	}
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("oncelog dev ends with %v", err)
		}
	})
	addresses := map[string]string{}
	for scan := bufio.NewScanner(out); !strings.Contains(n.banner, "\nReady") && scan.Scan(); {
		n.banner += scan.Text() + "\n"
		if m := bannerAddress.FindStringSubmatch(scan.Text()); m != nil {
			addresses[m[1]] = m[2]
		}
	}
	if n.Bootstrap, n.Console = addresses["Kafka"], addresses["Console"]; n.Bootstrap == "" || n.Console == "" {
		t.Fatalf("the banner lacks an address:\n%s", n.banner)
	}
	return n
}

// types runs a command of the manual against the newcomer's broker, and returns all its output.
func (n *newcomer) types(t *testing.T, command string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", strings.ReplaceAll(command, "localhost:9092", n.Bootstrap))
	cmd.Dir, cmd.Env = root(t), append(slices.Clip(n.env), "ONCELOG_BROKERS="+n.Bootstrap)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

// fitsOneScreen fails the test if text needs more than one screen, with its long lines wrapped.
func fitsOneScreen(t *testing.T, what, text string) {
	t.Helper()
	rows := 0
	for line := range strings.Lines(text) {
		rows += 1 + (len([]rune(line))-1)/(screenColumns+1)
	}
	if rows > screenRows {
		t.Errorf("%s has %d rows, want at most %d. It begins:\n%.1500s", what, rows, screenRows, text)
	}
}

// problemsShown opens the console, and returns the tone and all the text of its finding.
func (n *newcomer) problemsShown(t *testing.T) (tone, text string) {
	t.Helper()
	tb := open(t, browse(t), n.Console+"/#view=records", looks[2])
	tb.until(t, patience, "the check for problems", `document.querySelector('#problems .lead').innerText.includes('as of')`)
	return eval[string](t, tb, `document.querySelector('#problems [data-tone]').dataset.tone`),
		eval[string](t, tb, `document.querySelector('#problems').textContent`)
}

// A newcomer keeps one broker for the README's demo and conformance run, the first steps, and the lesson on transactions.
func TestANewcomersPath(t *testing.T) {
	t.Parallel()
	n := newNewcomer(t)
	readme := commandsOf(t, "README.md")
	for _, step := range [][2]string{{"oncelog demo run ", "stored more than once"}, {"oncelog conformance run ", "passed · 0 failed"}} {
		i := slices.IndexFunc(readme, func(command string) bool { return strings.Contains(command, step[0]) })
		if i < 0 {
			t.Fatalf("the README has no command %s", step[0])
		}
		if out := n.types(t, readme[i]); !strings.Contains(out, step[1]) {
			t.Fatalf("%s does not print %q:\n%s", readme[i], step[1], out)
		}
	}
	if tone, text := n.problemsShown(t); tone != "quiet" {
		t.Errorf("after the README's commands, the console's finding has the tone %q: %.300s", tone, text)
	}

	for _, command := range commandsOf(t, "docs/first-steps.md") {
		if !strings.HasPrefix(command, "oncelog dev ") {
			n.types(t, command)
		}
	}
	const duplicate, ofSuite = "orders-0: the record at offset 2 is a duplicate", "txn-zombie"
	why := n.types(t, "oncelog why")
	if first, _, _ := strings.Cut(why, "\n"); !strings.HasSuffix(first, duplicate) || strings.Contains(why, ofSuite) {
		t.Errorf("oncelog why must begin with the duplicate, and name no case of the suite:\n%.1500s", why)
	}
	fitsOneScreen(t, "the output of oncelog why", why)
	if _, text := n.problemsShown(t); !strings.HasPrefix(text, duplicate) || strings.Contains(text, ofSuite) {
		t.Errorf("the console must begin with the duplicate, and name no case of the suite: %.300s", text)
	}
	if named := n.types(t, "oncelog why --client oncelog-conformance"); !strings.Contains(named, ofSuite) {
		t.Errorf("oncelog why --client names no case of the suite:\n%s", named)
	}

	t.Run("lesson 6", func(t *testing.T) { n.learnsTransactions(t) })
	log, err := os.ReadFile(n.log.Name())
	if err != nil {
		t.Fatal(err)
	}
	fitsOneScreen(t, "the broker's terminal", n.banner+string(log))
}

func (n *newcomer) learnsTransactions(t *testing.T) {
	tb := open(t, browse(t), n.Console+"/#lesson=transactions", looks[2])
	l := learner{t, tb}
	tb.until(t, patience, "its form", `document.querySelector('[data-do="send"]').checkVisibility()`)
	tb.until(t, patience, "its log", `document.querySelector('#lanes [data-partition^="lesson-"]')`)
	l.choose("send-transaction", "open")
	for i, partition := range []string{"0", "1"} {
		l.choose("send-partition", partition)
		l.press("Send")
		l.steps(i + 1)
	}
	// Events keep the buttons only until the page loads the state again. The server's copy of the state can be a moment old.
	got := await[string](t, tb, `(async () => {
		const get = async path => (await fetch(path)).json()
		const sent = (await get('/api/events?follow=false')).findLast(e => e.txid === 'page').n
		let state
		do state = await get('/api/state'); while (state.event < sent)
		return [state.transactions.find(t => t.id === 'page')?.state ?? 'missing', ...state.warnings ?? []].join('; ')
	})()`)
	if got != "Ongoing" {
		t.Fatalf("the lesson's transaction and the console's warnings are %q, want Ongoing and none", got)
	}
	l.press("Commit")
	tb.until(t, lessonTime, "green lesson", `document.querySelector('[data-lesson][data-done]')`)
	tb.quiet(t)
}
