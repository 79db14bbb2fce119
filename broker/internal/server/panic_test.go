package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol"
)

// A panic in a request handler, or in one of its parallel tasks, closes that connection, is logged with its stack, and
// leaves none of its goroutines behind.
func TestPanicEndsOneConnection(t *testing.T) {
	for name, handle := range map[string]func(){
		"in the handler": func() { panic("a bug") },
		"beside it": func() {
			var others Tasks
			defer others.Wait()
			others.Start(func() { panic("a bug") })
			others.Start(func() {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := protocol.On(0, 4, func(context.Context, *kmsg.ApiVersionsRequest, *kmsg.ApiVersionsResponse) error { handle(); return nil })
				var lines bytes.Buffer
				srv, network := startLogging(t, slog.NewTextHandler(&lines, nil), nil, api)
				c := testutil.Dial(t, network)
				testutil.Send(t, c, 1, kmsg.NewPtrApiVersionsRequest())
				if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
					t.Errorf("read after a panic: %v, want the end", err)
				}
				time.Sleep(2 * watchAfter)
				if n := srv.Connections(); n != 0 {
					t.Errorf("%d connections are open", n)
				}
				stop(t, srv)
				if text := lines.String(); !strings.Contains(text, "level=ERROR") || !strings.Contains(text, "a bug") ||
					!strings.Contains(text, "panic_test.go") {
					t.Errorf("the log does not say where the bug is: %s", text)
				}
			})
		})
	}
}
