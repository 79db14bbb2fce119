//go:build unix

package procgroup

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"testing"
)

// A watchedInput calls see before each line that a guard gets.
type watchedInput struct {
	io.WriteCloser
	see func(line string)
}

func (w watchedInput) Write(line []byte) (int, error) {
	w.see(string(line))
	return w.WriteCloser.Write(line)
}

func TestTheGuardKnowsTheGroupBeforeTheProgramRuns(t *testing.T) {
	g := StartGuard()
	defer g.Close()
	cmd := exec.Command("sleep", "600")
	var before string
	g.stdin = watchedInput{g.stdin, func(line string) {
		if cmd.Process == nil {
			before += line
		}
	}}
	p, err := g.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	group, err := syscall.Getpgid(cmd.Process.Pid)
	if want := fmt.Sprintln("add", group); err != nil || before != want {
		t.Errorf("before the start, the guard has got %q, want %q (%v)", before, want, err)
	}
}

func TestKillReachesAProgramThatLeadsItsOwnGroup(t *testing.T) {
	if _, err := exec.LookPath("setsid"); err != nil {
		t.Skip(err)
	}
	g := StartGuard()
	defer g.Close()
	cmd := exec.Command("setsid", "sh", "-c", "cat; exit") // cat is its child
	child := connect(t, cmd)
	p, err := g.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	child.expectAlive(t)
	p.Kill()
	child.expectEnd(t)
}
