package cli

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
)

// An anonymousClient is the address of a broker. It sends each request as the first request of a new connection, with
// or without TLS. Package kgo cannot do this: it starts with its own ApiVersions request, and a broker that requires a
// login responds to only one.
type anonymousClient string

// maxAnonymousResponse is the maximum size of a response in bytes. The requests name no topics.
const maxAnonymousResponse = 1 << 20

func (c anonymousClient) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	response, err := c.exchange(ctx, request, false)
	if err == nil || isDialError(err) || ctx.Err() != nil {
		return response, err
	}
	response, errTLS := c.exchange(ctx, request, true)
	if remote := new(net.OpError); errors.As(errTLS, &remote) && remote.Op == "remote error" {
		// these commands have no flag for a client certificate
		return nil, fmt.Errorf("it refuses a client without a certificate (%w)", remote.Err)
	}
	if errTLS != nil {
		return nil, fmt.Errorf("no response to %s: %w", kmsg.NameForKey(request.Key()), withoutAddress(err))
	}
	return response, nil
}

func (c anonymousClient) exchange(ctx context.Context, request kmsg.Request, secure bool) (kmsg.Response, error) {
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", string(c))
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // the read below reports it
	conn := raw
	if secure {
		// The certificate is not verified: this sends no secret, and the page that it finds is served without TLS.
		host, _, _ := net.SplitHostPort(string(c))
		conn = tls.Client(raw, &tls.Config{ServerName: host, InsecureSkipVerify: true})
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(pagelookup.ClientID)).AppendRequest(nil, request, 1)); err != nil {
		return nil, err
	}
	frame, err := protocol.ReadFrame(bufio.NewReader(conn), maxAnonymousResponse, nil, nil)
	if err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	_, body, err := protocol.ParseResponse(request.Key(), request.GetVersion(), frame)
	if err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	return response, protocol.Decode(response, body)
}

// isDialError reports whether err is a failure to establish a connection.
func isDialError(err error) bool {
	var network *net.OpError
	return errors.As(err, &network) && network.Op == "dial"
}

// withoutAddress returns the cause of a *net.OpError or *url.Error in err, for messages that name the address
// themselves. It returns other errors unchanged.
func withoutAddress(err error) error {
	if network := new(net.OpError); errors.As(err, &network) {
		return network.Err
	}
	if request := new(url.Error); errors.As(err, &request) {
		return request.Err
	}
	return err
}
