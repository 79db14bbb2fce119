package control

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// fault add prints a description of the new rule on a terminal, and only its id to a pipe.
func TestANewRuleIsToldToWhomItConcerns(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"id": "1"}`)
	}))
	defer server.Close()
	rule, err := fault.Parse("lose-response api=Produce")
	if err != nil {
		t.Fatal(err)
	}
	var screen, pipe strings.Builder
	for _, out := range []io.Writer{&cli.Terminal{Screen: &screen}, &pipe} {
		a := &cli.App{Out: out, Err: io.Discard}
		if err := addFault(t.Context(), a, &cli.ControlFlags{Address: strings.TrimPrefix(server.URL, "http://")}, rule); err != nil {
			t.Fatal(err)
		}
	}
	if want := "rule 1: the next Produce request loses its response\n"; screen.String() != want || pipe.String() != "1\n" {
		t.Errorf("on a terminal %q, want %q; in a pipe %q, want 1", screen.String(), want, pipe.String())
	}
}
