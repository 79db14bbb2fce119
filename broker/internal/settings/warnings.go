package settings

import (
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/spelling"
)

// Warn logs the static settings that have no effect, or another one than their author probably expects.
func (s *Broker) Warn(logger *slog.Logger, providers *Providers) {
	if unknown := unknownNames(s.Static); len(unknown) > 0 {
		logger.Warn("these settings have no effect", "names", withSuggestions(unknown))
	}
	s.warnOfRefusedValues(logger)
	s.WarnOfTextPlaceholders(logger, providers)
	s.warnOfSelector(logger)
}

// warnOfRefusedValues logs a warning for each static setting with which Kafka does not start. Earlier
// versions of Kafka often start with it, so it is no error.
func (s *Broker) warnOfRefusedValues(logger *slog.Logger) {
	const refused = "Kafka 4.4 does not start with this setting"
	for _, name := range slices.Sorted(maps.Keys(s.Static)) {
		k := brokerKeys.byName[name] // KafkaConfig does not validate the settings of single listeners, the unlisted ones, or ours
		if k == nil || k.unlisted || strings.HasPrefix(name, "oncelog.") {
			continue
		}
		if _, err := k.parseExactly(s.Static[name]); err != nil {
			logger.Warn(refused+"; oncelog uses the default", "name", name, "reason", err.Error())
		} else if err := k.checkNew(s.Static[name]); err != nil {
			logger.Warn(refused+"; oncelog accepts it", "name", name, "reason", err.Error())
		}
	}
	if len(s.listeners) > 1 && s.lacksControllerNames() {
		logger.Warn("Kafka does not start without controller.listener.names; set it to the name of the controller's listener")
	}
}

// unknownNames returns the sorted names in static that are not known broker settings.
func unknownNames(static map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(static)), func(name string) bool { return brokerKey(name) != nil })
}

// withSuggestions returns a copy of the unknown setting names, with "(did you mean ...?)" appended to each that
// resembles a known name.
func withSuggestions(unknown []string) []string {
	explained, known := slices.Clone(unknown), slices.Sorted(maps.Keys(brokerKeys.byName))
	for i, name := range explained {
		if meant := spelling.Nearest(name, slices.Values(known)); meant != "" {
			explained[i] = name + " (did you mean " + meant + "?)"
		}
	}
	return explained
}

// WarnOfTextPlaceholders logs a warning that names the secret settings that contain ${...} while no provider is
// configured. As in Kafka, the placeholder's text then is the password.
func (s *Broker) WarnOfTextPlaceholders(logger *slog.Logger, providers *Providers) {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		if k := brokerKey(name); k != nil && k.sensitive && strings.Contains(s.Values[name], "${") {
			names = append(names, name)
		}
	}
	if len(names) > 0 && providers == nil {
		logger.Warn("secrets contain ${...} as text; to use placeholders, set config.providers", "names", names)
	}
}

// warnOfSelector logs a warning if replica.selector.class has an unsupported value. Consumers still get
// the same records, so it is no error.
func (s *Broker) warnOfSelector(logger *slog.Logger) {
	if strings.TrimSpace(s.replicaSelector) != "" && !s.SelectsByRack() {
		logger.Warn("replica.selector.class is not supported, so consumers read from leaders; oncelog cannot load Java classes",
			"class", s.replicaSelector, "supported", rackAwareSelector)
	}
}
