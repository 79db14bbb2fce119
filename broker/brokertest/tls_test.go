package brokertest_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/log/vfs"
)

const year = 365 * 24 * time.Hour

// A ca is a certificate authority for tests.
type ca struct {
	*auth.Authority
	t *testing.T
}

func newCA(t *testing.T) ca {
	t.Helper()
	a, err := auth.NewAuthority("test CA", year)
	if err != nil {
		t.Fatal(err)
	}
	return ca{a, t}
}

// server issues a certificate for hosts that expires after valid, and returns the broker's ssl.* settings that use it
// and trust this authority.
func (c ca) server(valid time.Duration, hosts ...string) map[string]string {
	c.t.Helper()
	certificate, key, err := c.Issue(pkix.Name{CommonName: "broker"}, valid, hosts...)
	if err != nil {
		c.t.Fatal(err)
	}
	return map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": string(certificate), "ssl.keystore.key": string(key),
		"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(c.PEM),
	}
}

// client returns a TLS configuration that trusts the authority. It includes a client certificate if subject has a common name.
func (c ca) client(subject pkix.Name) *tls.Config {
	c.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	config.RootCAs.AppendCertsFromPEM(c.PEM)
	if subject.CommonName != "" {
		certificate, key, err := c.Issue(subject, year)
		if err != nil {
			c.t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			c.t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

func merge(all ...map[string]string) map[string]string {
	merged := map[string]string{}
	for _, one := range all {
		maps.Copy(merged, one)
	}
	return merged
}

// connect creates a client, with TLS if secure is not nil, and with SASL if mechanism is not nil.
func connect(t *testing.T, s *brokertest.Server, secure *tls.Config, mechanism sasl.Mechanism) *kgo.Client {
	t.Helper()
	dial := s.Dial
	if secure != nil {
		dial = dialTLS(s, secure)
	}
	opts := []kgo.Opt{kgo.SeedBrokers(s.Address()), kgo.Dialer(dial), kgo.RequestRetries(0), kgo.RetryTimeout(time.Second)}
	if mechanism != nil {
		opts = append(opts, kgo.SASL(mechanism))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func ping(t *testing.T, s *brokertest.Server, secure *tls.Config, mechanism sasl.Mechanism) error {
	t.Helper()
	client := connect(t, s, secure, mechanism)
	defer client.Close()
	return client.Ping(t.Context())
}

// dialTLS returns a dial function that connects to an in-memory broker with TLS.
func dialTLS(s *brokertest.Server, config *tls.Config) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		raw, err := s.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c := tls.Client(raw, config)
		return c, c.HandshakeContext(ctx)
	}
}

func TestCertificatesNameClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, log := newCA(t), new(journal)
		s := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: merge(authority.server(year, "127.0.0.1"), map[string]string{
			"listeners": "SSL://127.0.0.1:9092", "ssl.client.auth": "required",
			"ssl.principal.mapping.rules": "RULE:^CN=(.*?),OU=dev.*$/$1/L,RULE:^CN=(\\w+)$/$1/",
		})})
		if err := ping(t, s, authority.client(pkix.Name{CommonName: "Alice", OrganizationalUnit: []string{"dev"}}), nil); err != nil {
			t.Error(err)
		}
		if err := ping(t, s, authority.client(pkix.Name{}), nil); err == nil {
			t.Error("a client without a certificate was served")
		}
		if err := ping(t, s, newCA(t).client(pkix.Name{CommonName: "Alice"}), nil); err == nil {
			t.Error("a client trusts a broker of another CA")
		}
		log.take()
		if err := ping(t, s, authority.client(pkix.Name{CommonName: "Bob", OrganizationalUnit: []string{"ops"}}), nil); err == nil {
			t.Error("a client to whose name no rule applies was served")
		}
		synctest.Wait()
		if lines := log.take(); !strings.Contains(lines, "no rule of ssl.principal.mapping.rules applies") {
			t.Errorf("the log has %q", lines)
		}
	})
}

