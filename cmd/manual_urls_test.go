package cmd_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/manual"
)

// manualPath matches a file below docs with its heading, and the manual's URL if that precedes it.
var manualPath = regexp.MustCompile(`(` + regexp.QuoteMeta(manual.URL) + `|\bdocs/)([\w/.-]*\w)?(?:#([\w-]+))?`)

// TestMessagesLinkToTheManual checks that the program's strings and the OpenAPI document name pages of the manual only by URL,
// and that these pages and their headings exist.
func TestMessagesLinkToTheManual(t *testing.T) {
	texts := map[string]string{"docs/openapi.json": readFile(t, "docs/openapi.json")}
	for _, name := range files(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") && !under(name, "examples") && !under(name, "internal/manual") {
			texts[name] = stringsOf(t, readFile(t, name))
		}
	}
	links := 0
	for name, text := range texts {
		links += strings.Count(text, manual.URL)
		for _, problem := range badManualLinks(t, text) {
			t.Errorf("%s: %s", name, problem)
		}
	}
	if links == 0 {
		t.Error("found no link to the manual")
	}
}

// stringsOf returns the string literals of a Go file, each on a new line. A literal that follows manual.URL is joined to that URL.
func stringsOf(t *testing.T, source string) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.SelectorExpr:
			if isNamed(node.X, "manual") && node.Sel.Name == "URL" {
				text.WriteString(manual.URL)
			}
		case *ast.BasicLit:
			if literal, err := strconv.Unquote(node.Value); err == nil { // numbers cannot be unquoted
				text.WriteString(literal + "\n")
			}
		}
		return true
	})
	return text.String()
}

// badManualLinks describes each bare path of the manual in text, and each URL whose page or heading does not exist.
func badManualLinks(t *testing.T, text string) (problems []string) {
	t.Helper()
	for _, found := range manualPath.FindAllStringSubmatch(text, -1) {
		page, heading := path.Join("docs", found[2]), found[3]
		info, err := os.Stat(filepath.Join("..", filepath.FromSlash(page)))
		switch {
		case found[1] != manual.URL:
			problems = append(problems, fmt.Sprintf("%s is a bare path; use manual.URL", found[0]))
		case err != nil || info.IsDir():
			problems = append(problems, fmt.Sprintf("%s leads to no page", found[0]))
		case heading != "":
			if _, headings := readPage(t, page); !slices.Contains(headings, heading) {
				problems = append(problems, fmt.Sprintf("%s leads to no heading", found[0]))
			}
		}
	}
	return problems
}

func TestBadManualLinks(t *testing.T) {
	for expression, want := range map[string]string{
		`"see " + manual.URL + "reference/settings.md#broker."`: "",
		`"x" // docs/install.md`:                                "",
		`"see docs/install.md"`:                                 "is a bare path",
		`manual.URL + "nothing.md"`:                             "leads to no page",
		`manual.URL + page`:                                     "leads to no page",
		`manual.URL + "install.md#nothing"`:                     "leads to no heading",
	} {
		got := strings.Join(badManualLinks(t, stringsOf(t, "package a\nconst _ = "+expression)), "; ")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", expression, got, want)
		}
	}
}
