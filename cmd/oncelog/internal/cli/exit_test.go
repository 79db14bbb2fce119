package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/internal/schema/serde"
)

func TestExitCodesTellFilesFromBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want int
	}{
		"a file without permission": {&fs.PathError{Op: "open", Path: "data", Err: syscall.EACCES}, ExitUsage},
		"a folder in place of a file": {fmt.Errorf("read standard input: %w",
			&fs.PathError{Op: "read", Path: "/dev/stdin", Err: syscall.EISDIR}), ExitUsage},
		"a full disk":                 {&fs.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}, ExitFailed},
		"a reader that is gone":       {fmt.Errorf("write: %w", &fs.PathError{Op: "write", Path: "|1", Err: syscall.EPIPE}), ExitFailed},
		"a file that cannot be moved": {&os.LinkError{Op: "rename", Old: "a", New: "b", Err: syscall.EXDEV}, ExitFailed},
		"a system call":               {os.NewSyscallError("flock", syscall.EWOULDBLOCK), ExitFailed},
		"nobody listens": {&net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)},
			ExitUnreachable},
		"a host without address": {&net.DNSError{Err: "no such host", Name: "nowhere.invalid"}, ExitUnreachable},
		"a page that is not served": {&url.Error{Op: "Get", URL: "http://x", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}},
			ExitUnreachable},
		"no answer in time":       {fmt.Errorf("list topics: %w", context.DeadlineExceeded), ExitUnreachable},
		"a connection that ended": {fmt.Errorf("read: %w", io.EOF), ExitUnreachable},
		"a refusal":               {errors.New("NOT_COORDINATOR"), ExitFailed},
	} {
		if got := ExitCode(t.Context(), c.err); got != c.want {
			t.Errorf("%s: exit %d, want %d", name, got, c.want)
		}
	}
}

// For a schema registry that does not respond, App.Report returns ExitUnreachable and does not blame a missing broker.
func TestASilentRegistryIsNoMissingBroker(t *testing.T) {
	var told strings.Builder
	a := &App{Err: &told}
	code := a.Report(t.Context(), fmt.Errorf("%w: %w", serde.ErrNoAnswer, context.DeadlineExceeded))
	if code != ExitUnreachable || strings.Contains(told.String(), "broker") {
		t.Errorf("exit code %d and %q, want %d and no word of a broker", code, told.String(), ExitUnreachable)
	}
}

func TestOnlyACommandThatTriedTheBrokersAdvisesOnThem(t *testing.T) {
	var contacted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		contacted.Store(true)
		http.NotFound(w, r)
	}))
	defer server.Close()
	for _, tried := range []bool{false, true} {
		var printed strings.Builder
		a := &App{Err: &printed, Client: ClientFlags{Brokers: []string{server.Listener.Addr().String()}}}
		if tried {
			a.UseBrokers(a.Client.Brokers)
		}
		code := a.Report(t.Context(), a.OrPage(t.Context(), &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}))
		if code != ExitUnreachable || strings.Contains(printed.String(), "oncelog dev") != tried || contacted.Load() != tried {
			t.Errorf("tried: %t: exit code %d and %q; the address was contacted: %t", tried, code, &printed, contacted.Load())
		}
	}
}
