// Package kgologin provides the login options for franz-go clients.
package kgologin

import (
	"context"

	"github.com/oncelog/oncelog/tools/interop/go/login"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Options returns the franz-go options for the TLS and SASL login that the environment specifies, or nil if there is no login.
func Options() ([]kgo.Opt, error) {
	l := login.Get()
	config, err := l.TLS()
	if config == nil || err != nil {
		return nil, err
	}
	mechanism := plain.Auth{User: l.User, Pass: l.Password}.AsMechanism()
	switch l.Mechanism {
	case login.MTLS:
		return []kgo.Opt{kgo.DialTLSConfig(config)}, nil
	case "SCRAM-SHA-256":
		mechanism = scram.Auth{User: l.User, Pass: l.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		mechanism = scram.Auth{User: l.User, Pass: l.Password}.AsSha512Mechanism()
	case "OAUTHBEARER":
		mechanism = oauth.Oauth(func(context.Context) (oauth.Auth, error) { return oauth.Auth{Token: l.Token}, nil })
	}
	return []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(mechanism)}, nil
}
