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

// ErrNoJAASSection says that a JAAS file has nothing for a listener.
var ErrNoJAASSection = errors.New("the file has no section " + jaasSection)

// ReadJAASFile finds how clients of a listener log in, in a file such as
//
//	KafkaServer {
//	  org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";
//	};
//
// The section LISTENER.KafkaServer comes before KafkaServer. The result has the value of
// sasl.jaas.config for each mechanism. Errors quote no value. Source: JaasContext.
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
			if _, rest, _ := strings.Cut(value, "${"); strings.Contains(rest, "}") { // Java replaces it by a system property
				return nil, fmt.Errorf("option %s contains ${...}, which is not supported in this file; use config.providers and sasl.jaas.config", option)
			}
		}
		if m.options != nil {
			lines[mechanism] = m.String()
		}
	}
	return lines, nil
}

// optionsOf are the options of all modules of a class, nil if there are none. The first value of an
// option counts. Source: JaasContext.configEntryOption.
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

// jaasSections reads the sections NAME { MODULES };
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

// String is the module as a value of sasl.jaas.config.
func (m jaasModule) String() string {
	line := m.class + " required"
	for _, option := range slices.Sorted(maps.Keys(m.options)) {
		line += " " + QuoteJAAS(option) + "=" + QuoteJAAS(m.options[option])
	}
	return line + ";"
}

// QuoteJAAS writes a word as Java and this package read it. A line end would end it.
func QuoteJAAS(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(text) + `"`
}
