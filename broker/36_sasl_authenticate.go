package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
)

// SaslAuthenticate: v0-2
//
//   - The request carries one token of the client, and the response the broker's token. The last response states when
//     the client must reauthenticate.
//   - After a failed login, the response is delayed and the connection is closed.
//
// Versions: v1 session lifetime (KIP-368); v2 flexible.
func (b *core) saslAuthenticate(ctx context.Context, req *kmsg.SASLAuthenticateRequest, resp *kmsg.SASLAuthenticateResponse) error {
	l := server.LoginFrom(ctx)
	if l == nil || !l.ExpectsToken() {
		return kafkaerr.New(kerr.IllegalSaslState, "SaslAuthenticate request received after successful authentication")
	}
	token, lifetime, err := l.Step(ctx, req.SASLAuthBytes)
	resp.ErrorMessage = new(string)
	resp.SASLAuthBytes, resp.SessionLifetimeMillis = token, lifetime.Milliseconds()
	return err
}
