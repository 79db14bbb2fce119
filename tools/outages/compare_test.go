package main

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestPageShowsTheStoredResults(t *testing.T) {
	want, compareErr := checkedPage()
	got, readErr := os.ReadFile(pagePath)
	if err := errors.Join(compareErr, readErr); err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/results/outages.md is outdated: edit page.tmpl, and run go run -C tools/outages .")
	}
}

// The template claims this in a fixed sentence, and the page has no rows for it.
func TestThreeReplicasSurviveEachOutage(t *testing.T) {
	for _, name := range []string{"oncelog.tsv", "kafka.tsv"} {
		works, err := readResults(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range allCells() {
			if c.replicas == 3 && c.minInSync < 3 && !works[c] {
				t.Errorf("%s: %v failed, but page.tmpl says that it works", name, c)
			}
		}
	}
}

func TestEachChangedResultIsReported(t *testing.T) {
	oncelog, oncelogErr := readResults("oncelog.tsv")
	kafka, kafkaErr := readResults("kafka.tsv")
	if err := errors.Join(oncelogErr, kafkaErr); err != nil {
		t.Fatal(err)
	}
	for name, changed := range map[string]results{"oncelog": oncelog, "Kafka": kafka} {
		for _, c := range allCells() {
			changed[c] = !changed[c]
			if err := compare(oncelog, kafka); err == nil || !strings.HasPrefix(err.Error(), c.String()) {
				t.Errorf("with the opposite result of %s for %v, the comparison returns %v", name, c, err)
			}
			changed[c] = !changed[c]
		}
	}
}

func TestIncompleteResultsAreRejected(t *testing.T) {
	first, rest := allCells()[0].String(), ""
	for _, c := range allCells()[1:] {
		rest += c.String() + "\tyes\n"
	}
	for _, c := range []struct{ lines, want string }{
		{"", "missing"},
		{first + "\tno\t\n", "no with an error"},
		{first + "\tperhaps\n", "must be yes"},
		{first + "\tno\ttimeout\n" + first + "\tyes\n", "repeated"},
		{"4\t1\tkilled\tleader\twrite\tyes\n", "unknown"},
	} {
		if _, err := parseResults(c.lines + rest); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want an error with %q", c.lines, err, c.want)
		}
	}
}
