package judge

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// requestsOf returns a line for each letter: a and b are writes for these keys, x is a failed one for a, d is a dead letter for a,
// and c commits all input.
func requestsOf(letters string) (lines []story.Line) {
	for i, letter := range letters {
		l := story.Line{API: story.APIRequest, Service: "DB", Word: "UPDATE", Record: string(letter)}
		switch letter {
		case 'x':
			l.Record, l.Codes = "a", []string{"40P01"}
		case 'd':
			l = story.Line{API: "Produce", Acks: -1, Parts: []story.Part{{Topic: "dead", Keys: []string{"a"}}}}
		case 'c':
			l = story.Line{API: "OffsetCommit", Parts: []story.Part{{Topic: "orders", Offset: 9}}}
		}
		l.Program, l.Ms, l.AnsweredMs = 1, float64(i+1), float64(i+1)
		lines = append(lines, l)
	}
	return lines
}

func TestASkippedWriteThatNoRowShows(t *testing.T) {
	for name, c := range map[string]struct{ input, initial, usual, run, want string }{
		"an ignored error":        {"aab", "a|open", "aabc", "xabc", "a"},
		"an early commit":         {"aab", "a|open", "caab", "cab", "a"},
		"two writes for a record": {"aab", "a|open", "aaaabbc", "xaabbc", "a"},
		"a record without effect": {"ab", "a|paid", "abc", "xbc", "a"},
		"the row would show it":   {"ab", "a|open", "abc", "xbc", ""},
		"a retry":                 {"aab", "a|open", "aabc", "xaabc", ""},
		"no commit yet":           {"aab", "a|open", "aabc", "xab", ""},
		"a dead letter":           {"aab", "a|open", "aabc", "xdabc", ""},
		"batches":                 {"aab", "a|open", "aac", "ac", ""},
		"a misattributed write":   {"aab", "a|open", "aabc", "abbc", ""},
		"only a part of the work": {"aab", "a|open", "aaaabbc", "axaabbc", ""},
	} {
		e := tableRun(c.initial+" b|open", "a|paid b|paid", "a|paid b|paid", false)
		for i, key := range c.input {
			e.Written = append(e.Written, &kgo.Record{Topic: "orders", Key: []byte{byte(key)}, Offset: int64(i)})
		}
		e.Input, e.Plain, e.Sources, e.Story = e.Written, e.Written, map[string]string{"rows": "psql"}, requestsOf(c.usual)
		e.UsualWrites = e.WritesByKey()
		e.Story = requestsOf(c.run)
		if got := e.HiddenLosses()["rows"]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestACounterOfAttemptsNeedsAnExtraWrite(t *testing.T) {
	for run, want := range map[string]bool{"aabb": true, "aaabb": false, "xaabb": false} {
		e := tableRun("a|0 b|0", "a|1 b|1", "a|2 b|1", true)
		e.Sources, e.UsualWrites = map[string]string{"rows": "psql"}, map[string]int{"a": 2, "b": 2}
		e.Story = append(e.Story, requestsOf(run)...)
		if got := e.Assess()[0].MayHideLoss(); got != want {
			t.Errorf("after the writes %s, the value may hide a loss: %t", run, got)
		}
	}
}
