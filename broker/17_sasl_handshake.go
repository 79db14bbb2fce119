package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
)

// SaslHandshake: v0-1
//
//   - The request selects the mechanism of a login. It fails with ILLEGAL_SASL_STATE on a listener without logins, and
//     on a connection that has logged in and need not reauthenticate.
//   - With v0, the SASL tokens that follow are sent bare, without a request header.
func (b *core) saslHandshake(ctx context.Context, req *kmsg.SASLHandshakeRequest, resp *kmsg.SASLHandshakeResponse) error {
	l := server.LoginFrom(ctx)
	if l == nil || l.IsDone() {
		return kerr.IllegalSaslState
	}
	resp.SupportedMechanisms = l.Mechanisms() // also if the requested mechanism is rejected
	resp.ErrorCode = protocol.Code(l.Begin(req.Mechanism, req.Version))
	return nil
}
