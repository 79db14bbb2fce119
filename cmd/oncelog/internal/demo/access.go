package demo

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Access describes how clients connect to brokers. The zero value is TCP without a login.
type Access struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error) // nil for TCP
	Login sasl.Mechanism                                                       // nil if clients do not log in
}

// Options returns the client options, dialer and login, for connecting directly to the brokers.
func (a Access) Options() []kgo.Opt {
	if a.Dial == nil {
		return a.login()
	}
	return append(a.login(), kgo.Dialer(a.Dial))
}

// login returns the client option for the SASL login, if there is one. It also applies to clients behind the demo's
// proxy, which passes logins through.
func (a Access) login() []kgo.Opt {
	if a.Login == nil {
		return nil
	}
	return []kgo.Opt{kgo.SASL(a.Login)}
}

// direct returns the options of a client that bypasses the demo's fault proxy, so that no fault affects it.
func (a Access) direct(brokers []string) []kgo.Opt {
	return append(append(fastOptions(), kgo.SeedBrokers(brokers...), kgo.ClientID("demo")), a.Options()...)
}
