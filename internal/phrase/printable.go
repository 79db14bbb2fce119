package phrase

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable returns s with unprintable characters and invalid UTF-8 escaped, such as \x1b, so that names chosen by
// clients cannot control a terminal.
func Printable(s string) string { return printable(s, "") }

// PrintableLines escapes unprintable characters like Printable, but keeps newlines and tabs.
func PrintableLines(s string) string { return printable(s, "\n\t") }

func printable(s, keep string) string {
	var b strings.Builder
	for s != "" {
		c, size := utf8.DecodeRuneInString(s)
		switch {
		case c == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case visible(c), strings.ContainsRune(keep, c):
			b.WriteString(s[:size])
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(c), "'"))
		}
		s = s[size:]
	}
	return b.String()
}

// visible reports whether a character is safe to print: a graphic character, or a zero-width joiner or non-joiner,
// which are parts of words and emoji.
func visible(c rune) bool {
	const nonJoiner, joiner = '\u200c', '\u200d'
	return unicode.IsGraphic(c) || c == nonJoiner || c == joiner
}

// Count formats n with the singular or plural of noun: "1 record", "3 records".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Shorten returns text unchanged if it has at most limit bytes. Otherwise it returns the start of text, followed by
// "..." and the full size in bytes.
func Shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := limit
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return fmt.Sprintf("%s... (%d bytes)", strings.TrimSpace(text[:end]), len(text))
}
