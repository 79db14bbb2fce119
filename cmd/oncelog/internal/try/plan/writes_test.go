package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestEachDistinctWriteGetsAnError(t *testing.T) {
	for _, c := range []struct{ name, input, writes, want string }{
		{"two tables", "a b", "in:a out:a in:b out:b", "in#1 out#1"},
		{"one command twice", "a b", "SET:a SET:a SET:b SET:b", "SET#1 SET#2"},
		{"the same in batches", "a b", "SET:a SET:b SET:a SET:b", "SET#1 SET#2"},
		{"one key twice", "a a", "in:a in:a", "in#1"},
		{"both", "a a", "SET:a SET:a SET:a SET:a", "SET#1 SET#2"},
		{"only for a later record", "a b", "in:a in:b rare:b", "in#1 rare#1"},
		{"without a key", "a b", "in:a total: in:b total:", "in#1 total#1"},
		{"a long pipeline", "a", strings.Repeat("SET:a ", 50), "SET#1 SET#2 SET#3 SET#4"},
	} {
		lines := []story.Line{{API: "Fetch", Parts: []story.Part{{Keys: strings.Fields(c.input)}}}}
		counts := map[string]int{}
		for write := range strings.FieldsSeq(c.writes) {
			counts[write]++
			target, key, _ := strings.Cut(write, ":")
			step := story.WriteStep("DB", key != "")
			step.Target, step.Nth = target, counts[write]
			lines = append(lines, story.Line{API: story.APIRequest, Record: key, Writes: []story.Step{step}})
		}
		var got []string
		for _, f := range Planned(&Learned{FirstWrites: FirstWrites(lines)}, new(config.Settings)) {
			got = append(got, fmt.Sprint(f.Step.Target, "#", f.Step.Nth))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: errors at %q, want %s", c.name, got, c.want)
		}
	}
}

func TestTheErrorDisplacesNoFailureOfAShortTry(t *testing.T) {
	without := Learned{Stays: true, Steps: []story.Step{{API: "OffsetCommit", Topic: "orders", Nth: 1}}}
	without.ServiceSteps = []ServiceStep{{API: story.APIRequest, Service: "DB", Word: "INSERT", Nth: 1, Main: true}}
	with := without
	with.FirstWrites = []story.Step{story.WriteStep("DB", true)}
	s := &config.Settings{Inputs: []string{"orders"}}
	others := Planned(&without, s)
	if got := Planned(&with, s); !slices.Equal(got, append(slices.Clone(others), Failure{Act: ServiceError, Step: with.FirstWrites[0]})) {
		t.Errorf("the plan is %v", got)
	}
}
