package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/pages"
	"github.com/oncelog/oncelog/protocol/spelling"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Config configures the broker that Open starts. Its zero value is a durable broker with Kafka's defaults that
// listens on localhost:9092 and uses the operating system's file system.
type Config struct {
	// Properties holds settings under Kafka's names, as in server.properties. Missing settings have their defaults, and
	// unknown names are logged as a warning.
	Properties map[string]string

	// Providers are the config providers with which ResolveProperties has already replaced the placeholders in Properties.
	// Requests can set further placeholders. If nil, Open replaces the placeholders itself, and environment variables have
	// no value.
	Providers *ConfigProviders

	// Features sets the finalized levels of features that should differ from the newest: transaction.version 0, 1 or 2,
	// group.version 0 or 1, or share.version 0, 1 or 2.
	Features map[string]int16

	// APIMax caps the highest version that the broker advertises, by API key.
	APIMax map[int16]int16

	// FS is the file system for all data. If nil, vfs.OS is used.
	FS vfs.FS

	// Listen opens a listener, and Dial opens a connection. If nil, those of package net are used.
	Listen func(network, address string) (net.Listener, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)

	// HoldTransaction, if not nil, is called before the marker of a decided transaction is written to a partition and,
	// with topic "", before the transaction is completed. The step waits until it returns. It must return when ctx is
	// done.
	HoldTransaction func(ctx context.Context, transactionalID, topic string, partition int32)

	// ClientsWait makes the broker hold all client requests until WhileClientsWait has been called and has returned, for at most 30 s.
	ClientsWait bool

	// Logger logs changes of state. If nil, nothing is logged.
	Logger *slog.Logger

	// Events records the broker's events. Several brokers may share one ring. If nil, the broker creates its own if
	// oncelog.events is set, and otherwise records none.
	Events *event.Ring

	// Forwarded reports whether a connection arrived through a mapped port of the container that the broker runs in. The
	// broker advertises localhost to such a client, unless advertised.listeners has another host. If nil, no connection is
	// forwarded.
	Forwarded func(local, remote net.Addr) bool

	// AdvertisedHost and AdvertisedPort, if not zero, replace the host and the port that advertised.listeners=auto would advertise.
	AdvertisedHost string
	AdvertisedPort int32

	// Pages is set by the oncelog program, whose commands ask the broker for the address of its page. If nil, they try the
	// default port.
	Pages *pages.List
}

// notSettings lists the variables of Kafka's start scripts, which are not broker settings.
var notSettings = []string{
	"KAFKA_VERSION", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_JMX_PORT",
	"KAFKA_JMX_HOSTNAME", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS", "KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_DEBUG", "KAFKA_HOME",
}

// EnvProperties extracts settings from environment variables (NAME=value) by the rule of Kafka's container image: the
// prefix KAFKA_ is removed, _ becomes a dot, __ an underscore and ___ a dash.
func EnvProperties(environ []string) map[string]string {
	found := map[string]string{}
	unescape := strings.NewReplacer("___", "-", "__", "_", "_", ".")
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		rest, ok := strings.CutPrefix(name, "KAFKA_")
		if !ok || rest == "" || slices.Contains(notSettings, name) {
			continue
		}
		found[strings.ToLower(unescape.Replace(rest))] = value
	}
	return found
}

// newSettings parses and validates the broker's settings. In rising precedence, they come from static, from
// dynamicDefault (set by AlterConfigs for all brokers) and from dynamicNode (set for this broker). providers resolves
// the placeholders in dynamic values. Names that are not in brokerKeys are ignored.
func newSettings(static, dynamicDefault, dynamicNode map[string]string, providers *ConfigProviders) (*settings, error) {
	static = withBothIDs(static)
	s := &settings{static: static, dynamicDefault: dynamicDefault, dynamicNode: dynamicNode, values: map[string]string{}, nodeID: -1}
	dynamic := map[string]string{}
	maps.Copy(dynamic, dynamicDefault)
	maps.Copy(dynamic, dynamicNode)
	s.unresolved = providers.resolve(dynamic)
	maps.Copy(s.values, static)
	maps.Copy(s.values, dynamic)
	if err := brokerKeys.fill(s, s.values); err != nil {
		return nil, err
	}
	if s.nodeID < 0 {
		s.nodeID = s.brokerID
	}
	if s.nodeID < 0 {
		s.nodeID = 1
	}
	if len(s.logDirs) == 0 {
		s.logDirs = s.logDir
	}
	if _, err := resolveTopic(nil, s); err != nil {
		return s, err
	}
	if s.shareMaxSessions < s.shareMaxSize {
		return s, refuse(kerr.InvalidConfig, "group.share.max.share.sessions must be greater than or equal to group.share.max.size")
	}
	return s, s.groupDefaults().check(s, "group.")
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

// unknownNames returns the sorted names in static that are not known broker settings.
func unknownNames(static map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(static)), func(name string) bool { return brokerKey(name) != nil })
}

