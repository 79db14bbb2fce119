package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestExitCodesTellFilesFromBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want int
	}{
		"a file without permission": {&fs.PathError{Op: "open", Path: "data", Err: syscall.EACCES}, cli.ExitUsage},
		"a folder in place of a file": {fmt.Errorf("read standard input: %w",
			&fs.PathError{Op: "read", Path: "/dev/stdin", Err: syscall.EISDIR}), cli.ExitUsage},
		"a full disk":                 {&fs.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}, cli.ExitFailed},
		"a reader that is gone":       {fmt.Errorf("write: %w", &fs.PathError{Op: "write", Path: "|1", Err: syscall.EPIPE}), cli.ExitFailed},
		"a file that cannot be moved": {&os.LinkError{Op: "rename", Old: "a", New: "b", Err: syscall.EXDEV}, cli.ExitFailed},
		"a system call":               {os.NewSyscallError("flock", syscall.EWOULDBLOCK), cli.ExitFailed},
		"nobody listens": {&net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)},
			cli.ExitUnreachable},
		"a host without address": {&net.DNSError{Err: "no such host", Name: "nowhere.invalid"}, cli.ExitUnreachable},
		"a page that is not served": {&url.Error{Op: "Get", URL: "http://x", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}},
			cli.ExitUnreachable},
		"no answer in time":       {fmt.Errorf("list topics: %w", context.DeadlineExceeded), cli.ExitUnreachable},
		"a connection that ended": {fmt.Errorf("read: %w", io.EOF), cli.ExitUnreachable},
		"a refusal":               {errors.New("NOT_COORDINATOR"), cli.ExitFailed},
	} {
		if got := cli.ExitCode(t.Context(), c.err); got != c.want {
			t.Errorf("%s: exit %d, want %d", name, got, c.want)
		}
	}
}

// Given the console page's port instead of the broker's, an easy mistake, client commands exit with cli.ExitUnreachable and
// point it out.
func TestThePageIsNoBroker(t *testing.T) {
	long(t)
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	page := strings.TrimPrefix(p.HTTP, "http://")
	for _, command := range []string{"conformance run fetch/limit", "verify run --duration 1s", "topic list --timeout 1s"} {
		code, _, errOut := execute(t, "", append(strings.Fields(command), "-b", page)...)
		if code != cli.ExitUnreachable || !strings.Contains(errOut, page+" is the page of oncelog dev, not its broker") {
			t.Errorf("%s: exit %d, %s", command, code, errOut)
		}
	}
}

// For a schema registry that does not respond, app.report returns cli.ExitUnreachable and does not blame a missing broker.
func TestASilentRegistryIsNoMissingBroker(t *testing.T) {
	var told strings.Builder
	a := &cli.App{Err: &told}
	code := a.Report(t.Context(), fmt.Errorf("%w: %w", serde.ErrNoAnswer, context.DeadlineExceeded))
	if code != cli.ExitUnreachable || strings.Contains(told.String(), "broker") {
		t.Errorf("exit code %d and %q, want %d and no word of a broker", code, told.String(), cli.ExitUnreachable)
	}
}

func TestFolderThatCannotBeUsedIsNamed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, brokers := range []string{"1", "3"} {
		dir := filepath.Join(file, "data") // fails even for root, who may write to every directory
		code, _, errOut := execute(t, "", "dev", "--headless", "--port", "0", "--brokers", brokers, "--log-dirs", dir)
		if code != cli.ExitUsage || !strings.Contains(errOut, file) || strings.Contains(errOut, "is a broker running") {
			t.Errorf("%s brokers: exit %d, errors %q; want %d and the folder", brokers, code, errOut, cli.ExitUsage)
		}
	}
}

func TestFileWithoutRulesIsNamed(t *testing.T) {
	for _, content := range []string{"", "# lose-answer api=Produce\n", "[]"} {
		file := filepath.Join(t.TempDir(), "rules.txt")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, errOut := execute(t, "", "proxy", "--upstream", "127.0.0.1:1", "--faults", file)
		if want := "oncelog: --faults: no rules in " + file + "\n"; code != cli.ExitUsage || errOut != want {
			t.Errorf("%q: exit %d, %q; want %d, %q", content, code, errOut, cli.ExitUsage, want)
		}
	}
}

func TestSecretsAreReadAsEditorsSaveThem(t *testing.T) {
	for content, want := range map[string]string{
		"secret of mine\n": "secret of mine", "secret of mine\r\nnext": "secret of mine", "\uFEFFsecret of mine": "secret of mine", "s\xe9cret": "s\xe9cret", "": "",
	} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := cli.FirstLine(file); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", content, got, err, want)
		}
	}
}
