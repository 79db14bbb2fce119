package main

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/httpaccess"
)

const (
	// defaultRegistry is the conventional address of a schema registry.
	defaultRegistry = "localhost:8081"
	// registrySetting is the equivalent of --schema-registry for a configuration file and the container image.
	registrySetting = "oncelog.schema.registry"
	// registryVariable is the environment variable with the URL of a schema registry.
	registryVariable = "SCHEMA_REGISTRY_URL"
)

// serveRegistry starts the schema registry's HTTP server at the address in f, with TLS if secure is not nil. An empty
// address disables it, and "on" selects the default. login reports whether the first listener has SASL.
func (s *localBrokers) serveRegistry(f *brokerFlags, secure *tls.Config, login bool) error {
	address := f.registry
	switch address {
	case "":
		return nil
	case "on":
		address = defaultRegistry
	}
	l, err := protocol.Listen(net.Listen, address)
	if err != nil && f.registry == "on" && f.registryFree {
		address = "localhost:0"
		l, err = protocol.Listen(net.Listen, address)
	}
	if err != nil {
		return usage("run the schema registry: %w; choose another port, such as --schema-registry=localhost:0 for a free one", err)
	}
	s.registry = "http://" + local.Localhost(l.Addr().String())
	handler := s.guardRegistry(s.cluster.Registry(), l.Addr(), secure, login)
	if secure != nil {
		s.registry = "https" + strings.TrimPrefix(s.registry, "http")
		l = tls.NewListener(l, secure)
	}
	s.servers = append(s.servers, &server{address: address, listener: l, stop: s.app.serveOn(l, handler)})
	if err := s.record(pageRecord{Addresses: s.cluster.Bootstrap(), Registry: s.registry}); err != nil {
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

// registryFlags holds the --schema-registry flag of client commands.
type registryFlags struct{ url string }

func (f *registryFlags) on(flags *pflag.FlagSet) {
	flags.StringVar(&f.url, "schema-registry", "",
		"URL of the schema registry; none: use no schemas (default: "+registryVariable+", or that of the oncelog broker on this machine)")
}

// schemas returns a client of the schema registry that the flag, the environment or a local oncelog broker names, in
// that order. It returns nil if there is none.
func (a *app) schemas(f *registryFlags) (*serde.Client, error) {
	if _, err := a.client.readFile(); err != nil { // it may name the brokers
		return nil, err
	}
	theirs := ""
	for _, b := range a.client.brokers {
		theirs = cmp.Or(theirs, registryOf(local.Localhost(b)))
	}
	found := cmp.Or(f.url, os.Getenv(registryVariable), theirs)
	found, _, _ = strings.Cut(found, ",") // clients take a list
	at, err := url.Parse(found)
	isURL := err == nil && at.Host != "" && (at.Scheme == "http" || at.Scheme == "https")
	switch {
	case found == "" || found == "none":
		return nil, nil
	case !isURL && f.url == "":
		return nil, nil // other programs use the variable too, and some accept mock://x
	case !isURL:
		// the value is not quoted, because it can contain a password
		return nil, usage("--schema-registry must be a URL such as http://%s", defaultRegistry)
	}
	client, err := a.client.forRegistry(at.Scheme+"://"+local.Localhost(at.Host) == theirs)
	return &serde.Client{URL: found, HTTP: client}, err
}

// forRegistry returns the HTTP client for a schema registry. It sends the Kafka login only to the brokers' own registry
// (ofBrokers), unless the --command-config file says otherwise, because any other server could misuse the password.
func (c *clientFlags) forRegistry(ofBrokers bool) (*http.Client, error) {
	secure, _, err := c.access()
	if err != nil {
		return nil, err
	}
	configured, err := c.readFile()
	if err != nil {
		return nil, err
	}
	user, password, given := strings.Cut(configured.RegistryUser, ":")
	login := &auth.Client{User: user, Password: password}
	if !given && (ofBrokers || configured.SharesLogin) {
		login = configured
	}
	if login == configured && c.saslName != "" {
		if password, err = firstLine(c.password); err != nil {
			return nil, err
		}
		login = &auth.Client{User: c.user, Password: password}
	}
	if secure != nil && !ofBrokers { // --tls-insecure applies only to the brokers
		secure = secure.Clone()
		secure.InsecureSkipVerify = false
		secure.VerifyConnection = nil
	}
	return &http.Client{
		Timeout:   c.timeout,
		Transport: loggedIn{login, &http.Transport{TLSClientConfig: secure}},
		// The login is for this server alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// A loggedIn is an HTTP transport that adds a user and a password, or a token, to requests that have no credentials.
type loggedIn struct {
	login *auth.Client
	next  http.RoundTripper
}

func (t loggedIn) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") != "" {
		return t.next.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	if t.login.User != "" {
		r.SetBasicAuth(t.login.User, t.login.Password)
	}
	if t.login.Token != nil {
		token, err := t.login.Token(r.Context())
		if err != nil {
			return nil, err
		}
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return t.next.RoundTrip(r)
}

// A deserializer converts keys and values to JSON. When it cannot, it prints a note, once for each cause.
type deserializer struct {
	schemas  *serde.Client // nil if there is no schema registry
	off      bool          // the user asked for raw bytes
	notes    io.Writer
	reported map[cause]bool
}

// A cause identifies a kind of decoding failure. It has no schema id, because in binary data each record can appear to
// have a different one.
type cause struct {
	at     serde.Place // zero if the cause is the same for all topics
	kind   error
	status int // HTTP status of a rejected request
}

func (a *app) deserializer(f *registryFlags) (*deserializer, error) {
	schemas, err := a.schemas(f)
	return &deserializer{schemas, cmp.Or(f.url, os.Getenv(registryVariable)) == "none", a.err, map[cause]bool{}}, err
}

// longSize is the size in bytes of a number from Kafka's LongSerializer. Many such numbers, such as timestamps, start
// like a schema id.
const longSize = 8

// json decodes b, which is the "key" or "value" (part) of record r, to JSON with its registered schema. It returns nil
// if it cannot, and prints a note once for each cause.
func (d *deserializer) json(r *kgo.Record, part string, b []byte) json.RawMessage {
	why := cause{at: serde.Place{Topic: r.Topic, Key: part == "key"}}
	var named []byte
	for _, h := range r.Headers {
		if h.Key == "__"+part+"_schema_id" {
			named = h.Value
		}
	}
	text, err := d.schemas.DecodeWithHeader(why.at, named, b)
	var refusal serde.Refusal
	switch {
	case err == nil || d.off || r.Attrs.IsControl() || json.Valid(b):
		return text
	case errors.Is(err, serde.ErrMismatch):
		why.kind = serde.ErrMismatch
	case len(b) == longSize && named == nil:
		return nil
	case errors.Is(err, serde.ErrNoRegistry):
		why = cause{kind: serde.ErrNoRegistry}
		err = fmt.Errorf("%w; pass --schema-registry URL, or --schema-registry none if the records have no schemas", err)
	case errors.Is(err, serde.ErrNoAnswer):
		why = cause{kind: serde.ErrNoAnswer}
	case errors.As(err, &refusal):
		why.status = refusal.Status
	}
	if !d.reported[why] {
		d.reported[why] = true
		fmt.Fprintf(d.notes, "the %s at %s-%d offset %d is shown as bytes: %s\n", part, r.Topic, r.Partition, r.Offset,
			explain.Printable(err.Error()))
	}
	return nil
}
