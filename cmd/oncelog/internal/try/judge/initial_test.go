package judge

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// tableOf returns the output with the rows in text. The first column of each is its key.
func tableOf(text string) *Yield {
	y := NewYield("rows")
	for row := range strings.FieldsSeq(text) {
		key, _, _ := strings.Cut(row, "|")
		y.Add(key, row)
	}
	return &y
}

// tableRun returns a run that has left got. Without a failure, its program turns initial into usual.
func tableRun(initial, usual, got string, redelivered bool) *Observation {
	input := []*kgo.Record{{Key: []byte("a")}, {Key: []byte("b")}}
	e := &Observation{Topics: 1, Input: input, Plain: input, Usual: []Yield{*tableOf(usual)}, Yields: []Yield{*tableOf(got)}}
	e.Usual[0].SetInitial(tableOf(initial), nil)
	if redelivered {
		e.Story = []story.Line{{Act: fault.LoseAnswer}}
	}
	return e
}

// harmsIn returns the keys that are lost, are duplicated and differ in e, or "" if there are none.
func harmsIn(e *Observation) (text string) {
	for _, w := range e.Assess() {
		text += fmt.Sprint(w.Lost, w.Doubled, w.Differs)
	}
	return text
}

func TestWorkOnExistingRowsCanBeLost(t *testing.T) {
	for name, work := range map[string]struct{ from, to string }{
		"a status":         {"K|open", "K|paid"},
		"a flag":           {"K|0", "K|1"},
		"a cleared flag":   {"K|1", "K|0"},
		"a date":           {"K|", "K|<time>"},
		"a deletion":       {"K|open", ""},
		"two deletions":    {"K|pen K|ink", ""},
		"one of two rows":  {"K|pen K|ink", "K|pen"},
		"a move":           {"K|cart K|cart", "K|order|new"},
		"beside a new row": {"K|open", "K|paid K|inbox|done"},
	} {
		rows := func(a, b string) string {
			return strings.ReplaceAll(a, "K", "a") + " " + strings.ReplaceAll(b, "K", "b")
		}
		initial, usual := rows(work.from, work.from), rows(work.to, work.to)
		for got, want := range map[string]string{usual: "", rows(work.to, work.from): "[b] [] []", initial: "[a b] [] []"} {
			for _, others := range []string{"", " c|open |header"} {
				for _, redelivered := range []bool{false, true} {
					e := tableRun(initial+others, usual+others, got+others, redelivered)
					if harms := harmsIn(e); harms != want {
						t.Errorf("%s: %q (redelivered: %t) has the harms %q, want %q", name, got+others, redelivered, harms, want)
					}
					y := &e.Yields[0]
					y.CountChanges(&e.Usual[0], nil)
					if open := e.WithoutResult(*y); (len(open) > 0) != (want != "") || y.LacksAny(&e.Usual[0]) != (want != "") {
						t.Errorf("%s: in %q, %v have no result", name, got+others, open)
					}
				}
			}
		}
	}
}

