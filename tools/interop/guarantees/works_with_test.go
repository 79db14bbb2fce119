package main

import (
	"slices"
	"strings"
	"testing"
)

func TestAFeatureNeedsItsScenarioAndItsGuarantee(t *testing.T) {
	a := allKept(t)
	l, classic, newGroups := a.libraries[0], features[0], features[1]
	passed := []string{l.Name + "-" + l.Version + "/group-848"}
	for _, version := range l.versions {
		passed = append(passed, l.Name+"-"+version+"/group")
	}
	check := func(f feature, passed []string, want string) {
		t.Helper()
		if got := a.support(l, f, passed); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", f.title, got, want)
		}
	}
	check(classic, nil, "?")
	check(newGroups, passed, l.Version)
	cells := slices.DeleteFunc(cellsOf(l), func(c cell) bool { return c.situation.guarantee != shutdown || !c.situation.newGroups })
	delete(a.oncelog, cells[0].name())
	check(newGroups, passed, "[?")
	a.kafka[cells[0].name()] = result{Broken: 1}
	check(newGroups, passed, "[**✗**")
	check(classic, passed, "✓")
}
