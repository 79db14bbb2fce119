package processes

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// If a broker closes its HTTP connection without a response, as when it is killed, Reset returns an error that says to
// run the reset again.
func TestAResetWithoutAnAnswerMustBeRunAgain(t *testing.T) {
	page := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer page.Close()
	now := &running{cmd: &exec.Cmd{Process: &os.Process{}}, serving: make(chan struct{})}
	close(now.serving)
	brokers := &Brokers{all: []*process{{Node: &local.Node{ID: 1, HTTP: page.Listener.Addr().String()}, now: now}}}
	const want = "the reset may be incomplete; run it again"
	if err := brokers.Reset(t.Context(), fixture.Base{}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}
