package settings

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/textfile"
)

const (
	maxPropertyLine = 1 << 20 // bytes
	propertySpace   = " \t\f"
)

// ReadProperties parses a server.properties file as java.util.Properties.load does, but in UTF-8. A setting in another
// encoding is an error; a comment is not. Placeholders in values are left for ResolveProperties.
func ReadProperties(r io.Reader) (map[string]string, error) {
	found := make(map[string]string)
	lines := textfile.NewScanner(textfile.Limit(r, MaxFile), maxPropertyLine)
	lines.TakeBytes() // comments may be in any encoding
	var setting []byte
	first := 0
	for lines.Scan() {
		line := strings.TrimLeft(lines.Text(), propertySpace)
		if len(setting) == 0 {
			if line == "" || line[0] == '#' || line[0] == '!' {
				continue
			}
			first = lines.Line()
		}
		if !textfile.IsText([]byte(line)) {
			return nil, &textfile.LineError{Line: lines.Line(), Err: textfile.ErrNotUTF8}
		}
		setting = append(setting, line...)
		if continues(line) {
			setting = setting[:len(setting)-1]
			continue
		}
		if err := addProperty(found, string(setting)); err != nil {
			return nil, &textfile.LineError{Line: first, Err: err}
		}
		setting = setting[:0]
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if err := addProperty(found, string(setting)); err != nil { // the last line ended with a continuation
		return nil, &textfile.LineError{Line: first, Err: err}
	}
	return found, nil
}

// FormatProperty returns a name=value line, without a line break, that ReadProperties and Java parse as this setting.
// The line is ASCII, because Java reads such files as Latin-1.
func FormatProperty(name, value string) string {
	text := escapeProperty(value, "")
	if strings.HasPrefix(text, " ") {
		text = `\` + text // otherwise the parser would skip the space
	}
	return escapeProperty(name, "=: #!") + "=" + text
}

// escapeProperty escapes backslashes, the characters in special, and all characters other than printable ASCII.
func escapeProperty(text, special string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		case unit == '\\' || strings.IndexByte(special, byte(unit)) >= 0:
			b.WriteByte('\\')
			fallthrough
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}

// continues reports whether line continues on the next one, because it ends with an odd number of backslashes.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// addProperty splits setting at its first unescaped =, : or white space, unescapes the name and the value, and adds them to found.
func addProperty(found map[string]string, setting string) error {
	end := 0
	for escaped := false; end < len(setting); end++ {
		if !escaped && strings.IndexByte("=:"+propertySpace, setting[end]) >= 0 {
			break
		}
		escaped = !escaped && setting[end] == '\\'
	}
	rest := strings.TrimLeft(setting[end:], propertySpace)
	if rest != "" && (rest[0] == '=' || rest[0] == ':') {
		rest = strings.TrimLeft(rest[1:], propertySpace)
	}
	name, err := unescapeProperty(setting[:end])
	if err != nil {
		return err
	}
	value, err := unescapeProperty(rest)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if name != "" || value != "" {
		found[name] = value
	}
	return nil
}

var propertyEscapes = map[rune]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f'}

// unescapeProperty decodes the backslash escapes of a properties file. Characters above \uffff are written as two \u
// escapes, as in UTF-16.
func unescapeProperty(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var units []uint16
	for s != "" {
		escaped := s[0] == '\\' && len(s) > 1
		if escaped {
			s = s[1:]
		}
		c, size := utf8.DecodeRuneInString(s)
		s = s[size:]
		switch {
		case escaped && c == 'u':
			unit, err := strconv.ParseUint(s[:min(4, len(s))], 16, 16)
			if err != nil || len(s) < 4 {
				return "", fmt.Errorf(`\u must be followed by four hexadecimal digits; write a backslash as \\`)
			}
			units, s = append(units, uint16(unit)), s[4:]
			continue
		case escaped && propertyEscapes[c] != 0:
			c = propertyEscapes[c]
		}
		units = utf16.AppendRune(units, c)
	}
	return string(utf16.Decode(units)), nil
}

// notSettings lists the variables of Kafka's start scripts, which are not broker settings.
var notSettings = []string{
	"KAFKA_VERSION", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS",
	"KAFKA_JMX_PORT", "KAFKA_JMX_HOSTNAME", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS",
	"KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_DEBUG", "KAFKA_HOME",
}

// EnvProperties extracts settings from environment variables (NAME=value) by the rule of Kafka's container image: the
// prefix KAFKA_ is removed, _ becomes a dot, __ an underscore and ___ a dash.
func EnvProperties(environ []string) map[string]string {
	found := map[string]string{}
	unescape := strings.NewReplacer("___", "-", "__", "_", "_", ".")
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		rest, ok := strings.CutPrefix(name, "KAFKA_")
		if !ok || rest == "" || slices.Contains(notSettings, name) {
			continue
		}
		found[strings.ToLower(unescape.Replace(rest))] = value
	}
	return found
}
