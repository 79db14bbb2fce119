package verify

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// someOperations returns a few register operations that overlap randomly. There are few offsets, so that one is often
// committed twice.
func someOperations(r *rand.Rand) []registerOperation {
	all := make([]registerOperation, 1+r.IntN(9))
	for i := range all {
		call := r.IntN(20)
		all[i] = registerOperation{client: i, set: r.IntN(2) == 0, offset: int64(r.IntN(4)), call: call, returned: call + r.IntN(12)}
		if !all[i].set && r.IntN(4) == 0 {
			all[i].offset = -1
		}
		if all[i].set && r.IntN(4) == 0 {
			all[i].returned = never
		}
	}
	slices.SortStableFunc(all, func(a, b registerOperation) int { return a.call - b.call })
	return all
}

// For random offset commits and fetches, linearize agrees with the Porcupine checker on whether they are linearizable,
// and names the first fetch that no order explains.
func TestSearchAgreesWithEveryOrder(t *testing.T) {
	legal := func(operations []registerOperation) bool {
		return porcupine.CheckOperations(register, porcupineOperations(operations))
	}
	explained, quickly := 0, 0
	for _, seed := range sweep.Range[uint64](0, 30_000) {
		operations := someOperations(rand.New(rand.NewPCG(seed, 1)))
		unexplained, done := linearize(operations, registerBounds)
		if !done || legal(operations) != (unexplained < 0) {
			t.Fatalf("seed %d: unexplained %d, done %v, want legal: %v\n%+v", seed, unexplained, done, legal(operations), operations)
		}
		if quick, known := linearize(operations, searchBounds{states: 1}); known && quick != unexplained {
			t.Fatalf("seed %d: unexplained %d when one state is followed, want %d\n%+v", seed, quick, unexplained, operations)
		} else if known {
			quickly++
		}
		if unexplained < 0 {
			explained++
			continue
		}
		if before := answeredBefore(operations, unexplained, false); !legal(before) {
			t.Fatalf("seed %d: answer %d is named, and an earlier one has no explanation\n%+v", seed, unexplained, operations)
		}
		if with := answeredBefore(operations, unexplained, true); legal(with) {
			t.Fatalf("seed %d: answer %d is named, and has an explanation\n%+v", seed, unexplained, operations)
		}
	}
	if testing.Short() {
		return
	}
	if explained < 5_000 || explained > 25_000 {
		t.Errorf("%d of 30000 have an explanation, want many of both", explained)
	}
	if quickly < 20_000 {
		t.Errorf("one state was enough for %d of 30000, want most", quickly)
	}
}

// answeredBefore returns the operations as they were known when operations[answered] returned: later ones and
// unfinished fetches are omitted, and unfinished commits have no response. with is whether to include
// operations[answered] itself.
func answeredBefore(operations []registerOperation, answered int, with bool) (known []registerOperation) {
	end := operations[answered].returned
	for i, o := range operations {
		switch {
		case o.call > end:
		case o.returned < end || i == answered && with:
			known = append(known, o)
		case o.set:
			o.returned = never
			known = append(known, o)
		}
	}
	return known
}

// commits returns a history in which the given number of clients concurrently commit one offset each.
func commits(clients int) (h History) {
	h = History{{Kind: Round}}
	for _, kind := range []Kind{Commit, Committed} {
		for i := range clients {
			h = append(h, Event{Kind: kind, Process: fmt.Sprint(i), Group: "g", Topic: "t", Offset: int64(i + 1)})
		}
	}
	return h
}

// then appends sequential commits and offset fetches to h. A negative offset stands for a fetch that returns its absolute value.
func (h History) then(offsets ...int64) History {
	for _, offset := range offsets {
		if offset < 0 {
			h = append(h, Event{Kind: Position, Group: "g", Topic: "t", Offset: -offset, Since: len(h)})
			continue
		}
		e := Event{Kind: Commit, Process: "x", Group: "g", Topic: "t", Offset: offset}
		h = append(h, e)
		e.Kind = Committed
		h = append(h, e)
	}
	return h
}

