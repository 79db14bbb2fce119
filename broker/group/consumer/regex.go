package consumer

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxRegexSize limits the size of a regular expression with its repetitions expanded, because a short expression could
// otherwise take minutes per topic. Go's parser also rejects nested repetitions that produce more than 1000 copies.
const maxRegexSize = 10_000

// compile compiles a regular expression so that it matches whole topic names. It accepts the syntax of RE2/J, which Kafka uses.
func compile(expression string) (*regexp.Regexp, error) {
	if len(expression) > maxRegexSize {
		return nil, errTooLarge
	}
	translated, err := fromRE2J(expression)
	if err != nil {
		return nil, err
	}
	parsed, err := syntax.Parse(translated, syntax.Perl)
	var detail *syntax.Error
	switch {
	case errors.As(err, &detail):
		return nil, errors.New(detail.Code.String())
	case err != nil:
		return nil, err
	case keepASCII(parsed) > maxRegexSize:
		return nil, errTooLarge
	}
	names := slices.DeleteFunc(parsed.CapNames(), func(name string) bool { return name == "" })
	slices.Sort(names)
	if len(slices.Compact(slices.Clone(names))) < len(names) {
		return nil, errors.New("two groups have the same name")
	}
	return regexp.Compile(`\A(?:` + parsed.String() + `)\z`)
}

var errTooLarge = errors.New("it is too large")

// keepASCII removes the non-ASCII ranges from all character classes of re: topic names are ASCII, and \p{L} alone has
// hundreds of such ranges. It returns the size of the expression with repetitions expanded, capped at maxRegexSize+1.
func keepASCII(re *syntax.Regexp) int {
	size := 1
	switch re.Op {
	case syntax.OpLiteral:
		size = len(re.Rune)
	case syntax.OpCharClass:
		for i := 0; i < len(re.Rune); i += 2 {
			if re.Rune[i] > unicode.MaxASCII {
				re.Rune = re.Rune[:i]
				break
			}
		}
	}
	for _, sub := range re.Sub {
		size += keepASCII(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 1)
	}
	return min(size, maxRegexSize+1)
}

// fromRE2J translates an expression of RE2/J 1.8 for Go's parser, which descends from the same code. They differ in
// escapes: Go accepts more names of character classes, in any spelling, and does not allow escaping a non-ASCII
// character.
func fromRE2J(expression string) (string, error) {
	var out strings.Builder
	for {
		text, escape, found := strings.Cut(expression, `\`)
		out.WriteString(text)
		if !found {
			return out.String(), nil
		}
		c, size := utf8.DecodeRuneInString(escape)
		expression = escape[size:]
		switch {
		case c == 'Q':
			literal, rest, _ := strings.Cut(expression, `\E`)
			out.WriteString(`\Q` + literal + `\E`)
			expression = rest
		case size > 1:
			out.WriteRune(c)
		case c == 'p' || c == 'P':
			if name := className(expression); !slices.Contains(classNames, name) {
				return "", fmt.Errorf("there is no character class %q", name)
			}
			fallthrough
		default:
			out.WriteString(`\` + escape[:size])
		}
	}
}

// className returns the name of the Unicode class at the start of s, which is written as {Greek}, {^Greek} or L.
func className(s string) string {
	if rest, ok := strings.CutPrefix(s, "{"); ok {
		name, _, _ := strings.Cut(rest, "}")
		return strings.TrimPrefix(name, "^")
	}
	_, size := utf8.DecodeRuneInString(s)
	return s[:size]
}

// classNames are the Unicode categories and scripts that RE2/J 1.8 supports.
var classNames = strings.Fields("Any " +
	"C Cc Cf Co Cs L Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S Sc Sk Sm So Z Zl Zp Zs " +
	"Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid " +
	"Canadian_Aboriginal Carian Cham Cherokee Common Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari " +
	"Egyptian_Hieroglyphs Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul Hanunoo " +
	"Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi Inscriptional_Parthian Javanese Kaithi " +
	"Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Latin Lepcha Limbu Linear_B Lisu Lycian Lydian Malayalam " +
	"Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian " +
	"Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian " +
	"Sinhala Sundanese Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai " +
	"Tibetan Tifinagh Ugaritic Unknown Vai Yi")
