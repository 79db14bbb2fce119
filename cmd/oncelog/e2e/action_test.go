//go:build unix

package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// An actionRun simulates a GitHub job in which tools/action.sh runs.
type actionRun struct {
	dir string // contains the files that GitHub provides to each step
}

const releaseArchive = "oncelog_1.2.3_linux_amd64.tar.gz"

// makeRelease is a script that builds a release whose program is the test binary, and a fake GitHub client that fetches it.
const makeRelease = `mkdir bin release program
printf '#!/bin/sh\nexec "%s" "$@"\n' "$SELF" >program/oncelog
printf '#!/bin/sh\nfor folder; do :; done # the last argument\ncp "%s"/* "$folder"\n' "$PWD/release" >bin/gh
chmod +x program/oncelog bin/gh
tar -czf release/` + releaseArchive + ` -C program oncelog`

func newActionRun(t *testing.T) actionRun {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	run := actionRun{dir: t.TempDir()}
	setup := exec.Command("sh", "-ec", makeRelease)
	setup.Dir = run.dir
	setup.Env = append(os.Environ(), "SELF="+self)
	if out, err := setup.CombinedOutput(); err != nil {
		t.Fatalf("cannot make a release: %v\n%s", err, out)
	}
	sum := sha256.Sum256([]byte(run.read(t, "release/"+releaseArchive)))
	saveFile(t, run.file("release/checksums.txt"), fmt.Sprintf("%x  %s\n", sum, releaseArchive))
	return run
}

func (r actionRun) file(name string) string { return filepath.Join(r.dir, name) }

