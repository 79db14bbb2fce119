package platformtest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/procgroup"
)

// hangs is the time after which a command is killed. It is no bound on performance.
const hangs = 3 * time.Minute

// build returns the path of the program, and builds it if necessary.
func build(t *testing.T) string {
	t.Helper()
	if given := os.Getenv("ONCELOG_PROGRAM"); given != "" {
		return given
	}
	path := filepath.Join(t.TempDir(), "oncelog.exe") // Windows needs the extension, and other systems ignore it
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", path, "../..").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return path
}

// A user runs the program in a directory of its own, with a temporary directory of its own.
type user struct {
	*testing.T
	program    string
	home, temp string
}

func newUser(t *testing.T, program string) *user {
	t.Helper()
	u := &user{T: t, program: program, home: filepath.Join(t.TempDir(), "with space"), temp: t.TempDir()}
	if err := os.Mkdir(u.home, 0o700); err != nil {
		t.Fatal(err)
	}
	return u
}

func (u *user) command(args ...string) *exec.Cmd {
	cmd := exec.Command(u.program, args...)
	cmd.Dir = u.home
	cmd.Env = append(os.Environ(), "TMPDIR="+u.temp, "TMP="+u.temp)
	return cmd
}

// run runs the program with the given standard input, and returns its standard output. It must succeed.
func (u *user) run(input string, args ...string) string {
	u.Helper()
	return u.runWithCode(0, input, args...)
}

// runWithCode is like run for a command that must exit with the given code.
func (u *user) runWithCode(code int, input string, args ...string) string {
	u.Helper()
	var out, log bytes.Buffer
	cmd := u.command(args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout, cmd.Stderr = &out, &log
	ctx, cancel := context.WithTimeout(u.Context(), hangs)
	defer cancel()
	if err := procgroup.Run(ctx, cmd); cmd.ProcessState.ExitCode() != code || code == 0 && err != nil {
		u.Fatalf("oncelog %s: %v, want exit code %d\n%s%s", strings.Join(args, " "), cmp.Or(ctx.Err(), err), code, &out, &log)
	}
	return out.String()
}

// A dev is a running oncelog dev.
type dev struct {
	Bootstrap string `json:"bootstrap"`
	Dir       string `json:"log_dirs"`

	*user
	input io.Closer
	group *procgroup.Group
	wait  func() error
	log   bytes.Buffer // may be read after wait
}

// dev starts oncelog dev on free ports, and waits until it serves. It is killed when the test ends.
func (u *user) dev(args ...string) *dev {
	u.Helper()
	d := &dev{user: u}
	cmd := u.command(append([]string{"dev", "--port", "0", "--until-eof", "-o", "json"}, args...)...)
	cmd.Stderr = &d.log
	out, err := cmd.StdoutPipe()
	if err != nil {
		u.Fatal(err)
	}
	if d.input, err = cmd.StdinPipe(); err != nil {
		u.Fatal(err)
	}
	if d.group, err = procgroup.Start(cmd); err != nil {
		u.Fatal(err)
	}
	limit := time.AfterFunc(hangs, d.group.Kill)
	d.wait = sync.OnceValue(func() error {
		defer limit.Stop()
		return cmd.Wait()
	})
	u.Cleanup(d.cleanUp)
	banner, err := bufio.NewReader(out).ReadBytes('\n')
	if err := cmp.Or(err, json.Unmarshal(banner, d)); err != nil {
		u.Fatalf("the banner is %q: %v", banner, err)
	}
	return d
}

func (d *dev) cleanUp() {
	d.kill()
	if err := d.group.Release(); err != nil {
		d.Error(err)
	}
	if d.Failed() {
		d.Logf("the log of oncelog dev:\n%s", &d.log)
	}
}

func (d *dev) kill() {
	d.group.Kill()
	_ = d.wait() // it reports the kill
}

// stop shuts dev down cleanly, and checks that it has not logged any of the given texts.
func (d *dev) stop(unwanted ...string) {
	d.Helper()
	if err := cmp.Or(d.input.Close(), d.wait()); err != nil {
		d.Fatalf("stop oncelog dev: %v", err)
	}
	for _, text := range unwanted {
		if strings.Contains(d.log.String(), text) {
			d.Errorf("oncelog dev has logged %q", text)
		}
	}
}

// client runs a command of the program against d.
func (d *dev) client(input string, args ...string) string {
	d.Helper()
	return d.run(input, append(args, "-b", d.Bootstrap)...)
}

// expectRecords checks that the values in topic are the words of want.
func (d *dev) expectRecords(topic, want string) {
	d.Helper()
	values := d.client("", "consume", topic, "--exit-at-end", "--format", `%v\n`)
	if got := strings.Join(strings.Fields(values), " "); got != want {
		d.Fatalf("%s has %q, want %q", topic, got, want)
	}
}
