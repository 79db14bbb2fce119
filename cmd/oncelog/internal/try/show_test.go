package try

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// readPage returns the JSON data embedded in file, the saved HTML page of a run.
func readPage(t *testing.T, file string) (s report.Shown) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ = bytes.Cut(text, []byte(`id="session">`))
	if err := json.NewDecoder(bytes.NewReader(text)).Decode(&s); err != nil {
		t.Fatal(err)
	}
	return s
}

// shows writes the HTML page of run n, and checks that it traces and marks the records that went wrong and shows none
// of oncelog's own requests. It does nothing if n is 0.
func shows(t *testing.T, r *verdict.Result, n int, store verdict.Store) {
	t.Helper()
	if n == 0 {
		return
	}
	file, err := report.WritePage(store, r, n, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := readPage(t, file)
	if len(s.Finding.Followed) == 0 || len(s.Finding.Followed[0].Steps) < 3 || s.Finding.Chosen == "" || len(s.Finding.Marks) == 0 {
		t.Errorf("run %d does not show what went wrong: %+v", n, s.Finding)
	}
	for _, e := range s.Events {
		if e.Client == "oncelog-console" || e.Kind == event.Request && e.Client == story.OwnClient {
			t.Errorf("a request of oncelog itself is shown: %+v", e)
		}
	}
}

func TestRunsWithoutAPage(t *testing.T) {
	store := verdict.Store{Dir: t.TempDir()}
	r := &verdict.Result{Try: "a", Tried: []verdict.Run{{N: 1, Outcome: verdict.Kept}, {N: 2, Outcome: verdict.Broken}}}
	for n, want := range []string{"only runs with a loss", "only runs with a loss", "oncelog try again 2"} {
		_, err := report.WritePage(store, r, n, nil)
		if none := new(report.NoPageError); !errors.As(err, &none) || !strings.Contains(none.Why, want) {
			t.Errorf("run %d: %v, want %s", n, err, want)
		}
	}
}

func TestARunWhoseEventsAreGone(t *testing.T) {
	store := verdict.Store{Dir: t.TempDir()}
	r := &verdict.Result{Try: "a", Tried: []verdict.Run{{N: 1, Outcome: verdict.Broken}}}
	dir := store.RunFolder("a", 1)
	err := errors.Join(os.MkdirAll(dir, 0o755), (&verdict.Snapshot{State: &console.State{}}).Write(filepath.Join(dir, verdict.SnapshotFile)),
		os.WriteFile(filepath.Join(dir, verdict.StoryFile), nil, 0o600), os.WriteFile(filepath.Join(dir, verdict.EventsFile), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := report.WritePage(store, r, 1, nil); !errors.As(err, new(*report.NoPageError)) {
		t.Errorf("%v", err)
	}
}

func TestStartsAreToldApart(t *testing.T) {
	from := func(port int32, client string) event.Event {
		e := event.Of(event.Append)
		e.Port = port
		e.Client = client
		return e
	}
	events := []event.Event{from(5001, "billing"), from(5002, "billing"), from(5003, "billing"), from(5002, ""), from(0, "billing")}
	report.NameStarts(events, report.StartsOf([]story.Line{{Program: 1, Port: 5001}, {Program: 2, Port: 5002},
		{Program: 2, Change: story.Started}}))
	var got []string
	for _, e := range events {
		got = append(got, e.Client)
	}
	if want := "billing #1,billing #2,billing,,billing"; strings.Join(got, ",") != want {
		t.Errorf("%q, want %s", got, want)
	}
}
