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

// listed returns the Markdown table that belongs between the two marks of docs/guides/demos/README.md.
func listed() string {
	var b strings.Builder
	b.WriteString("| demo | its question |\n|---|---|\n")
	for _, d := range All() {
		fmt.Fprintf(&b, "| `%s` | %s%s |\n", d.Name, d.Question, requirement(&d))
	}
	return b.String()
}

// requirement returns the remark about a demo's brokers, with a leading space, or "" if any broker will do.
func requirement(d *Demo) string {
	switch {
	case len(d.Needs.Users) > 0:
		return " (starts its own broker, with users)"
	case !d.Anywhere():
		return fmt.Sprintf(" (breaks brokers, and needs %d)", d.Needs.Brokers)
	case d.Needs.Brokers > 1:
		return fmt.Sprintf(" (needs %d brokers)", d.Needs.Brokers)
	}
	return ""
}

// elsewhere lists the scenarios that need clients that demos do not have, with the command that shows each.
var elsewhere = map[int]string{
	21: "make interop",
	54: "make streams",
}

func TestDocsListAllDemos(t *testing.T) {
	const begin, end = "<!-- demos: make golden writes this -->\n", "<!-- end -->\n"
	name := filepath.Join("..", "..", "..", "..", "docs", "guides", "demos", "README.md")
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
		if n > 0 && !shown[n] && elsewhere[n] == "" {
			t.Errorf("scenario %d is shown by no demo: %s", n, scenarios[n])
		}
	}
}
