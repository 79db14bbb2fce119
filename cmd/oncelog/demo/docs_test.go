package demo

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var golden = flag.Bool("golden", false, "rewrite the lists of docs/guides/demos/README.md")

// listed returns the Markdown tables of demos and scenarios that belong between the two marks of docs/guides/demos/README.md.
func listed() string {
	var b strings.Builder
	b.WriteString("| demo | the question it answers | runs on | scenarios |\n|---|---|---|---|\n")
	shows := map[int][]string{}
	for _, d := range All() {
		on := "any brokers"
		if d.Needs.Brokers > 1 {
			on = fmt.Sprintf("any %d brokers", d.Needs.Brokers)
		}
		if !d.Anywhere() {
			on = fmt.Sprintf("%d brokers that it starts itself", d.Needs.Brokers)
		}
		if len(d.Needs.Users) > 0 {
			on = "a broker with users that it starts itself"
		}
		var numbers []string
		for _, n := range d.Scenarios {
			shows[n] = append(shows[n], "`"+d.Name+"`")
			numbers = append(numbers, fmt.Sprint(n))
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", d.Name, d.Question, on, strings.Join(numbers, ", "))
	}
	b.WriteString("\n| | scenario | shown by |\n|---|---|---|\n")
	for n, what := range scenarios {
		if n > 0 {
			fmt.Fprintf(&b, "| %d | %s | %s |\n", n, what, strings.Join(append(shows[n], elsewhere[n]...), ", "))
		}
	}
	return b.String()
}

// elsewhere lists the scenarios that need clients that demos do not have, with the command that shows each.
var elsewhere = map[int][]string{
	21: {"`make interop`"},
	54: {"`make streams`"},
}

func TestDocsListAllDemos(t *testing.T) {
	const begin, end = "<!-- demos: make golden writes this -->\n", "<!-- end -->\n"
	name := filepath.Join("..", "..", "..", "docs", "guides", "demos", "README.md")
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(content), begin)
	_, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		t.Fatalf("%s has no marks %q and %q", name, begin, end)
	}
	want := before + begin + listed() + end + after
	if *golden {
		if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(content) != want {
		t.Errorf("%s does not list the demos as they are: run make golden", name)
	}
}

// Each scenario in the list of facts that demos teach is shown by a demo, or by a command listed in elsewhere, and each
// demo's scenario numbers are valid and sorted.
func TestScenariosAreShown(t *testing.T) {
	shown := map[int]bool{}
	for _, d := range All() {
		for _, n := range d.Scenarios {
			shown[n] = true
			if n < 1 || n >= len(scenarios) {
				t.Errorf("%s shows scenario %d, which there is not", d.Name, n)
			}
		}
		if !slices.IsSorted(d.Scenarios) {
			t.Errorf("%s: its scenarios %v are not in order", d.Name, d.Scenarios)
		}
	}
	for n := range scenarios {
		if n > 0 && !shown[n] && elsewhere[n] == nil {
			t.Errorf("scenario %d is shown by no demo: %s", n, scenarios[n])
		}
	}
}
