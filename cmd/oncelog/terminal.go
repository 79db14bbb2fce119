package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/oncelog/oncelog/cmd/oncelog/explain"
)

// A terminal is a writer that escapes control characters, so that the terminal does not interpret them. Commands print
// data that any client may have stored.
type terminal struct {
	screen io.Writer
	plain  bool   // without color
	rest   []byte // an incomplete UTF-8 character at the end of the last Write
}

// forPeople wraps out in a writer that escapes control characters if out is a terminal. Otherwise it returns out, so
// files and pipes get every byte unchanged.
func forPeople(out io.Writer) io.Writer {
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return &terminal{screen: file, plain: os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" || !enableEscapes(file)}
	}
	return out
}

func (t *terminal) Write(b []byte) (int, error) {
	text := append(t.rest, b...)
	end := len(text)
	for i := end - 1; i >= 0 && i > end-utf8.UTFMax; i-- {
		if utf8.RuneStart(text[i]) {
			if !utf8.FullRune(text[i:]) {
				end = i
			}
			break
		}
	}
	t.rest = slices.Clone(text[end:])
	_, err := io.WriteString(t.screen, explain.PrintableLines(string(text[:end])))
	return len(b), err
}

// alarm writes word to out, in red if out is a terminal with colors.
func alarm(out io.Writer, word string) error {
	if t, ok := out.(*terminal); ok && !t.plain && word != "" {
		_, err := fmt.Fprintf(t.screen, "\x1b[1;31m%s\x1b[0m", explain.Printable(word))
		return err
	}
	_, err := io.WriteString(out, word)
	return err
}

// cell returns s for use in a table, quoted if it has unprintable characters, so that no two values look alike and each
// can be copied.
func cell(s string) string {
	if explain.Printable(s) != s {
		return strconv.Quote(s)
	}
	return s
}

// escapedJSON writes lines of JSON with \u escapes for the characters that a terminal would interpret, such as U+009B
// and U+202E. Package slog escapes only those below U+0020. Each Write must contain whole characters.
type escapedJSON struct{ to io.Writer }

func (e escapedJSON) Write(line []byte) (int, error) {
	var escaped []byte
	for _, c := range string(line) {
		if c == '\n' || unicode.IsGraphic(c) {
			escaped = utf8.AppendRune(escaped, c)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, c) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
	}
	if _, err := e.to.Write(escaped); err != nil {
		return 0, err
	}
	return len(line), nil
}

// withPlainArguments returns the error text with the line breaks and tabs escaped wherever it contains one of the
// command-line arguments args, or the value of a --flag=value argument.
func withPlainArguments(text string, args []string) string {
	for _, arg := range args {
		if _, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(arg, "-") {
			arg = value
		}
		if strings.ContainsAny(arg, "\n\t") && strings.TrimSpace(arg) != "" {
			text = strings.ReplaceAll(text, arg, explain.Printable(arg))
		}
	}
	return text
}
