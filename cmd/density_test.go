package cmd_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// maxLine is the maximum number of characters in a line. A tab counts as one.
const maxLine = 140

// oldDenseLines names the file that lists the number of dense lines in each file older than TestOneStatementALine. No
// number may rise, and a number must be lowered when such a line is repaired.
const oldDenseLines = "testdata/dense_lines.txt"

var lower = flag.Bool("lower", false, "write the present numbers to "+oldDenseLines+", if their sum is not higher")

// TestOneStatementALine checks that each source file has exactly as many dense lines (too long, or with three or more
// assignments) as oldDenseLines allows. Such lines are hard to read, and a diff shows all of one for any change in it.
func TestOneStatementALine(t *testing.T) {
	found := map[string][]string{}
	for _, name := range linted(t) {
		content, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		if dense := denseLines(t, name, string(content)); len(dense) > 0 {
			found[name] = dense
		}
	}
	old := readDenseLines(t)
	if *lower {
		old = lowerDenseLines(t, old, found)
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if lines := found[name]; len(lines) > old[name] {
			t.Errorf("%s has %d dense lines, and cmd/%s allows %d. Split the new ones:\n\t%s",
				name, len(lines), oldDenseLines, old[name], strings.Join(lines, "\n\t"))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if count := len(found[name]); count < old[name] {
			t.Errorf("%s has only %d dense lines: lower the number %d in cmd/%s, or run `go test ./cmd -run TestOneStatementALine -lower`",
				name, count, old[name], oldDenseLines)
		}
	}
}

// linted returns the Go files of the tree and the scripts of the console page, except those in testdata.
func linted(t *testing.T) []string {
	t.Helper()
	all := slices.Concat(files(t, ".go"), filesBelow(t, "tools", ".go"), filesBelow(t, "broker/console/page", ".js"))
	return slices.DeleteFunc(all, func(name string) bool { return strings.Contains(name, "/testdata/") })
}

// denseLines returns a description of each line of a file that is too long or has three or more assignments.
func denseLines(t *testing.T, name, content string) (dense []string) {
	t.Helper()
	var assigned map[int]int
	if strings.HasSuffix(name, ".go") {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, content, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if ast.IsGenerated(file) {
			return nil
		}
		assigned = assignments(fset, file)
	}
	for i, line := range strings.Split(content, "\n") {
		length := utf8.RuneCountInString(line)
		switch {
		case assigned[i+1] > 2:
			dense = append(dense, fmt.Sprintf("%s:%d assigns %d things; at most 2 may share a line", name, i+1, assigned[i+1]))
		case length > maxLine:
			dense = append(dense, fmt.Sprintf("%s:%d has %d characters; a line may have %d", name, i+1, length, maxLine))
		}
	}
	return dense
}

// assignments returns the number of values assigned on each line. The results of one call count as one value. The post
// statement of a for loop does not count, since it runs later than the rest of its line.
func assignments(fset *token.FileSet, file *ast.File) map[int]int {
	lines := map[int]int{}
	later := map[ast.Stmt]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		line := 0
		if n != nil {
			line = fset.Position(n.Pos()).Line
		}
		switch n := n.(type) {
		case *ast.ForStmt:
			later[n.Post] = true
		case *ast.AssignStmt:
			if !later[n] {
				lines[line] += len(n.Rhs)
			}
		case *ast.ValueSpec:
			lines[line] += len(n.Values)
		}
		return true
	})
	return lines
}

func TestDenseLines(t *testing.T) {
	for line, dense := range map[string]bool{
		"a, b, c := f()":                            false,
		"a, b = 1, 2":                               false,
		"a, b, c = 1, 2, 3":                         true,
		"var a, b, c = 1, 2, 3":                     true,
		"var a, b, c int":                           false,
		"f = func() { a = 1; b = 2 }":               true,
		"f(func() { a = 1; b = 2 })":                false,
		"for i, j := 0, 1; i < j; i, j = j, i {}":   false,
		"f(" + strings.Repeat("1", maxLine-3) + ")": false,
		"f(" + strings.Repeat("1", maxLine-2) + ")": true,
	} {
		if got := denseLines(t, "a.go", "package a\nfunc _() {\n"+line+"\n}\n"); (len(got) == 1) != dense {
			t.Errorf("%s: got %q, want dense = %v", line, got, dense)
		}
	}
}

// readDenseLines returns, for each file listed in oldDenseLines, the allowed number of dense lines (too long, or with
// too many assignments).
func readDenseLines(t *testing.T) map[string]int {
	t.Helper()
	content, err := os.ReadFile(oldDenseLines)
	if err != nil {
		t.Fatal(err)
	}
	old := map[string]int{}
	for line := range strings.Lines(string(content)) {
		name, count := "", 0
		if _, err := fmt.Sscan(line, &count, &name); err != nil {
			t.Fatalf("%s: %q: %v", oldDenseLines, line, err)
		}
		old[name] = count
	}
	return old
}

// lowerDenseLines writes the number of dense (overlong or crowded) lines found in each file to the allowlist
// oldDenseLines, and returns these counts. A single count may rise, as when code moves to another file. If the sum
// rises, it fails the test and returns old.
func lowerDenseLines(t *testing.T, old map[string]int, found map[string][]string) map[string]int {
	t.Helper()
	now := map[string]int{}
	before, after := 0, 0
	for _, allowed := range old {
		before += allowed
	}
	var list strings.Builder
	for _, name := range slices.Sorted(maps.Keys(found)) {
		now[name] = len(found[name])
		after += now[name]
		fmt.Fprintf(&list, "%d %s\n", now[name], name)
	}
	if after > before {
		t.Errorf("%s stays as it is: it allows %d dense lines, and now there are %d", oldDenseLines, before, after)
		return old
	}
	if err := os.WriteFile(oldDenseLines, []byte(list.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return now
}
