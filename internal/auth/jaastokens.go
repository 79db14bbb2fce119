package auth

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A jaasToken is a word, quoted or not, or a single character such as = or ;.
type jaasToken struct {
	text string
	word bool
}

func (t jaasToken) is(c rune) bool { return !t.word && t.text == string(c) }

// The characters that an unquoted word may contain, besides letters and digits. Source: JaasConfig, and Java's ConfigFile.
const (
	inJAASSetting = "._-$"
	inJAASFile    = inJAASSetting + "*"
)

// jaasTokens splits JAAS configuration into tokens, as Java's StreamTokenizer does for it: an unquoted word cannot
// start with a digit, dot or dash, and a slash starts a comment. inWords lists the punctuation that unquoted words may
// contain.
func jaasTokens(text, inWords string) (tokens []jaasToken, err error) {
	isWord := func(c rune) bool { return isJAASWord(c, inWords) }
	for {
		if text, err = skipJAASComments(text); text == "" || err != nil {
			return tokens, err
		}
		c, size := utf8.DecodeRuneInString(text)
		token := jaasToken{text: text[:size]}
		switch {
		case c == '"' || c == '\'':
			token.word = true
			token.text, text, err = unquoteJAAS(text)
			if err != nil {
				return nil, err
			}
		case strings.ContainsRune("“”„‘’", c):
			return nil, errors.New(`write straight quotation marks ("), not those of printed text`)
		case isWord(c) && !strings.ContainsRune("0123456789.-", c):
			token.word = true
			token.text = text[:len(text)-len(strings.TrimLeftFunc(text, isWord))]
			text = text[len(token.text):]
		default:
			text = text[size:]
		}
		tokens = append(tokens, token)
	}
}

// isJAASWord reports whether c may occur in an unquoted word: it is a letter, a digit, in inWords, or a non-ASCII
// character other than a space.
func isJAASWord(c rune, inWords string) bool {
	switch {
	case c >= utf8.RuneSelf:
		return !unicode.IsSpace(c) // such spaces occur in lines copied from web pages
	case c >= '0' && c <= '9', c >= 'A' && c <= 'Z', c >= 'a' && c <= 'z':
		return true
	}
	return strings.ContainsRune(inWords, c)
}

func skipJAASComments(text string) (string, error) {
	for {
		text = strings.TrimLeftFunc(text, func(c rune) bool { return c <= ' ' || unicode.IsSpace(c) })
		switch {
		case strings.HasPrefix(text, "/*"):
			_, rest, ended := strings.Cut(text[2:], "*/")
			if !ended {
				return "", errors.New("a comment has no end (*/)")
			}
			text = rest
		case strings.HasPrefix(text, "/"):
			text = text[len(text)-len(strings.TrimLeftFunc(text, func(c rune) bool { return c != '\n' && c != '\r' })):]
		default:
			return text, nil
		}
	}
}

var jaasEscapes = map[byte]byte{'a': '\a', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

// unquoteJAAS parses the quoted word at the start of text, and returns it with the remaining text. Backslash escapes
// work as in Java, except for \u.
func unquoteJAAS(text string) (word, rest string, err error) {
	var b strings.Builder
	for at := 1; at < len(text); at++ {
		switch c := text[at]; {
		case c == text[0]:
			return b.String(), text[at+1:], nil
		case c == '\n' || c == '\r':
			return "", "", errors.New("a quotation mark is missing at the end of a line")
		case c != '\\' || at+1 == len(text):
			b.WriteByte(c)
		case text[at+1] >= '0' && text[at+1] <= '7':
			value, digits := octal(text[at+1:])
			b.WriteRune(value)
			at += digits
		default:
			at++
			if escaped, ok := jaasEscapes[text[at]]; ok {
				b.WriteByte(escaped)
			} else {
				b.WriteByte(text[at])
			}
		}
	}
	return "", "", errors.New("a quotation mark is missing")
}

// octal parses up to three leading octal digits of text, as long as the value stays at most 255. It returns the value
// and the number of digits.
func octal(text string) (value rune, digits int) {
	for digits < min(3, len(text)) && text[digits] >= '0' && text[digits] <= '7' && value*8 <= 255 {
		value = value*8 + rune(text[digits]-'0')
		digits++
	}
	return value, digits
}
