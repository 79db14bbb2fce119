package readers

import (
	"testing"
)

func TestAJumpOfAPossibleMemberIsNoSkip(t *testing.T) {
	for want, groups := range [][]string{{"billing", "mail"}, nil} {
		before := &Range{End: 3, Candidates: groups}
		after := &Range{First: 6, End: 9, Candidates: groups}
		after.Last.At, after.Node, before.Node = 1, 1, 1
		reader := Reader{Client: "kgo", Ranges: []*Range{after, before}}
		if got := reader.Skips(); len(got) != want {
			t.Errorf("with the possible groups %q: got %d skips, want %d", groups, len(got), want)
		}
	}
}
