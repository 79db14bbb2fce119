package e2e

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// onTerminal runs a command on a new terminal, on which typed is waiting. It returns the exit code and the screen.
func (c changer) onTerminal(typed string, args ...string) (int, string) {
	c.Helper()
	check := func(err error) {
		if err != nil {
			c.Fatal(err)
		}
	}
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	defer user.Close()
	check(unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(user.Fd()), unix.TIOCGPTN)
	check(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	_, err = user.WriteString(typed)
	check(err)
	code := run(c.Context(), append(args, "-b", c.Bootstrap), tty, tty, tty)
	check(tty.Close())
	screen, _ := io.ReadAll(user) // a closed terminal ends with EIO
	return code, string(screen)
}

func TestTrimAsksOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	for _, step := range []struct {
		typed, flags string
		code         int
		left         string
	}{
		{"\n", "", cli.ExitFailed, "old0 new0 "},
		{"no\n", "", cli.ExitFailed, "old0 new0 "},
		{"\x04", "", cli.ExitFailed, "old0 new0 "},
		{"no\n", "--before 1", cli.ExitOK, "new0 "},
		{"y\n", "", cli.ExitOK, ""},
	} {
		code, screen := c.onTerminal(step.typed, strings.Fields("topic trim orders "+step.flags)...)
		left := c.run("", "consume", "orders", "-p", "0", "-e", "-f", "%v ")
		if code != step.code || left != step.left || strings.Contains(screen, "all records of orders-0") != (step.flags == "") {
			t.Errorf("%+v: exit %d, %q is left, and the screen has %q", step, code, left, screen)
		}
	}
	c.run("", "topic", "trim", "orders", "-p", "1")
	if left := c.run("", "consume", "orders", "-e"); left != "" {
		t.Errorf("a script has left %q", left)
	}
}

func TestGroupListHasTheLagOnATerminal(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("", "group", "seek", "billing", "orders")
	if code, screen := c.onTerminal("", "group", "list"); code != cli.ExitOK || !strings.HasSuffix(screen, " 4\r\n") {
		t.Errorf("exit %d, %q", code, screen)
	}
}
