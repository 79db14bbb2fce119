// Package e2e has the tests that start the whole program, in a child process or in their own.
package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/program"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
)

// The entry points of the program.
var run, rootCommand, rootFor = program.Run, program.RootCommand, program.RootFor

// asProgram is the environment variable that makes the test binary act as the program, so that tests can start, signal
// and kill real processes without building anything.
const asProgram = "ONCELOG_TEST_AS_PROGRAM"

// TestMain runs the tests without the user's brokers and registry, or acts as the program.
//
// A test calls t.Parallel, unless it
//   - measures time, CPU or memory, or needs a minimum of progress under load;
//   - changes the environment or the working directory, uses a default port, or relies on a port staying closed;
//   - runs a file that it wrote, or locks or unmounts a directory that it had open: the child of another test holds
//     all open files between fork and exec.
func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		program.Main()
		return
	}
	if err := errors.Join(os.Unsetenv(cli.BrokersVariable), os.Unsetenv(cli.RegistryVariable)); err != nil {
		panic(err)
	}
	jar, err := cookiejar.New(nil) // stores the tokens of pages, as a browser does
	if err != nil {
		panic(err)
	}
	http.DefaultClient.Jar = jar
	os.Exit(m.Run())
}

// command returns an unstarted command that runs oncelog with args as a child process, by re-executing the test binary.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Env = append(os.Environ(), asProgram+"=1")
	return cmd
}

// A banner is the line that a broker prints with -o json.
type banner struct {
	Bootstrap string             `json:"bootstrap"`
	ClusterID string             `json:"cluster_id"`
	HTTP      string             `json:"http"`
	Control   string             `json:"control"`
	Console   string             `json:"console"`
	LogDirs   string             `json:"log_dirs"`
	PID       int                `json:"pid"`
	Brokers   []serve.BannerNode `json:"brokers"`
	Client    map[string]string  `json:"client"`
	Warnings  []string           `json:"warnings"`

	SchemaRegistry string `json:"schema_registry"`
}

// A process is a broker that runs in a child process.
type process struct {
	banner
	cmd  *exec.Cmd
	errs *lines
	said chan []byte   // receives the banner; closed without a value if the process exits first
	done chan struct{} // closed when the process has ended
}

// lines collects the output of a process, for the message of a failed test.
type lines struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// start runs oncelog with args in a child process until the test ends, and waits for its banner, the JSON line with its addresses.
func start(t *testing.T, args ...string) *process {
	t.Helper()
	p := launch(t, args...)
	p.awaitBanner(t)
	return p
}

// awaitBanner waits for the JSON line with its addresses that the broker prints once it serves, and decodes it into
// p.banner. It fails the test if the process exits first or the line is invalid.
func (p *process) awaitBanner(t *testing.T) {
	t.Helper()
	if line, ok := <-p.said; !ok {
		<-p.done
		t.Fatalf("no banner; the broker said:\n%s", p.errs)
	} else if err := json.Unmarshal(line, &p.banner); err != nil {
		p.kill()
		t.Fatalf("banner %q: %v; the broker said:\n%s", line, err, p.errs)
	}
}

// launch starts oncelog with args and -o json in a child process, without waiting until it serves. The process is
// stopped when the test ends.
func launch(t *testing.T, args ...string) *process {
	t.Helper()
	return launchWith(t, nil, args...)
}

// launchWith starts oncelog with args and -o json in a child process whose standard input is in, without waiting until
// it serves. The process is stopped when the test ends.
func launchWith(t *testing.T, in io.Reader, args ...string) *process {
	t.Helper()
	cmd := command(t, append(args, "-o", "json")...)
	cmd.Stdin = in
	return launchCommand(t, cmd)
}

// launchCommand starts cmd, which must run a broker with -o json, and captures its first output line and its log. It
// does not wait until the broker serves, and stops it when the test ends.
func launchCommand(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{cmd: cmd, errs: &lines{}, said: make(chan []byte, 1), done: make(chan struct{})}
	p.cmd.Stderr = p.errs
	keepLog(t, cmd, p.errs)
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.done)
		defer close(p.said)
		if line, err := bufio.NewReader(out).ReadBytes('\n'); err == nil {
			p.said <- line
		}
		p.cmd.Wait() // the exit status is in ProcessState
	}()
	if slices.Contains(cmd.Args, "--processes") {
		t.Cleanup(p.end)
	} else {
		t.Cleanup(p.kill)
	}
	return p
}

// end stops a process that has child brokers with SIGTERM, and waits for it. If it were killed, the children could
// still write to their directories while the test removes them.
func (p *process) end() {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err == nil {
		select {
		case <-p.done:
		case <-time.After(3 * serve.CloseTimeout):
		}
	}
	p.kill()
}

// kill kills the process and waits until it has exited.
func (p *process) kill() {
	p.cmd.Process.Kill() // an error means that it has ended already
	<-p.done
}

// port returns the port that clients use.
func (p *process) port() string { return p.Bootstrap[strings.LastIndexByte(p.Bootstrap, ':')+1:] }

// hangs is the timeout after which a test is considered hung. It is not a performance bound: verify chaos takes
// more than a minute.
const hangs = 4 * time.Minute

// execute runs one oncelog command line in the test's process, and returns its exit code, standard output and standard error.
func execute(t *testing.T, stdin string, args ...string) (code int, out, errOut string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	var o, e bytes.Buffer
	code = run(ctx, args, strings.NewReader(stdin), &o, &e)
	return code, o.String(), e.String()
}

// untilLed repeats the oncelog command args against the broker p, decoding its JSON output into into, until it succeeds
// and ok returns true. It fails the test on timeout.
func untilLed(t *testing.T, p *process, into any, ok func() bool, args ...string) {
	t.Helper()
	untilExit(t, p, cli.ExitOK, into, ok, args...)
}

// untilExit is like untilLed for a command that must exit with want.
func untilExit(t *testing.T, p *process, want int, into any, ok func() bool, args ...string) {
	t.Helper()
	args = append(args, "-o", "json", "-b", p.Bootstrap)
	var code int
	var out, errOut string
	for began := time.Now(); time.Since(began) < hangs; {
		code, out, errOut = execute(t, "", args...)
		if code == want && json.Unmarshal([]byte(out), into) == nil && ok() {
			return
		}
	}
	t.Fatalf("%v: exit %d, %s%s", args, code, out, errOut)
}
