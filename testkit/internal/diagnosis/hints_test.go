package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// wantHint checks that billing has no findings, and a hint with the phrase. With "", it must have no hint.
func (s stage) wantHint(phrase string) {
	s.Helper()
	d := s.want()
	if d.HasFindings() || d.WithHints().IsHindered() {
		s.Error("want no finding and no hindrance")
	}
	if hint := d.WithHints().Reasons(); !strings.Contains(hint, phrase) || phrase == "" && hint != "" {
		s.Errorf("the hint is %q, want %q", hint, phrase)
	}
}

func TestHintsAreGivenOnlyOnRequest(t *testing.T) {
	withEvents(t, "a pattern", func(s stage) {
		s.fill("orders-old", 1)
		c := s.join("classic", "worker", kgo.ConsumeTopics(`^orders\d*$`), kgo.ConsumeRegex())
		s.process(c, 9)
		s.fill("refunds", 1)
		s.wantHint("")
		s.fill("orders2", 1)
		s.wantHint("does not subscribe to orders2")
		time.Sleep(6 * time.Minute)
		s.process(c, 9)
		s.wantHint("")
	})
	for name, want := range map[string]string{"ended": "fixed group.id", "running": ""} {
		withEvents(t, "another group, "+name, func(s stage) {
			other := s.join("classic", "other", kgo.ConsumerGroup("billing-7f3a"))
			if s.process(other, 9); name == "ended" {
				other.Close()
			}
			time.Sleep(10 * time.Second)
			s.process(s.join("classic", "worker"), 9)
			s.wantHint(want)
		})
	}
}
