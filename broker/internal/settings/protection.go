package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/spelling"
)

// CheckProtection returns an error if the broker would start with less protection than its static
// settings ask for. It ignores the stored settings, which must never prevent a start.
func (s *Broker) CheckProtection(p Plan, providers *Providers) error {
	all := []error{auth.CheckClasses(s.Static), s.checkControllerProtocol(p)}
	for _, name := range slices.Sorted(maps.Keys(s.Static)) {
		all = append(all, checkSpelling(name), checkPolicy(name, s.Static[name]))
		if providers == nil && slices.ContainsFunc(s.protocolsIn(p), UsesSASL) {
			all = append(all, checkLoginPlaceholder(name, s.Static[name]))
		}
	}
	return errors.Join(all...)
}

// protocolsIn returns the security protocols of the listeners of p.
func (s *Broker) protocolsIn(p Plan) (protocols []string) {
	for _, l := range p.Listen {
		protocols = append(protocols, s.ProtocolOf(l.Name))
	}
	if p.Controller != nil {
		protocols = append(protocols, s.ProtocolOf(p.Controller.Name))
	}
	return protocols
}

// checkControllerProtocol returns an error if the broker would open a controller listener that the
// protocol map lacks, although the map or a listener has a protocol with TLS or logins.
// Source: AbstractKafkaConfig.effectiveListenerSecurityProtocolMap.
func (s *Broker) checkControllerProtocol(p Plan) error {
	if !p.Joins || s.ProtocolOf(p.Controller.Name) != "" {
		return nil
	}
	protocols := s.protocolsIn(p)
	for _, entry := range auth.SplitList(s.Static["listener.security.protocol.map"]) {
		name, _, _ := strings.Cut(entry, ":") // it may be the controller listener's, misspelled
		protocols = append(protocols, s.ProtocolOf(strings.TrimSpace(name)))
	}
	if !slices.ContainsFunc(protocols, UsesTLS) && !slices.ContainsFunc(protocols, UsesSASL) {
		return nil
	}
	return fmt.Errorf("listener.security.protocol.map lacks the controller listener, "+
		"although the map or a listener has a protocol with TLS or logins. "+
		"Add %[1]s:SASL_SSL, or %[1]s:PLAINTEXT if everybody who reaches that listener may join the cluster as a broker", p.Controller.Name)
}

// restricting lists the settings of Kafka whose defaults let more clients in, without any sign of it.
var restricting = []string{
	"authorizer.class.name", "listener.security.protocol.map", "ssl.client.auth", "ssl.truststore.certificates", "ssl.truststore.location",
}

// checkSpelling returns an error if name is unknown, and is close to the name of one of oncelog's
// own settings or of a restricting one. Other unknown names only cause a warning: they may belong
// to other brokers, and Kubernetes sets some, such as oncelog.port.
func checkSpelling(name string) error {
	if brokerKey(name) != nil {
		return nil
	}
	base, _ := auth.SplitName(name)
	meant := spelling.Nearest(base, slices.Values(slices.Sorted(maps.Keys(brokerKeys.byName))))
	if !strings.HasPrefix(meant, "oncelog.") && !slices.Contains(restricting, meant) {
		return nil
	}
	return fmt.Errorf("unknown setting %s; did you mean %s?", name, strings.TrimSuffix(name, base)+meant)
}

// policies lists the settings that name a Java class which decides about changes of topics and configs.
var policies = []string{"alter.config.policy.class.name", "create.topic.policy.class.name"}

func checkPolicy(name, value string) error {
	if class := strings.TrimSpace(value); class != "" && slices.Contains(policies, name) {
		return fmt.Errorf("%s: %s cannot run here; remove the setting, and restrict these changes with ACLs", name, class)
	}
	return nil
}

// checkLoginPlaceholder returns an error if the setting is a JAAS line with a placeholder. Without
// providers, its text would be a password that is easy to guess. The error does not quote it.
func checkLoginPlaceholder(name, value string) error {
	if base, _ := auth.SplitName(name); base == "sasl.jaas.config" && anyPlaceholder().MatchString(value) {
		return fmt.Errorf("%s contains ${...}, which would count as text; set config.providers, or write the value itself", name)
	}
	return nil
}
