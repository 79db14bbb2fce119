package pages

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// root returns the root directory of the repository.
func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// oncelog returns the path of the program that make build creates.
func oncelog(t *testing.T) string { return filepath.Join(root(t), "bin", "oncelog") }

// bend holds settings that make a broker fail two rules, so that its report has failures to show. failed lists those rules.
var (
	bend   = []string{"--set", "log.message.timestamp.after.max.ms=9223372036854775807", "--set", "offset.metadata.max.bytes=1000000"}
	failed = []string{"produce/time/1", "group/offset/2"}
)

// A broker holds the addresses of a running broker for clients and browsers.
type broker struct {
	Bootstrap, HTTP, Console string
	Registry                 string `json:"schema_registry"`
}

// dev starts oncelog dev with args on free ports, to run until the test ends, and returns its addresses.
func dev(t *testing.T, args ...string) broker {
	t.Helper()
	return start(t, append([]string{"dev", "--verbose", "--port", "0", "--console-port", "0", "--log-dirs", t.TempDir()}, args...)...)
}

// start starts the oncelog server command args, to run until the test ends, and returns its addresses.
func start(t *testing.T, args ...string) broker {
	t.Helper()
	b, _ := startStoppable(t, args...)
	return b
}

// startStoppable is like start, and also returns a function that ends the command earlier.
func startStoppable(t *testing.T, args ...string) (broker, func()) {
	t.Helper()
	cmd := exec.Command(oncelog(t), append(args, "-o", "json")...)
	cmd.Args[0] = "bin/oncelog" // as users type it in a clone
	cmd.Stderr = logFile(t, args[0])
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v (make build)", err)
	}
	var banner broker
	if err := json.NewDecoder(bufio.NewReader(out)).Decode(&banner); err != nil {
		t.Fatalf("the banner of oncelog %s: %v", args[0], err)
	}
	stop := sync.OnceFunc(func() {
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
			t.Errorf("oncelog %s ends with %v", args[0], err)
		}
	})
	t.Cleanup(stop)
	return banner, stop
}

// logFile creates a file in out/logs for the log of a server command. It is removed only if the test passes, so it also
// remains after a timeout.
func logFile(t *testing.T, command string) *os.File {
	t.Helper()
	dir := filepath.Join(root(t), "out", "logs", "pages")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	file, err := os.CreateTemp(dir, url.QueryEscape(t.Name())+"-"+command+"-*.log")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := file.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Log("kept", file.Name())
		} else if err := os.Remove(file.Name()); err != nil {
			t.Error(err)
		}
	})
	return file
}

// A judged is a broker that fails some rules, and the location of its report.
type judged struct{ broker, dir, report string }

// judge runs part of the conformance suite against a new broker whose settings (bend) make it fail two rules. It
// returns the broker's address and the location of the HTML report.
func judge(t *testing.T) judged {
	t.Helper()
	j := judged{broker: dev(t, bend...).Bootstrap, dir: t.TempDir()}
	j.report = filepath.Join(j.dir, "report.html")
	cmd := exec.CommandContext(t.Context(), oncelog(t), append([]string{"conformance", "run", "-b", j.broker, "--html", "report.html", "idempotence", "produce", "txn/empty", "topic/reassign"}, failed...)...)
	cmd.Dir = j.dir
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 {
		t.Fatalf("exit %d, want 1 (%v)\n%s", cmd.ProcessState.ExitCode(), err, out)
	}
	return j
}

// conformancePages returns the pages of the conformance suite: a report with failures, the timeline of one of them, and
// a report without failures.
func conformancePages(t *testing.T) []page {
	t.Helper()
	j := judge(t)
	timelines, err := filepath.Glob(filepath.Join(j.dir, ".oncelog", "runs", "*", "*", "timeline.html"))
	if err != nil || len(timelines) != len(failed) {
		t.Fatalf("timelines %q (%v), want %d", timelines, err, len(failed))
	}
	kept := filepath.Join(j.dir, "kept.html")
	if out, err := exec.CommandContext(t.Context(), oncelog(t), "conformance", "run", "-b", j.broker, "--html", kept, "idempotence").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return []page{{"report", fileURL(j.report)}, {"timeline", fileURL(timelines[0])}, {"kept", fileURL(kept)}}
}

// Each failure in the conformance suite's HTML report links to a valid timeline and trace, and shows a command that reproduces it.
func TestFailuresAreFollowed(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	j := judge(t)
	tb := open(t, browser, fileURL(j.report), looks[0])
	shown := eval[[]string](t, tb, `[...document.querySelectorAll("article")].map(a => a.id)`)
	if len(shown) != len(failed) {
		t.Fatalf("the report shows failures of %q, want %q", shown, failed)
	}
	for _, id := range failed {
		t.Run(strings.ReplaceAll(id, "/", "-"), func(t *testing.T) {
			article := `document.getElementById("` + id + `")`
			links := eval[[]string](t, tb, `[...`+article+`.querySelectorAll("a")].map(a => a.href)`)
			if len(links) != 2 || !strings.HasSuffix(links[0], "/timeline.html") || !strings.HasSuffix(links[1], "/wire.jsonl") {
				t.Fatalf("links %q, want those of a timeline.html and a wire.jsonl", links)
			}
			follow(t, browser, links[0], id)
			lines(t, links[1])
			again(t, j, id, eval[string](t, tb, article+`.querySelector("code").textContent`))
		})
	}
	tb.quiet(t)
}

// follow opens the timeline page at address. It checks that the title begins with the rule id, and that a request's
// fields are hidden until its line is clicked.
func follow(t *testing.T, browser context.Context, address, id string) {
	t.Helper()
	tb := open(t, browser, address, looks[0])
	if title := eval[string](t, tb, `document.querySelector("h1").textContent`); !strings.HasPrefix(title, id+" ") {
		t.Errorf("the timeline is that of %q, want %s", title, id)
	}
	if eval[bool](t, tb, `document.querySelector("pre").checkVisibility()`) {
		t.Error("the fields of a request are unfolded before somebody asks for them")
	}
	tb.hit(t, "summary")
	if got := eval[string](t, tb, `document.querySelector("details[open] pre").innerText`); !strings.Contains(got, "{") {
		t.Errorf("a request unfolds to %q, want its fields", got)
	}
	tb.quiet(t)
}

// lines checks that the request trace at the file URL address is not empty, and that each line is a JSON object with a direction.
func lines(t *testing.T, address string) {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(u.Path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	n := 0
	for dec := json.NewDecoder(file); dec.More(); n++ {
		var entry struct{ API, Direction string }
		if err := dec.Decode(&entry); err != nil || entry.Direction == "" {
			t.Fatalf("line %d of the trace is %+v, %v", n+1, entry, err)
		}
	}
	if n == 0 {
		t.Error("the trace is empty")
	}
}

// again runs command, taken from the conformance report of j, and checks that it reproduces the failure of exactly the rule id.
func again(t *testing.T, j judged, id, command string) {
	t.Helper()
	args := strings.Fields(command)
	if len(args) == 0 || args[0] != "oncelog" {
		t.Fatalf("the command is %q", command)
	}
	cmd := exec.CommandContext(t.Context(), oncelog(t), args[1:]...)
	cmd.Dir = j.dir
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), id+" ") || !strings.Contains(string(out), "0 passed · 1 failed") {
		t.Errorf("%s: exit %d (%v), want the failure of %s\n%s", command, cmd.ProcessState.ExitCode(), err, id, out)
	}
}
