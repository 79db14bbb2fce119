package conformance

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// titleMistakes lists wordings that readers cannot look up in Kafka's documentation, each with its remedy.
var titleMistakes = []struct {
	pattern *regexp.Regexp
	remedy  string
}{
	{regexp.MustCompile(`\b(error|code|error_code)[ =]-?\d`), "name the error"},
	{regexp.MustCompile(`\b([A-Z][a-z]+)+ \d`), "write a version as in Produce v12"},
	{regexp.MustCompile(`\b(first|second|both) protocols?\b`), "name the request version or the feature level"},
	{regexp.MustCompile(`\b(nobody|told|tells|parked|judged)\b`), "name the request and the field"},
}

// errorInTitle matches the name of an error, and the word that negates it, if any.
var errorInTitle = regexp.MustCompile(`(never |not )?\b([A-Z]+(?:_[A-Z]+)+)\b`)

// isErrorName reports whether kerr has an error with this name.
func isErrorName(name string) bool {
	for code := range int16(256) {
		if e := kerr.TypedErrorForCode(code); e != nil && e.Message == name {
			return true
		}
	}
	return false
}

// titleProblems returns the mistakes in the wording of c's title, and the errors in it that do not exist or that Kafka
// did not return for c.
func titleProblems(c Case) (problems []string) {
	for _, mistake := range titleMistakes {
		if found := mistake.pattern.FindString(c.Title); found != "" {
			problems = append(problems, fmt.Sprintf("%q: %s", found, mistake.remedy))
		}
	}
	e := Explain(c)
	recorded := strings.Join(slices.Concat(e.Looks, e.Exchanges), "\n") // empty if the responses depend on timing
	for _, match := range errorInTitle.FindAllStringSubmatch(c.Title, -1) {
		negated, name := match[1] != "", match[2]
		if name == "NOT_LEADER_OR_FOLLOWER" { // kerr and the recordings have its former name
			name = kerr.NotLeaderForPartition.Message
		}
		switch {
		case !isErrorName(name):
			problems = append(problems, name+" is not an error of the protocol")
		case !negated && recorded != "" && !strings.Contains(recorded, name):
			problems = append(problems, name+" is not in the recording of "+e.From)
		}
	}
	return problems
}

func TestTitlesUseTheNamesOfTheProtocol(t *testing.T) {
	for _, c := range Cases() {
		for _, problem := range titleProblems(c) {
			t.Errorf("title of %s: %s", c.ID, problem)
		}
	}
}

func TestUnclearAndFalseTitlesAreFound(t *testing.T) {
	for title, want := range map[string]string{
		"Fetch of an unknown topic id is error 100": "name the error",
		"Fetch 13 takes topic ids":                  "write a version",
		"second protocol: the epoch is bumped":      "feature level",
		"a topic that nobody knows is rejected":     "name the request",
		"Fetch returns UNKNOWN_TOPIC":               "not an error of the protocol",
		"Fetch returns PRODUCER_FENCED":             "not in the recording",
	} {
		if got := titleProblems(Case{ID: "fetch/topic/1", Title: title}); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%q has the problems %q, want one with %q", title, got, want)
		}
	}
}
