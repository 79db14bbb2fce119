package serve

import (
	"crypto/tls"
	"net"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/protocol"
)

// registrySetting is the equivalent of --schema-registry for a configuration file and the container image.
const registrySetting = "oncelog.schema.registry"

// openRegistry creates the cluster's schema registry, and lets the schemas of --schema use it with own, the brokers' login.
func (s *localBrokers) openRegistry(own auth.Client) {
	s.cluster.OpenRegistry(own, s.logger)
	if schemas, ok := s.cluster.Base.Schemas.(*baseSchemas); ok {
		schemas.registry = serde.Within(s.cluster.Registry(), own.User, own.Password)
	}
}

// serveRegistry starts the schema registry's HTTP server at the address in f, with TLS if secure is not nil. An empty
// address disables it, and "on" selects the default. login reports whether the first listener has SASL.
func (s *localBrokers) serveRegistry(f *brokerFlags, secure *tls.Config, login bool) error {
	address := f.registry
	switch address {
	case "":
		return nil
	case "on":
		address = cli.DefaultRegistry
	}
	l, err := protocol.Listen(freeport.ListenAt, address)
	if err != nil && f.registry == "on" && f.registryFree {
		address = "localhost:0"
		l, err = protocol.Listen(freeport.ListenAt, address)
	}
	if err != nil {
		return listenError("run the schema registry", err, "--schema-registry=localhost:PORT")
	}
	s.registry = "http://" + local.Localhost(l.Addr().String())
	handler := s.cluster.ReportingHosts(s.guardRegistry(s.cluster.Registry(), l.Addr(), secure, login))
	if secure != nil {
		s.registry = "https" + strings.TrimPrefix(s.registry, "http")
		l = tls.NewListener(l, secure)
	}
	s.cluster.RegistryURL.Store(new(s.registry))
	s.servers = append(s.servers, &server{address: address, listener: l, stop: serveOn(s.app, l, handler)})
	if err := s.record(cli.PageRecord{Addresses: s.cluster.Bootstrap(), Registry: s.registry}); err != nil {
		s.logger.Info("oncelog consume needs --schema-registry", "error", err)
	}
	return nil
}

// guardRegistry wraps the handler of a schema registry that listens at the given address so that foreign web pages in a
// browser cannot reach it; with TLS, it returns the handler unchanged. It logs a warning if the registry is open to
// other machines with neither a login nor client certificates.
func (s *localBrokers) guardRegistry(registry http.Handler, at net.Addr, secure *tls.Config, login bool) http.Handler {
	loopback := httpaccess.IsLoopback(at)
	if !loopback && !login && (secure == nil || secure.ClientAuth != tls.RequireAndVerifyClientCert) {
		s.logger.Warn("the schema registry is open to the network without authentication. It has the logins of the first listener: "+
			"put one with SASL first in listeners, or serve the registry on localhost", "address", at.String())
	}
	switch {
	case secure != nil: // the certificate already binds the host name
		return registry
	case loopback:
		return local.OnlyLocal(registry)
	}
	return local.NotRebound(registry)
}
