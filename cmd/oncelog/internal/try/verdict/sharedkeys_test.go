package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// The input records have the values a, b and c, and one key for each letter of keys. A result is KEY:VALUE.
func TestADuplicateOfASharedKeyIsNoEvidenceAgainstALoss(t *testing.T) {
	yields := func(results string) []judge.Yield {
		y := judge.NewYield("points")
		for result := range strings.FieldsSeq(results) {
			key, value, _ := strings.Cut(result, ":")
			y.Add(key, value)
		}
		return []judge.Yield{y}
	}
	for name, c := range map[string]struct{ keys, usual, got, want string }{
		"equal results":        {"kkk", "k:x k:x k:x", "k:x k:x k:x k:x", "at-least-once so far"},
		"two equal results":    {"kkk", "k:a k:a k:c", "k:a k:a k:a k:c", "at-least-once so far"},
		"no field is copied":   {"kkk", "k:1 k:2 k:3", "k:1 k:2 k:3 k:4", "at-least-once so far"},
		"a field is copied":    {"kkk", "k:a k:b k:c", "k:a k:a k:b k:c", "at-least-once"},
		"distinct keys":        {"klm", "k:x l:x m:x", "k:x k:x l:x m:x", "at-least-once"},
		"a record is split":    {"klm", "k:x k:x l:x m:x", "k:x k:x k:x l:x m:x", "at-least-once"},
		"another key is twice": {"kkm", "k:x k:x m:x", "k:x k:x m:x m:x", "at-least-once"},
		"no duplicate":         {"kkk", "k:x k:x k:x", "k:x k:x k:x", "effectively-once"},
		"a loss has shown":     {"kkm", "k:x k:x m:x", "k:x k:x k:x", "none"},
	} {
		var input []*kgo.Record
		for i, key := range c.keys {
			input = append(input, &kgo.Record{Key: []byte(string(key)), Value: fmt.Appendf(nil, "%c", 'a'+i)})
		}
		run := Run{N: 1, Failure: plan.Failure{Act: plan.KillBefore}, Outcome: Kept}
		run.Apply(&judge.Observation{Topics: 1, Input: input, Plain: input, Usual: yields(c.usual), Yields: yields(c.got)})
		r := &Result{Planned: 1, Tried: []Run{run}}
		r.Effects, r.Runs = Tally(yields(c.usual), r.Tried)
		r.LeaveOpen()
		if got := r.Effects[0].Verdict(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		own, _ := r.UncheckedInBrief()
		for _, text := range []string{r.Unproven(AtLeastOnce), r.Unproven(""), strings.Join(own, "; ")} {
			if strings.Contains(text, "distinct keys") != strings.HasSuffix(c.want, "so far") {
				t.Errorf("%s: the verdict is %s, with the advice %q", name, c.want, text)
			}
		}
	}
}
