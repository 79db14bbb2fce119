package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/dlclark/regexp2/v2"
	backtracking "github.com/dlclark/regexp2/v2/syntax"

	"github.com/oncelog/oncelog/internal/lazy"
)

const (
	// maxPattern limits one regular expression, in bytes.
	maxPattern = 32 << 10
	// maxInstructions limits the memory for the regular expressions of a schema, in which a few characters can stand for a thousand.
	maxInstructions = 1 << 19
	// maxBacktracking limits the time that one record or comparison spends in expressions that need backtracking.
	maxBacktracking = 2 * time.Second
	// maxStack limits the memory for backtracking, in words.
	maxStack = 4 << 20
	// wideRangeCost is how many instructions a range beyond ASCII, or a class such as \W, counts for, if case is ignored.
	wideRangeCost = 1 << 13
)

var (
	ignoresCase   = lazy.Regexp(`\(\?[a-zA-Z+-]*[iI]`)
	intersection  = lazy.Regexp(`(?:^|[^\\])\[(?:\\.|[^]\\])*&&\[`)
	dotMatchesAll = lazy.Regexp(`\(\?[a-zA-Z]*s`)
	wideRange     = lazy.Regexp(`-\\?[^\x00-\x7f]|-\\x\{[[:xdigit:]]{3}|\\[WDSP]|\[:\^`)
)

var errLargePatterns = errors.New("the regular expressions of the schema are too large to check records with them")

// A pattern is a compiled regular expression. It uses Go's linear-time engine if possible, and a backtracking engine
// for lookaheads and similar constructs.
type pattern struct {
	text         string
	instructions int
	linear       *regexp.Regexp
	backtracking *regexp2.Regexp
	err          error // why neither engine can run it
}

// patterns compiles each regular expression once, within maxInstructions.
type patterns struct {
	byText       map[string]*pattern
	instructions int
}