// A listener reloads its certificate file when it changes, and keeps the old certificate if the new file is invalid.
func TestCertificatesAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, log, disk := newCA(t), newCA(t), new(journal), vfs.NewMem()
		write := func(content string) {
			t.Helper()
			f, err := disk.OpenFile("server.pem", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
			if err == nil {
				_, err = f.WriteAt([]byte(content), 0)
			}
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
		pair := func(c ca) string {
			settings := c.server(year, "127.0.0.1")
			return settings["ssl.keystore.certificate.chain"] + settings["ssl.keystore.key"]
		}
		write(pair(first))
		s := brokertest.Start(t, brokertest.Options{FS: disk, Logger: log.logger(), Properties: map[string]string{
			"listeners": "SSL://127.0.0.1:9092", "ssl.keystore.location": "server.pem", "ssl.keystore.type": "PEM",
		}})
		old := connect(t, s, first.client(pkix.Name{}), nil)
		defer old.Close()
		if err := old.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
		trust := func(want ca, when string) {
			t.Helper()
			if err := ping(t, s, want.client(pkix.Name{}), nil); err != nil {
				t.Errorf("%s: %v", when, err)
			}
		}
		trust(first, "at first")
		write(pair(second))
		time.Sleep(10 * time.Second)
		trust(second, "after the file changed")
		if err := old.Ping(t.Context()); err != nil {
			t.Errorf("a connection that was there: %v", err)
		}
		log.take()
		write("nonsense")
		time.Sleep(time.Minute)
		trust(second, "after a bad file")
		if lines := log.take(); strings.Count(lines, "cannot be used") != 1 || !strings.Contains(lines, "server.pem") {
			t.Errorf("after a bad file, the log has %q", lines)
		}
	})
}

// A client whose security settings do not match the listener fails immediately, and the broker logs the cause in one line.
func TestMismatchesAreLogged(t *testing.T) {
	for name, c := range map[string]struct {
		protocol, host string
		valid          time.Duration
		secure         bool
		log            string
	}{
		"expired certificate":     {"SSL", "127.0.0.1", -time.Minute, true, "the client does not accept the certificate"},
		"another host name":       {"SSL", "broker.example", year, true, "the client does not accept the certificate"},
		"plaintext to TLS":        {"SSL", "127.0.0.1", year, false, "the client does not use TLS, but the security protocol of this listener is SSL"},
		"TLS to plaintext":        {"PLAINTEXT", "127.0.0.1", year, true, "the client uses TLS, but the security protocol of this listener is PLAINTEXT"},
		"TLS to a plain login":    {"SASL_PLAINTEXT", "127.0.0.1", year, true, "the client uses TLS, but the security protocol of this listener is SASL_PLAINTEXT"},
		"no login where one must": {"SASL_PLAINTEXT", "127.0.0.1", year, false, "without logging in; does it have security.protocol=SASL_PLAINTEXT?"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				authority, log := newCA(t), new(journal)
				s := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: merge(authority.server(c.valid, c.host), map[string]string{
					"listeners": c.protocol + "://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users,
				})})
				log.take()
				raw, err := s.Dial(t.Context(), "tcp", s.Address())
				if err != nil {
					t.Fatal(err)
				}
				defer raw.Close()
				began := time.Now()
				if c.secure {
					err = tls.Client(raw, authority.client(pkix.Name{})).HandshakeContext(t.Context())
				} else {
					_, err = roundTrip(raw, &kmsg.MetadataRequest{Version: 9})
				}
				if took := time.Since(began); err == nil || took > time.Second {
					t.Errorf("the client got %v after %v", err, took)
				}
				_ = raw.Close()
				synctest.Wait()
				if lines := log.take(); strings.Count(lines, "\n") != 1 || !strings.Contains(lines, "login failed") || !strings.Contains(lines, c.log) {
					t.Errorf("the log has %q, want one line with %q", lines, c.log)
				}
			})
		})
	}
}

// When a client rejects the broker's certificate with an unencrypted TLS alert, as OpenSSL does, the broker logs the
// alert's reason, as it does for an encrypted one.
func TestPlainAlertsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, log := newCA(t), new(journal)
		s := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: merge(authority.server(year, "127.0.0.1"), map[string]string{"listeners": "SSL://127.0.0.1:9092"})})
		raw, err := s.Dial(t.Context(), "tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		log.take()
		settings := authority.client(pkix.Name{})
		settings.VerifyConnection = func(tls.ConnectionState) error {
			_, err := raw.Write([]byte{0x15, 0x03, 0x03, 0, 2, 2, 48}) // unknown_ca
			return errors.Join(err, raw.Close(), errors.New("refused"))
		}
		if err := tls.Client(raw, settings).HandshakeContext(t.Context()); err == nil {
			t.Error("the client went on")
		}
		synctest.Wait()
		if lines := log.take(); !strings.Contains(lines, "the client does not accept the certificate") || !strings.Contains(lines, "unknown certificate authority") {
			t.Errorf("the log has %q", lines)
		}
	})
}

