package registry

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema"
)

// A config holds the settings of a subject, a context or the whole registry. A nil field is not set. Source: ConfigValue.
type config struct {
	Subject             string    `json:"subject,omitempty"` // only in records
	Alias               *string   `json:"alias,omitempty"`
	AliasForDeks        *string   `json:"aliasForDeks,omitempty"`
	Normalize           *bool     `json:"normalize,omitempty"`
	ValidateFields      *bool     `json:"validateFields,omitempty"`
	ValidateNewSchemas  *bool     `json:"validateNewSchemas,omitempty"`
	ValidateRules       *bool     `json:"validateRules,omitempty"`
	Level               *string   `json:"compatibilityLevel,omitempty"`
	CompatibilityPolicy *string   `json:"compatibilityPolicy,omitempty"`
	CompatibilityGroup  *string   `json:"compatibilityGroup,omitempty"`
	DefaultMetadata     *metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata    *metadata `json:"overrideMetadata,omitempty"`

	// Only Confluent Enterprise stores these. They must be preserved in case it takes over the topic again.
	DefaultRuleSet  json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet json.RawMessage `json:"overrideRuleSet,omitempty"`
}

// A configChange is the response to a config update, in which the level has a different JSON name.
type configChange struct {
	config
	Compatibility *string `json:"compatibility,omitempty"`
}

func (c *config) level() string {
	if c.Level == nil {
		return string(schema.BackwardLatest)
	}
	return *c.Level
}

// validates reports whether new schemas are parsed strictly, which includes validating their defaults. It is true
// unless validateNewSchemas is false.
func (c *config) validates() bool { return c.ValidateNewSchemas == nil || *c.ValidateNewSchemas }

// forClient returns a copy of c for a response: without the subject, and with the default level if none is set.
func (c *config) forClient() *config {
	out := *c
	out.Subject = ""
	out.Level = new(c.level())
	return &out
}

// complete returns the metadata for a new schema version: sent, or that of the version latest if sent is nil, merged
// with the config's default and override metadata.
func (c *config) complete(sent *metadata, latest *version) *metadata {
	if sent == nil && latest != nil {
		sent = latest.Metadata
	}
	return mergeMetadata(c.DefaultMetadata, sent, c.OverrideMetadata)
}

// scopes returns the keys of the settings that apply to a subject, in order of precedence: the subject, its context,
// the global context.
func (s subject) scopes() []string {
	return []string{s.String(), s.prefix(), subject{context: globalContext}.String()}
}

// configOf returns the config that was set for exactly this subject or context, or nil. The top level and the global
// context default to an empty config.
func (v *view) configOf(s subject) *config {
	if c := v.configs[s.String()]; c != nil {
		return c
	}
	if s.String() == "" || s.context == globalContext {
		return new(config)
	}
	return nil
}

// configFor returns the effective config of a subject: its own, otherwise its context's, otherwise the global one,
// otherwise an empty config.
func (v *view) configFor(s subject) *config {
	for _, scope := range s.scopes() {
		if c := v.configs[scope]; c != nil {
			return c
		}
	}
	return new(config)
}

func getConfig(v *view, r *request) (any, []change, error) {
	s := r.subject()
	c := v.configOf(s)
	if r.is("defaultToGlobal") {
		c = v.configFor(s)
	}
	if c == nil {
		return nil, nil, fail(codeSubjectLevelCompatibilityNotConfigured,
			"Subject '%s' does not have subject-level compatibility configured", s)
	}
	return c.forClient(), nil, nil
}

// putConfigOf handles PUT /config for a subject or the whole registry. It changes the settings that the client sends,
// and unsets those that it sends as null. It returns the response body and the record to store.
func putConfigOf(v *view, r *request) (any, []change, error) {
	s := r.subject()
	var sent map[string]json.RawMessage
	if err := r.decode(&sent); err != nil {
		return nil, nil, err
	}
	if err := checkSupported(sent); err != nil {
		return nil, nil, err
	}
	next, err := v.configs[s.String()].changed(sent)
	if err != nil {
		return nil, nil, err
	}
	if next.Level != nil {
		*next.Level = strings.ToUpper(*next.Level)
		if !slices.Contains(schema.Levels(), schema.Level(*next.Level)) {
			return nil, nil, errWrongLevel
		}
	}
	if policy := next.CompatibilityPolicy; policy != nil {
		*policy = strings.ToUpper(*policy)
		if *policy != "STRICT" && *policy != lenientPolicy { // Confluent's registry could not read the record
			next.CompatibilityPolicy = nil
		}
	}
	if err := v.checkSetting(s); err != nil {
		return nil, nil, err
	}
	resp := configChange{*next, next.Level}
	resp.Level = nil
	next.Subject = s.String()
	return resp, []change{putConfig(s, next)}, nil
}

// lenientPolicy is the compatibility policy that only Confluent's registry implements.
const lenientPolicy = "LENIENT"

// checkSupported returns an error if a client turns on a setting that would have no effect. A stored one may stay, because
// it must not keep clients from changing the others.
func checkSupported(sent map[string]json.RawMessage) error {
	requested, err := new(config).changed(sent)
	switch {
	case err != nil:
		return err
	case requested.ValidateFields != nil && *requested.ValidateFields:
		return fail(codeOperationNotPermitted, "validateFields is not supported: leave it out, or set it to false")
	case requested.CompatibilityPolicy != nil && strings.EqualFold(*requested.CompatibilityPolicy, lenientPolicy):
		return fail(codeOperationNotPermitted, "the compatibilityPolicy LENIENT is not supported: leave it out, or set it to STRICT")
	}
	return nil
}

// changed returns a copy of c, which may be nil, with the JSON fields in sent applied. Rule sets are left unchanged.
func (c *config) changed(sent map[string]json.RawMessage) (*config, error) {
	all := map[string]json.RawMessage{}
	if c != nil {
		text, err := compact(c)
		if err == nil {
			err = json.Unmarshal(text, &all)
		}
		if err != nil {
			return nil, err
		}
	}
	for name, value := range sent {
		switch name {
		case "compatibilityLevel", "defaultRuleSet", "overrideRuleSet":
		case "compatibility":
			all["compatibilityLevel"] = value
		case "normalize", "validateFields", "validateNewSchemas", "validateRules":
			all[name] = bytes.Trim(value, `"`) // scripts send "true"
		default:
			all[name] = value
		}
	}
	text, err := compact(all)
	if err != nil {
		return nil, err
	}
	next := new(config)
	err = (&request{body: text}).decode(next)
	next.Subject = ""
	return next, err
}

// checkSetting returns an error if the settings of a subject cannot be changed, because its name is invalid or it is read-only.
func (v *view) checkSetting(s subject) error {
	if !s.isValid(forSettings) {
		return fail(codeInvalidSubject, "The specified subject '%s' is not a valid.", s)
	}
	return v.checkWritable(s)
}

func deleteConfig(v *view, r *request) (any, []change, error) {
	s := r.subject()
	old := v.configOf(s)
	if old == nil {
		return nil, nil, errNoSubject(s)
	}
	if err := v.checkWritable(s); err != nil {
		return nil, nil, err
	}
	return old.forClient(), []change{dropSetting(configKey, s)}, nil
}
