//go:build unix

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestABrokerThatCannotSaveItsDataAtTheStopSaysSo(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	p := start(t, "serve", "--set", "log.dirs="+dir, "--set", "listeners=PLAINTEXT://127.0.0.1:0")
	if code, _, errOut := execute(t, "paid\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	if err := errors.Join(os.Rename(dir, dir+".gone"), p.cmd.Process.Signal(syscall.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	<-p.done
	_, message, _ := strings.Cut("\n"+p.errs.String(), "\noncelog: ")
	if code := p.cmd.ProcessState.ExitCode(); code != cli.ExitFailed || !strings.Contains(message, dir) {
		t.Errorf("exit %d, want %d and an error that names %s\n%s", code, cli.ExitFailed, dir, p.errs)
	}
}

func TestDevFailsIfAChildCannotSaveItsDataAtTheStop(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, "dev", "--brokers", "3", "--processes", "--port", "0", "--headless", "--log-dirs", dir, "--topic", "orders:1")
	if code, _, errOut := execute(t, "paid\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	if err := errors.Join(os.Rename(filepath.Join(dir, "2"), filepath.Join(dir, "gone")), p.cmd.Process.Signal(syscall.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	<-p.done
	const want = "oncelog: broker 2 did not stop cleanly"
	if code := p.cmd.ProcessState.ExitCode(); code != cli.ExitFailed || !strings.Contains(p.errs.String(), want) {
		t.Errorf("exit %d, want %d and %q\n%s", code, cli.ExitFailed, want, p.errs)
	}
}
