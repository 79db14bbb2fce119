package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// consumerThatSends returns what is learned from a consumer that sends the commands to a database for each of three records.
func consumerThatSends(commands string, commits bool) *Learned {
	l := &Learned{Stays: true, Session: 45_000}
	var lines []story.Line
	for i, key := range []string{"a", "b", "c"} {
		for word := range strings.FieldsSeq(commands) {
			line := story.Line{API: story.APIRequest, Service: "DB", Word: word, Record: key, AnsweredMs: 1}
			line.Steps = []story.Step{{API: story.APIRequest, Service: "DB", Word: word, Nth: i + 1}}
			lines = append(lines, line)
		}
	}
	l.ServiceSteps = ServiceSteps(lines, []string{"DB"}, nil)
	if commits {
		l.Steps = []story.Step{{API: "OffsetCommit", Topic: "orders", Nth: 1}}
	}
	return l
}

func stepsOf(all []Failure, act Act) (steps []string) {
	for _, f := range all {
		if f.Act == act {
			steps = append(steps, f.Step.String())
		}
	}
	slices.Sort(steps)
	return steps
}

func TestLongPausesFollowARequestToTheDatabase(t *testing.T) {
	const commit = "the 1st OffsetCommit for orders"
	s := &config.Settings{Inputs: []string{"orders"}, Uses: []string{"DB"}}
	for _, c := range []struct {
		commands string
		commits  bool
		want     []string
	}{
		{"EVAL", true, []string{commit}},
		{"EVAL", false, []string{"the 2nd EVAL to DB"}},
		{"GET RPUSH", true, []string{commit, "the 1st RPUSH to DB"}},
		{"SET GET RPUSH DEL", true, []string{"the 1st DEL to DB", commit, "the 1st RPUSH to DB"}},
	} {
		planned := Planned(consumerThatSends(c.commands, c.commits), s)
		if got := stepsOf(planned, LongPause); !slices.Equal(got, c.want) {
			t.Errorf("%s: long pauses at %q, want %q", c.commands, got, c.want)
		}
		if short := stepsOf(planned, Pause); c.commits && len(short) < len(c.want) || len(short) == 0 {
			t.Errorf("%s: short pauses only at %q", c.commands, short)
		}
	}
}

func TestALongPauseNeedsADatabaseAndAGroup(t *testing.T) {
	l := consumerThatSends("SET RPUSH", true)
	if got := stepsOf(Planned(l, &config.Settings{Inputs: []string{"orders"}}), LongPause); got != nil {
		t.Errorf("without --uses: %q", got)
	}
	l.Session = 0
	if got := stepsOf(Planned(l, &config.Settings{Inputs: []string{"orders"}, Uses: []string{"DB"}}), LongPause); got != nil {
		t.Errorf("without a group: %q", got)
	}
	if l.Session = 1_800_000; l.LongPause() != time.Minute {
		t.Errorf("the pause lasts %v", l.LongPause())
	}
}
