package ordered

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxDepth limits how deep values can be nested. The registry has the same limit.
const maxDepth = 1000

// A Syntax is a dialect of JSON.
type Syntax int

const (
	standard Syntax = iota

	// Commented allows /* */ and // comments before the end of the value, as in Avro schemas.
	Commented

	// Record is for data that must be read without loss: a duplicate key and invalid Unicode are errors. The escapes
	// \udc80 to \udcff stand for bytes that are not UTF-8, and NaN, Infinity and -Infinity are numbers.
	Record
)

// Parse parses text as exactly one standard JSON value. If a key is repeated, its last value wins.
func Parse(text string) (*Value, error) {
	return standard.Parse(text)
}

// Parse parses text as exactly one JSON value in this syntax. An error includes the line and column.
func (s Syntax) Parse(text string) (*Value, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	p := &parser{syntax: s, rest: text}
	value, err := p.value(0)
	if p.rest = strings.TrimLeft(p.rest, " \t\r\n"); err == nil && p.rest != "" {
		err = errors.New("the text goes on after the end of the JSON value")
	}
	if err != nil {
		before := text[:len(text)-len(p.rest)]
		line := strings.Count(before, "\n") + 1
		column := len(before) - strings.LastIndexByte(before, '\n')
		return nil, fmt.Errorf("line %d, column %d: %w", line, column, err)
	}
	return value, nil
}

type parser struct {
	syntax Syntax
	rest   string
}

// skip consumes white space and comments. A comment without an end takes the rest of the text.
func (p *parser) skip() {
	for p.rest != "" {
		switch char := p.rest[0]; {
		case char == ' ' || char == '\t' || char == '\r' || char == '\n':
			p.rest = p.rest[1:]
		case p.syntax == Commented && p.cut("/*"):
			_, p.rest, _ = strings.Cut(p.rest, "*/")
		case p.syntax == Commented && p.cut("//"):
			p.rest = strings.TrimLeftFunc(p.rest, func(char rune) bool { return char != '\n' && char != '\r' })
		default:
			return
		}
	}
}

