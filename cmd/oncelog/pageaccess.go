package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/protocol/httpaccess"
)

// This file collects the facts by which package httpaccess decides whether a server needs a token.

// tokenFor returns the token of a server: the one in the file, or a new one. It is empty if the server needs none.
func (f *tokenFlag) tokenFor(server httpaccess.Server) (string, error) {
	if !server.NeedsToken() {
		return "", nil
	}
	given, err := f.token()
	return cmp.Or(given, rand.Text()), err
}

// besideBrokers describes a server of brokers with these properties, which connects to them as own says. It sets no address.
func besideBrokers(properties map[string]string, own auth.Client) httpaccess.Server {
	return httpaccess.Server{
		Credentials: own.TLS != nil || own.Mechanism != "", // with TLS, the brokers' pages show the brokers' certificate
		Restricted:  strings.TrimSpace(properties["authorizer.class.name"]) != "",
	}
}

// beforeBrokers describes a server that connects to any brokers as the flags say. It sets no address.
func (c *clientFlags) beforeBrokers(ctx context.Context, extra ...kgo.Opt) (server httpaccess.Server, err error) {
	secure, login, err := c.access()
	if err != nil {
		return server, err
	}
	if server.Credentials = login != nil || secure != nil && len(secure.Certificates) > 0; server.Credentials {
		return server, nil
	}
	options, err := c.options()
	if err != nil {
		return server, err
	}
	client, err := kgo.NewClient(slices.Concat(options, extra, []kgo.Opt{kgo.RequestRetries(0)})...)
	if err != nil {
		return server, usage("%w", err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, findTime)
	defer cancel()
	server.Restricted = !isUnrestricted(ctx, client)
	return server, nil
}

// isUnrestricted reports whether the brokers are known to serve this client and to have no authorizer.
func isUnrestricted(ctx context.Context, client *kgo.Client) bool {
	if client.Ping(ctx) != nil {
		return false // they are down, or need a login
	}
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil {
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

// shareToken lets other commands of this system user find the token of a server, until forget is called.
func shareToken(logger *slog.Logger, asked, at, token string) (forget func() error) {
	if token != "" {
		forget, err := recordPage(pageRecord{Addresses: namesOf(asked, at), Token: token})
		if err == nil {
			return forget
		}
		logger.Warn("other commands need --token-file for this address", "address", at, "error", err)
	}
	return func() error { return nil }
}
