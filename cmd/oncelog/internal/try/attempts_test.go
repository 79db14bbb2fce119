package try

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// outcomes maps each letter of a script to the run that it stands for.
var outcomes = map[byte]verdict.Run{
	'k': {Outcome: verdict.Kept},
	'l': {Outcome: verdict.Broken, Effects: []judge.Wrong{{Lost: []string{"a"}}}},
	'd': {Outcome: verdict.Broken, Effects: []judge.Wrong{{Doubled: []string{"a"}}}},
	'm': {Outcome: verdict.Missed},
	'c': {Outcome: verdict.Crashed},
	't': {Outcome: verdict.Late},
}

// scripted returns a fake repetition of the run was, and a counter of its attempts. Each letter of script gives one
// attempt's result from outcomes; the last letter stands for all further attempts. Each attempt has its number in N,
// and in the Ms of its request log.
func scripted(t *testing.T, was verdict.Run, script string) (p *repetition, made *int) {
	t.Helper()
	made = new(int)
	p = &repetition{session: &session{}, was: &was, dir: filepath.Join(t.TempDir(), verdict.AgainFolder)}
	p.run = func(f plan.Failure) verdict.Run {
		r := outcomes[script[min(*made, len(script)-1)]]
		*made++
		r.N, r.Failure = *made, f
		if err := os.MkdirAll(p.dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := verdict.WriteLines(filepath.Join(p.dir, verdict.StoryFile), []story.Line{{Ms: float64(r.N), API: "Metadata"}}); err != nil {
			t.Fatal(err)
		}
		return r
	}
	return p, made
}

func TestAttempts(t *testing.T) {
	lost := outcomes['l']
	race := verdict.Run{Outcome: verdict.Broken, Effects: []judge.Wrong{{Lost: []string{"a"}, Doubled: []string{"b"}}},
		Causes: []judge.Cause{{Name: judge.ReusedSequence}}}
	for name, c := range map[string]struct {
		was            verdict.Run
		script         string
		made, returned int
	}{
		"a run without harm":              {outcomes['k'], "k", 1, 1},
		"the same harm":                   {lost, "kl", 2, 2},
		"repaired":                        {lost, "k", maxAttempts, maxAttempts},
		"other harm is not hidden":        {lost, "dk", maxAttempts, 1},
		"other harm in the last attempt":  {lost, "kkd", maxAttempts, 3},
		"the same harm after other harm":  {lost, "dl", 2, 2},
		"a crash proves nothing":          {lost, "cck", 2 + maxAttempts, 2 + maxAttempts},
		"a race":                          {race, "kkkkkl", 6, 6},
		"a race that was repaired":        {race, "k", maxRaces, maxRaces},
		"a duplicate is not the race":     {race, "ddl", 3, 3},
		"a race, and duplicates":          {race, strings.Repeat("d", maxRaces-1) + "k", maxRaces, 1},
		"a race, and a program that hung": {race, "t", maxUnjudged, maxUnjudged},
		"a race, and some misses":         {race, "mmkmmkmml", 9, 9},
	} {
		p, made := scripted(t, c.was, c.script)
		r, err := p.repeat(t.Context(), plan.Failure{Act: plan.Nothing}, plan.Failure{Act: plan.Nothing})
		if err != nil || *made != c.made || r.N != c.returned {
			t.Errorf("%s: attempt %d of %d, %v; want %d of %d", name, r.N, *made, err, c.returned, c.made)
		}
		if judged := *made - strings.Count(c.script, "m") - strings.Count(c.script, "c"); r.Outcome != verdict.Late && r.Attempts != judged {
			t.Errorf("%s: %d attempts were judged, want %d", name, r.Attempts, judged)
		}
		if story, err := verdict.ReadStory(p.dir); err != nil || story[0].Ms != float64(r.N) {
			t.Errorf("%s: the story is %v, %v; want that of attempt %d", name, story, err, r.N)
		}
		if _, err := os.Stat(p.asideDir()); !os.IsNotExist(err) {
			t.Errorf("%s: %s is left (%v)", name, p.asideDir(), err)
		}
	}
}

// A rebalance that did its harm by chance is repeated at a held write. If that does no harm either, the result is that
// of the original failure.
func TestARaceIsForcedIfItDoesNotRecur(t *testing.T) {
	byChance, forced := plan.Failure{Act: "rebalance-amid-input"}, plan.Failure{Act: plan.RebalancePastWrite}
	for name, c := range map[string]struct {
		was            byte
		script         string
		made, returned int
		by             plan.Failure
	}{
		"a run without harm":      {'k', "kd", 1, 1, byChance},
		"it recurs":               {'d', "kd", 2, 2, byChance},
		"it is forced":            {'d', "kkkd", 4, 4, forced},
		"a loss is forced":        {'l', "kkkkl", 5, 5, forced},
		"repaired":                {'d', "k", 6, 3, byChance},
		"the write is missed":     {'d', "kkkm", 6, 3, byChance},
		"other harm at the write": {'d', "kkkl", 6, 4, forced},
		"other harm only once":    {'d', "kkkklk", 6, 5, forced},
		"other harm by chance":    {'d', "klkd", 3, 2, byChance},
	} {
		p, made := scripted(t, outcomes[c.was], c.script)
		p.forced = &forced
		r, err := p.repeat(t.Context(), byChance, byChance)
		if err != nil || *made != c.made || r.N != c.returned || r.Failure != c.by {
			t.Errorf("%s: attempt %d of %d by %s, %v; want %d of %d by %s", name, r.N, *made, r.Failure.Act, err, c.returned, c.made, c.by.Act)
		}
		if r.Outcome == verdict.Kept && r.Attempts > maxAttempts {
			t.Errorf("%s: %d attempts are said to have done no harm", name, r.Attempts)
		}
		if story, err := verdict.ReadStory(p.dir); err != nil || story[0].Ms != float64(r.N) {
			t.Errorf("%s: the story is %v, %v; want that of attempt %d", name, story, err, r.N)
		}
	}
}

// A client may choose the partition at random, so a repetition that misses the request of one partition aims at any.
func TestAMissedPartitionGivesWayToThePlannedStep(t *testing.T) {
	planned := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 2}}
	narrowed := planned
	narrowed.Step.Partition, narrowed.Step.Nth = 1, 1
	for _, outcome := range "kl" {
		was := outcomes[byte(outcome)]
		was.Failure = planned
		p, made := scripted(t, was, "m"+string(outcome))
		r, err := p.repeat(t.Context(), narrowed, narrowed)
		if err != nil || r.Outcome != was.Outcome || r.Failure != planned || *made != 2 {
			t.Errorf("attempt %d is %s (%v): %s; want it %s: %s", *made, r.Outcome, err, r.Failure, was.Outcome, planned)
		}
	}
}
