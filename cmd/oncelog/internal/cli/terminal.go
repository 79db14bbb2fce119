package cli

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

	"github.com/oncelog/oncelog/internal/phrase"
)

// A Terminal is a writer that escapes control characters, so that the terminal does not interpret them. Commands print
// data that any client may have stored.
type Terminal struct {
	Screen io.Writer
	Plain  bool   // without color
	rest   []byte // an incomplete UTF-8 character at the end of the last Write
}

// ForPeople wraps out in a writer that escapes control characters if out is a terminal. Otherwise it returns out, so
// files and pipes get every byte unchanged.
func ForPeople(out io.Writer) io.Writer {
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return &Terminal{Screen: file, Plain: os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" || !EnableEscapes(file)}
	}
	return out
}

func (t *Terminal) Write(b []byte) (int, error) {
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
	_, err := io.WriteString(t.Screen, phrase.PrintableLines(string(text[:end])))
	return len(b), err
}

// Alarm writes word to out, in red if out is a terminal with colors.
func Alarm(out io.Writer, word string) error {
	if t, ok := out.(*Terminal); ok && !t.Plain && word != "" {
		_, err := fmt.Fprintf(t.Screen, "\x1b[1;31m%s\x1b[0m", phrase.Printable(word))
		return err
	}
	_, err := io.WriteString(out, word)
	return err
}

// Cell returns s for use in a table, quoted if it has unprintable characters, so that no two values look alike and each
// can be copied.
func Cell(s string) string {
	if phrase.Printable(s) != s {
		return strconv.Quote(s)
	}
	return s
}

// EscapedJSON writes lines of JSON with \u escapes for the characters that a terminal would interpret, such as U+009B
// and U+202E. Package slog escapes only those below U+0020. Each Write must contain whole characters.
type EscapedJSON struct{ To io.Writer }

func (e EscapedJSON) Write(line []byte) (int, error) {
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
	if _, err := e.To.Write(escaped); err != nil {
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
			text = strings.ReplaceAll(text, arg, phrase.Printable(arg))
		}
	}
	return text
}
