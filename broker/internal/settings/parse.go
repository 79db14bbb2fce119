package settings

import (
	"errors"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
)

// New parses and validates the broker's settings. In rising precedence, they come from static, from
// dynamicDefault (set by AlterConfigs for all brokers) and from dynamicNode (set for this broker). providers resolves
// the placeholders in dynamic values. Names that are not in brokerKeys are ignored.
func New(static, dynamicDefault, dynamicNode map[string]string, providers *Providers) (*Broker, error) {
	static = withBothIDs(static)
	s := &Broker{Static: static, dynamicDefault: dynamicDefault, dynamicNode: dynamicNode, Values: map[string]string{}, NodeID: -1}
	dynamic := map[string]string{}
	maps.Copy(dynamic, dynamicDefault)
	maps.Copy(dynamic, dynamicNode)
	maps.DeleteFunc(dynamic, func(name, _ string) bool {
		k := brokerKey(name)
		return k != nil && k.isIgnoredIfStored()
	})
	s.Unresolved = providers.resolve(dynamic)
	maps.Copy(s.Values, static)
	maps.Copy(s.Values, dynamic)
	if err := brokerKeys.fill(s, s.Values); err != nil {
		return nil, err
	}
	if s.NodeID < 0 {
		s.NodeID = s.brokerID
	}
	if s.NodeID < 0 {
		s.NodeID = 1
	}
	if s.QueuedMaxBytes == 0 {
		s.QueuedMaxBytes = -1 // only a positive value is a limit. Source: SocketServer.memoryPool
	}
	if len(s.LogDirs) == 0 {
		s.LogDirs = s.logDir
	}
	if _, err := ForTopic(nil, s); err != nil {
		return s, err
	}
	if s.ShareMaxSessions < s.ShareMaxSize {
		return s, kafkaerr.New(kerr.InvalidConfig, "group.share.max.share.sessions must be greater than or equal to group.share.max.size")
	}
	return s, s.GroupDefaults().check(s, "group.")
}

// withBothIDs returns the settings with both node.id and its older name broker.id set, if static has only one of them.
// Source: AbstractKafkaConfig.populateSynonyms.
func withBothIDs(static map[string]string) map[string]string {
	const older, newer = "broker.id", "node.id"
	was, hasOlder := static[older]
	is, hasNewer := static[newer]
	if hasOlder == hasNewer {
		return static
	}
	both := maps.Clone(static)
	if hasNewer {
		both[older] = is
	} else {
		both[newer] = was
	}
	return both
}

// brokerKey returns the definition of a broker setting, whose name may have a listener prefix, or nil if the setting is unknown.
func brokerKey(name string) *key[Broker] {
	if k := brokerKeys.byName[name]; k != nil {
		return k
	}
	if rest, ofListener := auth.SplitName(name); ofListener {
		return brokerKeys.byName[rest]
	}
	return nil
}

// IsSecret reports whether the value of a broker setting must never be shown, because it is a password or a key, or
// because this release does not know the setting.
func IsSecret(name string) bool {
	k := brokerKey(name)
	return k == nil || k.sensitive
}

// lookup returns the effective value of a broker setting and its source. ok is false if the setting has not been set explicitly.
func (s *Broker) lookup(name string) (value string, source kmsg.ConfigSource, ok bool) {
	for _, layer := range s.layers() {
		if value, ok := layer.values[name]; ok {
			return value, layer.source, true
		}
	}
	return "", kmsg.ConfigSourceDefaultConfig, false
}

type configLayer struct {
	values map[string]string
	source kmsg.ConfigSource
}

// layers returns the sources of explicit broker settings, in order of precedence.
func (s *Broker) layers() []configLayer {
	return []configLayer{
		{s.dynamicNode, kmsg.ConfigSourceDynamicBrokerConfig},
		{s.dynamicDefault, kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{s.Static, kmsg.ConfigSourceStaticBrokerConfig},
	}
}

// topicDefault returns the value that topic config k inherits from the broker's settings, and its source. ok is false
// if none of its synonyms is set, so that the key's own default applies.
func (s *Broker) topicDefault(k *key[Topic]) (value string, source kmsg.ConfigSource, ok bool) {
	for _, synonym := range k.synonyms {
		if value, source, ok := s.lookup(synonym.name); ok {
			return synonym.convert(value), source, true
		}
	}
	return "", kmsg.ConfigSourceDefaultConfig, false
}

// convert converts a value of the broker setting to the unit of the topic setting, such as hours to milliseconds.
func (s synonym) convert(value string) string {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if s.scale == 0 || err != nil {
		return value
	}
	if n < 0 {
		return "-1"
	}
	return strconv.FormatInt(n*s.scale, 10)
}

// ErrInvalid is wrapped by the errors with which invalid settings prevent a start.
var ErrInvalid = errors.New("settings")
