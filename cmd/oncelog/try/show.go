package try

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/console/page"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/protocol/event"
)

// PageFile is a run on the console's page, in one file that needs no server.
const PageFile = "run.html"

// A NoPageError says why a run cannot be shown on the page.
type NoPageError struct{ Why string }

func (e *NoPageError) Error() string { return "this run has no page: " + e.Why }

// A shown run is what saved/feed.js of the page reads.
type shown struct {
	Saved   string                    `json:"saved"`
	Finding finding                   `json:"finding"`
	State   *console.State            `json:"state"`
	Events  []event.Event             `json:"events"`
	Why     map[string]explain.Answer `json:"why"` // by question
}

// WritePage writes the page of a run of r into the run's folder, and gives its name. again is
// the run as it was repeated last; nil: as it was tried first.
func (s Store) WritePage(r *Result, n int, again *Run) (file string, err error) {
	dir, run := s.RunFolder(r.Try, n), again
	if again != nil {
		dir = filepath.Join(s.Dir, r.Try, AgainFolder)
	} else if n > 0 {
		run = &r.Tried[n-1]
	}
	if run == nil || run.Outcome != Broken {
		return "", &NoPageError{"only runs in which something went wrong have one"}
	}
	snap, err := readSnapshot(filepath.Join(dir, SnapshotFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", &NoPageError{"an older oncelog made it. Repeat it: " + r.Settings.again(n) + " --try " + r.Try}
	}
	if err != nil {
		return "", err
	}
	if snap.State == nil {
		return "", &NoPageError{"its brokers did not answer in the end: " + snap.Problem}
	}
	story, err := readStory(dir)
	if err != nil {
		return "", err
	}
	events, err := readLines[event.Event](filepath.Join(dir, EventsFile))
	if err != nil {
		return "", err
	}
	event.Upgrade(events)
	events = slices.DeleteFunc(events, func(e event.Event) bool { return e.N > snap.State.Event || !ofProgram(&e) })
	if len(events) == 0 {
		return "", &NoPageError{"its brokers' events are gone from " + filepath.Join(dir, EventsFile)}
	}
	file = filepath.Join(dir, PageFile)
	f, err := os.Create(file)
	if err != nil {
		return "", err
	}
	return file, errors.Join(page.Save(f, show(r, run, snap, story, events)), f.Close())
}

// show puts together what the page needs. The brokers' events are told by themselves; what
// batches hold, the brokers have explained. There is at least one event.
func show(r *Result, run *Run, snap *snapshot, story []Line, events []event.Event) *shown {
	starts := startsOf(story)
	if len(starts) == 0 {
		starts = startsByTime(story, events, snap.Began)
	}
	if slices.ContainsFunc(story, func(l Line) bool { return l.Program > 1 }) {
		nameStarts(events, starts)
	}
	s := &shown{Saved: snap.Began.Format("2006-01-02 15:04"), State: snap.State, Events: events, Why: map[string]explain.Answer{}}
	for _, a := range snap.Why {
		s.Why[a.About] = a
	}
	s.explain(events)
	wrong := marks(r, run, snap, story, events)
	s.Finding = find(run, snap, story, events, wrong)
	for _, start := range starts {
		s.Finding.Starts = max(s.Finding.Starts, start)
	}
	for _, m := range wrong {
		a := explain.Answer{About: m.batch.question(), Text: m.String() + "." + m.note}
		harm := Doubled
		if m.lost {
			harm = Lost
		}
		for _, c := range run.Causes {
			if c.Harm == harm || c.Harm == "" { // earlier releases did not store it
				a.Text += " " + c.What
				a.Do = c.Advice
				break
			}
		}
		s.Why[a.About] = a
	}
	return s
}

// explain answers what the page asks when an event or a request is clicked. A request has the number
// of its first event.
func (s *shown) explain(events []event.Event) {
	requests := map[event.RequestID][]int{}
	for i := range events {
		s.Why[fmt.Sprintf("event:%d", events[i].N)] = explain.TellEvent(events, i)
		if id, ok := events[i].RequestID(); ok {
			requests[id] = append(requests[id], i)
		}
	}
	for _, of := range requests {
		s.Why[fmt.Sprintf("request:%d", events[of[0]].N)] = explain.TellRequest(events, of)
	}
}

// startsOf says which start of the program opened each connection, by the port.
func startsOf(story []Line) map[int32]int {
	starts := map[int32]int{}
	for i := range story {
		if story[i].Port > 0 {
			starts[story[i].Port] = story[i].Program
		}
	}
	return starts
}

// nameStarts tells the starts of a program apart, which all have the same client id: the
// second one becomes "billing #2".
func nameStarts(events []event.Event, starts map[int32]int) {
	for i := range events {
		e := &events[i]
		if start := starts[e.Port]; start > 0 && e.Client != "" {
			e.Client = fmt.Sprintf("%s #%d", e.Client, start)
		}
	}
}

// ofProgram leaves out what oncelog itself has asked for, but not what came of it.
func ofProgram(e *event.Event) bool {
	return e.Client != console.ClientID && (e.Client != ownClient || e.Kind != event.Request) && !strings.HasPrefix(e.Topic, "__")
}
