package settings

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
)

// The security protocols of Kafka.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL"
	saslPlaintext = "SASL_PLAINTEXT"
	saslSSL       = "SASL_SSL"
)

var securityProtocols = []string{Plaintext, SSL, saslPlaintext, saslSSL}

// knownProtocols validates listener.security.protocol.map. It rejects a misspelled security protocol, which would
// otherwise let every client in.
func knownProtocols(v any) error {
	for _, entry := range auth.SplitList(v.(string)) {
		name, protocol, _ := strings.Cut(entry, ":")
		if !slices.Contains(securityProtocols, strings.ToUpper(strings.TrimSpace(protocol))) {
			return kafkaerr.New(kerr.InvalidConfig, "write NAME:PROTOCOL; the security protocol of %s must be one of %s",
				name, strings.Join(securityProtocols, ", "))
		}
	}
	return nil
}

// UsesTLS reports whether a security protocol encrypts connections.
func UsesTLS(protocol string) bool { return protocol == SSL || protocol == saslSSL }

// UsesSASL reports whether a security protocol requires a login.
func UsesSASL(protocol string) bool { return protocol == saslPlaintext || protocol == saslSSL }

// A Listener is one entry of listeners or advertised.listeners.
type Listener struct {
	Name string
	Host string // empty for all interfaces
	Port int
}

// Address returns host:port.
func (l Listener) Address() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.Port)) }

// parseListener parses NAME://host:port, where an IPv6 host is in brackets.
func parseListener(text string) (Listener, error) {
	name, address, ok := strings.Cut(text, "://")
	if !ok || name == "" {
		return Listener{}, fmt.Errorf("listener %q is not of the form NAME://host:port", text)
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return Listener{}, fmt.Errorf("listener %q: %w", text, err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return Listener{}, fmt.Errorf("listener %q: port: %w", text, err)
	}
	return Listener{Name: strings.ToUpper(name), Host: host, Port: int(port)}, nil
}

// A Plan describes where the broker listens, which addresses it advertises, and how it finds other nodes.
type Plan struct {
	Listen     []Listener
	Controller *Listener           // where other nodes connect; nil if none do
	Voters     []Voter             // the initial voters of the cluster
	Bootstrap  []string            // nodes through which this one joins the cluster
	Joins      bool                // the cluster has other nodes, or may get some
	Advertised map[string]Listener // by listener name; auto if absent; without a host, only the port is fixed
}

// Plan validates listeners, advertised.listeners and the protocol map together, and returns where the broker listens,
// which addresses it advertises, and how it finds other nodes.
func (s *Broker) Plan() (Plan, error) {
	p := Plan{Advertised: map[string]Listener{}}
	for _, text := range s.listeners {
		l, err := parseListener(text)
		if err != nil {
			return p, fmt.Errorf("listeners: %w", err)
		}
		if slices.Contains(s.controllerListeners, l.Name) {
			p.Controller = &l
			continue
		}
		if !slices.Contains(securityProtocols, s.ProtocolOf(l.Name)) {
			return p, s.errNoProtocol(l)
		}
		p.Listen = append(p.Listen, l)
	}
	if len(p.Listen) == 0 {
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
		if l.Host == "0.0.0.0" || l.Host == "::" {
			return p, fmt.Errorf("advertised.listeners: clients cannot connect to %s; set a host name or an IP address", text)
		}
		// Kafka rejects this too: clients would get a different address than the one intended.
		served := slices.ContainsFunc(p.Listen, func(own Listener) bool { return own.Name == l.Name })
		if !served && !slices.Contains(s.controllerListeners, l.Name) {
			return p, fmt.Errorf("advertised.listeners: %s has the name of no listener; add %s to listeners", text, l.Name)
		}
		p.Advertised[l.Name] = l
	}
	return p, nil
}

// lacksControllerNames reports whether the settings are those of a KRaft broker, but name no listener for controllers.
func (s *Broker) lacksControllerNames() bool {
	isKRaft := len(s.voters) > 0 || len(s.bootstrapServers) > 0 || s.Static["process.roles"] != ""
	return isKRaft && len(s.controllerListeners) == 0
}

// errNoProtocol returns the error for a listener that is not in the protocol map.
func (s *Broker) errNoProtocol(l Listener) error {
	advice := fmt.Sprintf("set the security protocol of %s in listener.security.protocol.map to one of %s",
		l.Name, strings.Join(securityProtocols, ", "))
	if s.lacksControllerNames() {
		return fmt.Errorf("controller.listener.names is missing: set it to %s if that is the controller's listener. Otherwise, also %s",
			l.Name, advice)
	}
	return errors.New("listeners: " + advice)
}

// ProtocolOf returns the security protocol of the named listener, or "" if the protocol map has none.
func (s *Broker) ProtocolOf(name string) string {
	for _, entry := range auth.SplitList(s.securityProtocols) {
		if n, protocol, ok := strings.Cut(entry, ":"); ok && strings.EqualFold(strings.TrimSpace(n), name) {
			return strings.ToUpper(strings.TrimSpace(protocol))
		}
	}
	return ""
}
