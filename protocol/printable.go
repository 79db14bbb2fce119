package protocol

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