func (all *patterns) compile(text string) *pattern {
	if known := all.byText[text]; known != nil {
		return known
	}
	if all.byText == nil {
		all.byText = map[string]*pattern{}
	}
	p := &pattern{text: text, err: errLargePatterns}
	all.byText[text] = p
	if len(text) > maxPattern {
		return p
	}
	if intersection().MatchString(text) { // both engines would read it as a list of characters
		p.err = fmt.Errorf("the pattern %.200q is not supported: it has && in a class of characters", text)
		return p
	}
	text = fromJava(text)
	if ignoresCase().MatchString(text) { // the parsers visit each character of a range, which takes milliseconds for a wide one
		all.instructions += len(text) + wideRangeCost*len(wideRange().FindAllStringIndex(text, -1))
	}
	if all.instructions > maxInstructions {
		return p
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	p.instructions = 4 * len(text)
	if err == nil {
		p.instructions = size(parsed)
	}
	all.instructions += 16 + p.instructions
	switch {
	case all.instructions > maxInstructions:
		return p
	case err == nil:
		p.linear, p.err = regexp.Compile(text)
	default:
		p.backtracking, p.err = regexp2.Compile(text, regexp2.RE2, regexp2.OptionMaxBacktrackingStackSize(maxStack))
	}
	if p.err != nil {
		p.err = fmt.Errorf("the pattern %.200q is not supported: %.200s", p.text, p.err.Error())
	} else if p.backtracking != nil {
		p.backtracking.MatchTimeout = maxBacktracking
	}
	return p
}

// size estimates how many instructions a regular expression has: a{1000} has a thousand.
func size(expression *syntax.Regexp) int {
	total := 1 + len(expression.Rune)
	if expression.Op == syntax.OpCharClass {
		total = 1 + len(expression.Rune)/16
	}
	for _, part := range expression.Sub {
		total += size(part)
	}
	if expression.Op == syntax.OpRepeat {
		total *= max(expression.Min, expression.Max, 1)
	}
	return total
}

// match reports whether the text contains a match of the regular expression. It adds the time of backtracking to spent.
// It returns an error if the expression is unsupported, or exceeds its time or memory limit.
func (p *pattern) match(text string, spent *time.Duration) (bool, error) {
	if p.err != nil {
		return false, p.err
	}
	if p.linear != nil {
		return p.linear.MatchString(text), nil
	}
	start := time.Now()
	found, err := p.backtracking.MatchString(text)
	*spent += time.Since(start)
	if errors.Is(err, regexp2.ErrBacktrackingStackLimit) {
		return false, fmt.Errorf("the pattern %.200q needs too much memory for a string of %d bytes", p.text, len(text))
	}
	if err != nil || *spent > maxBacktracking {
		return false, fmt.Errorf("the pattern %.200q takes more than %v", p.text, maxBacktracking)
	}
	return found, nil
}

// fromJava translates a Java regular expression for the engines used here. It rewrites character class names such as
// \p{Alpha} and \p{IsLatin}, escapes such as \u0020, and the dot.
func fromJava(text string) string {
	var out strings.Builder
	inClass, plainDot := false, !dotMatchesAll().MatchString(text) && !strings.Contains(text, `\Q`)
	for i := 0; i < len(text); i++ {
		if text[i] == '.' && !inClass && plainDot {
			out.WriteString(`[^\n\r\x{2028}\x{2029}]`) // in Go, it matches all but the first of these
			continue
		}
		if text[i] != '\\' || i+1 == len(text) {
			inClass = text[i] == '[' || inClass && text[i] != ']'
			out.WriteByte(text[i])
			continue
		}
		replacement, length := escapeFromJava(text[i:min(i+32, len(text))], inClass)
		out.WriteString(replacement)
		i += length - 1
	}
	return out.String()
}

// escapeFromJava translates the Java escape at the start of text, and returns the replacement and the escape's length
// in bytes. inClass is true inside a character class.
func escapeFromJava(text string, inClass bool) (replacement string, length int) {
	const posix = " Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space "
	const horizontal = ` \t\xa0\x{1680}\x{180e}\x{2000}-\x{200a}\x{202f}\x{205f}\x{3000}`
	switch {
	case text[1] == 'u':
		return unicodeEscape(text)
	case text[1] == 's': // Go's lacks the vertical tab
		return classOf(`[:space:]`, inClass), 2
	case text[1] == 'S':
		return classOf(`[:^space:]`, inClass), 2
	case text[1] == 'h':
		return classOf(horizontal, inClass), 2
	case text[1] == 'H' && !inClass:
		return "[^" + horizontal + "]", 2
	}
	name, _, closed := strings.Cut(text[2:], "}")
	name, opened := strings.CutPrefix(name, "{")
	if text[1] != 'p' && text[1] != 'P' || !opened || !closed {
		return text[:2], 2
	}
	length = len(name) + len(`\p{}`)
	if !strings.Contains(posix, " "+name+" ") {
		return text[:3] + strings.TrimPrefix(name, "Is") + "}", length
	}
	if text[1] == 'P' {
		name = "^" + name
	}
	return classOf("[:"+strings.ToLower(name)+":]", inClass), length
}

// classOf returns members in brackets as a character class, or unchanged if inClass is true.
func classOf(members string, inClass bool) string {
	if inClass {
		return members
	}
	return "[" + members + "]"
}

// unicodeEscape translates a leading \uXXXX, or a surrogate pair of two such escapes, to \x{...}. It also returns the
// number of bytes consumed.
func unicodeEscape(text string) (replacement string, length int) {
	unit := func(at int) rune {
		if len(text) < at+6 || text[at:at+2] != `\u` {
			return -1
		}
		code, err := strconv.ParseUint(text[at+2:at+6], 16, 16)
		if err != nil {
			return -1
		}
		return rune(code)
	}
	if pair := utf16.DecodeRune(unit(0), unit(6)); pair != unicode.ReplacementChar {
		return fmt.Sprintf(`\x{%x}`, pair), 12
	}
	if unit(0) < 0 {
		return text[:2], 2
	}
	return fmt.Sprintf(`\x{%x}`, unit(0)), 6
}

// mistakeIn returns an error if text is not a valid regular expression in any dialect. Java has some constructs that
// the engines here lack, so other parser errors are ignored. Expressions that can be slow to parse are not checked.
func mistakeIn(text string) error {
	if len(text) > maxPattern || ignoresCase().MatchString(text) {
		return nil
	}
	_, err := backtracking.Parse(fromJava(text), backtracking.ParseOptions{RegexOptions: backtracking.RE2})
	var found *backtracking.Error
	if !errors.As(err, &found) {
		return nil
	}
	switch found.Code {
	case backtracking.ErrMissingParen, backtracking.ErrUnexpectedParen, backtracking.ErrUnterminatedBracket,
		backtracking.ErrMissingRepeatArgument, backtracking.ErrInvalidRepeatSize, backtracking.ErrReversedCharRange,
		backtracking.ErrIllegalEndEscape:
		return fmt.Errorf("%.200q is not a regular expression: %.200s", text, strings.TrimSuffix(found.Error(), " in `"+found.Expr+"`"))
	}
	return nil
}
