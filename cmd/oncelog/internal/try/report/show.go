package report

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/console/page"
	"github.com/oncelog/oncelog/testkit/explain"
)

// PageFile is the name of a run's console page, a single file that needs no server.
const PageFile = "run.html"

// A NoPageError explains why a run cannot be shown as a page.
type NoPageError struct{ Why string }

func (e *NoPageError) Error() string { return "this run has no page: " + e.Why }

// Shown is the data of a run's page, which saved/feed.js reads.
type Shown struct {
	Saved   string                    `json:"saved"`
	Finding finding                   `json:"finding"`
	State   *console.State            `json:"state"`
	Events  []event.Event             `json:"events"`
	Why     map[string]explain.Answer `json:"why"` // by question
}

// WritePage writes the HTML page of run n of r into the run's directory, and returns the file's path. If again, the
// latest repetition of that run, is not nil, it writes the page of again instead. The error is a *NoPageError if the
// run has no page, for example because nothing went wrong.
func WritePage(s verdict.Store, r *verdict.Result, n int, again *verdict.Run) (file string, err error) {
	dir, run := s.RunFolder(r.Try, n), again
	if again != nil {
		dir = filepath.Join(s.Dir, r.Try, verdict.AgainFolder)
	} else if n > 0 {
		run = &r.Tried[n-1]
	}
	if run == nil || !run.HasHarm() {
		return "", &NoPageError{"only runs with a loss, a duplicate, a changed value or a stop have one"}
	}
	snap, err := verdict.ReadSnapshot(filepath.Join(dir, verdict.SnapshotFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", &NoPageError{"its snapshot of the brokers is missing. Repeat it: " + r.Settings.AgainCommand(n) + " --try " + r.Try}
	}
	if err != nil {
		return "", err
	}
	if snap.State == nil {
		return "", &NoPageError{"its brokers did not respond in the end: " + snap.Problem}
	}
	story, err := verdict.ReadStory(dir)
	if err != nil {
		return "", err
	}
	events, err := verdict.ReadLines[event.Event](filepath.Join(dir, verdict.EventsFile))
	if err != nil {
		return "", err
	}
	if lacksTransit(events) {
		return "", &NoPageError{"another version of oncelog has saved its events, so run the try again"}
	}
	events = slices.DeleteFunc(events, func(e event.Event) bool { return e.N > snap.State.Event || !ofProgram(&e) })
	if len(events) == 0 {
		return "", &NoPageError{"its brokers' events are gone from " + filepath.Join(dir, verdict.EventsFile)}
	}
	file = filepath.Join(dir, PageFile)
	f, err := os.Create(file)
	if err != nil {
		return "", err
	}
	return file, errors.Join(page.Save(f, show(r, run, snap, story, events)), f.Close())
}

// lacksTransit reports whether faults have hit requests, but no event states what became of one.
func lacksTransit(events []event.Event) bool {
	return slices.ContainsFunc(events, func(e event.Event) bool { return e.Kind == event.Fault && e.API >= 0 }) &&
		!slices.ContainsFunc(events, func(e event.Event) bool { return e.Forwarded != "" })
}

// show assembles the data for the HTML page of a run that broke a guarantee: the brokers' state, the events, their
// explanations, and the account of what went wrong. Events are explained here; the explanations of batches come from
// the snapshot. events must not be empty.
func show(r *verdict.Result, run *verdict.Run, snap *verdict.Snapshot, lines []story.Line, events []event.Event) *Shown {
	starts := StartsOf(lines)
	if slices.ContainsFunc(lines, func(l story.Line) bool { return l.Program > 1 }) {
		NameStarts(events, starts)
	}
	s := &Shown{Saved: snap.Began.Format("2006-01-02 15:04"), State: snap.State, Events: events, Why: map[string]explain.Answer{}}
	for _, a := range snap.Why {
		s.Why[a.About] = a
	}
	maps.Copy(s.Why, explain.AboutEvents(events))
	wrong := marks(r, run, snap, lines, events)
	s.Finding = find(run, snap, lines, events, wrong)
	for _, start := range starts {
		s.Finding.Starts = max(s.Finding.Starts, start)
	}
	for _, m := range wrong {
		a := explain.Answer{About: m.batch.Question(), Text: m.String() + "." + m.note}
		harm := judge.Doubled
		if m.Lost {
			harm = judge.Lost
		}
		for _, c := range run.Causes {
			if c.Harm == harm {
				a.Text += " " + c.What
				a.Do = c.Advice
				break
			}
		}
		s.Why[a.About] = a
	}
	return s
}

// StartsOf maps the client port of each connection in story, a run's recorded traffic, to the number of the program
// instance that opened it.
func StartsOf(lines []story.Line) map[int32]int {
	starts := map[int32]int{}
	for i := range lines {
		if lines[i].Port > 0 {
			starts[lines[i].Port] = lines[i].Program
		}
	}
	return starts
}

// NameStarts appends the instance number to the client ID of each event, as in "billing #2", because all instances have
// the same ID. starts maps client ports to instance numbers.
func NameStarts(events []event.Event, starts map[int32]int) {
	for i := range events {
		e := &events[i]
		if start := starts[e.Port]; start > 0 && e.Client != "" {
			e.Client = fmt.Sprintf("%s #%d", e.Client, start)
		}
	}
}

// ofProgram reports whether the broker event concerns the program under test, and so belongs on a run's HTML page. It
// excludes the console's events, internal topics and oncelog's own requests, but not the effects of those requests.
func ofProgram(e *event.Event) bool {
	return e.Client != console.ClientID && (e.Client != story.OwnClient || e.Kind != event.Request) && !strings.HasPrefix(e.Topic, "__")
}
