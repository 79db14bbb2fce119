package try

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

func TestOutputsThatAreWrittenAtShutdown(t *testing.T) {
	one := map[string]int{"a": 1}
	final := []judge.Yield{{Effect: "topic", Counts: one}, {Effect: "rows", Counts: one}, {Effect: "unused"}}
	empty := []judge.Yield{{Effect: "topic"}, {Effect: "rows"}, {Effect: "unused"}}
	wrote := []story.Line{{API: "Produce", Parts: []story.Part{{Topic: "topic"}}}}
	for name, c := range map[string]struct {
		before pace
		want   []string
	}{
		"a cache":           {pace{results: empty}, []string{"topic", "rows"}},
		"prompt work":       {pace{results: final, working: wrote}, nil},
		"a locked database": {pace{working: wrote}, nil},
		"an early commit":   {pace{results: empty, committed: true}, nil},
	} {
		if got := c.before.writtenAtShutdown(final, []string{"topic", "unused"}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