// cut consumes a prefix, and reports whether it was there.
func (p *parser) cut(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

// next skips white space and comments, then consumes token and reports whether it was there.
func (p *parser) next(token string) bool {
	p.skip()
	return p.cut(token)
}

func (p *parser) expected(what string) error {
	if p.rest == "" {
		return io.ErrUnexpectedEOF
	}
	char, _ := utf8.DecodeRuneInString(p.rest)
	return fmt.Errorf("invalid character %q, expected %s", char, what)
}

func (p *parser) value(depth int) (*Value, error) {
	switch {
	case depth > maxDepth:
		return nil, fmt.Errorf("values are nested more than %d deep", maxDepth)
	case p.next(`"`):
		text, err := p.text()
		return Text(text), err
	case p.cut("{"):
		return p.object(depth)
	case p.cut("["):
		return p.array(depth)
	case p.cut("null"):
		return &Value{}, nil
	case p.cut("true"):
		return Boolean(true), nil
	case p.cut("false"):
		return Boolean(false), nil
	}
	start := p.rest
	if !p.number() {
		return nil, p.expected("a value")
	}
	return &Value{Kind: Number, Content: start[:len(start)-len(p.rest)]}, nil
}

// number consumes a number, and reports whether it is complete.
func (p *parser) number() bool {
	if p.syntax == Record && p.cut("NaN") {
		return true
	}
	p.cut("-")
	if p.syntax == Record && (p.cut("Infinity") || p.cut("Inf") || p.cut("INF")) {
		return true
	}
	if !p.cut("0") && !p.digits() || p.cut(".") && !p.digits() {
		return false
	}
	if p.cut("e") || p.cut("E") {
		if !p.cut("+") {
			p.cut("-")
		}
		return p.digits()
	}
	return true
}

// digits consumes digits, and reports whether there were any.
func (p *parser) digits() bool {
	before := len(p.rest)
	for p.rest != "" && p.rest[0] >= '0' && p.rest[0] <= '9' {
		p.rest = p.rest[1:]
	}
	return len(p.rest) < before
}

func (p *parser) array(depth int) (*Value, error) {
	array := &Value{Kind: Array}
	for !p.next("]") {
		if len(array.Items) > 0 && !p.cut(",") {
			return nil, p.expected("',' or ']'")
		}
		item, err := p.value(depth + 1)
		if err != nil {
			return nil, err
		}
		array.Items = append(array.Items, item)
	}
	return array, nil
}

func (p *parser) object(depth int) (*Value, error) {
	object := &Value{Kind: Object}
	places := map[string]int{}
	for !p.next("}") {
		if len(object.Members) > 0 && !p.cut(",") {
			return nil, p.expected("',' or '}'")
		}
		key, err := p.key()
		if err != nil {
			return nil, err
		}
		place, repeated := places[key]
		if repeated && p.syntax == Record {
			return nil, fmt.Errorf("the key %.80q is there twice", key)
		}
		if !repeated {
			place = len(object.Members)
			places[key] = place
			object.Add(key, nil)
		}
		if object.Members[place].Value, err = p.value(depth + 1); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// key consumes a JSON object key and its colon, and returns the unescaped key.
func (p *parser) key() (string, error) {
	if !p.next(`"`) {
		return "", p.expected("a key in double quotes")
	}
	key, err := p.text()
	if err == nil && !p.next(":") {
		err = p.expected("':'")
	}
	return key, err
}

// text consumes the rest of a JSON string after its opening quote, and returns its unescaped content.
func (p *parser) text() (string, error) {
	var out []byte
	for {
		end := strings.IndexFunc(p.rest, func(char rune) bool { return char == '"' || char == '\\' || char < ' ' })
		if end < 0 {
			p.rest = ""
			return "", io.ErrUnexpectedEOF
		}
		plain := p.rest[:end]
		if !utf8.ValidString(plain) {
			if p.syntax == Record {
				return "", errors.New("the string is not valid UTF-8")
			}
			plain = string([]rune(plain))
		}
		p.rest = p.rest[end:]
		if p.cut(`"`) {
			return string(out) + plain, nil
		}
		if !p.cut(`\`) {
			return "", fmt.Errorf("the character %q must be escaped in a string", p.rest[0])
		}
		var err error
		if out, err = p.escape(append(out, plain...)); err != nil {
			return "", err
		}
	}
}

// escape parses the escape sequence after a backslash, and appends its character to out.
func (p *parser) escape(out []byte) ([]byte, error) {
	if at := strings.IndexAny(`"\/bfnrt`, p.rest[:min(1, len(p.rest))]); at >= 0 {
		p.rest = p.rest[1:]
		return append(out, "\"\\/\b\f\n\r\t"[at]), nil
	}
	char, ok := p.unit("u")
	if !ok {
		return nil, p.expected(`an escape such as \n or \u00e9`)
	}
	if !utf16.IsSurrogate(char) {
		return utf8.AppendRune(out, char), nil
	}
	before := p.rest
	low, _ := p.unit(`\u`)
	if pair := utf16.DecodeRune(char, low); pair != utf8.RuneError {
		return utf8.AppendRune(out, pair), nil
	}
	p.rest = before
	switch {
	case p.syntax != Record:
		return utf8.AppendRune(out, utf8.RuneError), nil
	case char >= 0xdc80 && char <= 0xdcff:
		return append(out, byte(char)), nil
	}
	return nil, fmt.Errorf(`\u%04x is only half of a surrogate pair`, char)
}

// unit consumes prefix and four hexadecimal digits, and returns their value as a UTF-16 code unit. It returns false,
// consuming nothing, if they are not there.
func (p *parser) unit(prefix string) (rune, bool) {
	digits, found := strings.CutPrefix(p.rest, prefix)
	if !found || len(digits) < 4 {
		return 0, false
	}
	char, err := strconv.ParseUint(digits[:4], 16, 16)
	if err != nil {
		return 0, false
	}
	p.rest = digits[4:]
	return rune(char), true
}
