// Package ownclient has the dialer and the login with which a process connects to the first listener of its own brokers.
// The console, the demos, the fault proxy and package brokertest use it, with the values of broker.Broker.Access.
package ownclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// A DialFunc has the signature of net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialTime bounds the time to connect, including the TLS handshake.
const dialTime = 10 * time.Second

// WithTLS returns a function that connects with dial, and then performs a TLS handshake. If config is nil, it returns dial.
func WithTLS(dial DialFunc, config *tls.Config) DialFunc {
	if config == nil {
		return dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, dialTime)
		defer cancel()
		raw, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		named := config.Clone()
		if named.ServerName == "" {
			named.ServerName = host
		}
		secure := tls.Client(raw, named)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = raw.Close() // no request was sent on it
			return nil, err
		}
		return secure, nil
	}
}

// Login returns the SASL mechanism with the given name and credentials, or nil if the name is empty. All mechanisms but SCRAM
// send the token of PLAIN. If user is empty, each login fails with an error that names the missing setting.
func Login(mechanism, user, password string) sasl.Mechanism {
	switch {
	case mechanism == "":
		return nil
	case user == "":
		return missingLogin(mechanism)
	case mechanism == "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case mechanism == "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	}
	return namedLogin{plain.Auth{User: user, Pass: password}.AsMechanism(), mechanism}
}

// A namedLogin is a SASL mechanism with the given name.
type namedLogin struct {
	sasl.Mechanism
	name string
}

func (n namedLogin) Name() string { return n.name }

// A missingLogin is a SASL mechanism for which the broker has no user of its own.
type missingLogin string

func (m missingLogin) Name() string { return string(m) }

func (m missingLogin) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	const problem = "the broker has no user with which it can log in to its first listener"
	if m == "OAUTHBEARER" {
		return nil, nil, errors.New(problem + ": enable PLAIN or SCRAM there too, with username= and password= in its sasl.jaas.config")
	}
	return nil, nil, fmt.Errorf("%s: add username= and password= of one of its users to listener.name.NAME.%s.sasl.jaas.config",
		problem, strings.ToLower(string(m)))
}
