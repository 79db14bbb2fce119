package control

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A monitor gives up on a proxy that does not come back. It succeeds only if the proxy has ended the stream in order.
func TestAMonitorGivesUp(t *testing.T) {
	for isCut, want := range map[bool]int{false: cli.ExitOK, true: cli.ExitUnreachable} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > 1 {
				http.Error(w, "stopping", http.StatusServiceUnavailable)
				return
			}
			if isCut {
				w.Header().Set("Content-Length", "1000")
			}
			fmt.Fprintln(w, `{"text": "Produce"}`)
		}))
		defer server.Close()
		var out strings.Builder
		a := &cli.App{Out: &out, Err: io.Discard, Client: cli.ClientFlags{Timeout: time.Second}}
		err := monitorRunning(t.Context(), a, &cli.ControlFlags{Address: server.Listener.Addr().String()}, "")
		if code := a.Report(t.Context(), err); code != want || out.String() != "Produce\n" {
			t.Errorf("exit %d (%v) and %q after %d requests, want %d", code, err, &out, requests.Load(), want)
		}
	}
}
