//go:build unix

package cmd_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// smallSuite stands in for the browser tests. Its arguments are the end of TestMain, and the name and the body of a test.
// Each attempt of that test appends 1 to the file attempts, and each attempt of the next test 2.
const smallSuite = `package pages
import ("os"; "testing"; "time")
var before, _ = os.ReadFile("attempts")
var first = len(before) == 0
func hang() { time.Sleep(time.Hour) }
func count(test byte) { before = append(before, test); os.WriteFile("attempts", before, 0o644) }
func TestMain(m *testing.M) { m.Run(); %s }
func %s(t *testing.T) { count('1'); %s }
var failsToo bool
func TestRareToo(t *testing.T) { count('2'); if failsToo { t.Fail() } }
`

const failsOnce = `if first { t.Error("a rare fault") }`

// newSuiteCheckout returns a checkout in which make pages runs source with the real go test, and with these further flags.
func newSuiteCheckout(t *testing.T, source, flags string) checkout {
	c := newCheckout(t)
	program, err := exec.LookPath("go")
	c.must(err)
	settings, err := exec.CommandContext(t.Context(), program, "env", "GOROOT", "GOCACHE", "GOFLAGS").Output()
	c.must(err)
	values := strings.Split(string(settings), "\n")
	c.standIn("go", fmt.Sprintf(`test "$1" != test || GOCACHE=%q GOFLAGS=%q CGO_ENABLED=0 HOME= %q "$@" -shuffle=off %s`,
		values[1], values[2], filepath.Join(values[0], "bin", "go"), flags))
	c.standIn("make", `test "$1" != pages || tools/pages/run.sh`)
	c.write("tools/pages/go.mod", "module pages\ngo 1.26\n")
	c.write("tools/pages/pages_test.go", source)
	c.write("tools/pages/attempts", "")
	return c
}

func (c checkout) read(name string) string {
	content, err := os.ReadFile(filepath.Join(c.dir, name))
	c.must(err)
	return string(content)
}

func (c checkout) wantAttempts(want string) {
	c.Helper()
	if got := c.read("tools/pages/attempts"); got != want {
		c.Errorf("the attempts were %q, want %q", got, want)
	}
}

func TestAnIntermittentBrowserTestIsNamed(t *testing.T) {
	for name, test := range sweep.Map("one test", map[string]struct{ body, attempts, end string }{
		"no test":   {"", "12", " s\n"},
		"one test":  {failsOnce, "121", "has the first:\n  TestRare\n"},
		"a subtest": {`t.Run("sub", func(t *testing.T) {` + failsOnce + `})`, "121", "has the first:\n  TestRare\n"},
		"two tests": {"failsToo = true; " + failsOnce, "1212", "has the first:\n  TestRare\n  TestRareToo\n"},
	}) {
		t.Run(name, func(t *testing.T) {
			c := newSuiteCheckout(t, fmt.Sprintf(smallSuite, "", "TestRare", test.body), "")
			if out := c.run(0, "== passed", ".ci/run", "pages"); !strings.HasSuffix(out, test.end) {
				t.Errorf("want %q at the end of:\n%s", test.end, out)
			}
			c.wantAttempts(test.attempts)
			if test.body != "" && !strings.Contains(c.read("out/ci/pages-first-attempt.log"), "a rare fault") {
				t.Error("the first failure is not kept")
			}
		})
	}
}

// The gate selects browser tests with flags. Their repetition has the same flags, but selects only the failed test.
func TestARepetitionKeepsTheFlags(t *testing.T) {
	c := newSuiteCheckout(t, fmt.Sprintf(smallSuite, "", "TestRare", "if first || !testing.Short() { t.Fail() }"), "")
	c.standIn("make", "tools/pages/run.sh -run Rare -short")
	c.run(0, "has the first:\n  TestRare\n", ".ci/run", "pages")
	c.wantAttempts("121")
}

func TestARepetitionHidesNoOtherFailure(t *testing.T) {
	const twice, broken = "did not pass at its second attempt", "the run itself has failed"
	const rare, loss = "TestRare", "TestDemosEndInTheBrowserAsInTheBinary"
	if !strings.Contains(readFile(t, "tools/pages/site_test.go"), "func "+loss+"(") {
		t.Errorf("%s has a new name, which tools/pages/run.sh needs", loss)
	}
	for name, test := range sweep.Map("panic", map[string]struct{ main, name, body, more, flags, attempts, want string }{
		"second failure": {name: rare, body: "t.Fail()", attempts: "121", want: twice},
		"skip":           {name: rare, body: failsOnce + " else { t.Skip() }", attempts: "121", want: twice},
		"build failure":  {name: rare, body: "undefined()", want: broken},
		"panic":          {name: rare, body: "if first { panic(1) }", attempts: "1", want: broken},
		"check for loss": {name: loss, body: failsOnce, attempts: "12", want: "checks records for loss"},
		"slow page":      {name: rare, body: failsOnce, main: `if first { println("slow"); os.Exit(1) }`, attempts: "12", want: broken},
		"exit":           {name: rare, body: failsOnce, more: "func TestExit(*testing.T) { os.Exit(1) }", attempts: "12", want: broken},
		"timeout": {
			name: rare, body: failsOnce, more: "func TestHang(*testing.T) { hang() }", flags: "-timeout 3s", attempts: "12", want: broken,
		},
	}) {
		t.Run(name, func(t *testing.T) {
			c := newSuiteCheckout(t, fmt.Sprintf(smallSuite, test.main, test.name, test.body)+test.more, test.flags)
			if out := c.run(1, test.want, ".ci/run", "pages"); strings.Contains(out, "INTERMITTENT") {
				t.Errorf("a test is called intermittent:\n%s", out)
			}
			c.wantAttempts(test.attempts)
		})
	}
}

func TestOnlyCIRepeatsBrowserTests(t *testing.T) {
	c := newSuiteCheckout(t, fmt.Sprintf(smallSuite, "", "TestRare", failsOnce), "")
	c.run(1, "a rare fault", "tools/pages/run.sh")
	c.wantAttempts("12")
}
