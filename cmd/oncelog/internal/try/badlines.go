package try

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// clientPosition marks the log lines in which the Java client prints its fetch position. They do not refer to a record.
const clientPosition = "FetchPosition"

// linesAbout searches a program's output for lines that mention the bad record w. Many programs print a line for every
// record, so a line counts as a problem report only if it has a word that no line about a good record has. report is
// the first such line, or "". usual reports whether w also has an ordinary line, like those of good records.
func linesAbout(text []byte, w *watched, good []watched, topics []string) (usual bool, report string) {
	known := map[string]bool{}
	for _, word := range lettersOnly(w.name + " " + string(w.value)) {
		known[word] = true
	}
	var others []*regexp.Regexp
	for _, other := range good {
		others = append(others, other.pattern(topics))
	}
	own := w.pattern(topics)
	var about []string
	for line := range bytes.Lines(text) {
		switch {
		case bytes.Contains(line, []byte(clientPosition)):
		case slices.ContainsFunc(others, func(p *regexp.Regexp) bool { return p.Match(line) }):
			for _, word := range lettersOnly(string(line)) {
				known[word] = true
			}
		case own.Match(line):
			about = append(about, string(line))
		}
	}
	for _, line := range about {
		if !slices.ContainsFunc(lettersOnly(line), func(word string) bool { return !known[word] }) {
			usual = true
		} else if report == "" {
			report = strings.TrimSpace(line)
		}
	}
	return usual, report
}

// pattern returns a regular expression for lines that mention the record: by its key, or by topic, partition and
// offset, as in "orders-0@7".
func (w *watched) pattern(topics []string) *regexp.Regexp {
	var ways []string
	if strings.ContainsFunc(w.name, unicode.IsLetter) || len(w.name) > 3 { // a short numeric key could match any number
		ways = append(ways, `(^|[^\pL\pN])`+regexp.QuoteMeta(w.name)+`($|[^\pL\pN])`)
	}
	for _, topic := range topics {
		partition := regexp.QuoteMeta(topic) + `\D{0,20}\b0\b`
		offset := fmt.Sprintf(`(offset\W{1,6}|@)%d\b`, w.offset)
		ways = append(ways, partition+`.{0,80}`+offset, offset+`.{0,80}`+partition)
	}
	return regexp.MustCompile(`(?i)` + strings.Join(ways, "|"))
}

// lettersOnly returns, in lower case, the words of text that have at least three letters and no digits. Other words may
// be numbers or IDs.
func lettersOnly(text string) []string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return slices.DeleteFunc(words, func(word string) bool { return len(word) < 3 || strings.ContainsFunc(word, unicode.IsDigit) })
}
