package cmd_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	makeRule = regexp.MustCompile(`(?m)^([a-z0-9-]+):(.*)$`)
	makeCall = regexp.MustCompile(`\bmake((?: +(?:[a-z][a-z0-9-]*|[A-Z]+=(?:'[^']*'|[^\s,}]*)))+)`)
	variable = regexp.MustCompile(`[A-Z]+=('[^']*'|\S*)`)
	comment  = regexp.MustCompile(`(?m)(^|\s)#.*$`)
)

// readFile returns the content of a file. name is relative to the root of the repository.
func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// makeTargets returns the targets of the Makefile, each with whether make help lists it.
func makeTargets(t *testing.T) map[string]bool {
	t.Helper()
	targets := map[string]bool{}
	for _, rule := range makeRule.FindAllStringSubmatch(readFile(t, "Makefile"), -1) {
		targets[rule[1]] = targets[rule[1]] || strings.Contains(rule[2], "## ")
	}
	return targets
}

// calledTargets returns the targets that the make commands of a script or workflow name.
func calledTargets(script string) (targets []string) {
	for _, call := range makeCall.FindAllStringSubmatch(comment.ReplaceAllString(script, ""), -1) {
		targets = append(targets, strings.Fields(variable.ReplaceAllString(call[1], ""))...)
	}
	return targets
}

func TestCalledTargets(t *testing.T) {
	got := calledTargets("# make sure\n- {run: make sim LONG=1 ARGS='-n x' typo A=b, apt: kcat}\nmake a && make b-c # make it\n")
	if want := []string{"sim", "typo", "a", "b-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWorkflowsCallTargetsThatExist(t *testing.T) {
	targets := makeTargets(t)
	for _, name := range []string{".ci/run", ".github/workflows/weekly.yml", ".github/workflows/release.yml"} {
		called := calledTargets(readFile(t, name))
		if len(called) == 0 {
			t.Errorf("%s calls no target", name)
		}
		for _, target := range called {
			if _, exists := targets[target]; !exists {
				t.Errorf("%s calls make %s, which the Makefile lacks", name, target)
			}
		}
	}
	build := readFile(t, ".github/workflows/build.yml")
	if !strings.Contains(build, "- run: .ci/run ${{ matrix.group }}\n") || !slices.Equal(calledTargets(build), []string{"test"}) {
		t.Error("build.yml must run .ci/run, and no target of its own but test, for macOS")
	}
}

func TestTargetsAndToolsAreDescribed(t *testing.T) {
	var rows strings.Builder // the first cell of each row
	for line := range strings.Lines(readFile(t, "tools/README.md")) {
		if row, isRow := strings.CutPrefix(line, "|"); isRow {
			first, _, _ := strings.Cut(row, "|")
			rows.WriteString(first)
		}
	}
	var names []string
	for target, listed := range makeTargets(t) {
		if !listed {
			t.Errorf("make help lacks %s: end the line of its rule with ## and a description", target)
		}
		names = append(names, target)
	}
	entries, err := os.ReadDir(filepath.Join("..", "tools"))
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		switch {
		case entry.IsDir():
			names = append(names, entry.Name()+"/")
		case filepath.Ext(entry.Name()) == ".sh":
			names = append(names, entry.Name())
		}
	}
	for _, name := range names {
		if !strings.Contains(rows.String(), "`"+name+"`") {
			t.Errorf("tools/README.md has no row for %s", name)
		}
	}
}
