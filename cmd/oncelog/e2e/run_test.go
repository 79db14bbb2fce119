//go:build unix

package e2e

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/service"
)

// A wrapper is a process of oncelog run. Its service holds the FIFO alive open, and so does a child of that.
type wrapper struct {
	cmd   *exec.Cmd
	stdin io.Closer
	alive *bufio.Reader
}

// startWrapper runs a service that writes its variables to the FIFO, and then waits.
func startWrapper(t *testing.T, p *process) (w *wrapper, variables string) {
	t.Helper()
	fifo := filepath.Join(t.TempDir(), "alive")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `exec 3>"$0"; sleep 600 & echo "$KAFKA_BOOTSTRAP_SERVERS $OWN $SCHEMA_REGISTRY_URL" >&3; wait`
	w = &wrapper{cmd: command(t, "run", "-b", p.Bootstrap, "--until-eof", "-o", "json", "--env", "OWN", "sh", "-c", script, fifo)}
	w.cmd.Env = append(w.cmd.Env, "OWN=at={brokers},b")
	stdin, inErr := w.cmd.StdinPipe()
	stdout, outErr := w.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, w.cmd.Start()); err != nil {
		t.Fatal(err)
	}
	w.stdin = stdin
	t.Cleanup(func() { _ = w.cmd.Process.Kill() }) // it has ended unless the test has failed
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != `{"started":true}`+"\n" {
		t.Fatalf("oncelog run has printed %q: %v", line, err)
	}
	alive, err := os.Open(fifo)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = alive.Close() }) // nothing was written
	w.alive = bufio.NewReader(alive)
	variables, err = w.alive.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return w, strings.TrimSpace(variables)
}

func TestRunEndsItsServiceHoweverItEnds(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*wrapper, *process) error{
		"its input ends":  func(w *wrapper, _ *process) error { return w.stdin.Close() },
		"SIGTERM":         func(w *wrapper, _ *process) error { return w.cmd.Process.Signal(syscall.SIGTERM) },
		"SIGKILL":         func(w *wrapper, _ *process) error { return w.cmd.Process.Kill() },
		"the broker dies": func(_ *wrapper, p *process) error { return p.cmd.Process.Kill() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := start(t, "dev", "--faults", "--port", "0", "--schema-registry=localhost:0", "--log-dirs", t.TempDir())
			w, variables := startWrapper(t, p)
			if want := fmt.Sprintf("%s at=%[1]s,b %s", p.Bootstrap, p.SchemaRegistry); variables != want {
				t.Errorf("the service has got %q, want %q", variables, want)
			}
			if err := end(w, p); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadAll(w.alive); err != nil { // it ends with the last process
				t.Error(err)
			}
			if err := w.cmd.Wait(); (err != nil) != (name == "SIGKILL") {
				t.Errorf("oncelog run has ended with %v", err)
			}
		})
	}
}

func TestRunReportsAFailedStartAndAnExit(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--faults", "--port", "0", "--log-dirs", t.TempDir())
	code, out, errOut := execute(t, "", "run", "-b", p.Console, "-o", "json", "--", "no-such-program")
	if code != cli.ExitUsage || !strings.HasPrefix(out, `{"started":false,"error":"cannot start the service: `) || errOut == "" {
		t.Errorf("a missing program: exit %d, %s%s", code, out, errOut)
	}
	code, _, errOut = execute(t, "", "fault", "add", "-b", p.Console, "drop", "api=Produce", "topic=a", "then=crash")
	if code == cli.ExitOK || !strings.Contains(errOut, "then=crash needs a service") {
		t.Errorf("a crash without a service: exit %d, %s", code, errOut)
	}

	w := command(t, "run", "-b", p.Console, "sh", "-c", "echo no database; exit 7")
	stdout, err := w.StdoutPipe()
	if err := errors.Join(err, w.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(w.Process.Signal(syscall.SIGTERM), w.Wait()); err != nil {
			t.Error(err)
		}
	}()
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	const ended = "the service has ended with exit code 7"
	code, _, errOut = execute(t, "", "wait", "idle", "-b", p.Bootstrap)
	if code != cli.ExitFailed || !strings.Contains(errOut, ended+"\nThe last output of the service:\n  no database") {
		t.Errorf("wait idle: exit %d, %s", code, errOut)
	}
	status, text := postRounds(t, p.Console+"/api/rounds", "")
	var first service.Instruction
	if err := json.Unmarshal([]byte(text), &first); err != nil || first.Do != service.Fail || !strings.Contains(first.Report, ended) {
		t.Errorf("the first step: %d %s", status, text)
	}
	for _, c := range []struct {
		path, body, want string
		status           int
	}{
		{"/api/rounds/" + first.ID, "{}", "these rounds are over", http.StatusConflict},
		{"/api/rounds/" + first.ID, `{"eror": "lost"}`, `eror`, http.StatusBadRequest},
		{"/api/services", `{"name": "a", "command": ["true"]}`, "command", http.StatusBadRequest},
	} {
		if status, text := postRounds(t, p.Console+c.path, c.body); status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%s with %s: %d %s", c.path, c.body, status, text)
		}
	}
}

func TestRoundsNeedFaults(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--log-dirs", t.TempDir())
	if status, text := postRounds(t, p.Console+"/api/rounds", "{}"); status != http.StatusConflict || !strings.Contains(text, "--faults") {
		t.Errorf("%d %s", status, text)
	}
}

func postRounds(t *testing.T, url, body string) (status int, text string) {
	t.Helper()
	response, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(all)
}

func TestTheScriptForEachFault(t *testing.T) {
	if _, err := exec.LookPath("jq"); testing.Short() || err != nil {
		t.Skip("it takes a minute, and needs jq")
	}
	t.Parallel()
	faq, err := os.ReadFile("../../../docs/guides/faq.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(faq), "```sh\nconsole=localhost:10092\n")
	script, _, _ = strings.Cut(script, "```")
	dir := t.TempDir()
	self := command(t)
	out, err := exec.Command("go", "build", "-o", dir, "../../../examples/eachfault/billing").CombinedOutput()
	if err := errors.Join(err, os.Symlink(self.Path, filepath.Join(dir, "oncelog"))); err != nil {
		t.Fatal(err, string(out))
	}
	for want, script := range map[string]string{
		"the service has passed 7 faults in 16 rounds": script,
		"Round 4 has failed after this fault":          strings.Replace(script, "sort -nu", "sort -n", 1),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			p := start(t, "dev", "--faults", "--port", "0", "--topic", "orders", "--topic", "receipts", "--log-dirs", t.TempDir())
			bash := exec.CommandContext(t.Context(), "bash", "-c", "console="+p.Console+"\n"+script)
			bash.Dir = dir
			bash.Env = append(self.Env, "PATH="+dir+":"+os.Getenv("PATH"))
			out, err := bash.CombinedOutput()
			if !strings.Contains(string(out), want) || (err == nil) != strings.Contains(want, "passed") {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
}
