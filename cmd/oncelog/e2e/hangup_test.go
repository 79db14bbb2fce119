package e2e

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestAClosedTerminalEndsDevCleanly(t *testing.T) {
	// If the tests run under nohup, the child must not inherit that.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP)
	defer signal.Stop(caught)

	p := start(t, "dev", "--headless", "--port", "0")
	defer time.AfterFunc(hangs, p.kill).Stop()
	if err := p.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	<-p.done
	if !p.cmd.ProcessState.Success() {
		t.Errorf("%v, want exit code 0; the broker logged:\n%s", p.cmd.ProcessState, p.errs)
	}
	if _, err := os.Stat(p.LogDirs); !os.IsNotExist(err) {
		t.Errorf("dev has left its directory: %v", err)
	}
}

func TestDevOutlivesItsTerminalUnderNohup(t *testing.T) {
	t.Parallel()
	dev := command(t, "dev", "--headless", "--port", "0", "-o", "json")
	// This is what nohup does. That of macOS can fail without a console.
	nohup := exec.Command("sh", append([]string{"-c", `trap "" HUP; exec "$@"`, "sh"}, dev.Args...)...)
	nohup.Env = dev.Env
	p := launchCommand(t, nohup)
	p.awaitBanner(t)
	if err := p.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if code, _, errOut := execute(t, "a\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce after SIGHUP: exit %d, %s", code, errOut)
	}
	stopCleanly(t, p)
}
