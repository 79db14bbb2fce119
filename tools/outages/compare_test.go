package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestPageShowsTheStoredResults(t *testing.T) {
	page, readErr := os.ReadFile("../../docs/reference/differences.md")
	if err := errors.Join(compareStored(), readErr); err != nil {
		t.Fatal(err)
	}
	cells := allCells()
	same := slices.DeleteFunc(allCells(), needsBothReplicas)
	if want := fmt.Sprintf("Of %d results, %d are the same", len(cells), len(same)); !strings.Contains(string(page), want) {
		t.Errorf("docs/reference/differences.md does not say %q", want)
	}
}

// "Two replicas" in docs/reference/differences.md claims this.
func TestThreeReplicasSurviveEachOutage(t *testing.T) {
	for _, name := range []string{"oncelog.tsv", "kafka.tsv"} {
		works, err := readResults(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range allCells() {
			if c.replicas == 3 && c.minInSync < 3 && !works[c] {
				t.Errorf("%s: %v failed, but differences.md says that it works", name, c)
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
