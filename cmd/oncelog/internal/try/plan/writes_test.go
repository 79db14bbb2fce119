package plan

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestTheErrorIsAimedAtAWriteOfARecord(t *testing.T) {
	lines := []story.Line{{Write: story.WriteStep("A", false)}, {Write: story.WriteStep("A", true)}, {Write: story.WriteStep("B", false)}, {}}
	if got := FirstWrites(lines, []string{"A", "B", "C"}); !slices.Equal(got, []story.Step{lines[1].Write, lines[2].Write}) {
		t.Error(got)
	}
}

func TestTheErrorDisplacesNoFailureOfAShortTry(t *testing.T) {
	without := Learned{Stays: true, Steps: []story.Step{{API: "OffsetCommit", Topic: "orders", Nth: 1}}}
	without.ServiceSteps = []ServiceStep{{Step: story.Step{API: story.APIRequest, Service: "DB", Word: "INSERT", Nth: 1}, Main: true}}
	with := without
	with.FirstWrites = []story.Step{story.WriteStep("DB", true)}
	s := &config.Settings{Inputs: []string{"orders"}}
	others := Planned(&without, s)
	if got := Planned(&with, s); !slices.Equal(got, append(slices.Clone(others), Failure{Act: ServiceError, Step: with.FirstWrites[0]})) {
		t.Errorf("the plan is %v", got)
	}
}
