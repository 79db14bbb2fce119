package auth

import "strings"

// Settings gives access to the settings of one listener or client, by Kafka's names. listener.name.NAME.KEY takes
// precedence over KEY.
type Settings struct {
	values map[string]string
	prefix string // "listener.name.NAME.", or empty
}

// ListenerPrefix is the prefix of the names of listener-specific settings.
const ListenerPrefix = "listener.name."

// ForListener returns a view of a broker's settings in which those with the named listener's prefix take precedence.
func ForListener(values map[string]string, listener string) Settings {
	return Settings{values, ListenerPrefix + strings.ToLower(listener) + "."}
}

// ForClient returns a view of a client's settings, which have no listener prefix.
func ForClient(values map[string]string) Settings { return Settings{values: values} }

// Get returns the trimmed value of a setting, preferring the listener-specific one, or "" if it is not set.
func (s Settings) Get(name string) string {
	if value, ok := s.own(name); ok {
		return value
	}
	return strings.TrimSpace(s.values[name])
}

// own returns the trimmed value of a setting with this listener's prefix, and reports whether it is set.
func (s Settings) own(name string) (string, bool) {
	value, ok := s.values[s.prefix+name]
	return strings.TrimSpace(value), ok
}

// forMechanism returns the value of a setting for one SASL mechanism: listener.name.NAME.plain.KEY takes precedence
// over listener.name.NAME.KEY, and that over KEY.
func (s Settings) forMechanism(mechanism, name string) string {
	if value, ok := s.own(strings.ToLower(mechanism) + "." + name); ok {
		return value
	}
	return s.Get(name)
}

// list returns the entries of a comma-separated setting.
func (s Settings) list(name string) []string { return SplitList(s.Get(name)) }

// SplitList splits a comma-separated list into trimmed entries and omits empty ones.
func SplitList(value string) (all []string) {
	for entry := range strings.SplitSeq(value, ",") {
		if entry = strings.TrimSpace(entry); entry != "" {
			all = append(all, entry)
		}
	}
	return all
}

// SplitName returns the name of a setting without its listener prefix and, after that, any mechanism prefix. ofListener
// reports whether it had a listener prefix.
func SplitName(name string) (key string, ofListener bool) {
	rest, ok := strings.CutPrefix(name, ListenerPrefix)
	if !ok {
		return name, false
	}
	_, key, ok = strings.Cut(rest, ".")
	if !ok {
		return name, false
	}
	for _, mechanism := range mechanisms {
		if after, ok := strings.CutPrefix(key, strings.ToLower(mechanism)+"."); ok {
			return after, true
		}
	}
	return key, true
}
