package brokertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/internal/ownclient"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file connects the clients of this package to the first listener: those of sends, waits, fixtures and reports.

// reach returns the options for a client that no fault rule affects. In a cluster, it also works while this broker is down.
func (s *Server) reach() []kgo.Opt {
	own := s.Access().Client
	seeds := append([]string{s.Address()}, s.faults.founders...)
	if own.TLS == nil && own.Mechanism == "" {
		return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(s.dialReachable)}
	}
	options := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(ownclient.WithTLS(s.faults.logins.record(s.dialReachable), own.TLS))}
	if own.Mechanism == "" {
		return options
	}
	if strings.TrimSpace(s.properties["authorizer.class.name"]) == "" { // no hidden login may pass an authorizer
		own.Mechanism, own.User, own.Password = server.AdmitTests()
	}
	return append(options, kgo.SASL(ownclient.Login(own.Mechanism, own.User, own.Password)))
}

// explainDenial adds the remedy to an error that a client of reach has got for a missing permission.
func explainDenial(err error) error {
	denials := []error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed,
	}
	if !slices.ContainsFunc(denials, func(denial error) bool { return errors.Is(err, denial) }) {
		return err
	}
	return fmt.Errorf("the client of brokertest lacks a permission; add the listener's own username= or certificate to super.users: %w", err)
}

// dialReachable is like dialOwn, but fails for a broker that a rule has paused or isolated. The
// client then turns to the others, and neither waits for that broker nor reads its outdated state.
func (s *Server) dialReachable(ctx context.Context, network, address string) (net.Conn, error) {
	rig := &s.faults.brokers.rig
	for _, b := range rig.Brokers() {
		state := rig.State(b.NodeID())
		if state != "" && strings.HasSuffix(address, fmt.Sprint(":", protocol.PortOf(b.Addr()))) {
			return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("broker %d is %s", b.NodeID(), state)}
		}
	}
	return s.dialOwn(ctx, network, address)
}

// dialOwn opens a connection that no fault rule affects.
func (s *Server) dialOwn(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := s.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	local := c.LocalAddr().String()
	s.faults.own.Store(local, true)
	return &ownConn{c, func() { s.faults.own.Delete(local) }}, nil
}

// An ownConn is a connection of dialOwn.
type ownConn struct {
	net.Conn
	forget func()
}

func (c *ownConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// loginTime is how long after a dial a refusal from the same port counts as that of this connection.
const loginTime = 10 * time.Second

// ownLogins recognizes the failed logins of this package in the events. Those of TLS have no client id.
type ownLogins struct {
	began sync.Map // the time of the newest dial, by the local port
}

// record returns a function like dial that remembers each connection.
func (o *ownLogins) record(dial ownclient.DialFunc) ownclient.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		began := time.Now()
		c, err := dial(ctx, network, address)
		if err == nil {
			o.began.Store(protocol.PortOf(c.LocalAddr()), began)
		}
		return c, err
	}
}

// isRefusal reports whether e is a failed login of this package.
func (o *ownLogins) isRefusal(e event.Event) bool {
	isConnection := e.Kind == event.Refused && connfail.IsLogin(e.Action)
	isRequest := e.Kind == event.Request && e.API == kmsg.SASLAuthenticate.Int16() && e.Code != 0
	if !isConnection && !isRequest {
		return false
	}
	began, isOwn := o.began.Load(e.Port)
	if !isOwn {
		return false
	}
	after := time.Unix(0, e.At).Sub(began.(time.Time))
	return after >= 0 && after < loginTime
}

// clientEvents returns the broker's events without the failed logins of this package, which no client under test has caused.
func (s *Server) clientEvents() []event.Event {
	return slices.DeleteFunc(s.Events().Kept(), s.faults.logins.isRefusal)
}

// ownRefusal returns the reason why the broker last refused a login of this package since the given time, or "".
func (s *Server) ownRefusal(since time.Time) string {
	for _, e := range slices.Backward(s.Events().Kept()) {
		if s.faults.logins.isRefusal(e) && !time.Unix(0, e.At).Before(since) {
			return phrase.Printable(e.Reason)
		}
	}
	return ""
}
