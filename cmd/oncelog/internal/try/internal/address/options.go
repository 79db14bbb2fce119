package address

import (
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// An option is name=value in a list of keywords, or in the query of a URL.
type option struct {
	name, value string // the name is in lower case
	start, end  int    // of the value
}

var (
	queryOption     = lazy.Regexp(`[?&](\w+)=([^&]*)`)
	spaceOption     = lazy.Regexp(`(\w+)\s*=\s*('(?:[^'\\]|\\.)*'|(?:\\.|\S)*)`)
	semicolonOption = lazy.Regexp(`(\w[\w ]*?)\s*=\s*("[^"]*"|'[^']*'|[^;]*)`)
	hasSemicolons   = lazy.Regexp(`^\w[\w ]*=[^;=]*;`)
	secretNames     = lazy.Regexp(`(?:password|passwd|pwd|token|secret|api_?key)$`)
	escaped         = lazy.Regexp(`\\(.)`)
)

var hostNames = []string{"host", "hostaddr", "server"}

func findOptions(text string, syntax *regexp.Regexp) (all []option) {
	for _, at := range syntax.FindAllStringSubmatchIndex(text, -1) {
		all = append(all, option{strings.ToLower(text[at[2]:at[3]]), text[at[4]:at[5]], at[4], at[5]})
	}
	return all
}

func unquoted(value string) string {
	if len(value) > 1 && strings.ContainsAny(value[:1], `'"`) && value[0] == value[len(value)-1] {
		return value[1 : len(value)-1]
	}
	return value
}

func (v *Value) parseKeywords(text string) error {
	syntax, separator := spaceOption(), " "
	if hasSemicolons().MatchString(text) {
		syntax, separator = semicolonOption(), ";"
	}
	options := findOptions(text, syntax)
	if len(options) == 0 {
		return errFormat
	}
	v.addPasswords(options)
	port := defaultPorts["postgres"]
	if slices.ContainsFunc(options, func(o option) bool { return o.name == "server" }) {
		port = "" // several databases use this keyword
	}
	return v.setOptions("", text, options, separator, port)
}

func (v *Value) addPasswords(options []option) {
	for _, o := range options {
		if secretNames().MatchString(o.name) {
			v.addPassword(unquoted(o.value))
			v.addPassword(escaped().ReplaceAllString(unquoted(o.value), "$1"))
		}
	}
}

// setOptions sets the host and port from the options that were found in text, and records how to rewrite them in the
// connection string before+text. A missing port option is appended after separator. It returns errNoHost if no option
// names a host.
func (v *Value) setOptions(before, text string, options []option, separator, defaultPort string) error {
	hasPort := false
	v.port = defaultPort
	for _, o := range options {
		switch {
		case o.name == "port":
			v.port, hasPort = unquoted(o.value), true
		case o.name == "hostaddr", v.host == "" && slices.Contains(hostNames, o.name):
			v.host = unquoted(o.value)
		}
	}
	if v.host == "" {
		return errNoHost
	}
	v.rewrite = func(host, port string) string {
		replaced := text
		for _, o := range slices.Backward(options) {
			switch {
			case o.name == "port":
				replaced = replaced[:o.start] + port + replaced[o.end:]
			case o.name == "hostaddr":
				replaced = replaced[:o.start] + "127.0.0.1" + replaced[o.end:]
			case slices.Contains(hostNames, o.name):
				replaced = replaced[:o.start] + host + replaced[o.end:]
			}
		}
		if !hasPort {
			replaced = strings.TrimSuffix(replaced, separator) + separator + "port=" + port
		}
		return before + replaced
	}
	return nil
}