// step runs tools/action.sh, the GitHub Action, with inputs (such as TRY=...) added to its environment, and returns its
// combined output.
func (r actionRun) step(t *testing.T, inputs ...string) (string, error) {
	t.Helper()
	script, err := filepath.Abs(filepath.Join("..", "..", "..", "tools", "action.sh"))
	if err != nil {
		t.Fatal(err)
	}
	step := exec.Command("bash", script)
	step.Dir = r.dir
	step.Env = append(os.Environ(), asProgram+"=1", "PATH="+r.file("bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"RUNNER_OS=Linux", "RUNNER_ARCH=X64", "RUNNER_TEMP="+r.dir, "GITHUB_PATH="+r.file("path"), "GITHUB_ENV="+r.file("env"),
		"GITHUB_STEP_SUMMARY="+r.file("summary"), "TRY=", "DEV=", "VERSION=")
	step.Env = append(step.Env, inputs...)
	out, err := step.CombinedOutput()
	return string(out), err
}

func (r actionRun) read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(r.file(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestActionStartsABroker(t *testing.T) {
	run := newActionRun(t)
	out, err := run.step(t, "DEV=--port 0 --console-port 0\n--topic 'orders:3'")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var broker banner
	if err := json.Unmarshal([]byte(run.read(t, "oncelog/broker.json")), &broker); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Kill(broker.PID, syscall.SIGTERM); err != nil {
			t.Error(err)
		}
	})
	if got, want := run.read(t, "env"), "KAFKA_BOOTSTRAP_SERVERS="+broker.Bootstrap+"\n"; got != want {
		t.Errorf("the next steps get %q, want %q", got, want)
	}
	if got, want := run.read(t, "path"), run.file("oncelog")+"\n"; got != want {
		t.Errorf("the next steps find programs in %q, want %q", got, want)
	}
	if code, out, errOut := execute(t, "", "topic", "list", "-b", broker.Bootstrap); code != cli.ExitOK || !strings.Contains(out, "orders") {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
}

// The GitHub Action runs oncelog try with the flags that tools/release/install.md shows, and
// writes the output to the job summary. If the program cannot start, the step fails and the
// summary says why.
func TestActionTriesAProgram(t *testing.T) {
	long(t)
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "tools", "release", "install.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(page), "\n    try: ")
	flags, _, found := strings.Cut(line, " -- python payments.py\n")
	if !found {
		t.Fatal("tools/release/install.md does not show how to try payments.py")
	}
	run := newActionRun(t)
	const program = ` --effects stdout --runs 2 -- sh -c 'oncelog/oncelog consume orders --group billing -b "$KAFKA_BOOTSTRAP_SERVERS"'`
	out, err := run.step(t, "TRY="+flags+program)
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != cli.ExitIncomplete {
		t.Errorf("two runs show no guarantee, but the step ends with %v:\n%s", err, out)
	}
	summary := run.read(t, "summary")
	if !strings.HasPrefix(summary, "### oncelog try\n```\nLearning what the program does") || !strings.Contains(summary, "stdout") ||
		!strings.Contains(summary, "holds only so far") {
		t.Errorf("the summary is %q", summary)
	}
	if out, err := run.step(t, "TRY=--help"); err != nil {
		t.Errorf("oncelog exits with 0, but the step ends with %v:\n%s", err, out)
	}
	out, err = run.step(t, "TRY=--runs 2 -- no-such-program")
	if err == nil || !strings.Contains(run.read(t, "summary"), "cannot start no-such-program") {
		t.Errorf("the step ends with %v, want an error that the summary has, too:\n%s", err, out)
	}
}

// withProgram installs a shell script in place of oncelog in the simulated GitHub job.
func (r actionRun) withProgram(t *testing.T, script string) {
	t.Helper()
	if err := os.MkdirAll(r.file("oncelog"), 0o700); err != nil {
		t.Fatal(err)
	}
	saveFile(t, r.file("oncelog/installed"), "")
	if err := os.WriteFile(r.file("oncelog/oncelog"), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
}

// The bash of Windows has sha256sum, but no shasum.
func TestActionChecksTheDownloadWithoutShasum(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		run := newActionRun(t)
		for name := range strings.FieldsSeq("bash dirname mkdir cp sha256sum tar gzip touch tee grep cat") {
			path, err := exec.LookPath(name)
			if err != nil {
				t.Skipf("needs %s", name)
			}
			if err := os.Symlink(path, run.file("bin/"+name)); err != nil {
				t.Fatal(err)
			}
		}
		if damaged {
			saveFile(t, run.file("release/checksums.txt"), strings.Repeat("0", 64)+"  "+releaseArchive+"\n")
		}
		out, err := run.step(t, "TRY=--help", "PATH="+run.file("bin"))
		if (err != nil) != damaged || damaged && !strings.Contains(out, "FAILED") {
			t.Errorf("with a wrong checksum: %v; the step ends with %v:\n%s", damaged, err, out)
		}
	}
}

func TestActionSplitsItsInputs(t *testing.T) {
	t.Setenv("GH_TOKEN", "secret")
	for input, want := range map[string]string{
		"TRY=--input 'a b'\n  -- python \"$RUNNER_OS.py\"\n": "<try><--input><a b><--><python><Linux.py>",
		"TRY=--help; touch x":                                "must be a list of arguments",
		"TRY=-- 'python":                                     "must be a list of arguments",
		"DEV=--user 'alice:a b' --user bob:$x;y":             "<dev><-o><json><--user><alice:a b><--user><bob:$x;y>",
		"DEV=":                                               "<dev><-o><json>",
		"DEV=--user 'alice":                                  "quote that is not closed",
	} {
		run := actionRun{dir: t.TempDir()}
		run.withProgram(t, `printf '<%s>' "$@" >&2; printf '%s' "$GH_TOKEN" >&2; exit 1`)
		if out, err := run.step(t, input); err == nil || !strings.Contains(out, want) || strings.Contains(out, "secret") {
			t.Errorf("%q: got %q, %v; want %q without the token", input, out, err, want)
		}
	}
}

func TestActionKeepsOutputInsideItsCodeBlock(t *testing.T) {
	const output = "```\n# FORGED\n```````"
	run := actionRun{dir: t.TempDir()}
	run.withProgram(t, "echo '"+output+"'")
	if out, err := run.step(t, "TRY=-- program"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	lines := strings.Split(strings.TrimSpace(run.read(t, "summary")), "\n")
	if fence := lines[1]; strings.Trim(fence, "`") != "" || strings.Contains(output, fence) || lines[len(lines)-1] != fence {
		t.Errorf("the summary is %q", lines)
	}
}
