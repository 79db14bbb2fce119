package judge

import (
	"compress/gzip"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// stored returns an observation from testdata. Each is the observation.json.gz of a run of make family or make try.
func stored(t *testing.T, name string) *Observation {
	t.Helper()
	file, err := os.Open(filepath.Join("testdata", name+".json.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	packed, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	e := new(Observation)
	if err := json.NewDecoder(packed).Decode(e); err != nil {
		t.Fatal(err)
	}
	return e
}

// A summary counts the keys of each finding in a run.
type summary struct {
	lost, doubled, aside, differs int
	cause                         string
}

func summarize(e *Observation) (s summary) {
	wrong, causes := e.Judge(1)
	for _, w := range wrong {
		s.lost, s.doubled = s.lost+len(w.Lost), s.doubled+len(w.Doubled)
		s.aside, s.differs = s.aside+len(w.Aside), s.differs+len(w.Differs)
	}
	if len(causes) > 0 {
		s.cause = causes[0].Name
	}
	return s
}

func TestStoredRuns(t *testing.T) {
	for name, want := range map[string]summary{
		"no-seek":          {lost: 6, cause: "ignores-service-error"},
		"give-up":          {lost: 3, cause: "ignores-service-error"},
		"memory":           {lost: 24, cause: "committed-in-outage"},
		"retry-topic-once": {lost: 17, cause: "dropped-from-retry-topic"},
		"workers":          {lost: 1, cause: "commit-before-work"},
		"share-released":   {lost: 17, cause: "deliveries-used-up"},
		"bulk":             {doubled: 10, cause: "output-and-offset-apart"},
		"dead-letter":      {aside: 18},
		"retry-topic":      {},
		"serial-ids":       {},
		"transaction":      {},
	} {
		if got := summarize(stored(t, name)); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

// A run without harm is no longer judged so if any one result is missing, or is there twice.
func TestEachChangeOfAHarmlessRunIsFound(t *testing.T) {
	for _, name := range []string{"retry-topic", "serial-ids", "transaction"} {
		e := stored(t, name)
		counts := e.Yields[0].Counts
		for _, key := range slices.Sorted(maps.Keys(counts)) {
			e.Yields[0].Values = nil
			for change, want := range map[int]summary{-1: {lost: 1}, 1: {doubled: 1}} {
				counts[key] += change
				if got := summarize(e); got.lost != want.lost || got.doubled != want.doubled {
					t.Errorf("%s with %+d results of %s: %+v", name, change, key, got)
				}
				counts[key] -= change
			}
		}
	}
}

func TestAMissingDeadLetterIsALoss(t *testing.T) {
	e := stored(t, "dead-letter")
	e.Copies["orders-dead"] = e.Copies["orders-dead"][1:]
	if got := summarize(e); got.lost != 1 || got.aside != 17 {
		t.Errorf("%+v", got)
	}
}