// The broker serves a client that connects a minute before it starts the TLS handshake, as on a busy machine, but
// closes and logs a connection whose handshake is not complete 10 s after its first byte.
func TestHandshakesBeginLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, log := newCA(t), new(journal)
		s := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: merge(authority.server(year, "127.0.0.1"), map[string]string{"listeners": "SSL://127.0.0.1:9092"})})
		connect := func() net.Conn {
			t.Helper()
			c, err := s.Dial(t.Context(), "tcp", s.Address())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close() })
			time.Sleep(time.Minute)
			return c
		}
		late := tls.Client(connect(), authority.client(pkix.Name{}))
		if _, err := roundTrip(late, kmsg.NewPtrApiVersionsRequest()); err != nil {
			t.Error(err)
		}
		log.take()
		slow, began := connect(), time.Now()
		if _, err := slow.Write([]byte{0x16}); err != nil {
			t.Fatal(err)
		}
		_, err := io.Copy(io.Discard, slow)
		took := time.Since(began)
		synctest.Wait()
		if lines := log.take(); err != nil || took > time.Minute || strings.Count(lines, "\n") != 1 || !strings.Contains(lines, "was not complete 10s after its first byte") {
			t.Errorf("half a handshake: %v after %v, the log has %q", err, took, lines)
		}
	})
}

// AlterConfigs replaces a listener's certificate, and deleting the config restores the old one. An invalid certificate is rejected.
func TestCertificatesAreAltered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newCA(t), newCA(t)
		s := brokertest.Start(t, brokertest.Options{Properties: merge(first.server(year, "127.0.0.1"), map[string]string{"listeners": "SSL://127.0.0.1:9092"})})
		client := connect(t, s, first.client(pkix.Name{}), nil)
		defer client.Close()
		admin := kadm.NewClient(client)
		alter := func(settings map[string]string, op kadm.IncrementalOp) error {
			var configs []kadm.AlterConfig
			for _, name := range []string{"ssl.keystore.certificate.chain", "ssl.keystore.key"} {
				value := settings[name]
				configs = append(configs, kadm.AlterConfig{Op: op, Name: "listener.name.ssl." + name, Value: &value})
			}
			answer, err := admin.AlterBrokerConfigs(t.Context(), configs, 1)
			if err != nil {
				return err
			}
			return answer[0].Err
		}
		for _, step := range []struct {
			settings map[string]string
			op       kadm.IncrementalOp
			refused  bool
			trusts   ca
		}{
			{second.server(year, "127.0.0.1"), kadm.SetConfig, false, second},
			{map[string]string{"ssl.keystore.certificate.chain": "nonsense", "ssl.keystore.key": "nonsense"}, kadm.SetConfig, true, second},
			{second.server(year, "broker.example"), kadm.SetConfig, true, second},
			{nil, kadm.DeleteConfig, false, first},
		} {
			if err := alter(step.settings, step.op); (err != nil) != step.refused {
				t.Errorf("%v %.40v: %v", step.op, step.settings, err)
			}
			if err := ping(t, s, step.trusts.client(pkix.Name{}), nil); err != nil {
				t.Errorf("after %v: %v", step.op, err)
			}
		}
	})
}

func TestBrokersConnectWithTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := newCA(t)
		secure := merge(authority.server(year, "127.0.0.1"), map[string]string{
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL", "ssl.client.auth": "required",
			"sasl.mechanism.controller.protocol":              "PLAIN",
			"listener.name.controller.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-secret";`,
		})
		c := brokertest.StartCluster(t, 3, brokertest.Options{Properties: secure})
		client := clusterClient(t, c, kgo.DefaultProduceTopic("t"), kgo.AllowAutoTopicCreation())
		for range 3 {
			if err := client.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		// A node without the password, or without TLS, cannot join.
		for name, wrong := range map[string]map[string]string{
			"another password": {"listener.name.controller.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="guess";`},
			"no TLS":           {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			s, err := brokertest.Open(ctx, brokertest.Options{Network: c.Network, Properties: merge(secure, map[string]string{
				"node.id": "4", "cluster.id": "brokertest", "listeners": "PLAINTEXT://127.0.0.1:9093,CONTROLLER://127.0.0.1:9193", "controller.listener.names": "CONTROLLER",
				"controller.quorum.bootstrap.servers": "127.0.0.1:9190",
			}, wrong)})
			cancel()
			if err == nil {
				t.Errorf("%s: the node joined", name)
				_ = s.Stop()
			}
			if name == "another password" && !strings.Contains(err.Error(), "sasl.jaas.config") {
				t.Errorf("%s: error %v", name, err)
			}
		}
	})
}
