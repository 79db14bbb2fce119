package cmd_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const hazardsPage = "docs/concepts/how-delivery-goes-wrong.md"

var (
	citedFunction = regexp.MustCompile("\\[`(?:(\\w+)\\.)?(\\w+)`\\]\\(([^)]+\\.go)\\)")
	citedName     = regexp.MustCompile("\\b(demo|rule|hazard) `([^`]+)`")
	citedCode     = regexp.MustCompile("(?s)```go\n(.*?)```")
	hazardRow     = regexp.MustCompile("(?m)^\\| `([^`]+)`")
)

// citableNames returns the names of the demos, the conformance rules and the hazards of oncelog try, by the word that
// precedes them on a page.
func citableNames(t *testing.T) map[string][]string {
	t.Helper()
	names := map[string][]string{
		"rule":   captures(regexp.MustCompile(`(?m)^(\S+)\t`), readFile(t, "conformance/ids.txt")),
		"hazard": captures(hazardRow, readFile(t, hazardsPage)),
	}
	demoName := regexp.MustCompile(`(?m)^\tName: +"([^"]+)"`)
	for _, file := range files(t, ".go") {
		if path.Dir(file) == "cmd/oncelog/internal/demo" && !strings.HasSuffix(file, "_test.go") {
			names["demo"] = append(names["demo"], captures(demoName, readFile(t, file))...)
		}
	}
	return names
}

// captures returns the first group of each match in text.
func captures(pattern *regexp.Regexp, text string) (found []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// wrongCitations returns the functions, names and Go code that a page two levels below the root cites, but that do not exist.
// Code must be from a file whose function the page cites. TestLinksLeadSomewhere checks the other files.
func wrongCitations(page string, names map[string][]string) (wrong []string) {
	var sources strings.Builder
	for _, m := range citedFunction.FindAllStringSubmatch(page, -1) {
		receiver := ""
		if m[1] != "" {
			receiver = `\(\w+ \*?` + m[1] + `\) `
		}
		source, err := os.ReadFile(path.Join("../docs/concepts", m[3]))
		if err != nil || !regexp.MustCompile(`(?m)^func `+receiver+m[2]+`\(`).Match(source) {
			wrong = append(wrong, m[0])
		}
		sources.Write(source)
	}
	for _, m := range citedName.FindAllStringSubmatch(page, -1) {
		if !slices.Contains(names[m[1]], m[2]) {
			wrong = append(wrong, m[0])
		}
	}
	for _, code := range captures(citedCode, page) {
		if !strings.Contains(strings.ReplaceAll(sources.String(), "\t", ""), strings.ReplaceAll(code, "\t", "")) {
			wrong = append(wrong, code)
		}
	}
	return wrong
}

func TestCitationsExist(t *testing.T) {
	names := citableNames(t)
	for _, name := range []string{"docs/concepts/how-it-works.md", hazardsPage} {
		page := readFile(t, name)
		if !citedName.MatchString(page) {
			t.Errorf("%s cites no names", name)
		}
		for _, wrong := range wrongCitations(page, names) {
			t.Errorf("%s cites %s, which does not exist", name, wrong)
		}
	}
}

func TestArchitectureCitesFunctionsThatExist(t *testing.T) {
	page := readFile(t, "docs/internals/ARCHITECTURE.md")
	if !citedFunction.MatchString(page) {
		t.Error("the page cites no functions")
	}
	for _, wrong := range wrongCitations(page, citableNames(t)) {
		t.Errorf("the page cites %s, which does not exist", wrong)
	}
}

func TestWrongCitationsAreFound(t *testing.T) {
	const right = "[`producer.check`](../../log/producers.go), demo `window`, rule `read/lso/1`, hazard `shutdown`\n" +
		"```go\npackage log\n```\n"
	names := citableNames(t)
	if wrong := wrongCitations(right, names); len(wrong) != 0 {
		t.Fatalf("correct citations were rejected: %q", wrong)
	}
	for _, citation := range []string{
		"[`producer.chec`](../../log/producers.go)",
		"[`producers.check`](../../log/producers.go)",
		"[`check`](../../log/producers.go)",
		"[`producer.check`](../../log/aborted.go)",
		"[`producer.check`](../../log/missing.go)",
		"demo `shutdown`",
		"rule `read/lso`",
		"hazard `window`",
		"```go\npackage txn\n```",
	} {
		if wrong := wrongCitations(right+citation, names); len(wrong) != 1 {
			t.Errorf("%s: got %q, want one wrong citation", citation, wrong)
		}
	}
}

// TestHazardsAreDocumented in cmd/oncelog/internal/try/verdict compares the rows with the hazards of oncelog try.
func TestHazardsPageStatesItsCount(t *testing.T) {
	page := readFile(t, hazardsPage)
	if want := " " + strconv.Itoa(len(captures(hazardRow, page))) + " hazards"; !strings.Contains(page, want) {
		t.Errorf("the page does not say that it lists%s", want)
	}
}
