package trydemo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// A shownTry is a try of one crash, of a program whose outputs are receipts and the inferred topic log.
type shownTry struct {
	acks          map[string]int16 // by topic
	receipts, log int              // the results that the record has too many
	untried       int
	cutShort      bool
	bad           *verdict.BadRecords
	lacks         judge.Situations
	stop          *judge.Stop
	wrong         []judge.Wrong // further harm
}

func (c shownTry) result() *verdict.Result {
	yields := func(receipts, log int) []judge.Yield {
		return []judge.Yield{
			{Effect: "log", Counts: map[string]int{"a": 1 + log}, Inferred: true}, {Effect: "receipts", Counts: map[string]int{"a": 1 + receipts}},
		}
	}
	e := &judge.Observation{Usual: yields(0, 0), Yields: yields(c.receipts, c.log)}
	for topic, acks := range c.acks {
		e.Story = append(e.Story, story.Line{API: "Produce", Acks: acks, Parts: []story.Part{{Topic: topic}}})
	}
	run := verdict.Run{N: 1, Failure: plan.Failure{Act: plan.KillBefore}, Outcome: verdict.Kept, WaitCutShort: c.cutShort}
	run.Apply(e)
	run.Situations = map[string]judge.Situations{"receipts": (judge.CrashBeforeWrite | judge.CrashAfterWrite) &^ c.lacks}
	run.Stops, run.Effects = c.stop, append(run.Effects, c.wrong...)
	r := &verdict.Result{Tried: []verdict.Run{run}, Planned: 1 + c.untried, Learned: plan.Learned{Yields: e.Usual}}
	r.Settings.Inputs = []string{"orders"}
	r.Effects, r.Runs = verdict.Tally(r.Learned.JudgedYields(), r.Tried)
	r.LeaveOpen()
	r.RequireEvidence()
	r.Qualify()
	r.BadRecords = c.bad
	return r
}

func TestExpectSucceedsOnlyIfTheGuaranteeWasShown(t *testing.T) {
	for name, c := range map[string]struct {
		shownTry
		codes string // of at-most-once, at-least-once, effectively-once, and without --expect
	}{
		"no harm":                          {shownTry{acks: map[string]int16{"receipts": -1}}, "0000"},
		"acks=0":                           {shownTry{acks: map[string]int16{"receipts": 0}}, "0110"},
		"acks=1":                           {shownTry{acks: map[string]int16{"receipts": 1}}, "0110"},
		"weak acks elsewhere":              {shownTry{acks: map[string]int16{"receipts": -1, "metrics": 0, "log": 1}}, "0000"},
		"untried failures":                 {shownTry{untried: 3}, "4444"},
		"a duplicate":                      {shownTry{receipts: 1}, "1010"},
		"a duplicate, and untried ones":    {shownTry{untried: 3, receipts: 1}, "1414"},
		"a loss":                           {shownTry{receipts: -1}, "0111"},
		"a loss, and untried ones":         {shownTry{untried: 3, receipts: -1}, "4111"},
		"a wait that was cut short":        {shownTry{cutShort: true}, "0444"},
		"bad records that were not judged": {shownTry{bad: &verdict.BadRecords{Outcome: verdict.BadUnknown}}, "0444"},
		"bad records that lose others":     {shownTry{bad: &verdict.BadRecords{Lost: []string{"a"}}}, "0111"},
		"a duplicate in an inferred topic": {shownTry{log: 1}, "0000"},
		"a loss in an inferred topic":      {shownTry{log: -1}, "0111"},
		"no evidence on duplicates":        {shownTry{lacks: judge.CrashAfterWrite}, "1014"},
		"no evidence on losses":            {shownTry{lacks: judge.CrashBeforeWrite}, "0114"},
		"a stop":                           {shownTry{stop: &judge.Stop{Record: "a"}}, "1111"},
		"another value":                    {shownTry{wrong: []judge.Wrong{{Effect: "receipts", Differs: []string{"a"}}}}, "1111"},
		"an aborted record":                {shownTry{wrong: []judge.Wrong{{Effect: "receipts", Aborted: []string{"a"}}}}, "1111"},
	} {
		r, codes := c.result(), ""
		for _, expected := range []verdict.Guarantee{verdict.AtMostOnce, verdict.AtLeastOnce, verdict.EffectivelyOnce, ""} {
			code := cli.ExitOK
			if err := checkExpected(r, expected); err != nil {
				code = cli.ExitCode(t.Context(), err)
			}
			codes += fmt.Sprint(code)
			var junit strings.Builder
			if err := report.JUnit(r, &junit, expected); err != nil || strings.Contains(junit.String(), "<failure") != (code != cli.ExitOK) {
				t.Errorf("%s: --expect %s exits with %d, but JUnit is %s, %v", name, expected, code, &junit, err)
			}
		}
		if codes != c.codes || r.Effects[0].Name != "receipts" {
			t.Errorf("%s: the exit codes are %s, want %s; the first output is %s", name, codes, c.codes, r.Effects[0].Name)
		}
	}
}

func TestALossInAnInferredTopicNamesTheWayOutForALog(t *testing.T) {
	for c, want := range map[*shownTry]bool{{log: -1}: true, {receipts: -1}: false} {
		if why := c.result().Fails(verdict.AtLeastOnce); why == "" || strings.Contains(why, "--match") != want {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

func TestARepeatedRunSucceedsOnlyIfItShowsEveryRecordOnce(t *testing.T) {
	for want, run := range map[int]verdict.Run{
		cli.ExitOK: {Outcome: verdict.Kept}, cli.ExitFailed: {Outcome: verdict.Broken},
		cli.ExitIncomplete: {Outcome: verdict.Kept, WaitCutShort: true},
	} {
		code := cli.ExitOK
		if err := checkRepeated(&run); err != nil {
			code = cli.ExitCode(t.Context(), err)
		}
		if code != want {
			t.Errorf("%q exits with %d, want %d", run.Result(), code, want)
		}
	}
}
