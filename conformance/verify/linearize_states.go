package verify

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// nowhere replaces a register value that no later fetch returns.
const nowhere = math.MinInt64

// A registerState is one possible explanation of all responses so far. Times are steps of the search.
type registerState struct {
	value  int64
	effect int           // when a commit last took effect; open commits that started later still have to
	used   []int         // open commits that took effect and may not do so again, sorted
	held   map[int64]int // for the offsets of open fetches: until when the register held each
}

func (a registerState) clone() registerState {
	a.used, a.held = slices.Clone(a.used), maps.Clone(a.held)
	return a
}

// prune returns states without those that another state subsumes. If the search is over its bounds, it keeps only a few
// and sets s.cut.
func (s *registerSearch) prune(states []registerState) []registerState {
	if len(states) < 2 {
		return states
	}
	if s.tooMany(len(states)) {
		slices.SortStableFunc(states, func(a, b registerState) int { return cmp.Compare(len(a.used), len(b.used)) })
	}
	var kept []registerState
	for _, state := range states {
		if s.tooMany(len(kept)) {
			s.cut = true
			break
		}
		needless := slices.ContainsFunc(kept, func(other registerState) bool { return s.allows(other, state) })
		if !needless {
			kept = append(slices.DeleteFunc(kept, func(other registerState) bool { return s.allows(state, other) }), state)
		}
	}
	return kept
}

// tooMany reports whether the search has used up its work budget and the given number of states has reached the limit.
func (s *registerSearch) tooMany(states int) bool {
	return s.work > s.bounds.work && states >= s.bounds.states
}

// allows reports whether state a subsumes state b: every continuation that is possible from b is also possible from a.
func (s *registerSearch) allows(a, b registerState) bool {
	s.work += 1 + len(b.held)/8
	if a.value != b.value && b.value != nowhere || s.due(a) < s.due(b) {
		return false
	}
	return subset(a.used, b.used) && s.explainsAll(a, b)
}

// due returns the index in s.ending, the commits in progress that get a response, of the first one that still has to
// take effect in state, or len(s.ending) if there is none.
func (s *registerSearch) due(state registerState) int {
	at, _ := slices.BinarySearchFunc(s.ending, state.effect+1, func(i, from int) int { return cmp.Compare(s.began[i], from) })
	return at
}

// explainsAll reports whether every fetch in progress that a past register value of state b can satisfy is also
// satisfied in state a. It does not return early, so that the counted work does not depend on map order.
func (s *registerSearch) explainsAll(a, b registerState) bool {
	all := true
	for offset, until := range b.held {
		if a.value == offset || a.held[offset] >= until {
			continue
		}
		s.work += len(s.fetches[offset]) / 8
		all = all && !slices.ContainsFunc(s.fetches[offset], func(i int) bool {
			return !s.ended[i] && s.began[i] <= until && s.began[i] > a.held[offset]
		})
	}
	return all
}

// subset reports whether every element of a is in b. Both must be sorted.
func subset(a, b []int) bool {
	for _, i := range a {
		at, ok := slices.BinarySearch(b, i)
		if !ok {
			return false
		}
		b = b[at+1:]
	}
	return true
}
