package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
)

// A finding is the summary at the top of a run's page (panels/finding.js), with the places that show the problem.
type finding struct {
	Title    string            `json:"title"`
	What     string            `json:"what"` // the injected failure
	Followed []followed        `json:"followed"`
	Causes   []judge.Cause     `json:"causes"`
	Starts   int               `json:"starts"` // number of instances of the program
	Marks    map[string]string `json:"marks"`  // labels by batch, such as receipts-0/9: what is wrong with its records
	Chosen   string            `json:"chosen"` // the item that the page explains initially
	Event    uint64            `json:"event"`  // the event shown initially, which duplicated a record; 0 for the end
}

// find builds the summary for the HTML page of a run that lost or duplicated records: the title, the timelines of the
// affected records, the labels of the marked batches, and the initial selection.
func find(run *verdict.Run, snap *verdict.Snapshot, lines []story.Line, events []event.Event, marks []mark) finding {
	all := followedIn(run, run.Effects...)
	f := finding{What: Capital(run.What) + ".", Causes: run.Causes, Marks: map[string]string{}, Followed: follow(lines, all)}
	var titles []string
	for _, one := range all {
		titles = append(titles, one.String())
	}
	f.Title = fmt.Sprintf("Run %d: %s", run.N, strings.Join(titles, "; "))
	for _, one := range f.Followed {
		findEvents(one.Steps, events, snap.Began)
	}
	for i := range marks {
		m := &marks[i]
		if m.how == "" {
			continue
		}
		f.Marks[m.batch.String()] = m.label()
		if f.Chosen == "" {
			f.Chosen = "batch " + m.batch.String()
			if m.how == again {
				f.Event = f.momentWith(events[storedAt(events, m.Effect, m.batch.At)].N)
			}
		}
	}
	return f
}

// findEvents sets the Event of each moment (an entry in a record's timeline) to the number of the last broker event up
// to the moment's response, or up to the next moment. began is the start of the run.
func findEvents(moments []moment, events []event.Event, began time.Time) {
	for i := range moments {
		until := math.Inf(1)
		if moments[i].until > 0 {
			until = moments[i].until
		}
		if i+1 < len(moments) {
			until = min(until, moments[i+1].ms)
		}
		moments[i].Event = events[0].N
		for _, e := range events {
			if float64(e.At-began.UnixNano())/1e6 <= until {
				moments[i].Event = e.N
			}
		}
	}
}

// momentWith returns the broker event number of the first entry in the records' timelines that is at or after the event
// number stored, or 0 if there is none.
func (f *finding) momentWith(stored uint64) uint64 {
	for _, one := range f.Followed {
		for _, s := range one.Steps {
			if s.Event >= stored {
				return s.Event
			}
		}
	}
	return 0
}

// A mark flags a batch whose records were lost or duplicated.
type mark struct {
	judge.Incident
	batch verdict.Batch
	how   string // the end of the label above the batch; "" for no label
	note  string
}

const (
	// again ends the label of a record's second copy.
	again = " again"
	// maxLabel limits the length of a name in the label of a batch.
	maxLabel = 24
)

func (m *mark) label() string {
	if len(m.Keys) > 1 {
		return fmt.Sprintf("%d records%s", len(m.Keys), m.how)
	}
	return phrase.Shorten(m.Keys[0], maxLabel) + m.how
}

// marks returns the batches to highlight on a run's HTML page: for a record that is duplicated in a topic, the batches
// with its copies; for other duplicates and for losses, the batch of the input record.
func marks(r *verdict.Result, run *verdict.Run, snap *verdict.Snapshot, lines []story.Line, events []event.Event) (all []mark) {
	for _, f := range judge.Incidents(run.Effects...) {
		// add marks a record, unless its batch is too old to be shown.
		add := func(topic string, at story.Location, key, how, note string) {
			for b, last := range snap.Batches {
				if b.Topic != topic || b.At.Partition != at.Partition || at.Offset < b.At.Offset || at.Offset > last {
					continue
				}
				same := slices.IndexFunc(all, func(m mark) bool { return m.batch == b && m.how == how && m.Effect == f.Effect })
				if same < 0 {
					same = len(all)
					all = append(all, mark{Effect: f.Effect, Lost: f.Lost, batch: b, how: how, note: note})
				}
				if m := &all[same]; !slices.Contains(m.Keys, key) {
					m.Keys = append(m.Keys, key)
				}
			}
		}
		how := " twice in " + phrase.Shorten(f.Effect, maxLabel)
		if f.Lost {
			how = " not in " + phrase.Shorten(f.Effect, maxLabel)
		}
		for _, key := range f.Keys {
			copies := snap.Doubled[f.Effect][key]
			if f.Lost || copies == nil {
				if topic, at, read := story.ReadAt(lines, key); read {
					add(topic, at, key, how, "")
				}
				continue
			}
			stored := func(at story.Location) int { return storedAt(events, f.Effect, at) }
			slices.SortStableFunc(copies, func(a, b story.Location) int { return stored(a) - stored(b) })
			usual := cmp.Or(snap.Usual[f.Effect][key], r.Learned.Count(f.Effect, key))
			for i, at := range copies {
				if i < usual {
					add(f.Effect, at, key, "", " This was the first.")
				} else {
					add(f.Effect, at, key, again, " This is the duplicate.")
				}
			}
		}
	}
	return all
}

// storedAt returns the index of the event that appended the record at the given location, or 0 if that event is no longer kept.
func storedAt(events []event.Event, topic string, at story.Location) int {
	return max(0, slices.IndexFunc(events, func(e event.Event) bool {
		return e.Kind == event.Append && e.Topic == topic && e.Partition == at.Partition && e.Offset <= at.Offset && at.Offset <= e.LastOffset
	}))
}
