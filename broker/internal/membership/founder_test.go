package membership

import "testing"

func TestWhenAFounderFoundsOrJoins(t *testing.T) {
	voters := []int32{1, 2, 3}
	empty, written := founding{Voters: voters}, founding{Voters: voters, LastTerm: firstEntryTerm}
	led, committed := founding{Voters: voters, LastTerm: 2}, founding{Committed: true}
	for _, c := range []struct {
		name          string
		heard         map[int32]founding
		before, after choice // the end of the wait
	}{
		{"all agree", map[int32]founding{2: empty, 3: written}, undecided, foundCluster},
		{"one is silent", map[int32]founding{2: empty}, undecided, undecided},
		{"a stranger in its place", map[int32]founding{2: empty, 4: empty}, undecided, undecided},
		{"a longer list", map[int32]founding{2: empty, 3: {Voters: []int32{1, 2, 3, 4}}}, undecided, undecided},
		{"a shorter first entry", map[int32]founding{2: empty, 3: {Voters: []int32{1, 3}, LastTerm: 1}}, undecided, undecided},
		{"one is joining a cluster", map[int32]founding{2: empty, 3: {}}, undecided, undecided},
		{"one has an entry of a leader", map[int32]founding{2: empty, 3: led}, joinCluster, joinCluster},
		{"a stranger has such an entry", map[int32]founding{2: empty, 3: empty, 4: led}, undecided, foundCluster},
		{"a voter has data", map[int32]founding{3: committed}, joinCluster, joinCluster},
		{"a stranger has data", map[int32]founding{2: empty, 3: empty, 4: committed}, joinCluster, joinCluster},
	} {
		f := newFounder(1, voters)
		for node, theirs := range c.heard {
			f.hear(node, theirs)
		}
		before := f.current()
		f.endWait()
		if after := f.current(); before != c.before || after != c.after {
			t.Errorf("%s: %d during the wait and %d after it, want %d and %d", c.name, before, after, c.before, c.after)
		}
	}
}
