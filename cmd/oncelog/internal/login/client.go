package login

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/auth"
)

const (
	// CAFile is the name of the certificate that clients must trust.
	CAFile = "ca.pem"
	// ClientFile is the name of the properties file for Java clients.
	ClientFile  = "client.properties"
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
)

// CA returns the path of the CA certificate that clients must trust, or "" without TLS.
func (s *Setup) CA() string {
	if !s.TLS {
		return ""
	}
	return filepath.Join(s.dir, CAFile)
}

// File returns the path of the client properties file, for --command-config.
func (s *Setup) File() string { return filepath.Join(s.dir, ClientFile) }

// First returns the first user, whose credentials appear in the client settings, or the zero User if there is none.
func (s *Setup) First() User {
	if len(s.Users) == 0 {
		return User{}
	}
	return s.Users[0]
}

// Client returns the TLS and login settings that a client needs, under librdkafka's names.
func (s *Setup) Client() map[string]string {
	all := map[string]string{"security.protocol": s.Protocol()}
	if s.TLS {
		all["ssl.ca.location"] = s.CA()
	}
	if user := s.First(); user.Name != "" {
		all["sasl.mechanism"], all["sasl.username"], all["sasl.password"] = auth.Plain, user.Name, user.Password
	}
	return all
}

// A Property is one setting of a client.
type Property struct{ Name, Value string }

// Java returns the TLS and login settings that a client needs, under the names of the Java client.
func (s *Setup) Java() []Property {
	all := []Property{{"security.protocol", s.Protocol()}}
	if s.TLS {
		all = append(all, Property{"ssl.truststore.type", "PEM"}, Property{"ssl.truststore.location", s.CA()})
	}
	if user := s.First(); user.Name != "" {
		all = append(all, Property{"sasl.mechanism", auth.Plain},
			Property{"sasl.jaas.config", fmt.Sprintf("%s required username=%s password=%s;", plainModule, auth.QuoteJAAS(user.Name), auth.QuoteJAAS(user.Password))})
	}
	return all
}

// JavaFile returns the content of a properties file for a Java client. If bootstrap is empty, it omits bootstrap.servers.
func (s *Setup) JavaFile(bootstrap string) string {
	all := s.Java()
	if bootstrap != "" {
		all = append([]Property{{"bootstrap.servers", bootstrap}}, all...)
	}
	var text strings.Builder
	for _, p := range all {
		text.WriteString(broker.FormatProperty(p.Name, p.Value) + "\n")
	}
	return text.String()
}

// WriteFiles writes the client properties file and, with TLS, the CA certificate. It does nothing without TLS or users.
func (s *Setup) WriteFiles(bootstrap string) error {
	if !s.On() {
		return nil
	}
	if s.TLS {
		if err := os.WriteFile(s.CA(), s.ca, 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(s.File(), []byte(s.JavaFile(bootstrap)), 0o600)
}
