package broker

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/server"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// AdmitToSchemas implements [Broker.AdmitToSchemas].
func (b *core) AdmitToSchemas(r *http.Request, change bool) error {
	e := b.endpoints.At(0)
	who := acl.Subject{Principal: protocol.Anonymous}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		who.Host = acl.PlainHost(host)
	}
	name, err := e.IdentifySender(r)
	if errors.Is(err, server.ErrNoCredentials) {
		return fmt.Errorf("%w: %w", err, kerr.SaslAuthenticationFailed)
	}
	if err != nil {
		b.logger.Warn("login failed", "listener", "schema registry", "peer", r.RemoteAddr, "error", err)
		sleep.For(r.Context(), b.settings().FailedLoginDelay)
		return fmt.Errorf("the user, the password or the token is wrong: %w", kerr.SaslAuthenticationFailed)
	}
	if name != "" {
		who.Principal = name
	}
	op := acl.Read
	if change {
		op = acl.Write
	}
	if b.authorizer != nil && !b.authorizer.Rules().Allowed(who, op, acl.Topic, registrystore.Topic) {
		return fmt.Errorf("%s has no permission to %s the topic %s: %w",
			who.Principal, strings.ToLower(op.String()), registrystore.Topic, kerr.TopicAuthorizationFailed)
	}
	return nil
}
