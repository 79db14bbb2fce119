package server

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// An exhaustedListener belongs to a process that can open no more files.
type exhaustedListener struct{ net.Listener }

func (exhaustedListener) Accept() (net.Conn, error) { return nil, syscall.EMFILE }
func (exhaustedListener) Close() error              { return nil }

func TestFailedAcceptsKeepTheLimitOfLogLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		s, _ := startLogging(t, slog.NewTextHandler(&lines, nil), nil, heartbeat(func(context.Context) error { return nil }))
		s.Serve(exhaustedListener{}, &Endpoint{})
		time.Sleep(time.Second - time.Millisecond)
		stop(t, s)
		if n := strings.Count(lines.String(), "accept failed"); n != linesPerSecond {
			t.Errorf("%d lines in a second, want %d", n, linesPerSecond)
		}
	})
}
