package broker

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/auth"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// AdmitToSchemas returns an error unless the HTTP request r may read the schemas or, if change is set, modify them. The
// sender authenticates as clients of the first listener do: with a user name and a password (Basic), a token (Bearer)
// or a certificate. It needs the permission to read or write the topic _schemas.
//
// Errors: SASL_AUTHENTICATION_FAILED, TOPIC_AUTHORIZATION_FAILED.
func (b *Broker) AdmitToSchemas(r *http.Request, change bool) error {
	e := b.endpoints[0]
	who := acl.Subject{Principal: protocol.Anonymous}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		who.Host = acl.PlainHost(host)
	}
	name, err := e.identifySender(r)
	if errors.Is(err, errNoCredentials) {
		return fmt.Errorf("%w: %w", err, kerr.SaslAuthenticationFailed)
	}
	if err != nil {
		b.logger.Warn("login failed", "listener", "schema registry", "peer", r.RemoteAddr, "error", err)
		sleep.For(r.Context(), b.settings().failedLoginDelay)
		return fmt.Errorf("the user, the password or the token is wrong: %w", kerr.SaslAuthenticationFailed)
	}
	if name != "" {
		who.Principal = name
	}
	op := acl.Read
	if change {
		op = acl.Write
	}
	if b.authorizer != nil && !b.aclIndex().Allowed(who, op, acl.Topic, registrystore.Topic) {
		return fmt.Errorf("%s has no permission to %s the topic %s: %w",
			who.Principal, strings.ToLower(op.String()), registrystore.Topic, kerr.TopicAuthorizationFailed)
	}
	return nil
}

var errNoCredentials = errors.New("the request needs a user name and a password, as clients of the broker do")

// identifySender authenticates an HTTP request with the listener's SASL or TLS configuration and returns the sender's
// principal, or "" if the listener does not authenticate it.
func (e *endpoint) identifySender(r *http.Request) (principal string, err error) {
	if !usesSASL(e.protocol) {
		if r.TLS == nil {
			return "", nil
		}
		return e.tls.Principal(*r.TLS)
	}
	var who *auth.Identity
	logins := e.sasl.Load()
	token, isToken := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	user, password, hasPassword := r.BasicAuth()
	switch {
	case hasPassword:
		who, err = logins.CheckPassword(r.Context(), user, password)
	case isToken:
		who, err = logins.CheckToken(r.Context(), token)
	default:
		err = errNoCredentials
	}
	if err != nil {
		return "", err
	}
	return "User:" + who.Name, nil
}
