package cmd_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// foreignMessages are quoted from Kafka's clients and from Spring.
var foreignMessages = []string{
	"Connection to node -1 ... could not be established", "Connection refused", "No records found for topic", "not present in metadata",
}

var (
	// filledIn matches the parts of a quoted message that the program fills in: gaps, numbers with their nouns, and names.
	filledIn = regexp.MustCompile(`(KAFKA_)?\.\.\.|\d+( members| (committed )?records)?|billing|orders|Metadata|@oncelog/\S+`)
	// commandSpan matches a code span that is a command or a flag.
	commandSpan = regexp.MustCompile(`^(-|make |docker |oncelog (why|dev|group|monitor|txn)\b)`)
)

// TestTroubleshootingQuotesPresentMessages checks that a search of the page finds the messages that oncelog prints today.
func TestTroubleshootingQuotesPresentMessages(t *testing.T) {
	var texts strings.Builder
	for _, name := range files(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") && !under(name, "examples") {
			texts.WriteString(strings.ReplaceAll(stringsOf(t, readFile(t, name)), "\n", ""))
		}
	}
	for _, name := range filesBelow(t, "tools/packages", ".py", ".ts", ".java") {
		if !strings.Contains(name, "/tests/") {
			texts.WriteString(readFile(t, name))
		}
	}
	page, _ := readPage(t, "docs/guides/troubleshooting.md")
	page, _, _ = strings.Cut(page, "\n## Client libraries") // their messages are not ours
	for _, quote := range missingQuotes(page, texts.String()) {
		t.Errorf("troubleshooting.md quotes %q, which no source file has", quote)
	}
}

// missingQuotes returns the code spans of page that are messages of oncelog, and whose fixed parts are not all in source.
func missingQuotes(page, source string) (missing []string) {
	absent := func(part string) bool { return !strings.Contains(source, strings.TrimSpace(part)) }
	for _, quote := range firstGroups(codeSpan, page) {
		isMessage := strings.Contains(quote, " ") && !commandSpan.MatchString(quote) && !slices.Contains(foreignMessages, quote)
		if isMessage && slices.ContainsFunc(filledIn.Split(quote, -1), absent) {
			missing = append(missing, quote)
		}
	}
	return missing
}

func TestMissingQuotes(t *testing.T) {
	const page = "`the package @oncelog/linux-x64 is missing`, `the package oncelog-... is missing`, `it is gone`, `oncelog why -v`, `EOF`"
	got := missingQuotes(page, "the package ${name} is missing")
	if want := []string{"the package oncelog-... is missing", "it is gone"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
