// Package login sets up development brokers that require TLS, a login, or both. It creates the certificates, and
// provides the settings for clients.
package login

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/shell"
)

const (
	// Self is the user name with which the brokers, and the services around them, log in.
	Self = "oncelog"
	// valid is the validity period of the certificates.
	valid = 397 * 24 * time.Hour
)

// A User is an account that can log in. Its password is never encoded in JSON.
type User struct {
	Name     string `json:"name"`
	Password string `json:"-"`
}

// ParseUsers parses users of the form NAME:PASSWORD, and rejects duplicate and reserved names. Its errors never contain a password.
func ParseUsers(all []string) (users []User, err error) {
	for _, text := range all {
		name, password, _ := strings.Cut(text, ":")
		switch {
		case name == "" || password == "":
			return nil, errors.New("--user must be NAME:PASSWORD")
		case name == Self || slices.ContainsFunc(users, func(u User) bool { return u.Name == name }):
			return nil, fmt.Errorf("--user %s: the name is taken", name)
		}
		users = append(users, User{name, password})
	}
	return users, nil
}

// WithPasswords fills in the passwords of earlier, which was read from JSON without them, from the users of the same
// name in now. It fails if one is missing.
func WithPasswords(earlier, now []User) error {
	for i := range earlier {
		at := slices.IndexFunc(now, func(u User) bool { return u.Name == earlier[i].Name })
		if at < 0 {
			return fmt.Errorf("the password of %s is not stored: add --user %s",
				earlier[i].Name, shell.Quote(earlier[i].Name+":PASSWORD"))
		}
		earlier[i].Password = now[at].Password
	}
	return nil
}

// A Setup defines which clients can connect, and how. The zero value allows all clients, without TLS.
type Setup struct {
	TLS   bool   `json:"tls,omitempty"`
	Users []User `json:"users,omitempty"` // if empty, clients do not log in

	dir              string // directory of the files for clients
	ca               []byte // PEM, as are the next two
	certificate, key []byte
	password         string // of Self
}

// On reports whether TLS or logins are enabled.
func (s *Setup) On() bool { return s.TLS || len(s.Users) > 0 }

// Protocol returns the security.protocol that clients must set, such as SASL_SSL.
func (s *Setup) Protocol() string {
	switch {
	case s.TLS && len(s.Users) > 0:
		return "SASL_SSL"
	case s.TLS:
		return "SSL"
	case len(s.Users) > 0:
		return "SASL_PLAINTEXT"
	}
	return "PLAINTEXT"
}

// Open generates a password for the brokers themselves and, with TLS, the certificates. The files for clients will be
// written to dir, which it makes absolute, because clients may run in another directory.
func (s *Setup) Open(dir string) (err error) {
	if s.dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	s.password = rand.Text()
	if !s.TLS {
		return nil
	}
	if err := s.issue(); err != nil {
		return fmt.Errorf("make the certificates: %w", err)
	}
	return nil
}

// issue generates a CA and a server certificate for the host names of this machine.
func (s *Setup) issue() error {
	authority, err := auth.NewAuthority("oncelog dev CA", valid)
	if err != nil {
		return err
	}
	hosts := []string{"localhost", "127.0.0.1", "::1", "host.docker.internal"}
	if name, err := os.Hostname(); err == nil && !slices.Contains(hosts, name) {
		hosts = append(hosts, name)
	}
	s.ca = authority.PEM
	s.certificate, s.key, err = authority.Issue(pkix.Name{CommonName: "localhost"}, valid, hosts...)
	return err
}

// Properties returns the broker settings for logins and TLS, for a listener with the given name.
func (s *Setup) Properties(listener string) map[string]string {
	all := s.Logins(listener)
	if s.TLS {
		maps.Copy(all, map[string]string{
			"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": string(s.certificate), "ssl.keystore.key": string(s.key),
			"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(s.ca),
		})
	}
	return all
}

// Logins returns the broker's SASL settings for the named listener, without TLS settings, as for a broker behind a
// proxy that terminates TLS.
func (s *Setup) Logins(listener string) map[string]string {
	all := map[string]string{}
	if len(s.Users) == 0 {
		return all
	}
	line := fmt.Sprintf("%s required username=%s password=%s user_%s=%[3]s", plainModule, Self, auth.QuoteJAAS(s.password), Self)
	for _, user := range s.Users {
		line += fmt.Sprintf(" %s=%s", auth.QuoteJAAS("user_"+user.Name), auth.QuoteJAAS(user.Password))
	}
	all["sasl.enabled.mechanisms"] = strings.Join([]string{auth.Plain, auth.ScramSHA256, auth.ScramSHA512}, ",")
	all[auth.ListenerPrefix+strings.ToLower(listener)+".plain.sasl.jaas.config"] = line + ";"
	return all
}

// Permissions returns the broker settings that enable ACL authorization, with the first user as the superuser.
func (s *Setup) Permissions() map[string]string {
	return map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":           "User:" + s.First().Name,
	}
}

// ServerTLS returns the TLS configuration for a server with the generated certificate, or nil without TLS.
func (s *Setup) ServerTLS() (*tls.Config, error) {
	if !s.TLS {
		return nil, nil
	}
	pair, err := tls.X509KeyPair(s.certificate, s.key)
	return &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}, err
}

// StoreUsers stores the users' passwords in the broker, so that they can also log in with SCRAM.
func (s *Setup) StoreUsers(ctx context.Context, b *broker.Broker) error {
	for _, user := range s.Users {
		if err := b.SetPassword(ctx, user.Name, user.Password); err != nil {
			return fmt.Errorf("store user %s: %w", user.Name, err)
		}
	}
	return nil
}

// Own returns the TLS configuration and credentials with which the brokers, and the services around them, connect to
// the brokers' listeners.
func (s *Setup) Own() (own auth.Client) {
	if s.TLS {
		own.TLS = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		own.TLS.RootCAs.AppendCertsFromPEM(s.ca)
	}
	if len(s.Users) > 0 {
		own.Mechanism, own.User, own.Password = auth.Plain, Self, s.password
	}
	return own
}

// AsBroker returns the SASL mechanism that logs in as the brokers' own user, or nil if there are no logins.
func (s *Setup) AsBroker() sasl.Mechanism {
	if len(s.Users) == 0 {
		return nil
	}
	return plain.Auth{User: Self, Pass: s.password}.AsMechanism()
}
