package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// unpack writes the files of a txtar archive into a new directory, and returns its path.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	files, err := txtar.FS(txtar.Parse([]byte(archive)))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestSelectsLongTestsAndNoOthers(t *testing.T) {
	archive, err := os.ReadFile("testdata/module.txt")
	if err != nil {
		t.Fatal(err)
	}
	packages, tests, err := longTests(unpack(t, string(archive)))
	if err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`(Test|Fuzz)Long\w+`).FindAllString(string(archive), -1)
	slices.Sort(want)
	if !slices.Equal(tests, want) {
		t.Errorf("tests %q, want %q", tests, want)
	}
	if want := []string{"m/a", "m/imported", "m/setup"}; !slices.Equal(packages, want) {
		t.Errorf("packages %q, want %q", packages, want)
	}
}

func TestFailsRatherThanSelectingNothing(t *testing.T) {
	for source, want := range map[string]string{"func TestA() {}": "no test is long", "func TestA() {": "a_test.go"} {
		_, _, err := longTests(unpack(t, "-- go.mod --\nmodule m\n-- a_test.go --\npackage a\n"+source))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}

// If the Makefile gives test-long another environment variable, the tests that read it must be selected too.
func TestKnowsTheVariablesOfTheMakefile(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	exports := regexp.MustCompile(`(?m)^[a-z -]*\btest-(?:long|all)\b[a-z -]*: export (\w+)`).FindAllSubmatch(makefile, -1)
	if len(exports) == 0 {
		t.Fatal("the Makefile exports nothing for test-long")
	}
	for _, export := range exports {
		if !setting.Match(export[1]) {
			t.Errorf("add %s to the pattern setting in graph.go", export[1])
		}
	}
}
