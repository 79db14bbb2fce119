package demo

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Counts alone would misjudge these scenes.
func TestScenesStateTheirOwnOutcome(t *testing.T) {
	for _, c := range []struct {
		demo    string
		scene   int
		outcome string
		good    bool
		marks   string
	}{
		{"ordering", 0, "out of order, with duplicates", false, "step-2 late"},
		{"ordering", 1, "in order", true, ""},
		{"lost-answer", 1, "1 stored despite an error", false, ""},
		{"lost-answer", 2, "no duplicate, by luck", false, ""},
		{"min-insync", 1, "acknowledged with only 1 replica", false, ""},
		{"defaults", 0, "3 of 5 producers can lose or duplicate", false, ""},
		{"poison", 0, "3 blocked", false, "order-3 blocked, order-4 blocked, order-5 blocked"},
		{"hanging", 0, "2 blocked until the timeout", false, "order-2 delayed, order-3 delayed"},
		{"isolation", 0, "1 shipped although aborted", false, ""},
		{"isolation", 1, "only committed records shipped", true, ""},
		{"one-message", 2, "processed twice, 1 result committed", true, ""},
		{"pipeline", 1, "1 committed result per order", true, ""},
	} {
		result, _ := playVirtually(t, c.demo, 0)
		got := result.Scenes[c.scene]
		var marks []string
		for _, row := range got.Rows {
			if row.Mark != "" {
				marks = append(marks, row.Record+" "+row.Words)
			}
		}
		if got.Outcome != c.outcome || got.Good != c.good || strings.Join(marks, ", ") != c.marks {
			t.Errorf("got %q, good %v, marks %q; want %+v", got.Outcome, got.Good, marks, c)
		}
	}
}

func TestAnUnmetExpectationOverridesAGoodOutcome(t *testing.T) {
	s := openStage(t)
	play := func(_ context.Context, sc *Scene, ok bool) {
		sc.Check(ok, "out of order")
		sc.EndsWell("in order", "in order")
	}
	plans := []Plan{{Play: with(play, false)}, {Lost: 1, Play: with(play, true)}, {Play: with(play, true)}}
	if err := s.Play(t.Context(), plans...); err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{false, false, true} {
		if r := s.scenes[i]; r.Good != want || (r.Outcome == "in order") != want || (r.Verdict == "in order") != want {
			t.Errorf("scene %d: %+v, want good %v", i, r, want)
		}
	}
}

var guaranteeName = regexp.MustCompile(`(?i)(exactly|at most|at least|delivered)[ -]once`)

// checkStep checks what must hold for the steps of all demos.
func checkStep(t *testing.T, s *Step) {
	t.Helper()
	if s.Kind == Begins && (s.About == nil || !strings.Contains(s.Code, "func ")) {
		t.Errorf("%s: lacks its subjects or its code", s.Scene)
	}
	if r := s.Result; r != nil && (r.Outcome == "" || len(r.Outcome) > 40 || guaranteeName.MatchString(r.Outcome+r.Verdict)) {
		t.Errorf("%s: %q, %q; want an outcome of at most 40 characters, and no name of a guarantee", s.Scene, r.Outcome, r.Verdict)
	}
	if strings.Contains(s.What, "cannot decode") {
		t.Errorf("%s: %s %s", s.Scene, s.Who, s.What)
	}
}

// With acks=1, only the former leader has the lost records. With acks=all, each replica has them in the end.
func TestAcksReportsItsReplicas(t *testing.T) {
	_, steps := playVirtually(t, "acks", 0)
	ends := map[string][]int64{}
	for _, s := range steps {
		setting, _, _ := strings.Cut(s.Scene, ",")
		for _, r := range s.Replicas {
			key := setting + " " + s.Moment
			if r.CutOff {
				key += ", cut off"
			}
			ends[key] = append(ends[key], r.LogEndOffset)
		}
	}
	for key, want := range map[string][]int64{
		"acks=1 after the election, cut off": {40},
		"acks=1 after the election":          {20, 20},
		"acks=1 at the end":                  {20, 20, 20},
		"acks=all at the end":                {40, 40, 40},
	} {
		if !slices.Equal(ends[key], want) {
			t.Errorf("%s: the logs end at %v, want %v", key, ends[key], want)
		}
	}
}

// Each demo has the listed steps in this order.
func TestStepsShowTheNumbersOfRequests(t *testing.T) {
	for name, want := range map[string][]string{
		"idempotence": {
			"producer sends order-2 (epoch 0, sequence 1)", "producer gets no response to its Produce request",
			"producer retries order-2 (epoch 0, sequence 1)", "producer gets the response: order-2 is stored at offset 1",
			"producer sends order-1 (epoch 0, sequence 1)", "producer sends order-1 to partition 1 (epoch 0, sequence 0)",
		},
		"lost-answer": {"producer retries order-2 (no sequence number)", "producer gets the response: order-2 is stored at offset 2"},
		"one-message": {"consumer-1 sends a commit of offset 3", "consumer-1 crashes", "consumer-2 sends offset 3 for the transaction"},
		"isolation":   {"shop asks to commit the transaction (epoch 0)", "shop asks to abort the transaction"},
		"pipeline":    {"consumer-7 reads order-1", "consumer-8 reads order-2"},
	} {
		_, steps := playVirtually(t, name, 0)
		for _, text := range want {
			at := slices.IndexFunc(steps, func(s Step) bool { return strings.HasPrefix(s.Who+" "+s.What, text) })
			if at < 0 {
				t.Errorf("%s lacks the step %q", name, text)
			}
			steps = steps[at+1:]
		}
	}
}
