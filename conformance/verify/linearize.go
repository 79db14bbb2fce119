package verify

import (
	"cmp"
	"math"
	"slices"
)

// A registerOperation is a commit (set) or a fetch of a committed offset. It lasts from call to returned, which are
// positions in the history.
type registerOperation struct {
	client   int
	set      bool
	offset   int64
	call     int
	returned int // never if the client got no response
}

// never is the end position of an operation that got no response.
const never = math.MaxInt

// A registerSearch is a linearizability check. It visits the starts and ends of one register's operations in order, and
// keeps all possible states. A state is dropped if another state allows everything that it allows. So whenever no
// operation is open, only a few values remain, and the work grows only with the length of the history.
//
// A commit takes effect when a fetch needs its offset, or when it ends. A commit that ends after another took effect
// may have happened just before that one, unobserved, and then leaves the state unchanged.
//
// Many concurrent operations with the same offsets can create too many states. After a bounded amount of work, the
// search follows only a few. If one of them reaches the end, an order exists that explains all results. If none does,
// the result is unknown.
type registerSearch struct {
	operations []registerOperation
	now        int
	began      []int           // the step at which each operation starts
	lastFetch  map[int64]int   // by offset: the step at which the last fetch that returned it starts
	commits    map[int64][]int // open commits by offset, sorted by their ends
	fetches    map[int64][]int // fetches by offset, sorted by their starts; the last of each list is open
	ended      []bool          // which fetches have ended
	ending     []int           // open commits that will end, sorted by their starts
	states     []registerState
	bounds     searchBounds
	work       int  // states, and parts of them, that were created or compared
	cut        bool // some states were not followed
}

// A registerStep is the start or the end of an operation.
type registerStep struct {
	at, operation int
	ends          bool
}

