package main

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, root, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, name))
	must(t, err)
	return string(content)
}

func block(t *testing.T, root, name, marker string) string {
	t.Helper()
	_, text, _, err := split(read(t, root, name), marker)
	must(t, err)
	return strings.TrimSpace(text)
}

func TestReadmeAgreesWithTheResults(t *testing.T) {
	const root = "../.."
	readme := read(t, root, "README.md")
	_, figures, _ := strings.Cut(readme, "\n## How close is it to Kafka?\n")
	rows := regexp.MustCompile(`(?m)^\| .* \| [\d,]+ \| [\d,]+ \|$`).FindAllString(figures, -1)
	if len(rows) == 0 {
		t.Fatal("the README has no figures")
	}
	medians := regexp.MustCompile(`\*\*| \([\d,]+ to [\d,]+\)`).ReplaceAllString(block(t, root, resultsPage, summaryMarker), "")
	for _, row := range rows {
		if !strings.Contains(medians, row) {
			t.Errorf("the README has %q, but %s has\n%s", row, resultsPage, medians)
		}
	}
	rules := regexp.MustCompile(`pass all (\d+) \[conformance cases`).FindStringSubmatch(readme)
	if rules == nil {
		t.Fatal("the README lacks the number of conformance cases")
	}
	for _, name := range []string{"oncelog, 1 broker", string(kafka) + ", transaction.version 2"} {
		if row := "| " + name + " | " + rules[1] + " | 0 | 0 |"; !strings.Contains(read(t, root, "docs/results/conformance-matrix.md"), row) {
			t.Errorf("the README implies the row %q, which the conformance matrix lacks", row)
		}
	}
}

func TestWritePage(t *testing.T) {
	root := t.TempDir()
	file, page := filepath.Join(root, resultsPage), read(t, "../..", resultsPage)
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	must(t, os.WriteFile(file, []byte(page), 0o644))
	must(t, writePage(root, "SUMMARY\n", "DETAILS\n"))
	want := strings.Replace(page, block(t, "../..", resultsPage, summaryMarker), "SUMMARY", 1)
	want = strings.Replace(want, block(t, "../..", resultsPage, detailsMarker), "DETAILS", 1)
	if got := read(t, root, resultsPage); got != want {
		t.Errorf("the page must change between its markers, and only there:\n%s", got)
	}
	for _, marker := range []string{summaryMarker, detailsMarker, endMarker} {
		broken := strings.Replace(page, marker, "", 1)
		must(t, os.WriteFile(file, []byte(broken), 0o644))
		if err := writePage(root, "new\n", "new\n"); err == nil || read(t, root, resultsPage) != broken {
			t.Errorf("without %q: error %v; want an error and an unchanged page", marker, err)
		}
	}
}

func TestABadValueGivesNoTables(t *testing.T) {
	s := &session{starts: 3, rounds: 3, warmUps: 3, workRecords: 1, rateRecords: 1, measured: results{}, warmUp: results{}}
	good := []float64{1, 3, 2}
	for _, f := range slices.Concat(newFigures, rateFigures, cpuFigures) {
		for _, one := range targets {
			s.measured[cell{one, f}] = good
		}
		if !slices.Contains(newFigures, f) {
			s.warmUp[cell{kafka, f}] = good
		}
	}
	_, _, err := s.tables()
	must(t, err)
	for _, r := range []results{s.measured, s.warmUp} {
		for c := range r {
			for _, bad := range [][]float64{nil, {1, 2}, {1, 2, 3, 4}, {1, 0, 2}, {1, -1, 2}, {1, math.NaN(), 2}, {1, math.Inf(1), 2}} {
				r[c] = bad
				if summary, details, err := s.tables(); err == nil || summary+details != "" {
					t.Errorf("%v with %v gives tables", c, bad)
				}
			}
			r[c] = good
		}
	}
}

func TestFormat(t *testing.T) {
	others := []float64{100, 200, 150, 100, 200}
	for _, c := range []struct {
		figure figure
		values []float64
		want   string
	}{
		{commitRate, []float64{1200, 12000, 300, 1100, 900}, "**1,100** (300 to 12,000)"},
		{commitRate, []float64{900, 900, 190, 900, 900}, "900 (190 to 900)"},
		{commitRate, []float64{10, 20, 30, 40, 50}, "30 (10 to 50), still improving"},
		{commitRate, []float64{50, 51, 52, 53, 54}, "52 (50 to 54)"},
		{commitCPU, []float64{5, 4, 0.312, 0.2, 0.051}, "**0.31** (0.051 to 5.0), still improving"},
		{commitCPU, []float64{300, 400, 500, 600, 700}, "500 (300 to 700)"},
		{startTime, []float64{700, 500, 300}, "500 (300 to 700)"},
	} {
		r := results{{oncelog, c.figure}: others, {kafka, c.figure}: c.values, {kfake, c.figure}: others}
		if got := r.format(kafka, c.figure); got != c.want {
			t.Errorf("%s, %v: %q, want %q", c.figure.title, c.values, got, c.want)
		}
	}
}

func TestAFailedBenchmarkGivesNoValue(t *testing.T) {
	const good = `{"interrupted":false,"errors":0,"records":7,"mb_per_second":2,"check":{"ok":true,"written":7}}`
	written, err := parseReport(good)
	must(t, err)
	for old, bad := range map[string]string{
		"false": "true", "true": "false", `"errors":0`: `"errors":1`, `"records":7`: `"records":0`, "check": "other", "}}": "", good: "{}",
	} {
		text := strings.Replace(good, old, bad, 1)
		if _, err := parseReport(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	for _, count := range []int{6, 8} {
		r := results{}
		if err := r.addThroughput(oncelog, written, report{Records: count}); err == nil || len(r) > 0 {
			t.Errorf("%d of 7 records were read: error %v, results %v", count, err, r)
		}
	}
}

func TestAlternate(t *testing.T) {
	var order []target
	failure := errors.New("failure")
	err := alternate(3, func(one target) error {
		order = append(order, one)
		if len(order) == 7 {
			return failure
		}
		return nil
	})
	if want := []target{oncelog, kafka, kfake, kafka, kfake, oncelog, kfake}; !slices.Equal(order, want) || !errors.Is(err, failure) {
		t.Errorf("order %v, error %v; want %v and the failure", order, err, want)
	}
}
