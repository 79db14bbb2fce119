package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/replication/transport"
)

var allListeners = flag.Bool("listeners", false, "TestNoListenerIsMoreOpenThanItsSettings tries every combination")

// A listenerKind is a security protocol with a value of ssl.client.auth.
type listenerKind struct{ protocol, clientAuth string }

var listenerKinds = []listenerKind{
	{"PLAINTEXT", "none"}, {"SSL", "none"}, {"SSL", "requested"}, {"SSL", "required"},
	{"SASL_PLAINTEXT", "none"}, {"SASL_SSL", "none"}, {"SASL_SSL", "required"},
}

func (k listenerKind) encrypts() bool         { return strings.HasSuffix(k.protocol, "SSL") }
func (k listenerKind) needsPassword() bool    { return strings.HasPrefix(k.protocol, "SASL") }
func (k listenerKind) needsCertificate() bool { return k.clientAuth == "required" }

// The three listeners of a broker. Each has a different password.
const (
	clientListener     = "client"
	betweenListener    = "between"
	controllerListener = "controller"
)

// A listenerMix is the settings of one broker. With an authorizer, only brokers have permissions.
type listenerMix struct {
	kinds      map[string]listenerKind
	authorizer bool
}

func (m listenerMix) String() string {
	return fmt.Sprint(m.kinds[clientListener], m.kinds[betweenListener], m.kinds[controllerListener], " authorizer=", m.authorizer)
}

// A visitor is a client that tries to get access with certain credentials.
type visitor struct {
	name        string
	certificate string   // its common name, or "" if it has no certificate
	passwords   []string // the listeners whose password it has; on the client listener it is alice
	token       bool     // whether it has the page's token
}

var visitors = []visitor{
	{name: "a stranger"},
	{name: "a client's certificate", certificate: "alice"},
	{name: "a client's password", passwords: []string{clientListener}},
	{name: "a client with both", certificate: "alice", passwords: []string{clientListener}},
	{name: "the brokers' passwords", passwords: []string{betweenListener, controllerListener}},
	{name: "their passwords and a client's certificate", certificate: "alice", passwords: []string{betweenListener, controllerListener}},
	{name: "their certificate and one password", certificate: "broker", passwords: []string{betweenListener}},
	{name: "their certificate and the other password", certificate: "broker", passwords: []string{controllerListener}},
	{name: "a broker", certificate: "broker", passwords: []string{betweenListener, controllerListener}, token: true},
}

// passes reports whether the named listener should admit the test client v: v must have all credentials that the
// listener requires and, with an authorizer, be identified as a broker.
func (m listenerMix) passes(v visitor, listener string) bool {
	kind := m.kinds[listener]
	if kind.needsPassword() && !slices.Contains(v.passwords, listener) || kind.needsCertificate() && v.certificate == "" {
		return false
	}
	switch {
	case !m.authorizer:
		return true
	case listener == clientListener:
		return kind.protocol == "SSL" && kind.clientAuth != "none" && v.certificate == "broker"
	default: // brokers always present their certificate, and PLAINTEXT cannot identify them
		return kind.protocol != "SSL" || v.certificate == "broker"
	}
}

// admits reports whether the test client v should have access to the inter-broker port, the schema registry and the
// console page. Between brokers, the rules of the inter-broker and controller listeners both apply; the registry
// follows the client listener. The page requires its token if the broker has credentials, or if a port for clients
// rejects a client without any.
func (m listenerMix) admits(v visitor) (between, registry, page bool) {
	open := !m.kinds[clientListener].encrypts() && !m.restricts()
	return m.passes(v, betweenListener) && m.passes(v, controllerListener), m.passes(v, clientListener), open || v.token
}

// restricts reports whether the broker has permissions, or a port that rejects a client without credentials.
func (m listenerMix) restricts() bool {
	stranger := visitors[0]
	return !m.passes(stranger, clientListener) || !m.passes(stranger, betweenListener) || m.kinds[controllerListener].needsCertificate()
}

// listenerMixes returns combinations of security settings for a broker's three listeners, with and without an
// authorizer: all of them with -listeners, and otherwise a sample.
func listenerMixes() (mixes []listenerMix) {
	n := len(listenerKinds)
	for i := range 2 * n * n * n {
		controller, between := listenerKinds[i%n], listenerKinds[i/n%n]
		client := listenerKinds[i/(n*n)%n]
		differ := controller.needsPassword() && !controller.encrypts() && between == listenerKind{"SSL", "required"} ||
			controller == listenerKind{"SSL", "required"} && between == listenerKind{"SASL_SSL", "none"}
		sampled := *allListeners || i%29 == 0 || i%101 == 0
		if sampled || differ && i < n*n { // each has a requirement that the other lacks
			kinds := map[string]listenerKind{controllerListener: controller, betweenListener: between, clientListener: client}
			mixes = append(mixes, listenerMix{kinds: kinds, authorizer: i >= n*n*n})
		}
	}
	return mixes
}

