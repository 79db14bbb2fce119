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
	promisesPage     = "docs/concepts/guarantees.md"
	promiseTestsFile = "cmd/testdata/guarantee-tests.txt"
)

// promisesPage has this many numbered guarantees, and promiseTestsFile this many named rules.
const (
	numberedPromises = 41
	namedPromises    = 52
)

// A promise is one numbered guarantee or named rule.
type promise struct {
	rule       string // its number or name
	conditions []string
	hasText    bool     // promiseTestsFile has lines of text for it
	tests      []string // each is a directory, a space and a test name
}

var (
	promiseHead = regexp.MustCompile(`^(\d+)\. [^*]+\*\* \(([^)]+)\)\. `)
	ruleHead    = regexp.MustCompile(`^(.+) \(([^)]+)\)$`)
)

// documentedPromises returns the numbered guarantees of promisesPage, without their tests.
func documentedPromises(t *testing.T) (rows []promise) {
	t.Helper()
	for _, entry := range strings.Split(readFile(t, promisesPage), "\n- **")[1:] {
		head := promiseHead.FindStringSubmatch(entry)
		if head == nil {
			t.Fatalf("an entry must begin with its number, its title and its conditions: %s", entry)
		}
		rows = append(rows, promise{rule: head[1], conditions: strings.Split(head[2], ", ")})
	}
	if len(rows) != numberedPromises {
		t.Fatalf("%s has %d entries, want %d", promisesPage, len(rows), numberedPromises)
	}
	return rows
}

// testedPromises returns the entries of promiseTestsFile. Only the named rules have conditions there.
func testedPromises(t *testing.T) (rows []promise) {
	t.Helper()
	for line := range strings.Lines(readFile(t, promiseTestsFile)) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || line[0] == '#':
		case line[0] != '\t' && line[0] != ' ':
			row := promise{rule: strings.TrimSpace(line)}
			if head := ruleHead.FindStringSubmatch(row.rule); head != nil {
				row.rule, row.conditions = head[1], strings.Split(head[2], ", ")
			}
			rows = append(rows, row)
		case len(rows) > 0 && line[0] == ' ':
			rows[len(rows)-1].hasText = true
		case len(rows) == 0 || len(words) < 2:
			t.Fatalf("%s: want a directory and its tests, below a number or a name: %s", promiseTestsFile, line)
		default:
			row := &rows[len(rows)-1]
			for _, name := range words[1:] {
				row.tests = append(row.tests, words[0]+" "+name)
			}
		}
	}
	return rows
}

// promises returns the guarantees and then the named rules, each with its conditions and tests.
// It fails the test unless promiseTestsFile begins with the guarantees of promisesPage, in the same order.
func promises(t *testing.T) []promise {
	t.Helper()
	rows := testedPromises(t)
	if want := numberedPromises + namedPromises; len(rows) != want {
		t.Fatalf("%s has %d entries, want %d", promiseTestsFile, len(rows), want)
	}
	for i, documented := range documentedPromises(t) {
		if rows[i].rule != documented.rule {
			t.Fatalf("entry %d of %s must have the tests of %q", i+1, promiseTestsFile, documented.rule)
		}
		rows[i].conditions = documented.conditions
	}
	return rows
}

func TestEveryRuleIsOnThePage(t *testing.T) {
	seen := map[string]bool{}
	for i, row := range promises(t) {
		if i < numberedPromises && row.rule != strconv.Itoa(i+1) {
			t.Errorf("entry %d has the number %q", i+1, row.rule)
		}
		if i >= numberedPromises && !row.hasText {
			t.Errorf("%s has no text", row.rule)
		}
		if seen[row.rule] {
			t.Errorf("%s is listed twice", row.rule)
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
		if len(row.conditions) == 0 {
			t.Errorf("%s states no condition", row.rule)
		}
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
			folder, test, _ := strings.Cut(name, " ")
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