// warnOfZooKeeper warns that the broker is a cluster of its own if zookeeper.connect is set and no other brokers are
// configured. It only warns, because one broker cannot tell whether others have the same setting, and a single broker
// with it must start.
func (b *Broker) warnOfZooKeeper(s *settings) {
	address := b.cfg.Properties["zookeeper.connect"]
	if address == "" || len(s.voters) > 1 || len(s.bootstrapServers) > 0 {
		return
	}
	b.logger.Warn("this broker is a cluster of its own, because oncelog does not use ZooKeeper; other brokers with the same "+
		"zookeeper.connect do not see its records. To form one cluster, give all brokers the same cluster.id (CLUSTER_ID) and "+
		"controller.quorum.voters (KAFKA_CONTROLLER_QUORUM_VOTERS). If this is the only broker, remove zookeeper.connect",
		"zookeeper.connect", address, "node.id", s.nodeID)
}

// brokerKey returns the definition of a broker setting, whose name may have a listener prefix, or nil if the setting is unknown.
func brokerKey(name string) *key[settings] {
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

// lookup returns the effective value of a broker setting and its source. ok is false if the setting has not been set explicitly.
func (s *settings) lookup(name string) (value string, source kmsg.ConfigSource, ok bool) {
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
func (s *settings) layers() []configLayer {
	return []configLayer{
		{s.dynamicNode, kmsg.ConfigSourceDynamicBrokerConfig},
		{s.dynamicDefault, kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{s.static, kmsg.ConfigSourceStaticBrokerConfig},
	}
}

// topicDefault returns the value that topic config k inherits from the broker's settings, and its source. ok is false
// if none of its synonyms is set, so that the key's own default applies.
func (s *settings) topicDefault(k *key[topicSettings]) (value string, source kmsg.ConfigSource, ok bool) {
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

// A listener is one entry of listeners or advertised.listeners.
type listener struct {
	name string
	host string // empty for all interfaces
	port int
}

func (l listener) address() string { return net.JoinHostPort(l.host, strconv.Itoa(l.port)) }

// parseListener parses NAME://host:port, where an IPv6 host is in brackets.
func parseListener(text string) (listener, error) {
	name, address, ok := strings.Cut(text, "://")
	if !ok || name == "" {
		return listener{}, fmt.Errorf("listener %q is not of the form NAME://host:port", text)
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return listener{}, fmt.Errorf("listener %q: %w", text, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return listener{}, fmt.Errorf("listener %q: port: %w", text, err)
	}
	return listener{name: strings.ToUpper(name), host: host, port: int(port)}, nil
}

// A listenerPlan describes where the broker listens, which addresses it advertises, and how it finds other nodes.
type listenerPlan struct {
	listen     []listener
	controller *listener           // where other nodes connect; nil if none do
	voters     []voter             // the initial voters of the cluster
	bootstrap  []string            // nodes through which this one joins the cluster
	joins      bool                // the cluster has other nodes, or may get some
	advertised map[string]listener // by listener name; auto if absent; without a host, only the port is fixed
}

// plan validates listeners, advertised.listeners and the protocol map together, and returns where the broker listens,
// which addresses it advertises, and how it finds other nodes.
func (s *settings) plan() (listenerPlan, error) {
	p := listenerPlan{advertised: map[string]listener{}}
	for _, text := range s.listeners {
		l, err := parseListener(text)
		if err != nil {
			return p, fmt.Errorf("listeners: %w", err)
		}
		if slices.Contains(s.controllerListeners, l.name) {
			p.controller = &l
			continue
		}
		if !slices.Contains(securityProtocols, s.protocolOf(l.name)) {
			return p, fmt.Errorf("listeners: set the security protocol of %s in listener.security.protocol.map to one of %s", l.name, strings.Join(securityProtocols, ", "))
		}
		p.listen = append(p.listen, l)
	}
	if len(p.listen) == 0 {
		return p, errors.New("listeners: set at least one, such as PLAINTEXT://localhost:9092")
	}
	if err := p.joinNodes(s); err != nil {
		return p, err
	}
	for _, text := range s.advertisedListeners {
		if text == "auto" {
			continue
		}
		l, err := parseListener(text)
		if err != nil {
			return p, fmt.Errorf("advertised.listeners: %w", err)
		}
		if l.host == "0.0.0.0" || l.host == "::" {
			return p, fmt.Errorf("advertised.listeners: clients cannot connect to %s; set a host name or an IP address", text)
		}
		// Kafka rejects this too: clients would get a different address than the one intended.
		served := slices.ContainsFunc(p.listen, func(own listener) bool { return own.name == l.name })
		if !served && !slices.Contains(s.controllerListeners, l.name) {
			return p, fmt.Errorf("advertised.listeners: %s has the name of no listener; add %s to listeners", text, l.name)
		}
		p.advertised[l.name] = l
	}
	return p, nil
}

// protocolOf returns the security protocol of the named listener, or "" if the protocol map has none.
func (s *settings) protocolOf(name string) string {
	for _, entry := range auth.SplitList(s.securityProtocols) {
		if n, protocol, ok := strings.Cut(entry, ":"); ok && strings.EqualFold(strings.TrimSpace(n), name) {
			return strings.ToUpper(strings.TrimSpace(protocol))
		}
	}
	return ""
}

// fsyncPolicy validates a value of oncelog.fsync: never, always or interval=DURATION.
func fsyncPolicy(v any) error {
	text, ok := strings.CutPrefix(v.(string), "interval=")
	if !ok {
		return oneOf("never", "always", "interval=DURATION")(v)
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	if d <= 0 {
		return errors.New("the interval must be positive")
	}
	return nil
}