// A testAuthority has issued the certificates of "broker" and "alice".
type testAuthority struct {
	pem          string
	chains, keys map[string][]byte
}

func newTestAuthority(t *testing.T) *testAuthority {
	t.Helper()
	ca, err := auth.NewAuthority("test CA", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	a := &testAuthority{pem: string(ca.PEM), chains: map[string][]byte{}, keys: map[string][]byte{}}
	for _, name := range []string{"broker", "alice"} {
		if a.chains[name], a.keys[name], err = ca.Issue(pkix.Name{CommonName: name}, time.Hour, "127.0.0.1"); err != nil {
			t.Fatal(err)
		}
	}
	return a
}

// settings returns the arguments that configure the broker's key store and trust store.
func (a *testAuthority) settings() []string {
	return asSettings("ssl.keystore.type=PEM", "ssl.keystore.certificate.chain="+string(a.chains["broker"]),
		"ssl.keystore.key="+string(a.keys["broker"]), "ssl.truststore.type=PEM", "ssl.truststore.certificates="+a.pem)
}

func asSettings(pairs ...string) (args []string) {
	for _, pair := range pairs {
		args = append(args, "--set", pair)
	}
	return args
}

// client returns a TLS configuration that trusts the authority and presents the named certificate, if any.
func (a *testAuthority) client(t *testing.T, name string) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	config.RootCAs.AppendCertsFromPEM([]byte(a.pem))
	if name != "" {
		pair, err := tls.X509KeyPair(a.chains[name], a.keys[name])
		if err != nil {
			t.Error(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

const withAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// arguments returns the oncelog serve command line of a single-node cluster whose listeners have m's security settings.
// controller is the address of the controller listener.
func (m listenerMix) arguments(dir, controller string) []string {
	var protocols []string
	settings := []string{
		"log.dirs=" + dir, "node.id=1", "cluster.id=mix", "controller.quorum.voters=1@" + controller, "controller.listener.names=CONTROLLER",
		"listeners=CLIENT://127.0.0.1:0,BETWEEN://127.0.0.1:0,CONTROLLER://" + controller, "inter.broker.listener.name=BETWEEN",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
		"connection.failed.authentication.delay.ms=0", "oncelog.events=16", "oncelog.founding.wait.ms=0",
	}
	for name, kind := range m.kinds {
		protocols = append(protocols, strings.ToUpper(name)+":"+kind.protocol)
		settings = append(settings, fmt.Sprintf("listener.name.%s.ssl.client.auth=%s", name, kind.clientAuth), fmt.Sprintf(
			`listener.name.%s.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
				`username="broker" password="%[1]s" user_broker="%[1]s" user_alice="client";`, name))
	}
	if m.authorizer {
		settings = append(settings, withAuthorizer, "super.users=User:broker;User:CN=broker")
	}
	settings = append(settings, "listener.security.protocol.map="+strings.Join(protocols, ","))
	return append([]string{"serve", "--http", "127.0.0.1:0", "--schema-registry=127.0.0.1:0"}, asSettings(settings...)...)
}

// serveHere runs a server command in the test's process until the test ends. It returns the first line of its output, and its log.
func serveHere(t *testing.T, args ...string) (said []byte, log *lines) {
	t.Helper()
	printed, out := io.Pipe()
	log = new(lines)
	var running sync.WaitGroup
	running.Go(func() {
		defer out.Close()
		run(t.Context(), append(args, "-o", "json"), strings.NewReader(""), out, log)
	})
	t.Cleanup(running.Wait)
	said, err := bufio.NewReader(printed).ReadBytes('\n')
	if err != nil {
		t.Fatalf("%s: %v: %s", args[0], err, log)
	}
	return said, log
}

// bannerIn decodes said, the JSON line with its addresses that a broker prints at startup.
func bannerIn(t *testing.T, said []byte) (b banner) {
	t.Helper()
	if err := json.Unmarshal(said, &b); err != nil {
		t.Fatal(err)
	}
	return b
}

// joins reports whether the inter-broker listener at address accepts any of the handshakes that the test client v can
// attempt with its passwords and the TLS configuration secure.
func (m listenerMix) joins(t *testing.T, v visitor, secure *tls.Config, address string) bool {
	var known [][]byte
	for _, listener := range []string{betweenListener, controllerListener} {
		if m.kinds[listener].needsPassword() && slices.Contains(v.passwords, listener) {
			known = append(known, []byte("broker\x00"+listener))
		}
	}
	tries := [][][]byte{append(known, nil, nil)}
	if slices.Contains(v.passwords, clientListener) {
		tries = append(tries, [][]byte{[]byte("alice\x00client"), nil})
	}
	if !m.kinds[betweenListener].encrypts() && !m.kinds[controllerListener].encrypts() {
		secure = nil
	}
	var admitted atomic.Bool
	var trying sync.WaitGroup // concurrently, because the broker delays each refusal
	for _, secrets := range tries {
		second := &transport.Second{
			Secret: secrets[1], Greetings: func() (bool, bool) { return true, false },
			Credential: func(net.Conn) ([]byte, error) { return nil, nil },
		}
		for _, second := range []*transport.Second{nil, second} {
			trying.Go(func() {
				if greet(t, transport.Config{Secret: secrets[0], Second: second}, secure, address) == nil {
					admitted.Store(true)
				}
			})
		}
	}
	trying.Wait()
	return admitted.Load()
}

// greet connects to the inter-broker listener at address as node 9, with the secrets in config and with TLS if secure
// is not nil, and makes one call. It returns nil if the broker accepts it.
func greet(t *testing.T, config transport.Config, secure *tls.Config, address string) error {
	config.NodeID, config.ClusterID, config.Introducer = 9, "mix", emptyBroker{}
	config.Receive = func(int32, transport.Group, any) transport.Wait { return nil }
	config.Call = func(context.Context, int32, []byte) ([]byte, error) { return nil, nil }
	if secure != nil {
		config.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return (&tls.Dialer{Config: secure}).DialContext(ctx, "tcp", address)
		}
	}
	mesh, err := transport.Open(config)
	if err != nil {
		t.Error(err)
		return err
	}
	defer mesh.Close()
	_, err = mesh.CallAddress(t.Context(), address, []byte{1, 7, '{', '}'})
	return err
}

// An emptyBroker introduces itself as a broker without metadata, and accepts all others.
type emptyBroker struct{}

func (emptyBroker) Introduce(context.Context, int32) ([]byte, error)    { return []byte("{}"), nil }
func (emptyBroker) Check(context.Context, transport.Introduction) error { return nil }

// reads reports whether a GET of url by the test client v returns 200. It sends token if v may use it and it is not
// empty, and otherwise v's client password, if any.
func reads(t *testing.T, v visitor, secure *tls.Config, url, token string) bool {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, strings.Replace(url, "localhost", "127.0.0.1", 1), nil)
	if err != nil {
		t.Error(err)
		return false
	}
	if v.token && token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	} else if slices.Contains(v.passwords, clientListener) {
		request.SetBasicAuth("alice", "client")
	}
	response, err := (&http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false // the TLS handshake failed
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// For each mix of listener security settings, the inter-broker listener, the schema registry and the console page admit
// only the clients whose credentials those settings allow.
func TestNoListenerIsMoreOpenThanItsSettings(t *testing.T) {
	t.Parallel()
	authority := newTestAuthority(t)
	var brokers sync.WaitGroup
	running := make(chan struct{}, 3) // brokers also spend time waiting before each rejection
	for _, m := range sweep.Slice(1, listenerMixes()) {
		running <- struct{}{}
		brokers.Go(func() {
			defer func() { <-running }()
			t.Run(m.String(), func(t *testing.T) { m.try(t, authority) })
		})
	}
	brokers.Wait()
}

func (m listenerMix) try(t *testing.T, authority *testAuthority) {
	controller, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	said, log := serveHere(t, append(m.arguments(t.TempDir(), controller), authority.settings()...)...)
	b := bannerIn(t, said)
	page, token, _ := strings.Cut(b.Console, "/?token=")
	var visits sync.WaitGroup
	for _, v := range visitors {
		visits.Go(func() {
			secure := authority.client(t, v.certificate)
			between, registry, console := m.admits(v)
			for place, result := range map[string][2]bool{
				"between brokers": {m.joins(t, v, secure, controller), between},
				"the registry":    {reads(t, v, secure, b.SchemaRegistry+"/subjects", ""), registry},
				"the page":        {reads(t, v, nil, page+"/api/events?follow=false", token), console},
				"the metrics":     {reads(t, v, nil, page+"/metrics", token), v.token || !m.restricts()},
			} {
				if result[0] != result[1] {
					t.Errorf("%s, %s: admitted %t, want %t", v.name, place, result[0], result[1])
				}
			}
		})
	}
	visits.Wait()
	stranger := visitors[0]
	joins, _, _ := m.admits(stranger)
	guarded := m.authorizer || !m.passes(stranger, clientListener)
	if warns := strings.Contains(log.String(), "can join the cluster as a broker"); warns != (joins && guarded) {
		t.Errorf("the broker warns of an open listener between brokers: %t", warns)
	}
}
