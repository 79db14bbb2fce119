package main

import (
	"slices"
	"strings"
	"testing"
)

// A hazardExample holds the arguments of checkHazard.
type hazardExample struct {
	of cell
	history
	statements
}

func outputAt(offset int64) location { return location{output, place{0, offset}} }

// abortExample returns right statements about a program that has aborted the result of input 1, and committed past it.
func abortExample() *hazardExample {
	e := &hazardExample{}
	e.of.mode, e.of.client.Name = faultyMode, franz
	e.of.hazard = &hazard{harm: loss, says: "no seek", advice: "seek back", noRepair: "no repair"}
	e.processed, e.groupOffset, e.got = []int64{0, 1}, 2, map[location]int{inputAt(0): 1, inputAt(1): 1}
	e.transactions = []*transaction{{[]string{resultOf(0)}, committed}, {[]string{resultOf(1)}, aborted}}
	e.log = []stored{
		{inputAt(0), "v0", noTransaction}, {inputAt(1), "v1", noTransaction},
		{outputAt(0), resultOf(0), committed}, {outputAt(2), resultOf(1), aborted},
	}
	e.text = "cause no seek\ndo seek back\n\n"
	e.problems = []problem{{Problem: "input-passed", Cause: "no seek", Range: offsetRange{topic, billing, 0, 1, 1, ""}}}
	for _, source := range []string{fromCommand, fromWhy, fromHistory} {
		for _, r := range e.log {
			a := answer{source: source, topic: r.at.Topic, at: r.at.place, Text: "stored once. Every consumer can read it"}
			a.Transaction.State, a.Copies.Role = r.state, "single"
			if r.state == aborted {
				a.Text = "It was aborted: read_committed consumers skip it"
			}
			if r.at.Topic == topic {
				a.Sent = &sent{Readers: []reader{{Group: billing, Times: 1, Isolation: "read_committed"}}}
			}
			e.answers = append(e.answers, a)
		}
	}
	return e
}

func (e *hazardExample) expect(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(checkHazard(&e.of, &e.history, e.statements), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("complaints %q, want %q", got, want)
	}
}

