package conformance

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateFlag = flag.Bool("update", false, "append new cases to ids.txt")

// Each conformance case is complete and has a unique, well-formed id that ids.txt lists with its file and title, and
// destructive cases come last. ids.txt has one line for each id that was ever assigned; the id of a removed case stays
// there, so that it cannot be reused.
func TestIDsAreNeverReused(t *testing.T) {
	raw, err := os.ReadFile("ids.txt")
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]string{}
	for line := range strings.Lines(string(raw)) {
		id, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		_, title, _ := strings.Cut(rest, "\t")
		if _, twice := known[id]; twice {
			t.Errorf("ids.txt lists %s twice", id)
		}
		known[id] = title
	}
	shape := regexp.MustCompile(`^[a-z0-9]+/[a-z0-9]+/[1-9][0-9]*$`)
	seen := map[string]bool{}
	destructive := false
	files := filesOfCases(t)
	for _, c := range Cases() {
		if !shape.MatchString(c.ID) {
			t.Errorf("id %q is not area/section/n", c.ID)
		}
		if seen[c.ID] {
			t.Errorf("id %s is taken twice", c.ID)
		}
		seen[c.ID] = true
		if destructive = destructive || c.Destructive; destructive && !c.Destructive {
			t.Errorf("%s stands behind one that may end the broker", c.ID)
		}
		if c.Title == "" || c.Requirement == "" || c.Level == "" || c.Run == nil {
			t.Errorf("case %s lacks a title, a requirement, a level or a body", c.ID)
		}
		title, ok := known[c.ID]
		switch {
		case c.matches(seedSection): // TestSeedsKeepTheirSteps guards these
		case !ok && *updateFlag:
			raw = append(raw, c.ID+"\t"+files[c.ID]+"\t"+c.Title+"\n"...)
		case !ok:
			t.Errorf("%s is not in ids.txt: go test ./conformance -args -update", c.ID)
		case title != c.Title:
			t.Errorf("%s has the title %q, ids.txt has %q: give a changed rule a new id; if only the wording changed, edit ids.txt",
				c.ID, c.Title, title)
		case sourceFile(c.ID) != "conformance/"+files[c.ID]:
			t.Errorf("%s is in %q, but ids.txt names %s", c.ID, files[c.ID], sourceFile(c.ID))
		}
	}
	if *updateFlag {
		if err := os.WriteFile("ids.txt", raw, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// filesOfCases returns, by id, the file with the literal of the case, of its stateRule or of its ending.
func filesOfCases(t *testing.T) map[string]string {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	field := regexp.MustCompile(`\b(ID|id|section): +"([a-z0-9/]+)"`)
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range field.FindAllStringSubmatch(string(source), -1) {
			switch key, value := match[1], match[2]; key {
			case "ID":
				files[value] = name
			case "id":
				for _, area := range everyDisruption {
					files[area+"/"+value] = name
				}
			case "section":
				for _, c := range lifeCases(value) {
					files[c.ID] = name
				}
			}
		}
	}
	return files
}

func TestSelect(t *testing.T) {
	cases := []Case{{ID: "txn/fencing/1"}, {ID: "txn/fencing/12"}, {ID: "txn/fencingx/1"}, {ID: "read/lso/1"}}
	for _, tt := range []struct {
		name    string
		filters []string
		want    []string
	}{
		{"no filter selects all", nil, []string{"txn/fencing/1", "txn/fencing/12", "txn/fencingx/1", "read/lso/1"}},
		{"an id selects one", []string{"txn/fencing/1"}, []string{"txn/fencing/1"}},
		{"a section selects its own", []string{"txn/fencing"}, []string{"txn/fencing/1", "txn/fencing/12"}},
		{"areas add up in report order", []string{"read/", "txn/fencing/12"}, []string{"txn/fencing/12", "read/lso/1"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Select(cases, tt.filters)
			if err != nil {
				t.Fatal(err)
			}
			var ids []string
			for _, c := range got {
				ids = append(ids, c.ID)
			}
			if !slices.Equal(ids, tt.want) {
				t.Errorf("selected %v, want %v", ids, tt.want)
			}
		})
	}
	if _, err := Select(cases, []string{"txn/fencin"}); err == nil {
		t.Error("a filter that matches nothing is no error")
	}
}
