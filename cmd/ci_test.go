//go:build unix

package cmd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A checkout has copies of the scripts of CI, and a PATH in which every program that builds, fetches or waits is a stand-in.
type checkout struct {
	*testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	c := checkout{t, t.TempDir()}
	for _, name := range []string{".ci/run", "tools/fetch.sh", "tools/pages/run.sh"} {
		c.write(name, readFile(t, name))
	}
	c.write("bin/skipped.txt", "SKIPPED TestDisk\n")
	for name := range strings.FieldsSeq("go npm sleep strace prlimit chromium-headless-shell") {
		c.standIn(name, "")
	}
	c.standIn("make", `echo "made: $*"`)
	c.standIn("nice", `exec "$@"`)
	c.standIn("id", "echo 0")
	c.standIn("uname", "echo Linux")
	for name := range strings.FieldsSeq("awk cat cp date dirname echo env getconf mkdir mktemp mv rm sed sort tee xargs") {
		path, err := exec.LookPath(name)
		c.must(err)
		c.must(os.Symlink(path, filepath.Join(c.dir, "bin", name)))
	}
	return c
}

func (c checkout) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c checkout) write(name, content string) {
	path := filepath.Join(c.dir, name)
	c.must(os.MkdirAll(filepath.Dir(path), 0o755))
	c.must(os.WriteFile(path, []byte(content), 0o755))
}

func (c checkout) standIn(program, script string) { c.write("bin/"+program, "#!/bin/sh\n"+script+"\n") }

func (c checkout) uninstall(program string) { c.must(os.Remove(filepath.Join(c.dir, "bin", program))) }

// run runs a script and returns its output. It fails the test unless the script exits with status and prints text.
func (c checkout) run(status int, text string, args ...string) string {
	c.Helper()
	script := exec.CommandContext(c.Context(), "bash", args...)
	script.Dir = c.dir
	script.Env = []string{"PATH=" + filepath.Join(c.dir, "bin"), "HOME=" + c.dir}
	out, err := script.CombinedOutput()
	if script.ProcessState.ExitCode() != status || !strings.Contains(string(out), text) {
		c.Fatalf("%s: %v, want status %d and %q in:\n%s", args, err, status, text, out)
	}
	return string(out)
}

func (c checkout) groups() []string { return strings.Fields(c.run(0, "test", ".ci/run", "--list")) }

// made runs .ci/run, and returns the arguments of each call of make.
func (c checkout) made(args ...string) (calls []string) {
	for line := range strings.Lines(c.run(0, "== passed", append([]string{".ci/run"}, args...)...)) {
		if call, found := strings.CutPrefix(line, "made: "); found {
			calls = append(calls, strings.TrimSpace(call))
		}
	}
	return calls
}

func TestWorkflowRunsEveryGroup(t *testing.T) {
	matrix := regexp.MustCompile(`(?m)^ +group: \[(.*)\]$`).FindStringSubmatch(readFile(t, ".github/workflows/build.yml"))
	if want := strings.Join(newCheckout(t).groups(), ", "); matrix == nil || matrix[1] != want {
		t.Errorf("build.yml must have the line group: [%s]", want)
	}
}

func TestGroupsAddUpToTheFullRun(t *testing.T) {
	c := newCheckout(t)
	var parts []string
	for _, group := range c.groups() {
		parts = append(parts, c.made(group, "7")...)
	}
	full := c.made("full", "7")
	slices.Sort(parts)
	slices.Sort(full)
	if !slices.Equal(parts, full) {
		t.Errorf("the groups make\n%q\nbut the full run makes\n%q", parts, full)
	}
	if len(slices.Compact(slices.Clone(full))) != len(full) {
		t.Errorf("the full run makes something twice: %q", full)
	}
}

func TestTheFullRunHasEachTargetOfTheGate(t *testing.T) {
	c := newCheckout(t)
	targets := []string{"site"} // make pages builds it
	for _, call := range c.made("full") {
		targets = append(targets, strings.Fields(call)[0])
	}
	for _, call := range c.made() {
		if !slices.Contains(targets, strings.Fields(call)[0]) {
			t.Errorf("the gate makes %s, but no group does", call)
		}
	}
}

// Without SEED, some targets take their seed from the clock. With it, make sim would run only one seed.
func TestTheGateAndTheGroupsHaveFixedSeeds(t *testing.T) {
	c := newCheckout(t)
	rule := regexp.MustCompile(`(?m)^(.*): export ONCELOG_SEED = `).FindStringSubmatch(readFile(t, "Makefile"))
	if rule == nil {
		t.Fatal("no target of the Makefile sets ONCELOG_SEED")
	}
	calls := c.made()
	for _, group := range c.groups() {
		calls = append(calls, c.made(group)...)
	}
	for _, call := range calls {
		words := strings.Fields(call)
		if got, want := slices.Contains(words, "SEED=1"), slices.Contains(strings.Fields(rule[1]), words[0]); got != want {
			t.Errorf("make %s has a fixed seed: %v, want %v", call, got, want)
		}
	}
}

func TestTheFullRunTakesANewSeedAndSaysHowToRepeatIt(t *testing.T) {
	c := newCheckout(t)
	c.uninstall("date")
	c.standIn("date", "echo 1234")
	calls := c.made("full")
	for _, want := range []string{
		"test-all SEED=1234", "race SEED=1234", "sim SEEDS=300 FROM=1234", "sim-race FROM=1234", "pages ONCELOG_SEED=1234",
	} {
		if !slices.Contains(calls, want) {
			t.Errorf("make %s is missing in %q", want, calls)
		}
	}
	c.standIn("make", `test "$1" != sim`)
	c.run(1, ".ci/run GROUP 1234\n", ".ci/run", "full")
}

