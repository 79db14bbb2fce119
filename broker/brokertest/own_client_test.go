package brokertest_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A listenerKind describes how the first listener identifies its clients. The client under test is always alice.
type listenerKind struct {
	protocol    string
	mechanism   string
	certificate string // the CA of the required client certificates: "same" as the broker's, "other", or "" for none
	username    bool   // the login module names the broker's user
	authorizer  bool
}

func (k listenerKind) String() string {
	name := strings.TrimSpace(k.protocol + " " + k.mechanism)
	if k.certificate != "" {
		name += ", certificates of the " + k.certificate + " CA"
	}
	if k.username {
		name += ", username"
	}
	if k.authorizer {
		name += ", authorizer"
	}
	return name
}

func listenerKinds() []listenerKind {
	all := []listenerKind{{protocol: "SASL_SSL", mechanism: auth.Plain, certificate: "other"}, {protocol: "SSL"}}
	for _, certificate := range []string{"same", "other"} {
		for _, authorizer := range []bool{false, true} {
			all = append(all, listenerKind{protocol: "SSL", certificate: certificate, authorizer: authorizer})
		}
	}
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for _, mechanism := range []string{auth.Plain, auth.ScramSHA256, auth.ScramSHA512, auth.OAuthBearer} {
			all = append(all, listenerKind{protocol: protocol, mechanism: mechanism})
			if mechanism != auth.OAuthBearer {
				all = append(all, listenerKind{protocol: protocol, mechanism: mechanism, username: true, authorizer: true})
			}
		}
	}
	return append(all, listenerKind{protocol: "SASL_PLAINTEXT", mechanism: auth.Plain, username: true})
}

// A secured holds the settings of a listener, and what alice needs to connect to it.
type secured struct {
	properties map[string]string
	tls        *tls.Config
	login      sasl.Mechanism
}

