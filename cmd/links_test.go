package cmd_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

var (
	link    = regexp.MustCompile(`(?:\]\(|(?:src|srcset|href)=")([^)\s"]+)[)"]`)
	linked  = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
	outside = regexp.MustCompile(`^[a-z]+:`)
)

// TestLinksLeadSomewhere checks that the files and headings that the documentation links to exist.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, name := range slices.Concat(files(t, ".md"), filesBelow(t, "tools/kafka", ".md")) {
		text, _ := readPage(t, name)
		for _, found := range link.FindAllStringSubmatch(text, -1) {
			if outside.MatchString(found[1]) {
				continue
			}
			file, heading, _ := strings.Cut(found[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if _, err := os.Stat(filepath.Join("..", filepath.FromSlash(target))); err != nil {
				t.Errorf("%s links to %s: %v", name, found[1], err)
				continue
			}
			if heading == "" || path.Ext(target) != ".md" {
				continue
			}
			if _, headings := readPage(t, target); !slices.Contains(headings, heading) {
				t.Errorf("%s links to %s, and %s has no such heading", name, found[1], target)
			}
		}
	}
}

// readPage returns the text of the named Markdown file without its fenced code blocks, and the anchors that GitHub
// gives to its headings.
func readPage(t *testing.T, name string) (text string, headings []string) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	var outsideCode strings.Builder
	code := false
	for line := range strings.Lines(string(content)) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			code = !code
			continue
		}
		if code {
			continue
		}
		outsideCode.WriteString(line)
		if strings.HasPrefix(line, "#") {
			headings = append(headings, anchor(strings.TrimLeft(line, "#")))
		}
	}
	return outsideCode.String(), headings
}

// anchor returns heading in lower case, with hyphens for spaces and without other punctuation.
func anchor(heading string) string {
	heading = linked.ReplaceAllString(strings.TrimSpace(heading), "$1")
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func TestAnchor(t *testing.T) {
	for heading, want := range map[string]string{
		" Why was my producer fenced?":  "why-was-my-producer-fenced",
		" Permissions (ACLs)":           "permissions-acls",
		" `--late` and [links](a.md#b)": "--late-and-links",
	} {
		if got := anchor(heading); got != want {
			t.Errorf("%q has the anchor %q, want %q", heading, got, want)
		}
	}
}
