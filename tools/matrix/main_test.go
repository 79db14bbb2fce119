package main

import (
	"encoding/csv"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const tables = `| target | seconds | fails |
|---|---|---|
| one | 33 | 1 |

| case | rule | level | one | two \| three |
|---|---|---|---|---|
| a/1 | NO\_ERROR \| &lt;none&gt; | MUST | ✓ | – |
| a/2 | a "name" | SHOULD | differs | **fails** |
| a/3 | a rule | MUST | setup fails |   |
`

func TestSplitHidesNoVerdict(t *testing.T) {
	const wantTotals = "| target | fails |\n|---|---|\n| one | 1 |\n"
	const wantCases = "case\trule\tlevel\tone\ttwo | three\n" +
		"a/1\tNO_ERROR | <none>\tMUST\tkept\tnot offered\n" +
		"a/2\t\"a \"\"name\"\"\"\tSHOULD\tdiffers\tfails\n" +
		"a/3\ta rule\tMUST\tsetup fails\tnot run\n"
	totals, cases, err := split(tables)
	if err != nil || totals != wantTotals || cases != wantCases {
		t.Errorf("got\n%s\n%s\n%v, want\n%s\n%s", totals, cases, err, wantTotals, wantCases)
	}
}

func TestSplitRejectsOtherInput(t *testing.T) {
	for name, text := range map[string]string{
		"no tables":       "",
		"no seconds":      strings.Replace(tables, "seconds", "minutes", 1),
		"unknown verdict": strings.Replace(tables, "✓", "?", 1),
	} {
		if _, _, err := split(text); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestPublishedTotalsCountThePublishedCases(t *testing.T) {
	const name = "../../docs/results/conformance-matrix"
	reader := csv.NewReader(strings.NewReader(read(t, name+".tsv")))
	reader.Comma = '\t'
	cases, err := reader.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	totals := rowsOf(read(t, name+".md"))
	for i, target := range cases[0][firstVerdict:] {
		counts := map[string]int{}
		for _, row := range cases[1:] {
			counts[row[firstVerdict+i]]++
		}
		want := []string{target}
		for _, title := range totals[0][1:] {
			want = append(want, strconv.Itoa(counts[strings.TrimSuffix(title, " (allowed)")]))
		}
		if got := totals[1+i]; !slices.Equal(got, want) {
			t.Errorf("the page has %q, but the cases add up to %q", got, want)
		}
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
