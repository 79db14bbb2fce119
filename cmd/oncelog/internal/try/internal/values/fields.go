package values

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/lazy"
)

var (
	times = lazy.Regexp(`\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?(?:Z| ?[+-]\d\d(?::?\d\d)?)?)?|` +
		`(?:[A-Z][a-z]{2},? +){1,2}\d{1,2} (?:[A-Z][a-z]{2} \d{4} )?\d\d:\d\d:\d\d|\b\d\d:\d\d:\d\d(?:[.,]\d+)?`)
	epochs = lazy.Regexp(`\b(\d{10})(?:\d{3}){0,3}(?:\.\d+)?\b`)
	uuids  = lazy.Regexp(`(?i)[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}`)
	tokens = lazy.Regexp(`[^\s,;:="'{}\[\]()&\\$€£]+`)
	// An assignment follows the name of a field.
	assignment = lazy.Regexp(`^\\*["']?\s*[:=]`)
	names      = lazy.Regexp(`^[A-Za-z_][\w.-]*$`)
	numbers    = lazy.Regexp(`^[+-]?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$`)
	logLevels  = lazy.Regexp(`\b(?:INFO|DEBUG|TRACE)\b|(?i)\blevel"?[=:] ?"?(?:info|debug|trace)\b`)
)

// recent is how far a time may be from now, in any time zone, and still come from the clock.
const recent = 48 * time.Hour

// Mask replaces the times and UUIDs in text with placeholders. A time more than 48 hours from now keeps its date, which
// may be a result, such as the end of a subscription. A number counts as a time if it is a recent Unix time, in seconds
// or a smaller unit.
func Mask(text string, now time.Time) string {
	text = uuids().ReplaceAllString(text, "<uuid>")
	text = times().ReplaceAllStringFunc(text, func(found string) string {
		date := found[:min(len(found), len(time.DateOnly))]
		if day, err := time.Parse(time.DateOnly, date); err == nil && now.Sub(day).Abs() > recent {
			return date
		}
		return "<time>"
	})
	return epochs().ReplaceAllStringFunc(text, func(digits string) string {
		seconds, err := strconv.ParseInt(digits[:10], 10, 64)
		if err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > recent {
			return digits
		}
		return "<time>"
	})
}

// Without returns text with each match of pattern replaced by a space. If the pattern has groups, only its first group is replaced.
func Without(text string, pattern *regexp.Regexp) string {
	group := min(pattern.NumSubexp(), 1)
	var kept strings.Builder
	from := 0
	for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
		if start := at[2*group]; start >= from {
			kept.WriteString(text[from:start] + " ")
			from = at[2*group+1]
		}
	}
	return kept.String() + text[from:]
}

// A field is a word or a number of a text.
type field struct {
	value  string
	column int    // from 1; 0 if the text has no columns
	before string // the previous token and the separators up to the value
}

// A row holds the fields of a text by their labels, such as "balance", "column 2 of 3" or "word 3".
type row struct {
	text   string
	width  int // its number of columns, which tells the rows of different tables apart; 0 if it has none
	fields map[string]field
}

func parse(text string) row {
	r := row{text: text, fields: map[string]field{}}
	columns := strings.Split(strings.ReplaceAll(text, "\t", "|"), "|")
	if len(columns) == 1 || strings.HasPrefix(text, "{") {
		r.add(text, 0)
		return r
	}
	r.width = len(columns)
	for i, column := range columns {
		r.add(column, i+1)
	}
	return r
}

func (r *row) add(text string, column int) {
	name, previous := "", 0
	count := map[string]int{}
	for _, at := range tokens().FindAllStringIndex(text, -1) {
		token := text[at[0]:at[1]]
		if names().MatchString(token) && assignment().MatchString(text[at[1]:]) {
			name = token
			r.fields["the name "+r.label(column, name, 1)] = field{value: name, column: column}
		} else {
			count[name]++
			r.fields[r.label(column, name, count[name])] = field{token, column, text[previous:at[0]]}
		}
		previous = at[0]
	}
}

func (r *row) label(column int, name string, nth int) string {
	switch {
	case column > 0 && name != "":
		name = fmt.Sprintf("%s in column %d of %d", name, column, r.width)
	case column > 0:
		name = fmt.Sprintf("column %d of %d", column, r.width)
	case name == "":
		return fmt.Sprintf("word %d", nth)
	}
	if nth > 1 {
		return fmt.Sprintf("word %d of %s", nth, name)
	}
	return name
}

func number(text string) (float64, bool) {
	if !numbers().MatchString(text) {
		return 0, false
	}
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// near reports whether two numbers differ by no more than rounding errors.
func near(a, b float64) bool { return math.Abs(a-b) <= 1e-12*max(math.Abs(a), math.Abs(b), 1) }

// equal reports whether two field values are the same text, or decimal fractions that differ only by rounding errors,
// as sums in a different order do.
func equal(a, b string) bool {
	if a == b || !strings.Contains(a+b, ".") {
		return a == b
	}
	x, isX := number(a)
	y, isY := number(b)
	return isX && isY && near(x, y)
}

// hint returns a regular expression for --ignore that hides the difference between got and want in the field label, or
// "" if it finds none. The labels in skip are not compared.
func hint(got, want row, label string, skip map[string]bool) string {
	const value = `[^\s,;|"'}\]]*`
	f, found := want.fields[label]
	if !found {
		f = got.fields[label]
	}
	var patterns []string
	word := tokens().FindString(f.before)
	if names().MatchString(word) && !strings.ContainsAny(word, "0123456789") {
		patterns = append(patterns, regexp.QuoteMeta(f.before)+"("+value+")", regexp.QuoteMeta(word)+`\W+([^,}|]*)`)
	}
	if f.column > 0 {
		patterns = append(patterns, fmt.Sprintf(`^(?:[^|\t]*[|\t]){%d}([^|\t]*)`, f.column-1))
	}
	patterns = append(patterns, `^`+value, value+`$`)
	if position, found := strings.CutPrefix(label, "word "); found && numbers().MatchString(position) {
		patterns = append(patterns, `^\s*(?:(\S+)\s*){`+position+`}`)
	}
	before := len(differing(got, want, skip))
	for _, pattern := range patterns {
		compiled, err := regexp.Compile(pattern)
		if err != nil { // such as a count above the limit of package regexp
			continue
		}
		if len(differing(parse(Without(got.text, compiled)), parse(Without(want.text, compiled)), skip)) < before {
			return pattern
		}
	}
	return ""
}