func TestWrongStatementsAboutAHazardFail(t *testing.T) {
	for want, change := range map[string]func(*hazardExample){
		"": func(*hazardExample) {},

		`falsely says "Found no record`:  func(e *hazardExample) { e.text += "Found no record that the broker has lost" },
		`falsely says "Found no problem`: func(e *hazardExample) { e.text += "Found no problem, but not everything could be checked" },
		`falsely says "Group g waits`:    func(e *hazardExample) { e.text += "Group g waits for transaction t" },
		`falsely says "nothing left`:     func(e *hazardExample) { e.stuck, e.text = true, "nothing left to read" },
		`does not say "no seek"`:         func(e *hazardExample) { e.text = "another entry\n\n" + e.text },
		`does not say "seek back"`:       func(e *hazardExample) { e.text = "cause no seek\ndo nothing" },
		`does not say "no repair"`:       func(e *hazardExample) { e.of.hazard.noTwin = allThree },
		`does not say "cannot see"`:      func(e *hazardExample) { e.of.hazard.says = "" },
		"should have no harm":            func(e *hazardExample) { e.of.mode = twinMode },
		`but has ["loss"]`:               func(e *hazardExample) { e.of.hazard.immune = allThree },
		`input-passed: "no seek"`:        func(e *hazardExample) { e.of.mode, e.groupOffset = twinMode, 1 },
		"wrong cause":                    func(e *hazardExample) { e.problems[0].Cause = "another" },
		"no entry in JSON":               func(e *hazardExample) { e.problems = nil },
		"[orders:0@0] as input-passed":   func(e *hazardExample) { e.problems[0].Range.First = 0 },
		"without a record":               func(e *hazardExample) { e.problems[0].Range.Partition = 1 },
		`the group "mailer"`:             func(e *hazardExample) { e.problems[0].Range.Group = mailer },
		"as lost":                        func(e *hazardExample) { e.problems[0] = problem{Problem: "lost"} },
		`falsely says "not stored`:       func(e *hazardExample) { e.problems[0] = problem{Problem: "refused", Records: "not stored"} },
		`the problem "skipped"`:          func(e *hazardExample) { e.problems[0].Problem = "skipped" },
		"has 2 answers":                  func(e *hazardExample) { e.answers = e.answers[1:] },
		"fails: timeout":                 func(e *hazardExample) { e.answers[0].Error = "timeout" },
		`falsely says "Every consumer`:   func(e *hazardExample) { e.answers[3].Text = e.answers[2].Text },
		`falsely says "It was aborted`:   func(e *hazardExample) { e.answers[2].Text = e.answers[3].Text },
		`falsely says "A duplicate`:      func(e *hazardExample) { e.answers[2].Text = "A duplicate of offset 0" },
		`falsely says "stored once`:      func(e *hazardExample) { e.log[1].value = "v0" },
		`the transaction "committed"`:    func(e *hazardExample) { e.answers[11].Transaction.State = committed },
		`the role "copy"`:                func(e *hazardExample) { e.answers[11].Copies.Role = "copy" },
		"counts 0 deliveries":            func(e *hazardExample) { e.answers[0].Sent = nil },
		"names the consumer":             func(e *hazardExample) { e.answers[0].Sent.Readers[0].Group = "" },
		"sets aborted to true":           func(e *hazardExample) { e.answers[0].Sent.Readers[0].Aborted = true },
		`falsely says "it discards`:      func(e *hazardExample) { e.answers[0].Sent.Readers[0].Text = "it discards this" },
		"isolation level":                func(e *hazardExample) { e.uncommitted = true },
	} {
		e := abortExample()
		change(e)
		e.expect(t, want)
	}
}

func TestEveryOtherClaimAboutARecordFails(t *testing.T) {
	right := abortExample()
	for kind := range right.claims() {
		for _, r := range right.log {
			e := abortExample()
			e.problems[0].Problem, e.problems[0].Range = kind, offsetRange{r.at.Topic, billing, 0, r.at.Offset, r.at.Offset, ""}
			if e.problems[0] != right.problems[0] {
				e.expect(t, "falsely reports ["+r.at.String()+"] as "+kind)
			}
		}
	}
}

func TestHarmsFollowFromTheHistory(t *testing.T) {
	for i, c := range []struct {
		change func(*history)
		want   []string
	}{
		{func(*history) {}, nil},
		{func(h *history) { h.log[3].value = resultOf(0) }, nil},
		{func(h *history) { h.groupOffset = 2 }, []string{loss}},
		{func(h *history) { h.trusted = []string{"v2"} }, []string{loss}},
		{func(h *history) { h.log[1].value = "v0" }, []string{duplicate}},
		{func(h *history) { h.log[2].state = aborted }, []string{torn, loss}},
		{func(h *history) { h.log[3].state = committed }, []string{torn}},
		{func(h *history) { h.log[0].state = aborted }, []string{abortedRead}},
		{func(h *history) { h.stuck = true }, []string{noProgress}},
	} {
		h := &abortExample().history
		h.groupOffset = 1
		if c.change(h); !slices.Equal(h.harms(), c.want) {
			t.Errorf("case %d: the harms are %q, want %q", i, h.harms(), c.want)
		}
	}
}

func TestARangeOfPossibleInputMustHoldTheInput(t *testing.T) {
	e := abortExample()
	e.problems[0].Range = offsetRange{topic, billing, 0, 0, 1, "its input may be among them"}
	e.expect(t, "")
	e.problems[0].Range.Last = 0
	e.expect(t, "falsely reports [orders:0@0]")
	e.problems[0].Range.Last, e.got[inputAt(0)] = 1, 2
	e.expect(t, "falsely reports [orders:0@0]")
}
