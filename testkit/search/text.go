package search

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// A needle finds a text, ignoring case and the escapes of JSON. One goroutine may use it at a time.
type needle struct {
	folded []byte
	ascii  bool

	// spellings are the same text with composed and with decomposed accents, if they differ from it.
	spellings []*needle
	// turkish is set if an ASCII text has an i. It is the same text with the slower folding that also covers İ and ı.
	turkish *needle

	anchor int      // the index of the byte of folded that is rarest in counts
	counts [256]int // of the bytes of sampled texts
	texts  int      // how many were searched

	// scratch memory
	lowered, unescaped []byte
}

func newNeedle(text string) *needle {
	ascii := !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
	n := &needle{folded: appendFolded(nil, []byte(text)), ascii: ascii}
	if ascii && bytes.ContainsRune(n.folded, 'i') {
		n.turkish = &needle{folded: n.folded}
	}
	for _, other := range []string{norm.NFC.String(text), norm.NFD.String(text)} {
		if other != text {
			n.spellings = append(n.spellings, &needle{folded: appendFolded(nil, []byte(other))})
		}
	}
	return n
}

const (
	// maxNesting is how often JSON may be encoded as a string in other JSON.
	maxNesting = 3
	// window is how many bytes of a text are folded at a time.
	window = 64 << 10
)

// in reports whether text contains the search string n, ignoring case, either literally or after JSON escapes are resolved.
func (n *needle) in(text []byte) bool {
	if n.inPlain(text) {
		return true
	}
	if bytes.IndexByte(text, '\\') < 0 || bytes.IndexByte(text, '"') < 0 && !bytes.Contains(text, []byte(`\u`)) {
		return false
	}
	var scratch []byte
	if len(text) <= window { // larger buffers are not kept
		n.unescaped = slices.Grow(n.unescaped[:0], len(text))
		scratch = n.unescaped
	}
	for range maxNesting {
		size := len(text)
		text = appendUnescaped(scratch[:0], text) // in place from the second time on: the result is never longer
		if scratch = text; len(text) == size {
			return false
		}
		if n.inPlain(text) {
			return true
		}
	}
	return false
}

// inPlain reports whether text contains the needle, ignoring case but without resolving escapes.
func (n *needle) inPlain(text []byte) bool {
	return n.inAsSpelled(text) || n.turkish != nil && hasTurkishI(text) && n.turkish.inAsSpelled(text) ||
		slices.ContainsFunc(n.spellings, func(other *needle) bool { return other.inAsSpelled(text) })
}

func hasTurkishI(text []byte) bool {
	at := bytes.IndexByte(text, "İ"[0]) // ı begins with the same byte
	return at >= 0 && (bytes.Contains(text[at:], []byte("İ")) || bytes.Contains(text[at:], []byte("ı")))
}

func (n *needle) inAsSpelled(text []byte) bool {
	if n.ascii && len(n.folded) > 0 {
		if found, decided := n.inByAnchor(text); decided {
			return found
		}
	}
	overlap := utf8.UTFMax * (len(n.folded) + 1)
	for ; ; text = text[runeStart(text, window):] {
		part := text[:runeStart(text, window+overlap)]
		if bytes.Contains(n.fold(part), n.folded) {
			return true
		}
		if len(part) == len(text) {
			return false
		}
	}
}

// runeStart returns the first index from i on that is not inside a character, or the length of text.
func runeStart(text []byte, i int) int {
	for last := i + utf8.UTFMax - 1; i < min(last, len(text)) && !utf8.RuneStart(text[i]); {
		i++
	}
	return min(i, len(text))
}

// fold returns text case-folded like n.folded. The result is valid until the next call.
func (n *needle) fold(text []byte) []byte {
	if n.ascii {
		n.lowered = lowerASCII(n.lowered, text)
	} else {
		n.lowered = appendFolded(n.lowered[:0], text)
	}
	return n.lowered
}

// equals reports whether text is the needle, ignoring case.
func (n *needle) equals(text []byte) bool {
	return len(text) <= utf8.UTFMax*len(n.folded) && bytes.Equal(n.fold(text), n.folded) ||
		n.turkish != nil && hasTurkishI(text) && n.turkish.equals(text) ||
		slices.ContainsFunc(n.spellings, func(other *needle) bool { return other.equals(text) })
}

// end returns the length of the shortest prefix of text that contains the needle, or 0 if text does not contain it.
func (n *needle) end(text []byte) int {
	if !n.in(text) {
		return 0
	}
	return sort.Search(len(text), func(i int) bool { return n.in(text[:i]) })
}

