package try

import (
	"crypto/tls"
	"net"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/internal/clientenv"
)

// openLogin creates, in a temporary directory, the certificates and client files for --tls and --user, which all runs
// share. The returned function removes them.
func openLogin(s *config.Settings) (remove func() error, err error) {
	remove = func() error { return nil }
	if !s.On() {
		return remove, nil
	}
	dir, err := os.MkdirTemp("", "oncelog-try-*")
	if err != nil {
		return remove, err
	}
	remove = func() error { return os.RemoveAll(dir) }
	if err = s.Open(dir); err == nil {
		err = s.WriteFiles("")
	}
	return remove, err
}

// behindProxy returns the broker properties that require a SASL login, or nil if there are no users. The brokers use no
// TLS, because their proxies terminate it.
func behindProxy(s *login.Setup) map[string]string {
	if len(s.Users) == 0 {
		return nil
	}
	all := s.Logins("PLAINTEXT")
	all["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
	all["sasl.mechanism.inter.broker.protocol"] = "PLAIN"
	return all
}

// asBroker returns the SASL option with which oncelog's own client logs in directly to the brokers, or nil if no login is required.
func asBroker(s *login.Setup) []kgo.Opt {
	if own := s.AsBroker(); own != nil {
		return []kgo.Opt{kgo.SASL(own)}
	}
	return nil
}

// accept sets up a proxy's config to require the TLS and the login that s specifies.
func accept(s *login.Setup, config *proxy.Config) error {
	config.Login = s.AsBroker()
	if !s.TLS {
		return nil
	}
	secure, err := s.ServerTLS()
	config.Listener = func(network, address string) (net.Listener, error) { return tls.Listen(network, address, secure) }
	return err
}

// asUser returns the phrase " and log in as A or B" for the users of s, or "" if there are none.
func asUser(s *login.Setup) string {
	var names []string
	for _, user := range s.Users {
		names = append(names, user.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return " and log in as " + strings.Join(names, " or ")
}

// prefixes are the prefixes of the environment variables from which frameworks read Java client properties: for Quarkus
// and many programs, for Spring, and for Quarkus with Kafka Streams.
var prefixes = []string{"KAFKA_", "SPRING_KAFKA_PROPERTIES_", "QUARKUS_KAFKA_STREAMS_"}

// loginEnvironment returns the environment variables that give a program its TLS and SASL settings, or nil if it needs none.
func loginEnvironment(s *login.Setup) (all []string) {
	if !s.On() {
		return nil
	}
	variable := strings.NewReplacer(".", "_")
	add := func(prefix, name, value string) {
		all = append(all, prefix+strings.ToUpper(variable.Replace(name))+"="+value)
	}
	for name, value := range s.Client() {
		add("KAFKA_", name, value)
	}
	for _, prefix := range prefixes {
		for _, p := range s.Java() {
			add(prefix, p.Name, p.Value)
		}
	}
	return all
}

// placeholders returns a replacer for the placeholders in the program's arguments: {brokers}, and {ca}, {user},
// {password} and {config} where they apply.
func placeholders(s *login.Setup, brokers string) *strings.Replacer {
	all := []string{clientenv.Placeholder, brokers}
	if s.TLS {
		all = append(all, "{ca}", s.CA())
	}
	if user := s.First(); user.Name != "" {
		all = append(all, "{user}", user.Name, "{password}", user.Password)
	}
	if s.On() {
		all = append(all, "{config}", s.File())
	}
	return strings.NewReplacer(all...)
}
