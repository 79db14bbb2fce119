package procgroup

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// role is the environment variable that turns the test binary into a program for the tests.
const role = "PROCGROUP_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(role) {
	case "":
		os.Exit(m.Run())
	case "arguments":
		fmt.Printf("%q", os.Args[1:])
	case "echo": // until its input ends
		_, err := io.Copy(os.Stdout, os.Stdin)
		exitOn(err)
	case "leave":
		exitOn(echoingChild().Start())
	case "abandon": // a group, without releasing it
		_, err := Start(echoingChild())
		exitOn(err)
	}
}

func echoingChild() *exec.Cmd {
	child := exec.Command(os.Args[0])
	child.Env = append(os.Environ(), role+"=echo")
	child.Stdin, child.Stdout = os.Stdin, os.Stdout
	return child
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// self returns a shell command that runs the test binary in a role.
func self(t *testing.T, as, arguments string) *exec.Cmd {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := Shell(`"` + program + `" ` + arguments)
	cmd.Env = append(os.Environ(), role+"="+as)
	return cmd
}

// An echo is the connection to a process that echoes its input.
type echo struct {
	in     *os.File
	out    *bufio.Reader
	theirs []*os.File
}

func connect(t *testing.T, cmd *exec.Cmd) *echo {
	t.Helper()
	stdin, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdin, cmd.Stdout = stdin, stdout
	hangUp := func() { _ = in.Close() } // which ends the process
	limit := time.AfterFunc(time.Minute, hangUp)
	t.Cleanup(func() {
		if !limit.Stop() {
			t.Error("the process still ran after a minute")
		}
		hangUp()
		_ = out.Close()
	})
	return &echo{in: in, out: bufio.NewReader(out), theirs: []*os.File{stdin, stdout}}
}

func (e *echo) expectAlive(t *testing.T) {
	t.Helper()
	e.ping(t)
	e.closeTheirs()
}

func (e *echo) ping(t *testing.T) {
	t.Helper()
	if _, err := fmt.Fprintln(e.in, "ping"); err != nil {
		t.Fatal(err)
	}
	if _, err := e.out.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
}

// closeTheirs closes the ends of the pipes that the process has inherited, so that the output ends with the process.
func (e *echo) closeTheirs() {
	for _, file := range e.theirs {
		_ = file.Close() // nothing was written through it
	}
}

func (e *echo) expectEnd(t *testing.T) {
	t.Helper()
	if _, err := io.Copy(io.Discard, e.out); err != nil {
		t.Fatal(err)
	}
}

func TestShellKeepsQuotes(t *testing.T) {
	cmd := self(t, "arguments", `-c "select * from balances" "a & b"`)
	var out strings.Builder
	cmd.Stdout = &out
	if err := Run(t.Context(), cmd); err != nil {
		t.Fatal(err)
	}
	if want := `["-c" "select * from balances" "a & b"]`; out.String() != want {
		t.Errorf("the arguments are %s, want %s", &out, want)
	}
}

func TestKillReachesTheChildOfAProcessThatHasExited(t *testing.T) {
	cmd := self(t, "leave", "")
	child := connect(t, cmd)
	group, err := Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	child.expectAlive(t)
	group.Kill()
	child.expectEnd(t)
	if err := group.Release(); err != nil {
		t.Error(err)
	}
}

func TestRunLeavesBackgroundProcesses(t *testing.T) {
	cmd := self(t, "leave", "")
	child := connect(t, cmd)
	if err := Run(t.Context(), cmd); err != nil {
		t.Fatal(err)
	}
	child.expectAlive(t)
}

func TestRunKillsWhenTheContextEnds(t *testing.T) {
	cmd := self(t, "echo", "")
	child := connect(t, cmd)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- Run(ctx, cmd) }()
	child.ping(t)
	cancel()
	if err := <-result; err == nil {
		t.Error("Run returns no error")
	}
	child.closeTheirs() // not earlier, because Run uses them in another goroutine
	child.expectEnd(t)
}
