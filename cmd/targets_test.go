package cmd_test

import (
	"maps"
	"os"
	"path"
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
	testName = regexp.MustCompile(`\bTest[A-Z]\w*(\.\*)?`)
	pkgValue = regexp.MustCompile(`\bPKG=\./(\S+)`)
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

// makeTargets returns the targets of the Makefile and of the file that it includes, each with whether make help lists it.
func makeTargets(t *testing.T) map[string]bool {
	t.Helper()
	targets := map[string]bool{}
	for _, rule := range makeRule.FindAllStringSubmatch(readFile(t, "Makefile")+readFile(t, "tools/targets.mk"), -1) {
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

// declaredTests returns the names of all tests of the repository, by the directory of their package.
func declaredTests(t *testing.T) map[string][]string {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	tests := map[string][]string{}
	for _, name := range slices.Concat(files(t, ".go"), filesBelow(t, "tools", ".go")) {
		if strings.HasSuffix(name, "_test.go") {
			dir := path.Dir(name)
			tests[dir] = append(tests[dir], captures(declaration, readFile(t, name))...)
		}
	}
	return tests
}

// missingTests returns the names of tests in a script that match none of the declared tests. A name can end with .*, and must be
// in the package that its line selects with PKG, if there is one.
func missingTests(script string, declared map[string][]string) (missing []string) {
	all := slices.Concat(slices.Collect(maps.Values(declared))...)
	for line := range strings.Lines(comment.ReplaceAllString(script, "")) {
		candidates := all
		if pkg := pkgValue.FindStringSubmatch(line); pkg != nil {
			candidates = declared[pkg[1]]
		}
		for _, name := range testName.FindAllString(line, -1) {
			if !slices.ContainsFunc(candidates, regexp.MustCompile("^"+name+"$").MatchString) {
				missing = append(missing, name)
			}
		}
	}
	return missing
}

func TestMissingTests(t *testing.T) {
	declared := map[string][]string{"log": {"TestOpen", "TestCrashes"}, "txn": {"TestCommit"}}
	const script = `# TestInAComment
		make test-all PKG=./log RUN='^(TestOpen|TestCommit|TestCrash)$'
		go test -run 'TestCommit|TestCrash.*|TestGone.*'`
	if got, want := missingTests(script, declared), []string{"TestCommit", "TestCrash", "TestGone.*"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// go test passes if its pattern matches no test, so a test with a new name would silently leave the checks.
func TestChecksSelectTestsThatExist(t *testing.T) {
	declared := declaredTests(t)
	for _, name := range []string{".ci/run", "Makefile", "tools/targets.mk", ".github/workflows/weekly.yml"} {
		for _, test := range missingTests(readFile(t, name), declared) {
			t.Errorf("%s selects %s, but there is no such test", name, test)
		}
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
