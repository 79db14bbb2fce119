package jsonschema

import (
	"net/mail"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/lazy"
)

var (
	timeForm     = lazy.Regexp(`^([01]\d|2[0-3]):[0-5]\d:([0-5]\d|60)(\.\d+)?([zZ]|[+-]([01]\d|2[0-3]):[0-5]\d)$`)
	labelForm    = lazy.Regexp(`^[\pL\pN]([\pL\pM\pN-]*[\pL\pM\pN])?$`)
	uriForm      = lazy.Regexp(`^([\w.~!$&'()*+,;=:/?@\[\]-]|[^\x00-\x7f\pZ\pC]|%[[:xdigit:]]{2})*$`)
	templateForm = lazy.Regexp(`^([^{}]|\{[+#./;?&=,!@|]?[\w%.]+(:\d{1,4}|\*)?(,[\w%.]+(:\d{1,4}|\*)?)*\})*$`)
	pointerForm  = lazy.Regexp(`^(/([^~/]|~[01])*)*$`)
	relativeForm = lazy.Regexp(`^(0|[1-9]\d*)(#|(/([^~/]|~[01])*)*)$`)
)

// formatCheck returns a function that reports whether a string has the named JSON Schema format, such as "email". It
// returns nil if Confluent's serializers do not check the format in this draft. From 2019-09 on, all formats are only
// annotations. Source: SpecificationVersion of everit-json-schema.
func formatCheck(name string, draft int) func(string) bool {
	for _, format := range []struct {
		name        string
		first, last int
		valid       func(string) bool
	}{
		{"date-time", 4, 7, isDateTime},
		{"date", 7, 7, isDate},
		{"time", 7, 7, isTime},
		{"email", 4, 7, isEmail},
		{"hostname", 4, 7, isHostname},
		{"ipv4", 4, 7, isIPv4},
		{"ipv6", 4, 7, isIPv6},
		{"uri", 4, 4, isURIReference},
		{"uri", 6, 7, isURI},
		{"uri-reference", 6, 7, isURIReference},
		{"uri-template", 6, 7, func(text string) bool { return templateForm().MatchString(text) }},
		{"json-pointer", 6, 7, func(text string) bool { return pointerForm().MatchString(text) }},
		{"relative-json-pointer", 7, 7, func(text string) bool { return relativeForm().MatchString(text) }},
		{"regex", 7, 7, func(text string) bool { return mistakeIn(text) == nil }},
	} {
		if format.name == name && draft >= format.first && draft <= format.last {
			return format.valid
		}
	}
	return nil
}

func isDate(text string) bool {
	_, err := time.Parse(time.DateOnly, text)
	return err == nil
}

// isTime reports whether text is an RFC 3339 time with an offset. A leap second is valid only as the last second of a day in UTC.
func isTime(text string) bool {
	if !timeForm().MatchString(text) {
		return false
	}
	if text[6:8] != "60" {
		return true
	}
	before, err := time.Parse("15:04:05Z07:00", strings.ToUpper(text[:6]+"59"+text[8:]))
	return err == nil && before.UTC().Format("15:04") == "23:59"
}

func isDateTime(text string) bool {
	date, clock, _ := strings.Cut(strings.Replace(text, "t", "T", 1), "T")
	return isDate(date) && isTime(clock)
}

func isHostname(text string) bool {
	for label := range strings.SplitSeq(strings.TrimSuffix(text, "."), ".") {
		if len(label) > 63 || !labelForm().MatchString(label) {
			return false
		}
	}
	return len(text) <= 253
}

func isEmail(text string) bool {
	local, domain, ok := strings.CutLast(text, "@")
	if !ok || strings.TrimSpace(text) != text {
		return false
	}
	_, err := mail.ParseAddress("<" + local + "@host>")
	if literal, ok := strings.CutPrefix(domain, "["); ok {
		literal, ok = strings.CutSuffix(literal, "]")
		return err == nil && ok && (isIPv4(literal) || isIPv6(strings.TrimPrefix(literal, "IPv6:")))
	}
	return err == nil && isHostname(domain) && !strings.HasSuffix(domain, ".")
}

func isIPv4(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is4()
}

func isIPv6(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is6() && address.Zone() == ""
}

func isURIReference(text string) bool {
	before, fragment, _ := strings.Cut(text, "#")
	if !uriForm().MatchString(before) || !uriForm().MatchString(fragment) {
		return false
	}
	_, err := url.Parse(strings.ReplaceAll(before, "%", "")) // it refuses escapes in a host, which RFC 3986 allows
	return err == nil
}

func isURI(text string) bool {
	colon := strings.IndexAny(text, ":/?#")
	return colon > 0 && text[colon] == ':' && isURIReference(text)
}