func TestPartlyDoneWorkOnExistingRows(t *testing.T) {
	for name, c := range map[string]struct{ initial, usual, got, want string }{
		"only the mark":           {"a|open", "a|paid a|inbox", "a|open a|inbox", "[a] [] []"},
		"one of three deletions":  {"a|x a|y a|z", "", "a|y a|z", "[a] [] []"},
		"deleted, not inserted":   {"a|open", "a|paid", "", "[a] [] []"},
		"a second mark":           {"a|open", "a|paid a|log", "a|paid a|log a|log", "[] [a] []"},
		"claimed, but not gone":   {"a|x a|y", "", "a|claimed a|claimed", "[] [] [a]"},
		"one deletion too many":   {"a|x a|y a|z", "a|y a|z", "a|z", "[] [] [a]"},
		"a total follows the row": {"a|open |0", "a|paid |1", "a|open |0", "[a] [] []"},
	} {
		if got := harmsIn(tableRun(c.initial, c.usual, c.got, true)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnstableFieldsHideNoLostUpdate(t *testing.T) {
	token := tableRun("a|none b|none", "a|x7 b|q2", "a|k9 b|none", false)
	token.Unstable = map[string][]string{"rows": {"column 2 of 2"}}
	serial := tableRun("a|5|open b|6|open", "", "b|8|open", false)
	serial.Usual[0].FindInitialUnstable(tableOf("a|1|open b|2|open"), tableOf("a|3|open b|4|open"), nil)
	control := tableRun("a|open b|open", "a|paid b|paid", "a|paid b|open", false)
	control.Control = true
	for name, e := range map[string]*Observation{"a random token": token, "a serial id": serial, "the control run": control} {
		if got := fmt.Sprint(e.Assess()); got != "[b is unchanged in rows]" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestARepeatedWithdrawalIsNoLostUpdate(t *testing.T) {
	for redelivered, want := range map[bool]string{true: "[] [] [a]", false: "[a] [] []"} {
		e := tableRun("a|100", "a|105", "a|100", redelivered)
		e.Input = []*kgo.Record{{Key: []byte("a"), Value: []byte("10")}, {Key: []byte("a"), Value: []byte("-5")}}
		e.Plain = e.Input
		if got := harmsIn(e); got != want {
			t.Errorf("redelivered: %t: got %q, want %q", redelivered, got, want)
		}
	}
}

func TestAnOutputWithoutAVisibleChangeIsEmpty(t *testing.T) {
	ignore := []*regexp.Regexp{regexp.MustCompile(`old|new`)}
	first, second := tableOf("a|1|old b|2|old"), tableOf("a|3|old b|4|old")
	for rows, want := range map[string]bool{
		"a|5|old b|6|old": true, "a|5|new b|6|new": true, "a|5|paid b|6|old": false, "a|0|old b|0|old": false, "": false,
	} {
		y := tableOf(rows)
		y.FindInitialUnstable(first, second, ignore)
		if y.SetInitial(second, ignore); y.IsEmpty() != want {
			t.Errorf("%q is empty: %t", rows, y.IsEmpty())
		}
	}
	counted := Yield{Counts: second.Counts}
	if counted.SetInitial(&Yield{Counts: second.Counts}, nil); !counted.IsEmpty() {
		t.Error("rows that are only counted are taken for results, although --before has left as many")
	}
}

func TestOnlyANumberThatMovedFurtherHidesNoLoss(t *testing.T) {
	const initial, usual = "a|open|0|5 |0", "a|paid|1|0 |1"
	for got, isRepetition := range map[string]bool{
		"a|paid|2|0 |1": true, "a|paid|1|-1 |1": true, "a|paid|1|0 |2": true,
		"a|claimed|1|0 |1": false, "a|open|2|0 |1": false, "a|paid|0|0 |1": false, "a|paid|1|3 |1": false, "a|paid||0 |1": false,
		"a|paid|2|0 |0": false, "a|paid|2|0 b|failed |1": false,
	} {
		for _, redelivered := range []bool{false, true} {
			w := tableRun(initial, usual, got, redelivered).Assess()[0]
			if isHarmless := len(w.Lost) == 0 && !w.MayHideLoss(); isHarmless != (isRepetition && redelivered) {
				t.Errorf("%q (redelivered: %t) keeps at-least-once: %t; %s", got, redelivered, isHarmless, w)
			}
		}
	}
}

func TestTheOldRowOfAnAbortedRecordIsNoResult(t *testing.T) {
	for row, want := range map[string]int{"c|open": 0, "c|paid": 1} {
		e := tableRun("a|open", "a|paid", "a|paid "+row, false)
		e.Aborted = []string{"c"}
		e.Usual[0].Add("", "c|open")
		e.Usual[0].Initial[""] = []string{"c|open"}
		e.Yields[0].OmitInitial(&e.Usual[0], e.Aborted, nil)
		if got := e.Assess(); len(got) != want || want > 0 && len(got[0].Aborted) != 1 {
			t.Errorf("%s: got %v", row, got)
		}
	}
}