func (k listenerKind) secure(t *testing.T) secured {
	s := secured{properties: map[string]string{
		"listener.security.protocol.map": "PLAINTEXT:" + k.protocol + ",CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT",
		"inter.broker.listener.name":     "BROKERS",
	}}
	if strings.HasSuffix(k.protocol, "SSL") {
		authority := newCA(t)
		s.properties, s.tls = merge(s.properties, authority.server(year, "127.0.0.1")), authority.client(pkix.Name{})
		if k.certificate == "other" {
			authority = newCA(t)
		}
		if k.certificate != "" {
			s.properties["listener.name.plaintext.ssl.client.auth"] = "required"
			s.properties["ssl.truststore.certificates"] = string(authority.PEM)
			s.tls.Certificates = authority.client(pkix.Name{CommonName: "alice"}).Certificates
		}
	}
	if k.authorizer {
		s.properties["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		s.properties["super.users"] = "User:broker;User:CN=broker;User:alice;User:CN=alice;User:ANONYMOUS" // the last for CONTROLLER
	}
	if k.mechanism != "" {
		s.addLogin(k)
	}
	if brokersCanLogIn := k.username || k.protocol == "SSL" && k.certificate != "other"; brokersCanLogIn {
		delete(s.properties, "inter.broker.listener.name")
		s.properties["sasl.mechanism.inter.broker.protocol"] = cmp.Or(k.mechanism, auth.Plain)
	}
	return s
}

func (s *secured) addLogin(k listenerKind) {
	prefix, module := "listener.name.plaintext."+strings.ToLower(k.mechanism)+".", "scram.ScramLoginModule required"
	alice := scram.Auth{User: "alice", Pass: "secret"}
	switch k.mechanism {
	case auth.Plain:
		module = `plain.PlainLoginModule required user_alice="secret" user_broker="own"`
		s.login = plain.Auth{User: alice.User, Pass: alice.Pass}.AsMechanism()
	case auth.ScramSHA256:
		s.login = alice.AsSha256Mechanism()
	case auth.ScramSHA512:
		s.login = alice.AsSha512Mechanism()
	case auth.OAuthBearer:
		module = "oauthbearer.OAuthBearerLoginModule required"
		s.properties[prefix+"sasl.server.callback.handler.class"] =
			"org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
		encode := base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"sub":"alice","iat":%d,"exp":%d}`, time.Now().Unix(), time.Now().Add(year).Unix())
		s.login = oauth.Auth{Token: encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + "."}.AsMechanism()
	}
	if k.username {
		module += ` username="broker" password="own"`
	}
	s.properties["sasl.enabled.mechanisms"] = k.mechanism
	s.properties[prefix+"sasl.jaas.config"] = "org.apache.kafka.common.security." + module + ";"
}

// client returns a client of server with the TLS and the login of s.
func (s secured) client(t *testing.T, server *brokertest.Server, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	dial := server.Dial
	if s.tls != nil {
		dial = dialTLS(server, s.tls)
	}
	more = append(more, kgo.SeedBrokers(server.Address()), kgo.Dialer(dial), kgo.ClientID("billing"), kgo.MetadataMinAge(10*time.Millisecond))
	if s.login != nil {
		more = append(more, kgo.SASL(s.login))
	}
	client, err := kgo.NewClient(more...)
	mustSucceed(t, err)
	return client
}

// helpers are the methods that a Server and a Cluster have in common.
type helpers interface {
	Send(ctx context.Context, topic string, values ...string) error
	SendRecords(ctx context.Context, topic string, records ...brokertest.Record) error
	Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error)
	WaitFor(ctx context.Context, group string, topics ...string) error
	WaitForMembers(ctx context.Context, group string, members int) error
	WaitForTransaction(ctx context.Context, id string) (bool, error)
	Clear(ctx context.Context) error
	Reset(ctx context.Context) error
}

func wantStored(t *testing.T, h helpers, topic string, want ...string) {
	t.Helper()
	records, err := h.Records(t.Context(), topic, 0)
	var got []string
	for _, r := range records {
		got = append(got, string(r.Value))
	}
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s has %q, %v; want %q", topic, got, err, want)
	}
}

func ordersFixture(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	lines := `{"topic": "orders", "value": "loaded"}` + "\n" + `{"group": "audit", "topic": "orders"}`
	mustSucceed(t, os.WriteFile(file, []byte(lines), 0o600))
	return file
}

// useHelpers calls each method that connects to the broker or changes its data, beside a client under test.
func useHelpers(t *testing.T, h helpers, server *brokertest.Server, s secured) {
	ctx := t.Context()
	if s.login != nil && strings.HasPrefix(s.login.Name(), "SCRAM") {
		mustSucceed(t, server.AddUser(ctx, s.login.Name(), "alice", "secret", auth.MinIterations))
		if s.properties["authorizer.class.name"] != "" {
			mustSucceed(t, server.AddUser(ctx, s.login.Name(), "broker", "own", auth.MinIterations))
		}
		mustSucceed(t, server.EnsureTopic(ctx, "later", 1)) // returns when all brokers have it, and so the users
	}
	mustSucceed(t, h.Send(ctx, "orders", "a"), h.SendRecords(ctx, "orders", brokertest.Record{Value: []byte("b")}))
	wantStored(t, h, "orders", "a", "b")
	consumer := s.client(t, server, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(20*time.Millisecond))
	defer consumer.Close()
	mustSucceed(t, h.WaitForMembers(ctx, "billing", 1))
	for read := 0; read < 2; {
		fetches := consumer.PollFetches(ctx)
		mustSucceed(t, fetches.Err())
		read += fetches.NumRecords()
	}
	mustSucceed(t, consumer.CommitUncommittedOffsets(ctx), h.WaitFor(ctx, "billing", "orders"))
	consumer.Close()

	producer := s.client(t, server, kgo.TransactionalID("billing"))
	defer producer.Close()
	mustSucceed(t, producer.BeginTransaction(), producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("c")}).FirstErr(),
		producer.EndTransaction(ctx, kgo.TryCommit))
	if committed, err := h.WaitForTransaction(ctx, "billing"); err != nil || !committed {
		t.Fatalf("committed %t, %v", committed, err)
	}
	producer.Close()
	wantStored(t, h, "orders", "a", "b", "c")

	mustSucceed(t, h.Clear(ctx), h.Send(ctx, "orders", "cleared"), server.Clock(ctx, time.Minute))
	wantStored(t, h, "orders", "cleared")
	mustSucceed(t, h.Reset(ctx), h.Send(ctx, "orders", "reset"))
	wantStored(t, h, "orders", "reset")
	mustSucceed(t, server.ResetTo(ctx, ordersFixture(t)))
	wantStored(t, h, "orders", "loaded")
}

// useHelpersAfterKills sends and reads while the first broker is down, and after it is back.
func useHelpersAfterKills(t *testing.T, c *brokertest.Cluster) {
	ctx := t.Context()
	mustSucceed(t, c.Kill(1), c.Send(ctx, "orders", "killed"), c.Start(ctx, 1))
	c.Crash(2, vfs.Killed, 1)
	mustSucceed(t, c.StartAll(ctx))
	added := c.Servers[c.Add(t)-1]
	mustSucceed(t, added.Send(ctx, "orders", "added"))
	wantStored(t, c, "orders", "loaded", "killed", "added")
}

// testOwnClient uses all helpers with one broker or three, and checks that the report of a failure blames no client.
func testOwnClient(t *testing.T, kind listenerKind, size int, options brokertest.Options) {
	s, test := kind.secure(t), &explainedTest{TB: t}
	defer func() {
		report := test.end(true)
		if t.Failed() || !shows(report, nothingText) || strings.Contains(report, "note:") || strings.Contains(report, "refuses") {
			t.Errorf("the report: %s", report)
		}
	}()
	options.Properties = merge(s.properties, options.Properties)
	if size == 1 {
		server := brokertest.Start(test, options)
		useHelpers(t, server, server, s)
		mustSucceed(t, server.Stop())
		options.FS, options.Network = server.FS, server.Network
		test.end(false)
		test = &explainedTest{TB: t}
		wantStored(t, brokertest.Start(test, options), "orders", "loaded")
		return
	}
	c := brokertest.StartCluster(test, size, options)
	useHelpers(t, c, c.Servers[0], s)
	if !options.TCP { // elections take real time
		useHelpersAfterKills(t, c)
	}
}

func TestHelpersWorkOnEachKindOfListener(t *testing.T) {
	for _, kind := range sweep.Slice(0, listenerKinds()) {
		for _, size := range []int{1, 3} {
			t.Run(fmt.Sprintf("%v, %d in memory", kind, size), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { testOwnClient(t, kind, size, brokertest.Options{}) })
			})
			t.Run(fmt.Sprintf("%v, %d over TCP", kind, size), func(t *testing.T) {
				t.Parallel()
				testOwnClient(t, kind, size, brokertest.Options{TCP: true})
			})
		}
	}
}

var (
	tlsAndLogin = listenerKind{protocol: "SASL_SSL", mechanism: auth.Plain}
	// withoutOwnUser is a listener to which brokertest cannot log in.
	withoutOwnUser = listenerKind{protocol: "SASL_SSL", mechanism: auth.Plain, authorizer: true}
)

func TestHelpersLogInInTheStrictMode(t *testing.T) {
	for _, size := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			testOwnClient(t, tlsAndLogin, size, brokertest.Options{Properties: map[string]string{"oncelog.strict": "true"}})
		})
	}
}

func TestTheReportBlamesAClientThatLacksTLSOrALogin(t *testing.T) {
	for _, kind := range []listenerKind{tlsAndLogin, withoutOwnUser} {
		for want, spoil := range map[string]func(*secured){
			"does not use TLS":             func(s *secured) { s.tls = nil },
			"without logging in":           func(s *secured) { s.login = nil },
			"Invalid username or password": func(s *secured) { s.login = plain.Auth{User: "alice", Pass: "wrong"}.AsMechanism() },
			"TLS":                          func(s *secured) { s.tls.MinVersion, s.tls.MaxVersion = tls.VersionTLS11, tls.VersionTLS11 },
		} {
			synctest.Test(t, func(t *testing.T) {
				s, test := kind.secure(t), &explainedTest{TB: t}
				server := brokertest.Start(test, brokertest.Options{Properties: s.properties})
				spoil(&s)
				client := s.client(t, server)
				if client.Ping(t.Context()) == nil {
					t.Error("the client was served")
				}
				client.Close()
				synctest.Wait()
				report := test.end(true)
				if !strings.Contains(report, want) || strings.Contains(report, "oncelog-wait") || shows(report, nothingText) {
					t.Errorf("%v: want %q in the report: %s", kind, want, report)
				}
			})
		}
	}
}

func TestOnlyTheCallsFailThatCannotConnect(t *testing.T) {
	for name, c := range map[string]struct {
		kind       listenerKind
		properties map[string]string
		want       string // in the errors or in the report
	}{
		"PLAIN":       {kind: withoutOwnUser, want: "add username= and password="},
		"OAUTHBEARER": {kind: listenerKind{protocol: "SASL_PLAINTEXT", mechanism: auth.OAuthBearer, authorizer: true}, want: "enable PLAIN or"},
		"a wrong password": {
			withoutOwnUser,
			map[string]string{"listener.name.plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule " +
				`required user_alice="secret" username="alice" password="wrong";`},
			"refuses the client of brokertest",
		},
		"no rule for the broker's subject": {
			listenerKind{protocol: "SSL", certificate: "same"}, map[string]string{"ssl.principal.mapping.rules": "RULE:^CN=(alice)$/$1/"},
			"refuses the client of brokertest",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, s, test := t.Context(), c.kind.secure(t), &explainedTest{TB: t}
			server := brokertest.Start(test, brokertest.Options{Properties: merge(s.properties, c.properties), Topics: withOrders})
			client := s.client(t, server)
			mustSucceed(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(), server.Clear(ctx), server.Reset(ctx))
			client.Close()
			failures := []error{server.ResetTo(ctx, ordersFixture(t)), server.Send(ctx, "orders", "a")}
			// The waits come last: they retry if the broker closes their connections, and it records only 100 refusals a second.
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, read := server.Records(ctx, "orders", 0)
			failures = append(failures, read, server.WaitFor(ctx, "g", "orders"))
			synctest.Wait() // the broker reports a refusal after it has closed the connection
			report := test.end(true)
			for _, err := range failures {
				if err == nil || c.properties == nil && !strings.Contains(err.Error(), c.want) {
					t.Errorf("%s: got %v, want %q", name, err, c.want)
				}
			}
			if !strings.Contains(report, c.want) || strings.Contains(report, "\n  do ") {
				t.Errorf("%s: want %q and no advice in the report: %s", name, c.want, report)
			}
		})
	}
}

func TestHelpersHaveOnlyThePermissionsOfTheirUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := listenerKind{protocol: "SASL_PLAINTEXT", mechanism: auth.Plain, username: true, authorizer: true}.secure(t)
		s.properties["super.users"] = "User:alice"
		test := &explainedTest{TB: t}
		server := brokertest.Start(test, brokertest.Options{Properties: s.properties, Topics: withOrders})
		client := s.client(t, server)
		mustSucceed(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		client.Close()
		_, read := server.Records(t.Context(), "orders", 0)
		for _, err := range []error{server.Send(t.Context(), "orders", "a"), read, server.WaitFor(t.Context(), "g", "orders")} {
			if !errors.Is(err, kerr.TopicAuthorizationFailed) || !strings.Contains(err.Error(), "super.users") {
				t.Errorf("got %v, want a denial with its remedy", err)
			}
		}
		defer func() {
			if report := test.end(true); !strings.Contains(report, "1 record, written by billing") || strings.Contains(report, "deleted") {
				t.Errorf("the report: %s", report)
			}
		}()
		if err := server.ResetTo(t.Context(), ordersFixture(t)); err == nil || !strings.Contains(err.Error(), "User:broker") {
			t.Errorf("ResetTo: %v", err)
		}
	})
}

func TestOtherClientsCannotUseTheLoginOfTheHelpers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := listenerKind{protocol: "SASL_PLAINTEXT", mechanism: auth.ScramSHA256}.secure(t)
		server := brokertest.Start(t, brokertest.Options{Properties: s.properties})
		mustSucceed(t, server.Send(t.Context(), "orders", "a"))
		guess := plain.Auth{User: "oncelog-brokertest", Pass: "guess"}.AsMechanism()
		if err := ping(t, server, nil, renamed{guess, "ONCELOG-BROKERTEST"}); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("a wrong password: %v", err)
		}
		client := connect(t, server, nil, nil)
		defer client.Close()
		response, err := (&kmsg.SASLHandshakeRequest{Mechanism: auth.Plain}).RequestWith(t.Context(), client.SeedBrokers()[0])
		if err != nil || response.ErrorCode != kerr.UnsupportedSaslMechanism.Code ||
			!slices.Equal(response.SupportedMechanisms, []string{auth.ScramSHA256}) {
			t.Errorf("a handshake for PLAIN: %+v, %v", response, err)
		}
	})
}

type renamed struct {
	sasl.Mechanism
	name string
}

func (r renamed) Name() string { return r.name }

// A client that is closed while it connects, as those of the helpers may be, has made no mistake.
func TestAnAbandonedHandshakeIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, test := tlsAndLogin.secure(t), &explainedTest{TB: t}
		server := brokertest.Start(test, brokertest.Options{Properties: s.properties, Host: "broker"})
		server.Network.Slow("client", "broker", time.Second)
		raw, err := server.Network.Host("client").Dial(t.Context(), "tcp", server.Address())
		mustSucceed(t, err)
		if tls.Client(closedAfterWrite{raw}, s.tls).Handshake() == nil {
			t.Error("the handshake has succeeded")
		}
		<-time.After(2 * time.Second)
		if report := test.end(true); !shows(report, nothingText) {
			t.Errorf("the report: %s", report)
		}
	})
}

func TestAStalledHandshakeIsNoMatterOfCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := &explainedTest{TB: t}
		server := brokertest.Start(test, brokertest.Options{Properties: tlsAndLogin.secure(t).properties})
		conn, err := server.Dial(t.Context(), "tcp", server.Address())
		mustSucceed(t, err)
		defer conn.Close()
		const handshakeRecord = 22
		_, err = conn.Write([]byte{handshakeRecord})
		mustSucceed(t, err)
		<-time.After(time.Minute)
		if report := test.end(true); !strings.Contains(report, "the handshake was not complete") || strings.Contains(report, "certificate") {
			t.Errorf("the report: %s", report)
		}
	})
}

type closedAfterWrite struct{ net.Conn }

func (c closedAfterWrite) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, errors.Join(err, c.Close())
}

// A fatalTest records the message of Fatal, and panics instead of ending the goroutine.
type fatalTest struct{ testing.TB }

func (fatalTest) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (fatalTest) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func fatalOf(t *testing.T, do func(testing.TB)) (message any) {
	defer func() { message = recover() }()
	do(fatalTest{t})
	return nil
}

func TestErrorsOfSecureListenersNameTheRemedy(t *testing.T) {
	cluster := func(name, value string) func(testing.TB) {
		properties := tlsAndLogin.secure(t).properties
		properties[name] = value
		return func(t testing.TB) { brokertest.StartCluster(t, 3, brokertest.Options{Properties: properties}) }
	}
	single := tlsAndLogin.secure(t).properties
	for want, do := range map[string]func(testing.TB){
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT": cluster("listeners", "SASL_SSL://127.0.0.1:0"),
		"set sasl.mechanism.inter.broker.protocol":                cluster("inter.broker.listener.name", "PLAINTEXT"),
		"faults need PLAINTEXT": func(t testing.TB) {
			brokertest.Start(t, brokertest.Options{Properties: single}).Fault(t, "lose-response api=Produce topic=orders")
		},
	} {
		if got := fmt.Sprint(fatalOf(t, do)); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAClusterWhoseBrokersRejectTheirCertificateDoesNotStart(t *testing.T) {
	authority := newCA(t)
	trust := map[string]string{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(authority.PEM)}
	untrusted := authority.server(year, "127.0.0.1")
	untrusted["ssl.truststore.certificates"] = string(newCA(t).PEM)
	for name, properties := range map[string]map[string]string{
		"another CA":   merge(trust, untrusted),
		"another host": merge(authority.server(year, "other"), trust),
	} {
		for _, tcp := range []bool{false, true} {
			properties["listener.security.protocol.map"] = "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT"
			options := brokertest.Options{Properties: properties, TCP: tcp, Logger: slog.New(slog.DiscardHandler)}
			got := fmt.Sprint(fatalOf(t, func(t testing.TB) { brokertest.StartCluster(t, 3, options) }))
			if !strings.Contains(got, "do not accept each other's certificate") {
				t.Errorf("%s, TCP %t: %s", name, tcp, got)
			}
		}
	}
}

func TestTheReportDoesNotBlameATokenForUnreachableKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		test := &explainedTest{TB: t}
		server := brokertest.Start(test, brokertest.Options{Properties: map[string]string{
			"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms": auth.OAuthBearer,
			"sasl.oauthbearer.jwks.endpoint.url": "http://127.0.0.1:1/keys", // in the network of the test
			"sasl.oauthbearer.expected.issuer":   "issuer",
		}})
		encode := base64.RawURLEncoding.EncodeToString
		token := encode([]byte(`{"alg":"RS256"}`)) + "." + encode([]byte(`{"sub":"alice"}`)) + "." + encode([]byte("signature"))
		if ping(t, server, nil, oauth.Auth{Token: token}.AsMechanism()) == nil {
			t.Error("the client was served")
		}
		synctest.Wait()
		if report := test.end(true); !strings.Contains(report, "cannot get the keys") || strings.Contains(report, "password or token") {
			t.Errorf("the report: %s", report)
		}
	})
}

func TestABrokerWithAnAuthorizerLacksTheLoginOfTheHelpers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			authorizer bool
			want       int16
		}{{false, 0}, {true, kerr.UnsupportedSaslMechanism.Code}} {
			s := listenerKind{protocol: "SASL_PLAINTEXT", mechanism: auth.Plain, username: true, authorizer: c.authorizer}.secure(t)
			server := brokertest.Start(t, brokertest.Options{Properties: s.properties})
			if !c.authorizer {
				mustSucceed(t, server.Send(t.Context(), "orders", "a"))
			}
			client := connect(t, server, nil, nil)
			response, err := (&kmsg.SASLHandshakeRequest{Mechanism: "ONCELOG-BROKERTEST"}).RequestWith(t.Context(), client.SeedBrokers()[0])
			client.Close()
			if err != nil || response.ErrorCode != c.want {
				t.Errorf("%+v: the handshake gets %+v, %v", c, response, err)
			}
		}
	})
}
