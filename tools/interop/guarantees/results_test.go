package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

func TestWhichAttemptsPass(t *testing.T) {
	for _, c := range []struct {
		attempts                         string // k: kept, b: broken, ?: no verdict
		quick, brokenOnKafka, tick, pass bool
	}{
		{attempts: "kk", tick: true, pass: true},
		{attempts: "k??k", tick: true, pass: true},
		{attempts: "k???"},
		{attempts: "???", brokenOnKafka: true},
		{attempts: "kb"},
		{attempts: "kb", brokenOnKafka: true, pass: true},
		{attempts: "k", quick: true, brokenOnKafka: true, tick: true, pass: true},
		{attempts: "b", quick: true, brokenOnKafka: true, pass: true},
		{attempts: "b?bk", quick: true, pass: true},
		{attempts: "bbb", quick: true},
		{attempts: "???", quick: true},
	} {
		onKafka, made := result{}, 0
		if c.brokenOnKafka {
			onKafka.Broken = 1
		}
		r := repeat(2, c.quick, onKafka, func(int) (verdict, error) {
			made++
			switch c.attempts[made-1] {
			case 'k':
				return verdict{}, nil
			case 'b':
				return broken("harm")
			}
			return verdict{}, errors.New("the fault has not happened")
		})
		if problem := r.problem(onKafka, c.quick); made != len(c.attempts) || r.isTick() != c.tick || (problem == "") != c.pass {
			t.Errorf("%+v: got %s after %d attempts, and the problem %q", c, r, made, problem)
		}
	}
}

func loadStored(t *testing.T) *archive {
	t.Helper()
	a, err := load("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestThePageClaimsOnlyWhatWasSeen(t *testing.T) {
	a := loadStored(t)
	cells, err := selectCells(a.libraries, "kafkajs.*idempotence/Produce-response-lost")
	if err != nil {
		t.Fatal(err)
	}
	cells = append(cells, cells[0].variants()...)
	kept, failed := result{Kept: 2}, result{Kept: 1, Broken: 1}
	for _, c := range []struct {
		own, onKafka result
		want         mark
		advised      bool // if these are the results of a workaround
	}{
		{kept, kept, tick, true},
		{kept, result{}, tick, false},
		{result{}, kept, unknown, false},
		{result{Kept: 1, Unfinished: true}, kept, unknown, false},
		{failed, kept, unknown, false},
		{failed, result{}, unknown, false},
		{failed, failed, cross, false},
		{kept, failed, cross, false},
	} {
		for _, cell := range cells {
			a.oncelog[cell.name()], a.kafka[cell.name()] = c.own, c.onKafka
		}
		if got, text := a.mark(cells[0]), a.advice(cells[0]); got != c.want || (text == oneSend.advice) != c.advised {
			t.Errorf("%+v: got %s and %s", c, got, text)
		}
	}
}

func TestThePagesShowTheStoredResults(t *testing.T) {
	a := loadStored(t)
	for _, c := range cellsOf(a.libraries...) {
		if r := a.oncelog[c.name()]; !r.hasVerdict() && r.Error == "" {
			t.Errorf("%s has no result: run make interop CELLS=%[1]s RECORD=1", c.name())
		}
	}
	pages, err := a.pages()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range pages {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("the tables of %s differ from the stored results (error: %v)", path, err)
		}
	}
}

// allKept returns an archive in which the first library has kept everything.
func allKept(t *testing.T) *archive {
	a := &archive{libraries: loadStored(t).libraries[:1], oncelog: results{}, kafka: results{}}
	for _, c := range cellsOf(a.libraries...) {
		a.oncelog[c.name()] = result{Kept: 1}
	}
	return a
}

func TestAShortCellCarriesItsCondition(t *testing.T) {
	failed, partial := result{Broken: 1}, result{Kept: 1, Partial: 1}
	for _, c := range []struct {
		own, onKafka                result
		want                        string
		missingHere, missingOnKafka bool
	}{
		{result{Kept: 1}, result{}, "✓", false, false},
		{result{}, result{}, "?", true, false},
		{result{Kept: 1, Unfinished: true}, result{}, "? " + rejection, true, false},
		{failed, result{Kept: 3}, "? " + rejection, false, true},
		{failed, failed, "**✗** " + rejection, false, false},
		{partial, result{}, "✓ " + ifYouAbort, false, true},
		{partial, partial, "✓ " + ifYouAbort, false, false},
	} {
		a := allKept(t)
		cells, err := selectCells(a.libraries, "transactions/rejected-record")
		if err != nil {
			t.Fatal(err)
		}
		a.oncelog[cells[0].name()], a.kafka[cells[0].name()] = c.own, c.onKafka
		if got := a.brief(a.libraries[0], transactions); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
		if here, there := a.isMissing(cells[0], false), a.isMissing(cells[0], true); here != c.missingHere || there != c.missingOnKafka {
			t.Errorf("%+v: got missing %t on oncelog and %t on Kafka", c, here, there)
		}
	}
}

func TestOnlyTicksHaveNoRow(t *testing.T) {
	for _, c := range []struct {
		own, onKafka result
		hasRow       bool
	}{
		{own: result{Kept: 1}},
		{own: result{Kept: 1, Reported: 1}},
		{own: result{Broken: 1}, onKafka: result{Broken: 1}, hasRow: true},
		{own: result{Broken: 1}, hasRow: true},
		{hasRow: true},
	} {
		a := allKept(t)
		first := cellsOf(a.libraries...)[0]
		a.oncelog[first.name()], a.kafka[first.name()] = c.own, c.onKafka
		if text := a.details(first.situation.guarantee); strings.Contains(text, inName.Replace(first.situation.name)) != c.hasRow {
			t.Errorf("%+v: got\n%s", c, text)
		}
	}
}

func TestEachBrokenCellIsInOneRowWithItsWorkaround(t *testing.T) {
	a := loadStored(t)
	for _, c := range cellsOf(a.libraries...) {
		var got, want []string
		for _, b := range a.bugs(c.situation.guarantee) {
			namesSituation := slices.Contains(b.situations, "`"+inName.Replace(c.situation.name)+"`")
			if namesSituation && slices.Contains(b.libraries, c.library.Facts["title"]) {
				got = append(got, b.advice)
			}
		}
		if a.mark(c) == cross {
			want = []string{a.advice(c)}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the workarounds %q, want %q", c.name(), got, want)
		}
	}
}

func TestACellWithoutAVerdictGivesTheErrorOfTheLibrary(t *testing.T) {
	log := "Error: the send got INVALID_TXN_STATE\n    at a line of the stack trace\n}"
	s := &scene{programs: []*program{{Program: &harness.Program{Warnings: log}, reported: errors.New("PRODUCER_FENCED")}}}
	r := repeat(1, false, result{}, func(int) (verdict, error) { return verdict{}, s.withLibraryError(context.DeadlineExceeded) })
	a := allKept(t)
	a.oncelog[cellsOf(a.libraries...)[0].name()] = r
	for _, text := range []string{r.String(), r.problem(result{}, false), a.details(idempotence)} {
		if !strings.Contains(text, "PRODUCER_FENCED; it logged: Error: the send got INVALID_TXN_STATE") {
			t.Errorf("the errors are missing in %s", text)
		}
	}
}
