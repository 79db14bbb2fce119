package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/testkit/console"
)

// This file collects the facts from which package httpaccess decides whether a server needs a token.

// tokenFor returns the access token for an HTTP server: the one in --token-file, or a new random one. It returns "" if
// the server needs none.
func tokenFor(f *cli.TokenFlag, server httpaccess.Server) (string, error) {
	if !server.NeedsToken() {
		return "", nil
	}
	given, err := f.Token()
	return cmp.Or(given, rand.Text()), err
}

// hiddenToken is printed in place of a token that must stay out of logs.
const hiddenToken = "printed only on a terminal; oncelog's commands find it, and --token-file sets your own"

// hidesToken reports whether a banner must omit the token of a server. That is so if the token
// replaces a login or permissions, and the banner may end up in a log. JSON is for the program that
// has started the command.
func hidesToken(a *cli.App, replacesLogin bool) bool {
	_, onTerminal := a.Out.(*cli.Terminal)
	return replacesLogin && !onTerminal && a.Format != "json"
}

// besideBrokers returns the facts that decide whether an HTTP server beside local brokers needs a token: whether its
// own client settings have TLS or SASL, and whether the brokers' properties name an authorizer. It does not set the
// address.
func besideBrokers(properties map[string]string, own auth.Client) httpaccess.Server {
	return httpaccess.Server{
		Credentials: own.TLS != nil || own.Mechanism != "", // with TLS, the brokers' pages show the brokers' certificate
		Restricted:  hasAuthorizer(properties),
	}
}

// A brokerAccess is what brokers require of a client without credentials.
type brokerAccess int32

const (
	accessUnknown    brokerAccess = iota // no broker has responded
	accessOpen                           // nothing
	accessRestricted                     // a login or permissions
)

// beforeBrokers returns the facts that decide whether an HTTP server in front of external brokers needs a token:
// whether the client flags hold credentials and, if not, whether the brokers turn out to restrict their clients. It
// does not set the address. If unknown is true, the server is restricted only because no broker has responded.
func beforeBrokers(ctx context.Context, c *cli.ClientFlags, extra ...kgo.Opt) (server httpaccess.Server, unknown bool, err error) {
	secure, login, err := c.Access()
	if err != nil {
		return server, false, err
	}
	if server.Credentials = login != nil || secure != nil && len(secure.Certificates) > 0; server.Credentials {
		return server, false, nil
	}
	access, err := probeAccess(ctx, c, extra...)
	server.Restricted = access != accessOpen
	return server, access == accessUnknown, err
}

// A responseHook records that a broker has responded.
type responseHook struct{ atomic.Bool }

func (h *responseHook) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if err == nil {
		h.Store(true)
	}
}

// probeAccess determines whether the first bootstrap broker that responds requires a login or permissions. It returns
// accessUnknown if none responds, and an error only for invalid flags.
func probeAccess(ctx context.Context, c *cli.ClientFlags, extra ...kgo.Opt) (brokerAccess, error) {
	options, err := c.Options()
	if err != nil {
		return accessUnknown, err
	}
	var responded responseHook
	own := []kgo.Opt{kgo.ClientID(console.ClientID), kgo.RequestRetries(0), kgo.WithHooks(&responded)}
	client, err := kgo.NewClient(slices.Concat(options, extra, own)...)
	if err != nil {
		return accessUnknown, cli.Usage("%w", err)
	}
	defer client.Close()
	for _, seed := range client.SeedBrokers() {
		requestCtx, cancel := context.WithTimeout(ctx, cli.FindTime)
		open := isUnrestricted(requestCtx, seed)
		cancel()
		switch {
		case open:
			return accessOpen, nil
		case responded.Load() && ctx.Err() == nil:
			return accessRestricted, nil
		}
	}
	return accessUnknown, nil
}

// isUnrestricted reports whether a broker is known to serve this client and to have no authorizer.
func isUnrestricted(ctx context.Context, client kmsg.Requestor) bool {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = []kmsg.MetadataRequestTopic{}
	if _, err := metadata.RequestWith(ctx, client); err != nil {
		return false // it is down, or needs a login
	}
	hello := kmsg.NewPtrApiVersionsRequest()
	hello.ClientSoftwareName, hello.ClientSoftwareVersion = "oncelog", "1" // brokers reject empty ones
	versions, err := hello.RequestWith(ctx, client)
	if err != nil || versions.ErrorCode != 0 {
		return false
	}
	request := kmsg.NewPtrDescribeACLsRequest()
	if !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == request.Key() }) {
		return true
	}
	request.ResourceType, request.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeAny
	request.Operation, request.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	response, err := request.RequestWith(ctx, client)
	return err == nil && response.ErrorCode == kerr.SecurityDisabled.Code
}

// shareToken records the token of a server in a temporary file, where other commands of this system user find it until
// forget is called. configured is the requested listen address, and at the actual one. A failure is only logged.
func shareToken(logger *slog.Logger, configured, at, token string) (forget func() error) {
	if token != "" {
		forget, err := cli.RecordPage(cli.PageRecord{Addresses: cli.ServerNames(configured, at), Token: token})
		if err == nil {
			return forget
		}
		logger.Warn("other commands need --token-file for this address", "address", at, "error", err)
	}
	return func() error { return nil }
}
