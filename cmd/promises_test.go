package cmd_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	promisesPage     = "../docs/concepts/promises.md"
	promiseTestsPage = "../docs/internals/guarantee-tests.md"
)

// Both pages have this many numbered guarantees. After them, the page of tests has this many named rules.
const (
	numberedPromises = 41
	namedPromises    = 50
)

// A promise is one numbered guarantee or named rule.
type promise struct {
	rule       string // its number or name
	conditions []string
	tests      []string // each is a directory, a space and a test name
}

var (
	quoted      = regexp.MustCompile("`([^`]+)`")
	promiseHead = regexp.MustCompile(`^([^*]+)\*\* \(([^)]+)\)\. `)
)

// promiseEntries returns the list items of a page that begin with bold text, without the opening asterisks.
func promiseEntries(t *testing.T, path string) []string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(page), "\n- **")[1:]
}

// promises returns the documented guarantees and rules in order, each with its conditions and tests.
// It fails the test unless both pages list the numbered guarantees in the same order.
func promises(t *testing.T) (rows []promise) {
	t.Helper()
	numbered, testLists := promiseEntries(t, promisesPage), promiseEntries(t, promiseTestsPage)
	if len(numbered) != numberedPromises {
		t.Fatalf("%s has %d entries, want %d", promisesPage, len(numbered), numberedPromises)
	}
	for i, testList := range testLists {
		entry := testList
		if i < numberedPromises {
			entry = numbered[i]
		}
		head := promiseHead.FindStringSubmatch(entry)
		if head == nil {
			t.Fatalf("an entry must begin with its number or name, and its conditions: %s", entry)
		}
		row := promise{rule: head[1], conditions: strings.Split(head[2], ", ")}
		_, tests, ok := strings.Cut(testList, "\n  - Tests: ")
		if i < numberedPromises {
			tests, ok = strings.CutPrefix(testList, row.rule+"**:")
		}
		if !ok {
			t.Fatalf("entry %d of %s must have the tests of %q: %s", i+1, promiseTestsPage, row.rule, testList)
		}
		for _, m := range quoted.FindAllStringSubmatch(tests, -1) {
			directory, names, _ := strings.Cut(m[1], " ")
			for name := range strings.SplitSeq(names, " ") {
				row.tests = append(row.tests, directory+" "+name)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func TestEveryRuleIsOnThePage(t *testing.T) {
	rows := promises(t)
	if len(rows) != numberedPromises+namedPromises {
		t.Errorf("%d entries, want %d with numbers and %d with names", len(rows), numberedPromises, namedPromises)
	}
	seen := map[string]bool{}
	for i, row := range rows {
		if i < numberedPromises && row.rule != strconv.Itoa(i+1) {
			t.Errorf("entry %d has the number %q", i+1, row.rule)
		}
		if seen[row.rule] {
			t.Errorf("%s is on the page twice", row.rule)
		}
		seen[row.rule] = true
		if len(row.tests) == 0 {
			t.Errorf("%s names no test", row.rule)
		}
	}
}

func TestEveryPromiseStatesItsCondition(t *testing.T) {
	known := []string{"always", "acks=all", "idempotent", "durable", "clean", "available", "no late TV1 request"}
	for _, row := range promises(t) {
		for _, condition := range row.conditions {
			if !slices.Contains(known, condition) || condition == "always" && len(row.conditions) > 1 {
				t.Errorf("%s has the conditions %q, want always or some of %q", row.rule, row.conditions, known[1:])
			}
		}
	}
}

func TestPromisesNameTestsThatExist(t *testing.T) {
	packages := map[string]*testedPackage{}
	for _, row := range promises(t) {
		for _, name := range row.tests {
			folder, test, ok := strings.Cut(name, " ")
			if !ok {
				t.Errorf("%s names %q, want a folder and a test", row.rule, name)
				continue
			}
			if packages[folder] == nil {
				packages[folder] = readTests(t, folder)
			}
			if !packages[folder].has(folder, test) {
				t.Errorf("%s is held by %q, which does not exist", row.rule, name)
			}
		}
	}
}

// A testedPackage holds the declarations of a package's test files.
type testedPackage struct {
	functions map[string]bool
	texts     map[string]bool // string literals, with spaces replaced as go test prints them
	cases     map[string]bool // ids of the conformance suite
}

// has reports whether the named test exists in p, the package in folder. A subtest exists if the package has a string
// literal or a scenario file with its name. In the folder conformance, test is the id of a case.
func (p *testedPackage) has(folder, test string) bool {
	if folder == "conformance" {
		return p.cases[test]
	}
	function, part, ok := strings.Cut(test, "/")
	if !p.functions[function] || !ok {
		return p.functions[function]
	}
	if p.texts[part] {
		return true
	}
	_, err := os.Stat(filepath.Join("..", folder, "testdata", part+".txt"))
	return err == nil
}

func readTests(t *testing.T, folder string) *testedPackage {
	t.Helper()
	p := &testedPackage{functions: map[string]bool{}, texts: map[string]bool{}, cases: map[string]bool{}}
	pattern := "*_test.go"
	if folder == "conformance" {
		pattern = "*.go"
	}
	files, err := filepath.Glob(filepath.Join("..", filepath.FromSlash(folder), pattern))
	if err != nil || len(files) == 0 {
		t.Errorf("no tests in %s (%v)", folder, err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.read(file)
	}
	return p
}

func (p *testedPackage) read(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				p.functions[n.Name.Name] = true
			}
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && key.Name == "ID" {
				p.cases[text(n.Value)] = true
			}
		case *ast.BasicLit:
			p.texts[strings.ReplaceAll(text(n), " ", "_")] = true
		}
		return true
	})
}

// text returns the value of n if it is a string literal, and "" otherwise.
func text(n ast.Node) string {
	lit, ok := n.(*ast.BasicLit)
	if !ok || lit.Kind != token.STRING {
		return ""
	}
	value, err := strconv.Unquote(lit.Value)
	if err != nil {
		return ""
	}
	return value
}
