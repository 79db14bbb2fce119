package proxy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// logIn performs the SASL login of Config.Login, if set, on a connection that the proxy has opened for itself. Clients
// log in on their own connections.
func (p *Proxy) logIn(ctx context.Context, up *side) error {
	if p.config.Login == nil {
		return nil
	}
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, p.config.Login.Name()
	chosen, err := request[*kmsg.SASLHandshakeResponse](p, up, handshake)
	if err == nil {
		err = kerr.ErrorForCode(chosen.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	session, token, err := p.config.Login.Authenticate(ctx, up.RemoteAddr().String())
	for done := false; !done && err == nil; {
		step := kmsg.NewPtrSASLAuthenticateRequest()
		step.Version, step.SASLAuthBytes = 1, token
		var response *kmsg.SASLAuthenticateResponse
		if response, err = request[*kmsg.SASLAuthenticateResponse](p, up, step); err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err == nil {
			done, token, err = session.Challenge(response.SASLAuthBytes)
		}
	}
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	return nil
}

// request sends the proxy's own request message on the connection up, and returns the response.
func request[R kmsg.Response](p *Proxy, up *side, message kmsg.Request) (result R, err error) {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("oncelog-proxy")).AppendRequest(nil, message, 1)
	if frame == nil {
		return result, fmt.Errorf("%T: %w", message, protocol.ErrTooLong)
	}
	response, err := p.roundTrip(up, protocol.Request{Key: message.Key(), Version: message.GetVersion(), CorrelationID: 1}, frame)
	if err != nil {
		return result, err
	}
	return response.(R), nil
}

// isDenied reports whether the client lacked a permission for any part of its request.
func isDenied(response kmsg.Response) bool {
	return slices.ContainsFunc(ErrorCodes(response), func(name string) bool { return strings.HasSuffix(name, "_AUTHORIZATION_FAILED") })
}