// inByAnchor looks for an ASCII needle only around its rarest byte, because bytes.IndexByte is many times faster than
// folding. If that byte is frequent in text, it gives up and decided is false.
func (n *needle) inByAnchor(text []byte) (found, decided bool) {
	size := len(n.folded)
	if len(text) < size {
		return false, true
	}
	n.sample(text)
	candidates := text[n.anchor : len(text)-size+n.anchor+1] // its index is that of the needle's start in text
	tries := 8 + len(text)/32
	for c := n.folded[n.anchor]; ; c -= 'a' - 'A' {
		for at := 0; ; at++ {
			next := bytes.IndexByte(candidates[at:], c)
			if next < 0 {
				break
			}
			if at += next; bytes.EqualFold(text[at:at+size], n.folded) {
				return true, true
			}
			if tries--; tries == 0 {
				return false, false
			}
		}
		if c < 'a' || c > 'z' {
			return false, true
		}
	}
}

// sample adds the first bytes of every 512th text to the byte counts, and sets n.anchor to the index of the needle's rarest byte.
func (n *needle) sample(text []byte) {
	const every, limit = 512, 512
	if n.texts++; n.texts%every != 1 {
		return
	}
	for _, c := range n.fold(text[:min(len(text), limit)]) {
		n.counts[c]++
	}
	for i, c := range n.folded {
		if n.counts[c] < n.counts[n.folded[n.anchor]] {
			n.anchor = i
		}
	}
}

// lowerASCII returns text with A-Z in lower case, in the memory of scratch. It converts eight bytes at a time.
func lowerASCII(scratch, text []byte) []byte {
	const ones = 0x0101010101010101
	out := slices.Grow(scratch[:0], len(text))[:len(text)]
	i := 0
	for ; i+8 <= len(text); i += 8 {
		word := binary.LittleEndian.Uint64(text[i:])
		low := word & (0x7f * ones)
		upper := (low + (0x80-'A')*ones) &^ (low + (0x7f-'Z')*ones) &^ word & (0x80 * ones)
		binary.LittleEndian.PutUint64(out[i:], word|upper>>2)
	}
	for ; i < len(text); i++ {
		if out[i] = text[i]; text[i]-'A' < 26 {
			out[i] += 'a' - 'A'
		}
	}
	return out
}

// appendFolded appends the case-folded text to out. It interprets bytes that are not UTF-8 as Latin-1.
func appendFolded(out, text []byte) []byte {
	for i := 0; i < len(text); {
		r, size := rune(text[i]), 1
		if r >= utf8.RuneSelf {
			if r, size = utf8.DecodeRune(text[i:]); size == 1 {
				r = rune(text[i])
			}
		}
		switch {
		case r >= utf8.RuneSelf:
			out = utf8.AppendRune(out, unicode.ToLower(unicode.ToUpper(r)))
		case text[i]-'A' < 26:
			out = append(out, text[i]+'a'-'A')
		default:
			out = append(out, text[i])
		}
		i += size
	}
	return out
}

const jsonSpace = " \t\r\n"

// trimStart removes a leading byte-order mark and white space.
func trimStart(text []byte) []byte {
	return bytes.TrimLeft(bytes.TrimPrefix(text, []byte("\uFEFF")), jsonSpace)
}

func startsLikeJSON(text []byte) bool {
	text = trimStart(text)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[' || text[0] == '"')
}

// appendUnescaped appends text with the escapes of JSON resolved. Other backslashes stay.
func appendUnescaped(out, text []byte) []byte {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at == len(text)-1 {
			return append(out, text...)
		}
		out, text = append(out, text[:at]...), text[at:]
		r, size := unescape(text)
		out, text = utf8.AppendRune(out, r), text[size:]
	}
}

// unescape returns the character that the escape at the start of text stands for, and the length of the escape.
func unescape(text []byte) (r rune, size int) {
	if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	const length = len(`\u0000`)
	unit := func(text []byte) rune {
		if len(text) < length || text[0] != '\\' || text[1] != 'u' {
			return -1
		}
		n, err := strconv.ParseUint(string(text[2:length]), 16, 16)
		if err != nil {
			return -1
		}
		return rune(n)
	}
	if r = unit(text); r < 0 {
		return '\\', 1
	}
	if pair := utf16.DecodeRune(r, unit(text[length:])); pair != unicode.ReplacementChar {
		return pair, 2 * length
	}
	return r, length
}

// isText reports whether b is UTF-8 without control characters other than white space and the escape of terminals.
func isText(b []byte) bool {
	return utf8.Valid(b) && !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != 0x1b })
}