func TestTheRunEndsWithTheSecondsOfEachStep(t *testing.T) {
	c := newCheckout(t)
	calls := c.made()
	c.standIn("make", `test "$1" != check`)
	_, table, _ := strings.Cut(c.run(1, "== FAILED in", ".ci/run"), "== seconds  CPU seconds  step\n")
	for _, call := range calls {
		if !regexp.MustCompile(`(?m)^ +\d+ +\d+  \S*.*make ` + regexp.QuoteMeta(call) + `$`).MatchString(table) {
			t.Errorf("make %s is missing in:\n%s", call, table)
		}
	}
}

func TestAKilledStepHasOneRow(t *testing.T) {
	c := newCheckout(t)
	c.standIn("make", "kill -KILL $$")
	_, table, _ := strings.Cut(c.run(1, "== FAILED in", ".ci/run", "planted"), "== seconds  CPU seconds  step\n")
	if !regexp.MustCompile(`^( +\d+ +\d+  (fetch_modules|make planted)\n){2}== FAILED`).MatchString(table) {
		t.Errorf("want a row for each of the two steps:\n%s", table)
	}
}

func TestAnInterruptedRunHasNotPassed(t *testing.T) {
	c := newCheckout(t)
	c.standIn("make", `kill "$SCRIPT"`)
	if out := c.run(-1, "== make planted", "-c", `SCRIPT=$$ exec "$BASH" .ci/run planted`); strings.Contains(out, "== passed") {
		t.Errorf("the run claims to have passed:\n%s", out)
	}
}

func TestEveryStepCanFailTheRun(t *testing.T) {
	c := newCheckout(t)
	gate := c.made()
	full := c.made("full", "7")
	for _, call := range sweep.Slice(0, gate) {
		c.standIn("make", `test "$*" != '`+call+`'`)
		c.run(1, "== FAILED", ".ci/run")
	}
	for _, call := range sweep.Slice(0, full) {
		c.standIn("make", `test "$*" != '`+call+`'`)
		c.run(1, "== FAILED", ".ci/run", "full", "7")
	}
	c.standIn("make", "exit 1")
	for _, group := range sweep.Slice(0, c.groups()) {
		c.run(1, "== FAILED", ".ci/run", group)
	}
}

func TestTheRunBeginsWithTheShortTestsAndListsAllFailures(t *testing.T) {
	c := newCheckout(t)
	calls := c.made()
	if calls[0] != "test" {
		t.Errorf("the run begins with make %s, want make test", calls[0])
	}
	c.must(os.Remove(filepath.Join(c.dir, "bin", "skipped.txt")))
	c.standIn("make", `echo "--- FAIL: Test of $*"; exit 2`)
	out := c.run(1, "== FAILED in", ".ci/run")
	_, list, _ := strings.Cut(out, "== FAILED in")
	for _, call := range calls {
		if n := strings.Count(list, "make "+call+"\n    --- FAIL: Test of "+call+"\n"); n != 1 {
			t.Errorf("make %s is listed %d times, want once, in:%s", call, n, list)
		}
	}
	if strings.Contains(out, "== passed") {
		t.Errorf("the failed run claims to have passed:\n%s", out)
	}
	if kept, err := os.ReadDir(filepath.Join(c.dir, "out", "ci")); len(kept) != len(calls) {
		t.Errorf("out/ci has %d logs, want %d: %v", len(kept), len(calls), err)
	}
}

func TestAnUnknownGroupOrAWrongSeedIsRejected(t *testing.T) {
	c := newCheckout(t)
	c.run(2, `there is no group "tset"`, ".ci/run", "tset")
	c.run(2, `there is no group ""`, ".ci/run", "")
	c.run(2, `can follow test, not "lint"`, ".ci/run", "test", "lint")
	c.run(2, `can follow full, not "1 2"`, ".ci/run", "full", "1", "2")
	for _, seed := range []string{"", "0", "010", "-1", "4294967296", "18446744073709551617"} {
		c.run(2, "only a seed from 1 to 4294967295", ".ci/run", "full", seed)
	}
}

func TestLongTestsAreNotSkippedSilently(t *testing.T) {
	c := newCheckout(t)
	c.run(0, "SKIPPED TestDisk\n== seconds", ".ci/run", "full")
	for _, program := range []string{"prlimit", "strace"} {
		c.uninstall(program)
		c.run(1, program+" is missing", ".ci/run", "long")
	}
}

func TestPagesFailWithoutTheirTools(t *testing.T) {
	for program, want := range map[string]string{
		"chromium-headless-shell": "Chromium is not installed",
		"go":                      "modules of tools/pages cannot be fetched",
		"npm":                     "axe-core cannot be fetched",
	} {
		c := newCheckout(t)
		c.uninstall(program)
		c.standIn("apt-get", "exit 100")
		c.run(1, want, "tools/pages/run.sh")
	}
}

func TestPagesInstallChromiumAfterAnOutage(t *testing.T) {
	c := newCheckout(t)
	c.uninstall("chromium-headless-shell")
	c.standIn("sleep", `test "$1" = 0 || : >"$HOME/waited"`)
	c.standIn("apt-get", `test -e "$HOME/waited" && cp "$0" "$HOME/bin/chromium-headless-shell"`)
	c.standIn("go", `echo "$1 with ${AXE##*/}"`)
	c.run(0, "test with axe.min.js", "tools/pages/run.sh")
}
