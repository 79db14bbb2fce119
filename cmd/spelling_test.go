package cmd_test

import (
	"go/scanner"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

// british matches words that are spelled differently in American English.
var british = regexp.MustCompile(`(?i)\b\w*(recognis|initialis|serialis|normalis|organis|optimis|minimis|summaris|authoris|synchronis|customis|utilis|visualis|analysing|colour|behaviour|honour|neighbour|favour|labell|cancell(ed|ing)|modell|signall|diall|travell|misspelt|licence|defence|catalogue|centre\b|fulfil\b)\w*`)

// recorded lists names of conformance checks that keep their spelling, because the recordings of Apache Kafka use them.
var recorded = []string{`"cancelled, though it does not move"`, `"cancelled afterwards"`}

// TestTextsAreInAmericanEnglish checks that the documentation, the HTML and JavaScript files, and the string literals
// of non-test Go code have no British spellings.
func TestTextsAreInAmericanEnglish(t *testing.T) {
	isBritish := map[string]bool{} // The expression is slow, so it sees each word only once.
	for _, name := range files(t, ".md", ".html", ".js", ".go") {
		if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			continue
		}
		content, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		text := string(content)
		if path.Ext(name) == ".go" {
			text = literals(content)
		}
		for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) }) {
			if _, seen := isBritish[word]; !seen {
				isBritish[word] = british.MatchString(word)
			}
			if isBritish[word] {
				t.Errorf("%s has the British spelling %q", name, word)
			}
		}
	}
}

// literals returns the string literals of a Go file, one per line. It omits those in recorded, which are exempt from
// the spelling check.
func literals(source []byte) string {
	var all strings.Builder
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return strings.NewReplacer(recorded[0], "", recorded[1], "").Replace(all.String())
		}
		if kind == token.STRING {
			all.WriteString(text + "\n")
		}
	}
}