// linearize accepts long valid histories within its work bounds, even those with many possible orders: commits without a
// response, responses whose request time is unknown, and several clients that use the same few offsets.
func TestSearchGrowsWithTheHistory(t *testing.T) {
	const rounds = 20_000
	for name, add := range map[string]func(i int) []registerOperation{
		"an offset is committed again and again, unanswered": func(i int) []registerOperation {
			return []registerOperation{{set: true, offset: 5, call: 7 * i, returned: never}, {set: true, offset: 6, call: 7*i + 1, returned: 7*i + 2},
				{offset: 6, call: 7*i + 3, returned: 7*i + 4}, {offset: 5, call: 7*i + 5, returned: 7*i + 6}}
		},
		"answers that may have been asked for at any time": func(i int) []registerOperation {
			return []registerOperation{{set: true, offset: int64(i), call: 3 * i, returned: 3*i + 1}, {offset: int64(i), returned: 3*i + 2}}
		},
		"four clients and fifty offsets": func(i int) []registerOperation {
			return []registerOperation{{set: true, offset: int64(i % 50), call: 3 * i, returned: 3*i + 6}, {offset: int64(i % 50), call: 3 * i, returned: 3*i + 12}}
		},
	} {
		var operations []registerOperation
		for i := range rounds {
			operations = append(operations, add(i)...)
		}
		if unexplained, known := linearize(operations, registerBounds); unexplained >= 0 || !known {
			t.Errorf("%s: unexplained %d, known: %v", name, unexplained, known)
		}
	}
}

// Judge reports the fetch of a stale committed offset as group-offset-nonlinearizable, even after many concurrent
// commits or 200,000 events.
func TestOldOffsetIsFoundInALongHistory(t *testing.T) {
	long := commits(1)
	for i := range int64(66_000) {
		long = long.then(i+1, -i-1)
	}
	histories := map[string]History{"30 clients": commits(30), "200 clients": commits(200), "200,000 events": long}
	for name, h := range sweep.Map("30 clients", histories) {
		v := Judge(h.then(5, 3, -3), Floors{})
		if name == "30 clients" && v.Outcome() != Passed {
			t.Errorf("%s: %s %v %q, want passed", name, v.Outcome(), v.Anomalies, v.Missed)
		}
		bent := h.then(5, 3, -5)
		v = Judge(bent, Floors{})
		if at := slices.IndexFunc(v.Anomalies, func(a Anomaly) bool { return a.Name == "group-offset-nonlinearizable" }); v.Outcome() != Failed || at < 0 || v.Anomalies[at].Event != len(bent)-1 {
			t.Errorf("%s: %s %v %q, want the last answer found", name, v.Outcome(), v.Anomalies, v.Missed)
		}
	}
}

// If the linearizability search exceeds its bounds, Judge is inconclusive and the checker reports NotJudged. A real anomaly
// in the same history still makes it fail.
func TestASearchThatIsGivenUpIsNotJudged(t *testing.T) {
	file, err := os.Open("testdata/undecided.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	h, err := ReadHistory(file)
	if err != nil {
		t.Fatal(err)
	}
	v := Judge(h, Floors{})
	if v.Outcome() != Inconclusive || len(v.Anomalies) != 0 || len(v.NotJudged) != 1 || len(v.Missed) != 1 || !strings.Contains(v.Missed[0], "not judged: ") {
		t.Errorf("%s: %+v, want one check that was not judged", v.Outcome(), v)
	}
	if found := anomaliesOf(h); !slices.ContainsFunc(found, func(a Anomaly) bool { return a.Name == NotJudged }) {
		t.Errorf("%v, want %s", found, NotJudged)
	}
	h = append(h, Event{Kind: Ack, Topic: "t", Value: "gone"})
	if v := Judge(h, Floors{}); v.Outcome() != Failed || len(v.NotJudged) != 1 {
		t.Errorf("%s: %+v, want the anomaly to count", v.Outcome(), v)
	}
}
