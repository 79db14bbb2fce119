package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
)

// In each case, the first member of a new group has been sent the offsets 0 and 1, and the next one begins at the end.
func TestWhichRecordsArePassedWithoutACommit(t *testing.T) {
	next := func(s *stage) *consumer { return s.consume("g", "kgo", atEnd) }
	for name, c := range map[string]struct {
		do       func(*stage, *consumer)
		isPassed bool
	}{
		"a restart": {func(s *stage, c *consumer) { c.Close(); next(s) }, true},
		"a crash":   {func(s *stage, c *consumer) { c.disconnect(true); next(s) }, true},

		"a commit":         {do: func(s *stage, c *consumer) { s.must(c.commit()); c.Close(); next(s) }},
		"a new connection": {do: func(s *stage, c *consumer) { s.lookUp("kgo", "g"); c.disconnect(false) }},
		"deleted records":  {do: func(s *stage, c *consumer) { c.Close(); s.must(s.deleteBefore(2)); next(s) }},
		"sent again later": {do: func(s *stage, c *consumer) { c.Close(); next(s).Close(); s.consume("g", "kgo") }},
		"a deleted group": {do: func(s *stage, c *consumer) {
			s.must(c.commit())
			c.Close()
			_, err := kadm.NewClient(s.client("admin")).DeleteGroup(s.t.Context(), "g")
			s.must(err)
			next(s)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				first := next(s)
				s.writeOne()
				s.writeOne()
				c.do(s, first)
				_, text := s.summary(s.ring.Kept(), 5)
				var answer strings.Builder
				s.must(new(s.ask(1, true)).Write(&answer))
				for _, text := range []string{text, s.brief(), answer.String()} {
					if strings.Contains(text, "without a commit") != c.isPassed {
						t.Errorf("want passed records: %t, got:\n%s", c.isPassed, text)
					}
					wantNone(t, text, "ever sent")
				}
			})
		})
	}
}
