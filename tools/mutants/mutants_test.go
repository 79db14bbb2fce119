package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"
)

const sample = `package main

func main() {
	for i := range 4 {
		if i > 0 && i != 2 {
			print(i)
		}
	}
}
`

func TestEachMutantChangesTheProgramAsItsNameSays(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	module := fstest.MapFS{"go.mod": {Data: []byte("module sample\ngo 1.26\n")}, "main.go": {Data: []byte(sample)}}
	if err := errors.Join(err, os.CopyFS(root, module)); err != nil {
		t.Fatal(err)
	}
	mutants, files, err := mutateAll(module, "main.go")
	program := filepath.Join(root, "bin", "sample")
	if err := errors.Join(err, build(t.Context(), root, ".", program, files)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range append(mutants, mutant{change: "none"}) {
		cmd := exec.CommandContext(t.Context(), program)
		cmd.Env = []string{fmt.Sprint("MUTANT=", m.id)}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, m.change+":"+string(out))
	}
	if want := []string{"false:", "true:0123", "drop:013", "drop:123", "boundary:013", "remove:", "none:13"}; !slices.Equal(got, want) {
		t.Errorf("outputs %q, want %q", got, want)
	}
}

func TestCoreNamesCodeThatExists(t *testing.T) {
	if _, _, err := mutateAll(os.DirFS("../.."), core); err != nil {
		t.Error(err)
	}
	if _, _, err := mutateAll(os.DirFS("../.."), "log/gone.go"); err == nil {
		t.Error("a missing file is no error")
	}
}

func TestOnlyARepeatedFailureFindsAMutant(t *testing.T) {
	for _, tt := range []struct {
		reaching int      // number of stages
		runs     []string // their failures
		want     string
	}{
		{0, nil, unreached},
		{2, []string{"", ""}, survived},
		{2, []string{"a/b/1", "", ""}, survived},
		{3, []string{"", "a/b/1", "a/b/1"}, found},
	} {
		runs := 0
		j := &judge{dir: t.TempDir(), run: func(stage, string) (string, error) {
			runs++
			return tt.runs[runs-1], nil
		}}
		j.reached = append(slices.Repeat([][]byte{{0, 1}}, tt.reaching), slices.Repeat([][]byte{{0, 0}}, len(stages))...)
		for range 2 { // the second time, all outcomes are stored
			if got, _, err := j.verdict(mutant{id: 1}); got != tt.want || err != nil || runs != len(tt.runs) {
				t.Errorf("%q: %s after %d runs, %v; want %s", tt.runs, got, runs, err, tt.want)
			}
		}
	}
}

func TestBrokenRunGivesNoVerdict(t *testing.T) {
	j := &judge{dir: t.TempDir(), reached: [][]byte{{0, 1}}}
	j.run = func(stage, string) (string, error) { return firstFailure(exec.Command("sh", "-c", "exit 3")) }
	if got, _, err := j.verdict(mutant{id: 1}); err == nil {
		t.Errorf("a suite that could not run gives the verdict %s", got)
	}
	j.run = func(stage, string) (string, error) {
		return firstFailure(exec.Command("echo", "a/b/1                  FAIL << a rule (3ms)"))
	}
	if _, err := j.reach(stages[0], 1); err == nil {
		t.Error("a failure without a mutant is no error")
	}
}
