package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Kafka's login module classes for the SASL mechanisms, which clients and brokers both use.
const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
)

var loginModules = map[string]string{Plain: plainModule, ScramSHA256: scramModule, ScramSHA512: scramModule, OAuthBearer: oauthModule}

// A jaasModule is one login module of a JAAS line, such as
//
//	org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
type jaasModule struct {
	class   string
	options map[string]string
}

// parseJAAS parses a JAAS line into its login modules, each of which ends with a semicolon. Its errors never quote a
// value, which may be a secret. Source: JaasConfig.
func parseJAAS(text string) ([]jaasModule, error) {
	tokens, err := jaasTokens(text, inJAASSetting)
	if err != nil {
		return nil, err
	}
	if len(tokens) == 0 {
		return nil, errors.New("it is empty")
	}
	return jaasModules(tokens)
}

func jaasModules(tokens []jaasToken) (modules []jaasModule, err error) {
	for len(tokens) > 0 {
		end := slices.IndexFunc(tokens, func(t jaasToken) bool { return t.is(';') })
		if end < 0 {
			return nil, errors.New("each login module must end with a semicolon")
		}
		m, err := newJAASModule(tokens[:end])
		if err != nil {
			return nil, err
		}
		modules = append(modules, m)
		tokens = tokens[end+1:]
	}
	return modules, nil
}

func newJAASModule(tokens []jaasToken) (m jaasModule, err error) {
	if len(tokens) < 2 || !tokens[0].word || !tokens[1].word {
		return m, errors.New(`write it as CLASS required KEY="VALUE" ...;`)
	}
	switch strings.ToLower(tokens[1].text) {
	case "required", "requisite", "sufficient", "optional":
	default:
		return m, errors.New("the word after the class must be required")
	}
	m = jaasModule{class: tokens[0].text, options: map[string]string{}}
	for rest := tokens[2:]; len(rest) > 0; rest = rest[3:] {
		if len(rest) < 3 || !rest[0].word || !rest[1].is('=') || !rest[2].word {
			return m, fmt.Errorf(`option %d of %s is not of the form KEY="VALUE", with quotation marks`, len(m.options)+1, m.class)
		}
		m.options[rest[0].text] = rest[2].text
	}
	return m, nil
}

// oneModule parses the value of sasl.jaas.config, which must have exactly one login module. Source: JaasContext.load.
func oneModule(text string) (jaasModule, error) {
	modules, err := parseJAAS(text)
	switch {
	case err != nil:
		return jaasModule{}, fmt.Errorf("sasl.jaas.config: %w", err)
	case len(modules) > 1:
		return jaasModule{}, fmt.Errorf("sasl.jaas.config has %d login modules, and must have one; give each mechanism a setting of its own", len(modules))
	}
	return modules[0], nil
}

// jaasOptions returns the options of the login module that is configured for mechanism, or nil if there is none. A
// module of another class is an error if it is set specifically for this mechanism, because ignoring it could admit
// clients that the operator means to reject.
func jaasOptions(s Settings, mechanism string) (map[string]string, error) {
	line, alone := s.own(strings.ToLower(mechanism) + ".sasl.jaas.config")
	if !alone {
		line = s.Get("sasl.jaas.config")
	}
	if line == "" {
		return nil, nil
	}
	m, err := oneModule(line)
	want := loginModules[mechanism]
	switch {
	case err != nil:
		return nil, err
	case m.class == want:
		return m.options, nil
	case alone:
		return nil, fmt.Errorf("sasl.jaas.config names %s; %s needs %s", m.class, mechanism, want)
	}
	return nil, nil
}
