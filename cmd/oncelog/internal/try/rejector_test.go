package try

import (
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// rejectionsOf plays a program that has fetched the records a to z, and returns its steps with "!" after each rejected write. A step
// is the letters of the records in one write, or a commit such as ">c" that covers the records up to that letter.
func rejectionsOf(t *testing.T, l plan.Learned, steps string) string {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	l.Written = 2 * (maxRejections + 1) // two new records between two rejections
	run := &trial{learned: &l, settings: &config.Settings{Timeout: time.Minute}, input: recordsWithKeys(letters)}
	run.cluster = &cluster{traffic: newTraffic(), faults: new(fault.Set)}
	r, err := run.newRejector(plan.Failure{Act: plan.Backlog, Step: story.Step{Topic: "out"}})
	if err != nil {
		t.Fatal(err)
	}
	r.observe(&story.Line{API: "Fetch", AnsweredMs: 1, Parts: []story.Part{{Topic: "in", Keys: strings.Split(letters, "")}}})
	var played []string
	for step := range strings.FieldsSeq(strings.ReplaceAll(steps, "!", "")) {
		line := &story.Line{API: "Produce", Program: 1, Parts: []story.Part{{Topic: "out", Keys: strings.Split(step, "")}}}
		if step[0] == '>' {
			line = &story.Line{API: "OffsetCommit", Parts: []story.Part{{Topic: "in", Offset: int64(step[1]-'a') + 1}}}
			r.traffic.offsets.store(line)
		} else if r.faults.Decide(fault.Event{Parts: []fault.Part{{Topic: "out"}}}) != nil {
			line.Act, line.Parts[0].Failed, step = fault.Error, true, step+"!"
		}
		r.observe(line)
		line.AnsweredMs = 1
		r.observe(line)
		played = append(played, step)
	}
	if err := r.stop(); err != nil || r.faults.Decide(fault.Event{Parts: []fault.Part{{Topic: "out"}}}) != nil {
		t.Errorf("a write is rejected after the end (%v)", err)
	}
	return strings.Join(played, " ")
}

func TestAWriteIsRejectedOnlyAfterProgress(t *testing.T) {
	timer := plan.Learned{Kinds: map[string]int{"OffsetCommit": 1}}
	prompt := plan.Learned{Kinds: timer.Kinds, CommitsLast: true}
	shares := plan.Learned{Kinds: map[string]int{"ShareAcknowledge": 1}, CommitsLast: true}
	for name, c := range map[string]struct {
		learned plan.Learned
		want    string
	}{
		"five times":                {timer, "a! a b c! c d e! e f g! g h i! i j k l m n"},
		"three in a share group":    {shares, "a! a b c d! d e f g! g h i j k l"},
		"a batch in parts":          {timer, "abcd! a b c d e!"},
		"a retry that comes late":   {timer, "a! b c d a e!"},
		"a record that is given up": {timer, "a! b c d >d e!"},
		"once for each commit":      {prompt, "a! a b c d >d e! e f g >g h!"},
		"a program that goes back":  {timer, "a! a b c! a b c d e f >b g >g h!"},
	} {
		if got := rejectionsOf(t, c.learned, c.want); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestASlowProgramGetsTheRecordsThatItCanFinish(t *testing.T) {
	for _, c := range []struct {
		wrote int
		pause float64
		want  int
	}{{1000, 0, 400}, {10, 0, 24}, {0, 0, 230}, {0, 4, 57}, {9000, 0, 1200}} {
		small := &plan.Learned{In: 24, Written: 48, Pause: c.pause}
		if got := (&quota{wrote: c.wrote}).recordsThatFit(small, 12*time.Second, time.Second); got != c.want {
			t.Errorf("%+v: %d records", c, got)
		}
	}
}
