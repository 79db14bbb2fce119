package try

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// A finding is what the page says about a run above all else (panels/finding.js), and where it
// shows.
type finding struct {
	Title    string            `json:"title"`
	What     string            `json:"what"` // what failed
	Followed []followed        `json:"followed"`
	Causes   []Cause           `json:"causes"`
	Starts   int               `json:"starts"` // of the program
	Marks    map[string]string `json:"marks"`  // by batch, such as receipts-0/9: what is wrong with its records
	Chosen   string            `json:"chosen"` // what the page explains at first
	Event    uint64            `json:"event"`  // which event it shows at first: the one that duplicated a record; 0: the end
}

// find says what a run did wrong, for people who have not seen it.
func find(run *Run, snap *snapshot, story []Line, events []event.Event, marks []mark) finding {
	all := run.followed(run.Effects...)
	f := finding{What: capital(run.What) + ".", Causes: run.Causes, Marks: map[string]string{}, Followed: follow(story, all)}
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
				f.Event = f.momentWith(events[storedAt(events, m.effect, m.batch.at)].N)
			}
		}
	}
	return f
}

// findEvents finds for each moment the last event until its answer, or until the next moment.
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

// momentWith is the last event of the moment in which a copy was stored; 0 if there is none.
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

// A mark says that records of a batch were lost or duplicated.
type mark struct {
	fate
	batch batch
	how   string // ends the label above the batch; "": it has none
	note  string
}

const (
	// again is above the second copy of a record.
	again = " again"
	// maxLabel is how much of a name is written above a batch.
	maxLabel = 24
)

func (m *mark) label() string {
	if len(m.keys) > 1 {
		return fmt.Sprintf("%d records%s", len(m.keys), m.how)
	}
	return protocol.Shorten(m.keys[0], maxLabel) + m.how
}

// marks finds the batches that show what went wrong: those that have a record twice in a topic,
// else those of the input.
func marks(r *Result, run *Run, snap *snapshot, story []Line, events []event.Event) (all []mark) {
	for _, f := range fates(run.Effects...) {
		// add marks a record, unless its batch is too old to be shown.
		add := func(topic string, at location, key, how, note string) {
			for b, last := range snap.batches {
				if b.topic != topic || b.at.Partition != at.Partition || at.Offset < b.at.Offset || at.Offset > last {
					continue
				}
				same := slices.IndexFunc(all, func(m mark) bool { return m.batch == b && m.how == how && m.effect == f.effect })
				if same < 0 {
					same = len(all)
					all = append(all, mark{fate: fate{effect: f.effect, lost: f.lost}, batch: b, how: how, note: note})
				}
				if m := &all[same]; !slices.Contains(m.keys, key) {
					m.keys = append(m.keys, key)
				}
			}
		}
		how := " twice in " + protocol.Shorten(f.effect, maxLabel)
		if f.lost {
			how = " not in " + protocol.Shorten(f.effect, maxLabel)
		}
		for _, key := range f.keys {
			copies := snap.Doubled[f.effect][key]
			if f.lost || copies == nil {
				if topic, at, read := readAt(story, key); read {
					add(topic, at, key, how, "")
				}
				continue
			}
			stored := func(at location) int { return storedAt(events, f.effect, at) }
			slices.SortStableFunc(copies, func(a, b location) int { return stored(a) - stored(b) })
			usual := r.Learned.count(f.effect, key)
			for i, at := range copies {
				if i < usual {
					add(f.effect, at, key, "", " This was the first.")
				} else {
					add(f.effect, at, key, again, " This is the copy.")
				}
			}
		}
	}
	return all
}

// count is how often a record has an effect without a failure.
func (l *Learned) count(effect, key string) int { return countIn(l.Yields, effect, key) }

// readAt finds where the program read an input record.
func readAt(story []Line, key string) (topic string, at location, read bool) {
	for i := range story {
		if !story[i].hasRecords() {
			continue
		}
		for _, p := range story[i].Parts {
			if n := slices.Index(p.Keys, key); n >= 0 {
				return p.Topic, location{p.Partition, p.Offset + int64(n)}, true
			}
		}
	}
	return "", at, false
}

// storedAt is the place among the events at which a record was stored; 0 if that was too long ago.
func storedAt(events []event.Event, topic string, at location) int {
	return max(0, slices.IndexFunc(events, func(e event.Event) bool {
		return e.Kind == event.Append && e.Topic == topic && e.Partition == at.Partition && e.Offset <= at.Offset && at.Offset <= e.LastOffset
	}))
}