// steps returns the starts and ends of the operations in time order. At the same position, starts come first, so that
// operations that touch overlap.
func steps(operations []registerOperation) []registerStep {
	all := make([]registerStep, 0, 2*len(operations))
	for i, o := range operations {
		all = append(all, registerStep{o.call, i, false})
		if o.returned != never {
			all = append(all, registerStep{max(o.call, o.returned), i, true})
		}
	}
	slices.SortStableFunc(all, func(a, b registerStep) int {
		if a.at == b.at && a.ends != b.ends {
			if b.ends {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.at, b.at)
	})
	return all
}

// searchBounds limit a search: once it has done more than work, it follows at most states states.
type searchBounds struct{ work, states int }

// linearize searches for a linearization of the commits (writes) and fetches (reads) of one committed offset. It
// returns the index of the first fetch that no order explains, or -1 if there is none. known is false if the search
// exceeded its bounds and reached no result.
func linearize(operations []registerOperation, bounds searchBounds) (unexplained int, known bool) {
	s := &registerSearch{
		operations: operations, began: make([]int, len(operations)), ended: make([]bool, len(operations)), lastFetch: make(map[int64]int),
		commits: make(map[int64][]int), fetches: make(map[int64][]int), bounds: bounds, states: []registerState{{value: -1}},
	}
	all := steps(operations)
	for now, step := range all {
		if !step.ends {
			s.began[step.operation] = now + 1
			if o := operations[step.operation]; !o.set {
				s.lastFetch[o.offset] = now + 1
			}
		}
	}
	for now, step := range all {
		s.now = now + 1
		if !step.ends {
			s.begin(step.operation)
			continue
		}
		s.end(step.operation)
		switch {
		case len(s.states) == 0 && s.cut:
			return -1, false
		case len(s.states) == 0:
			return step.operation, true
		}
	}
	return -1, true
}

// begin notes that operation i, an offset commit or fetch, has started. It changes no candidate state of the
// linearizability search: a commit takes effect only when a fetch needs it, or when it ends.
func (s *registerSearch) begin(i int) {
	o := s.operations[i]
	if !o.set {
		s.fetches[o.offset] = append(s.fetches[o.offset], i)
		return
	}
	if o.returned != never {
		s.ending = append(s.ending, i)
	}
	if s.lastFetch[o.offset] < s.now && len(s.fetches[o.offset]) == 0 {
		return // no fetch will need it
	}
	at, _ := slices.BinarySearchFunc(s.commits[o.offset], i, func(a, b int) int {
		return cmp.Or(cmp.Compare(s.operations[a].returned, s.operations[b].returned), cmp.Compare(a, b))
	})
	s.commits[o.offset] = slices.Insert(s.commits[o.offset], at, i)
}

// end advances the linearizability search past the end of operation i: it replaces each candidate state with those in
// which the operation has taken effect, and drops the states in which that is impossible.
func (s *registerSearch) end(i int) {
	o := s.operations[i]
	var next []registerState
	for _, state := range s.states {
		s.work++
		if o.set {
			next = s.endCommit(next, state, i)
		} else if s.explained(state, i) {
			next = append(next, state)
		} else if commit, ok := s.available(state, o.offset); ok {
			next = s.effects(next, state, commit)
		}
	}
	s.close(i)
	for n := range next {
		s.settle(&next[n], i)
	}
	s.states = s.prune(next)
	s.retire()
}

// close removes operation i from the search's lists of offset commits or fetches that are in progress.
func (s *registerSearch) close(i int) {
	o, open := s.operations[i], s.commits
	if o.set {
		open[o.offset] = remove(open[o.offset], i)
		s.ending = remove(s.ending, i)
	} else {
		open = s.fetches
		s.ended[i] = true
		for list := open[o.offset]; len(list) > 0 && s.ended[list[len(list)-1]]; list = open[o.offset] {
			open[o.offset] = list[:len(list)-1]
		}
	}
	if len(open[o.offset]) == 0 {
		delete(open, o.offset)
	}
	if s.lastFetch[o.offset] < s.now && len(s.fetches[o.offset]) == 0 {
		delete(s.commits, o.offset) // no fetch will need them
	}
}

// remove deletes the first occurrence of i from list, if there is one, and returns the list.
func remove(list []int, i int) []int {
	if at := slices.Index(list, i); at >= 0 {
		return slices.Delete(list, at, at+1)
	}
	return list
}

// endCommit appends to next the states that can follow state when commit i ends, and returns the result.
func (s *registerSearch) endCommit(next []registerState, state registerState, i int) []registerState {
	if _, used := slices.BinarySearch(state.used, i); used {
		return append(next, state)
	}
	if s.began[i] > state.effect {
		return s.effects(next, state, i)
	}
	if s.wanted(state, s.operations[i].offset) {
		next = s.effects(next, state.clone(), i)
	}
	return append(next, state)
}

// explained reports whether, in state, the register has held the offset that fetch i returned at some time since that
// fetch started.
func (s *registerSearch) explained(state registerState, i int) bool {
	offset := s.operations[i].offset
	return state.value == offset || state.held[offset] >= s.began[i]
}

// waits reports whether a fetch that returns offset is in progress and, in state, the register has not held that offset
// since the fetch started.
func (s *registerSearch) waits(state registerState, offset int64) bool {
	open := s.fetches[offset]
	return len(open) > 0 && !s.explained(state, open[len(open)-1])
}

// wanted reports whether a fetch in progress or a future one may still need the register to hold offset.
func (s *registerSearch) wanted(state registerState, offset int64) bool {
	return s.lastFetch[offset] > s.now || s.waits(state, offset)
}

// available returns the index of a commit of offset that is in progress and has not yet taken effect in state, and
// reports whether there is one. It picks the one that ends first, because the others stay usable for longer.
func (s *registerSearch) available(state registerState, offset int64) (int, bool) {
	for _, i := range s.commits[offset] {
		s.work++
		if _, used := slices.BinarySearch(state.used, i); !used {
			return i, true
		}
	}
	return 0, false
}

// effects appends to next the states that follow from state when the operation with index commit takes effect, and
// returns the result. Other commits in progress may have taken effect just before it, to supply the offsets that
// fetches in progress return. Each of those is either applied or saved for a later fetch; if there is no later fetch,
// it is applied.
func (s *registerSearch) effects(next []registerState, state registerState, commit int) []registerState {
	made := []registerState{state}
	for _, offset := range s.waiting(state, s.operations[commit].offset) {
		before, ok := s.available(state, offset)
		if !ok {
			continue
		}
		for n := range made {
			s.work += 1 + len(made[n].held)/8
			switch {
			case s.lastFetch[offset] <= s.now:
			case s.tooMany(len(made)):
				s.cut = true
			default:
				made = append(made, made[n].clone())
			}
			s.take(&made[n], before)
		}
	}
	for n := range made {
		s.take(&made[n], commit)
	}
	return append(next, made...)
}

// waiting returns the sorted offsets, other than but, that a commit in progress writes and that a fetch in progress
// returns without the register having held them yet in state.
func (s *registerSearch) waiting(state registerState, but int64) (offsets []int64) {
	fewer := s.commits
	if len(s.fetches) < len(fewer) {
		fewer = s.fetches
	}
	s.work += len(fewer) / 8
	for offset := range fewer {
		if offset != but && len(s.commits[offset]) > 0 && s.waits(state, offset) {
			offsets = append(offsets, offset)
		}
	}
	slices.Sort(offsets)
	return offsets
}

// take applies commit to state: it sets the register's value and marks the commit as used. All other open commits may
// have happened just before it, so none of them has to take effect any more.
func (s *registerSearch) take(state *registerState, commit int) {
	s.leave(state)
	at, _ := slices.BinarySearch(state.used, commit)
	state.value, state.effect, state.used = s.operations[commit].offset, s.now, slices.Insert(state.used, at, commit)
}

// leave records in state that the register held its current value until now, if a fetch in progress returns that value.
// It is called before the value is replaced.
func (s *registerSearch) leave(state *registerState) {
	if len(s.fetches[state.value]) == 0 {
		return
	}
	if state.held == nil {
		state.held = make(map[int64]int)
	}
	state.held[state.value] = s.now
}

// settle normalizes state at the end of the operation with index ended, by removing the past values, current value and
// applied commits that no longer affect any fetch.
func (s *registerSearch) settle(state *registerState, ended int) {
	if offset := s.operations[ended].offset; len(s.fetches[offset]) == 0 {
		delete(state.held, offset)
	}
	if s.lastFetch[state.value] <= s.now {
		s.leave(state)
		state.value = nowhere
	}
	s.work += len(state.used)
	state.used = slices.DeleteFunc(state.used, func(i int) bool { return i == ended || !s.wanted(*state, s.operations[i].offset) })
}

// retire removes from the search the commits without a response that have taken effect in every state.
func (s *registerSearch) retire() {
	if len(s.states) == 0 {
		return
	}
	for _, i := range slices.Clone(s.states[0].used) {
		s.work += len(s.states)
		if s.operations[i].returned != never || slices.ContainsFunc(s.states, func(state registerState) bool { return !slices.Contains(state.used, i) }) {
			continue
		}
		s.close(i)
		for n := range s.states {
			s.states[n].used = remove(s.states[n].used, i)
		}
	}
}
