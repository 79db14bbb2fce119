package e2e

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/internal/freeport"
)

// The image's shell reports a missing command as bash does, and once in the container's log.
func TestAMissingCommandAppearsOnceInTheLog(t *testing.T) {
	t.Parallel()
	dockerfile, err := os.ReadFile("../../../tools/image/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	variable := regexp.MustCompile(`(?m)^ENV (BASH_FUNC_\S+=)'(.*)'$`).FindStringSubmatch(strings.ReplaceAll(string(dockerfile), "\\\n", ""))
	if variable == nil {
		t.Fatal("the Dockerfile defines no function for bash")
	}
	for _, c := range []struct{ flags, script, message, hint string }{
		{"--posix", "true\nno-such-tool -L", "sh: line 2: no-such-tool: command not found\n", "which has no no-such-tool."},
		{"--posix", "no-such-tool >/dev/null 2>&1", "", "which has no no-such-tool."},
		{"", "--topic a\n--partitions 1", "sh: line 1: --topic: command not found\nsh: line 2: --partitions: command not found\n", "on one line"},
	} {
		shell := newImageShell(t, "HANDLER="+variable[1]+variable[2], "SCRIPT="+c.script)
		for range 2 {
			code, out, errOut := shell.run(`env "$HANDLER" bash ` + c.flags + ` -c -- "$SCRIPT" sh`)
			if code != 127 || out != "" || errOut != c.message {
				t.Errorf("%q: exit %d, %q and %q; want 127 and only %q", c.script, code, out, errOut, c.message)
			}
		}
		_, log, _ := shell.run("cat " + shell.log)
		if strings.Count(log, c.hint) != 1 {
			t.Errorf("%q: want %q once in the log:\n%s", c.script, c.hint, log)
		}
	}
}

// Docker kills only the shell of a health check that times out. Its check must end too, but a change must complete.
func TestOnlyAChangeOutlivesItsShell(t *testing.T) {
	t.Parallel()
	later, errLater := freeport.Address()
	wrong, errWrong := freeport.Address()
	address, errAddress := freeport.Address()
	output, input, errPipe := os.Pipe()
	if err := errors.Join(errLater, errWrong, errAddress, errPipe); err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	first := start(t, "serve", "--set", "listeners=PLAINTEXT://"+address, "--set", "advertised.listeners=PLAINTEXT://"+wrong, "--set", "log.dirs="+t.TempDir())
	defer first.end()
	shell := exec.Command("sh", "-c", "kafka-topics --create --topic t --bootstrap-server "+later+" & kafka-topics --list --bootstrap-server "+address+"; exit 1")
	shell.Env, shell.Stdout, shell.Stderr, shell.SysProcAttr = newImageShell(t).env, input, input, &syscall.SysProcAttr{Setsid: true}
	if err := errors.Join(shell.Start(), input.Close()); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	await := func(text string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
			t.Log(lines.Text())
		}
		t.Fatalf("the calls have ended without %q (%v)", text, lines.Err())
	}
	await("sends clients to " + wrong) // the check has now waited for a second
	if err := shell.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := shell.Wait(); !errors.As(err, new(*exec.ExitError)) {
		t.Fatalf("the killed shell: %v", err)
	}
	await("the calling shell has ended")
	second := start(t, "serve", "--set", "listeners=PLAINTEXT://"+later, "--set", "log.dirs="+t.TempDir())
	defer second.end()
	await("Created topic t.")
}
