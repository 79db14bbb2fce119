package cmd_test

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// goFile matches file names such as store.go and patterns such as forgetful*.go, but nothing in NN_name.go.
var goFile = regexp.MustCompile(`\b[a-z][a-z0-9_]*\*?\.go\b`)

// namedFiles returns the Go files that the package comment in the file at path names. It includes the comments between the
// package clause and the first declaration, where the packages for users list their files.
func namedFiles(t *testing.T, path string) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	if file.Doc == nil {
		return nil
	}
	for _, comment := range file.Comments {
		if len(file.Decls) == 0 || comment.End() < file.Decls[0].Pos() {
			names = append(names, goFile.FindAllString(comment.Text(), -1)...)
		}
	}
	return names
}

// filesBeside returns the files in the directory of path that match a name or a pattern.
func filesBeside(t *testing.T, path, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(filepath.Dir(path), pattern))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestPackageCommentsNameFilesThatExist checks that every file named in a package comment exists.
func TestPackageCommentsNameFilesThatExist(t *testing.T) {
	named := 0
	for _, name := range files(t, ".go") {
		path := filepath.Join("..", filepath.FromSlash(name))
		for _, one := range namedFiles(t, path) {
			named++
			if len(filesBeside(t, path, one)) == 0 {
				t.Errorf("the package comment in %s names %s, which is not in that folder", name, one)
			}
		}
	}
	if named == 0 {
		t.Error("no package comment names a file")
	}
}

// numberedHandler matches the files that handle one API key, such as 00_produce.go.
var numberedHandler = regexp.MustCompile(`^[0-9]+_`)

// TestFileMapsNameEveryFile checks that the package comments of replication, of the broker and of its parts name every
// non-test Go file of their package. The numbered handlers share one entry.
func TestFileMapsNameEveryFile(t *testing.T) {
	checkFileMap(t, filepath.Join("..", "replication", "node.go"))
	for _, dir := range []string{".", "internal/settings", "internal/access", "internal/server", "internal/membership"} {
		checkFileMap(t, filepath.Join("..", "broker", dir, "doc.go"))
	}
}

// checkFileMap checks the package comment in the file at path.
func checkFileMap(t *testing.T, path string) {
	t.Helper()
	named := []string{path}
	for _, pattern := range namedFiles(t, path) {
		named = append(named, filesBeside(t, path, pattern)...)
	}
	for _, file := range filesBeside(t, path, "*.go") {
		name := filepath.Base(file)
		if !strings.HasSuffix(name, "_test.go") && !numberedHandler.MatchString(name) && !slices.Contains(named, file) {
			t.Errorf("the package comment in %s does not name %s: add it to the map of files", path, name)
		}
	}
}
