package try

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
)

// freeAddress returns a loopback address with an unused port.
func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func TestAProgramWithAPortRunsAlone(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "server")
	s.Program = append(s.Program, freeAddress(t))
	s.Runs = 5
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	left := 0
	for _, run := range r.Tried {
		if run.Outcome == verdict.Untried {
			left++
		}
	}
	if r.Runs < 3 || left != 1 || r.Apart == "" || !strings.Contains(strings.Join(r.Notes, "\n"), "one after the other") {
		t.Errorf("%d runs could be judged, want all but the one with a second instance; they went apart because %q", r.Runs, r.Apart)
		tell(t, r)
	}
}

// Do stops after one run if the program under test works only once, and its error includes what the program printed.
func TestAProgramThatWorksOnce(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "once")
	s.Program = append(s.Program, filepath.Join(t.TempDir(), "lock"))
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err == nil || !strings.Contains(err.Error(), "lock: file exists") {
		t.Errorf("the try ended with %v; want what the program printed", err)
	}
	if len(r.Tried) != 1 {
		t.Errorf("%d runs were tried, want 1", len(r.Tried))
	}
}
