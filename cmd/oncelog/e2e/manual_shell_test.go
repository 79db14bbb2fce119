//go:build unix

package e2e

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/freeport"
)

// A manualShell runs the commands of one page of the manual in a temporary directory, against the page's own broker.
type manualShell struct {
	dir        string
	env        []string
	addresses  map[string]string // the running broker's addresses, by the default port that a page shows
	stopBroker func()
}

// manualPrelude carries variables and the working directory from one command to the next. Go runs in the repository, where
// it finds the module and can use its build cache. It skips go vet, which make check runs.
const manualPrelude = `. "$TMPDIR/state"
trap '{ export -p; printf "cd %q\n" "$PWD"; } >"$TMPDIR/state"' EXIT
go() { (cd "$REPOSITORY" && GOFLAGS="${GOFLAGS-$(command go env GOFLAGS)} -vet=off" command go "$@"); }
set -a -o pipefail
`

var (
	devLine       = regexp.MustCompile(`^oncelog dev\s`)
	startedBroker = regexp.MustCompile(`--start 'oncelog dev --port (\d+)`)
	usesFixedPort = regexp.MustCompile(`(?m)^[^#\n]*\boncelog (dev|serve|proxy|console|health)\b|--listen\b`)
	localAddress  = regexp.MustCompile(`(?:localhost|127\.0\.0\.1):\d+`)
	goBuildOutput = regexp.MustCompile(`(\bgo build .*?-o )([\w.])`)
)

func newManualShell(t *testing.T) *manualShell {
	t.Helper()
	dir, tmp := t.TempDir(), t.TempDir()
	self, selfErr := os.Executable()
	root, rootErr := filepath.Abs("../../..")
	if err := errors.Join(selfErr, rootErr,
		os.Mkdir(dir+"/bin", 0o700),
		os.Symlink(self, dir+"/bin/oncelog"),
		os.Symlink(root+"/examples", dir+"/examples"),
		os.WriteFile(tmp+"/state", nil, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "KAFKA_") || strings.HasPrefix(v, "ONCELOG_") })
	// Commands find running brokers through files in TMPDIR, so each page has its own.
	env = append(env, asProgram+"=1", "TMPDIR="+tmp, "REPOSITORY="+root, "TZ=UTC", "LC_ALL=C", "PATH="+dir+"/bin:"+os.Getenv("PATH"))
	return &manualShell{dir: dir, env: env, addresses: map[string]string{}, stopBroker: func() {}}
}

// run runs one command, with the broker's addresses in place of the default ones, and returns its output.
func (s *manualShell) run(ctx context.Context, script string) (_ string, err error) {
	if devLine.MatchString(script) {
		return s.startBroker(ctx, script)
	}
	if usesFixedPort.MatchString(startedBroker.ReplaceAllString(script, "")) {
		return "", errors.New("the command may use a default port; show it in an sh block")
	}
	if m := startedBroker.FindStringSubmatch(script); m != nil { // the command starts a broker of its own
		address, err := freeport.Address()
		if err != nil {
			return "", err
		}
		s.addresses[m[1]] = address
		_, port, _ := strings.Cut(address, ":")
		script = startedBroker.ReplaceAllString(script, "--start 'oncelog dev --console-port 0 --port "+port) // only port is reserved
	}
	script = localAddress.ReplaceAllStringFunc(script, func(shown string) string {
		_, port, _ := strings.Cut(shown, ":")
		if s.addresses[port] == "" {
			err = fmt.Errorf("the page did not start a server at %s", shown)
		}
		return s.addresses[port]
	})
	if err != nil {
		return "", err
	}
	out, err := s.command(ctx, goBuildOutput.ReplaceAllString(script, `$1"$$PWD"/$2`)).CombinedOutput()
	return string(out), cmp.Or(ctx.Err(), err)
}

// command returns an unstarted shell for script. When ctx ends, the shell and its children are stopped.
func (s *manualShell) command(ctx context.Context, script string) *exec.Cmd {
	broker := cmp.Or(s.addresses["9092"], "localhost:0") // nothing can listen on port 0
	cmd := exec.CommandContext(ctx, "bash", "-c", manualPrelude+cli.BrokersVariable+"="+broker+"\n"+script)
	cmd.Dir, cmd.Env = s.dir, s.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 3 * serve.CloseTimeout
	return cmd
}

// startBroker replaces the running broker by that of an oncelog dev command, on free ports, and returns its banner.
func (s *manualShell) startBroker(ctx context.Context, script string) (string, error) {
	s.stopBroker()
	script, _, _ = strings.Cut(strings.TrimSpace(script), " #")
	if strings.ContainsAny(script, "&;|") {
		return "", errors.New("oncelog dev must be the only command of its line")
	}
	script += " --until-eof --port 0 --console-port 0"
	if strings.Contains(script, "--schema") { // or --schema-registry
		script += " --schema-registry=localhost:0"
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd, log := s.command(ctx, "exec "+script), &lines{}
	cmd.Stderr = log
	_, inErr := cmd.StdinPipe() // it closes if the test dies
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		cancel()
		return "", err
	}
	s.addresses = map[string]string{}
	s.stopBroker = func() {
		cancel()
		cmd.Wait() // it reports the cancellation
	}
	printed := ""
	for scan := bufio.NewScanner(out); scan.Scan(); {
		printed += scan.Text() + "\n"
		label, rest, _ := strings.Cut(strings.TrimSpace(scan.Text()), " ")
		if label == "Ready" {
			return printed, nil
		}
		if port, ok := map[string]int{"Kafka": 9092, "Console": 10092, "Schemas": 8081}[label]; ok {
			for i, address := range localAddress.FindAllString(rest, -1) {
				s.addresses[strconv.Itoa(port+i)] = address
			}
		}
	}
	s.stopBroker()
	return printed + log.String(), errors.New("the broker did not start")
}
