// Package login reads the clients' login settings from the environment, where the script run sets them.
package login

import (
	"crypto/tls"
	"crypto/x509"
	"os"
)

// MTLS is the Mechanism of clients that present a certificate and do not use SASL.
const MTLS = "mTLS"

// A Login holds the credentials for a connection over TLS. If Mechanism is empty, clients connect in plaintext and do not log in.
type Login struct {
	Mechanism, User, Password string
	Token                     string // for OAUTHBEARER
}

// Get returns the SASL mechanism and credentials from the LOGIN environment variables.
func Get() Login {
	return Login{Mechanism: os.Getenv("LOGIN"), User: os.Getenv("LOGIN_USER"), Password: os.Getenv("LOGIN_PASSWORD"), Token: os.Getenv("LOGIN_TOKEN")}
}

// TLS returns a configuration that trusts the broker's CA and, for MTLS, has the client's certificate. It returns nil
// if there is no login.
func (l Login) TLS() (*tls.Config, error) {
	if l.Mechanism == "" {
		return nil, nil
	}
	ca, err := os.ReadFile(os.Getenv("LOGIN_CA"))
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	config := &tls.Config{RootCAs: pool}
	if l.Mechanism == MTLS {
		file := os.Getenv("LOGIN_CERTIFICATE") // with its key
		pair, err := tls.LoadX509KeyPair(file, file)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
