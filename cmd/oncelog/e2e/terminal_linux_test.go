package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// openTerminal returns the two ends of a new terminal. The caller must close tty.
func openTerminal(t *testing.T) (user, tty *os.File) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	t.Cleanup(func() { check(user.Close()) })
	check(unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(user.Fd()), unix.TIOCGPTN)
	check(err)
	tty, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	return user, tty
}

// onTerminal runs a command on a new terminal. It returns the exit code and the screen.
func (c changer) onTerminal(args ...string) (int, string) {
	c.Helper()
	user, tty := openTerminal(c.T)
	code := run(c.Context(), append(args, "-b", c.Bootstrap), tty, tty, tty)
	if err := tty.Close(); err != nil {
		c.Fatal(err)
	}
	screen, _ := io.ReadAll(user) // a closed terminal ends with EIO
	return code, string(screen)
}

func TestATerminalGetsTheTokenOfTheConsole(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	screen := &interrupter{}
	screen.cancel = func() {
		if strings.Contains(screen.String(), "Ctrl-C") {
			cancel()
		}
	}
	user, tty := openTerminal(t)
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = io.Copy(screen, user) }) // a closed terminal ends with EIO
	run(ctx, imageWith(t, loginSettings...), tty, tty, io.Discard)
	if err := tty.Close(); err != nil {
		t.Fatal(err)
	}
	if reading.Wait(); !strings.Contains(screen.String(), "?token=") {
		t.Errorf("the screen has\n%s", screen.String())
	}
}

func TestGroupListHasTheLagOnATerminal(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("", "group", "seek", "billing", "orders", "--to", "start")
	if code, screen := c.onTerminal("group", "list"); code != cli.ExitOK || !strings.HasSuffix(screen, " 4\r\n") {
		t.Errorf("exit %d, %q", code, screen)
	}
}

func TestFindMarksOnlyATombstoneOnATerminal(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run(`{"key":"tea","value":""}`+"\n"+`{"key":"rice","value":null}`, "produce", "orders", "--input", "json")
	for key, want := range map[string]bool{"tea": false, "rice": true} {
		if code, screen := c.onTerminal("find", "key="+key); code != cli.ExitOK || strings.Contains(screen, "[tombstone]") != want {
			t.Errorf("%s: exit %d, %q", key, code, screen)
		}
	}
}
