package auth

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// jaasSection is the section of a JAAS file for the listeners of a broker.
const jaasSection = "KafkaServer"

// ErrNoJAASSection is returned if a JAAS file has no section for a listener.
var ErrNoJAASSection = errors.New("the file has no section " + jaasSection)

// ReadJAASFile returns the login modules for a listener from the text of a JAAS file such as
//
//	KafkaServer {
//	  org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";
//	};
//
// The section LISTENER.KafkaServer takes precedence over KafkaServer. The result maps each mechanism to its value of
// sasl.jaas.config. Errors never quote a value. Source: JaasContext.
func ReadJAASFile(text, listener string) (map[string]string, error) {
	sections, err := jaasSections(text)
	if err != nil {
		return nil, err
	}
	own := strings.ToLower(listener) + "." + jaasSection
	modules := sections[own]
	if modules == nil {
		modules = sections[jaasSection]
	}
	if modules == nil {
		return nil, fmt.Errorf("%w or %s", ErrNoJAASSection, own)
	}
	lines := map[string]string{}
	for mechanism, class := range loginModules {
		m := jaasModule{class, optionsOf(modules, class)}
		for option, value := range m.options {
			if _, rest, _ := strings.Cut(value, "${"); strings.Contains(rest, "}") { // Java would substitute a system property
				return nil, fmt.Errorf("option %s contains ${...}, which is not supported in this file; use config.providers and sasl.jaas.config", option)
			}
		}
		if m.options != nil {
			lines[mechanism] = m.String()
		}
	}
	return lines, nil
}

// optionsOf returns the merged options of all modules of a class, or nil if there are none. The first value of an
// option wins. Source: JaasContext.configEntryOption.
func optionsOf(modules []jaasModule, class string) (options map[string]string) {
	for _, m := range slices.Backward(modules) {
		if m.class != class {
			continue
		}
		if options == nil {
			options = map[string]string{}
		}
		maps.Copy(options, m.options)
	}
	return options
}

// jaasSections parses a JAAS file, whose sections have the form NAME { MODULES };, and returns the modules by section name.
func jaasSections(text string) (map[string][]jaasModule, error) {
	tokens, err := jaasTokens(text, inJAASFile)
	if err != nil {
		return nil, err
	}
	sections := map[string][]jaasModule{}
	for len(tokens) > 0 {
		end := slices.IndexFunc(tokens, func(t jaasToken) bool { return t.is('}') })
		if len(tokens) < 2 || !tokens[0].word || !tokens[1].is('{') || end < 0 || end+1 >= len(tokens) || !tokens[end+1].is(';') {
			return nil, errors.New("write each section as NAME { CLASS required KEY=\"VALUE\" ...; };")
		}
		name := tokens[0].text
		if sections[name] != nil {
			return nil, fmt.Errorf("the file has more than one section %s", name)
		}
		if sections[name], err = jaasModules(tokens[2:end]); err != nil {
			return nil, fmt.Errorf("section %s: %w", name, err)
		}
		tokens = tokens[end+2:]
	}
	return sections, nil
}

// String formats the module as a value of sasl.jaas.config.
func (m jaasModule) String() string {
	line := m.class + " required"
	for _, option := range slices.Sorted(maps.Keys(m.options)) {
		line += " " + QuoteJAAS(option) + "=" + QuoteJAAS(m.options[option])
	}
	return line + ";"
}

// QuoteJAAS returns text as a quoted JAAS string that Java and this package can parse. It escapes backslashes,
// quotation marks and line breaks, which would end the string.
func QuoteJAAS(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(text) + `"`
}
