package auth

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// nameTypes maps the attribute types that Java formats by name in a distinguished name to these names (RFC 2253).
var nameTypes = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// distinguishedName formats a DER-encoded subject as Java's X500Principal.getName does, with the last part first. Kafka
// uses this form as the principal's name.
func distinguishedName(subject []byte) (string, error) {
	var parts []asn1.RawValue
	if rest, err := asn1.Unmarshal(subject, &parts); err != nil || len(rest) > 0 {
		return "", errSubject
	}
	names := make([]string, len(parts))
	for i, part := range parts {
		var set []nameAttribute
		if _, err := asn1.UnmarshalWithParams(part.FullBytes, &set, "set"); err != nil {
			return "", fmt.Errorf("%w: %w", errSubject, err)
		}
		var one []string
		for _, attribute := range set {
			one = append(one, attribute.String())
		}
		names[len(parts)-1-i] = strings.Join(one, "+")
	}
	return strings.Join(names, ","), nil
}

var errSubject = errors.New("the subject of the client's certificate is malformed")

type nameAttribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

func (a nameAttribute) String() string {
	var value any
	_, err := asn1.Unmarshal(a.Value.FullBytes, &value)
	id := a.Type.String()
	if text, ok := value.(string); ok && err == nil && nameTypes[id] != "" {
		return nameTypes[id] + "=" + escapeName(text)
	}
	return id + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

// escapeName escapes the special characters in an attribute value of a distinguished name (RFC 2253, 2.4).
func escapeName(text string) string {
	var b strings.Builder
	for i, c := range text {
		edge := c == ' ' && (i == 0 || i == len(text)-1)
		if edge || strings.ContainsRune(`,=+<>#;"\`, c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

// principalRules holds the parsed ssl.principal.mapping.rules. The first rule whose pattern matches the whole name
// determines the principal's name. Source: SslPrincipalMapper.
type principalRules []principalRule

type principalRule struct {
	whole       *regexp.Regexp // the pattern, anchored at both ends; nil for DEFAULT, which keeps the name
	pattern     *regexp.Regexp
	atEnd       *regexp.Regexp // captures the text before a match of the pattern at the end
	replacement string
	change      func(string) string
}

var ruleForm = lazy.Regexp(`^\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)

func parsePrincipalRules(text string) (principalRules, error) {
	var rules principalRules
	for rest := strings.TrimSpace(text); rest != ""; {
		found := ruleForm().FindStringSubmatch(rest)
		if found == nil {
			return nil, fmt.Errorf("ssl.principal.mapping.rules: %q is not DEFAULT or RULE:pattern/replacement/[LU]", rest)
		}
		rest = strings.TrimSpace(rest[len(found[0]):])
		rule := principalRule{replacement: found[3], change: func(s string) string { return s }}
		switch found[4] {
		case "L":
			rule.change = strings.ToLower
		case "U":
			rule.change = strings.ToUpper
		}
		if found[1] == "" {
			if err := rule.compile(found[2]); err != nil {
				return nil, fmt.Errorf("ssl.principal.mapping.rules: %w", err)
			}
		}
		rules = append(rules, rule)
	}
	if len(rules) == 0 {
		rules = principalRules{{}}
	}
	return rules, nil
}

func (r *principalRule) compile(pattern string) (err error) {
	if r.pattern, err = regexp.Compile(pattern); err != nil {
		return err
	}
	if r.whole, err = regexp.Compile(`^(?:` + pattern + `)$`); err != nil {
		return err
	}
	r.atEnd, err = regexp.Compile(`^((?s:.*))(?:` + pattern + `)$`)
	return err
}

func (rules principalRules) apply(name string) (string, error) {
	for _, rule := range rules {
		if rule.whole == nil {
			return name, nil
		}
		if rule.whole.MatchString(name) {
			return rule.change(rule.replaceAll(name)), nil
		}
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules applies to %q", name)
}

// replaceAll replaces each match of the rule's pattern in name, as Java's String.replaceAll does. A match may be less
// than the whole name, as with CN=(.*?)(,.*)?. Unlike in Go, an empty match at the end also counts directly after
// another match, as with .*
func (r *principalRule) replaceAll(name string) string {
	var b strings.Builder
	begin, end := -1, 0
	for _, at := range r.pattern.FindAllStringSubmatchIndex(name, -1) {
		b.WriteString(name[end:at[0]])
		groups := make([]string, len(at)/2)
		for i := range groups {
			if at[2*i] >= 0 {
				groups[i] = name[at[2*i]:at[2*i+1]]
			}
		}
		b.WriteString(replace(r.replacement, groups))
		begin, end = at[0], at[1]
	}
	b.WriteString(name[end:])
	if begin < end && end == len(name) && r.atEnd.FindStringSubmatchIndex(name)[3] == end {
		b.WriteString(replace(r.replacement, make([]string, r.pattern.NumSubexp()+1)))
	}
	return b.String()
}

// replace returns replacement with $0 to $9 replaced by the corresponding groups. A backslash makes the next character literal.
func replace(replacement string, groups []string) string {
	var b strings.Builder
	for i := 0; i < len(replacement); i++ {
		c := replacement[i]
		switch {
		case c == '\\' && i+1 < len(replacement):
			i++
			b.WriteByte(replacement[i])
		case c == '$' && i+1 < len(replacement) && replacement[i+1] >= '0' && int(replacement[i+1]-'0') < len(groups):
			i++
			b.WriteString(groups[replacement[i]-'0'])
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
