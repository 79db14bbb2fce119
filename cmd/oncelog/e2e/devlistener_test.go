//go:build unix

package e2e

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// With --port, the first listener keeps its protocol and its own settings, and the console can use it.
func TestDevKeepsTheListenerOfItsSettings(t *testing.T) {
	t.Parallel()
	const (
		module = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
		users  = module + `user_alice="secret";`
		mapped = "listener.security.protocol.map="
	)
	servers, clients := newTestAuthority(t), newTestAuthority(t) // so the broker's certificate is not valid for a client
	stores := append(servers.settings(), asSettings("ssl.truststore.certificates="+clients.pem, "sasl.enabled.mechanisms=PLAIN")...)
	presenting := func(from *testAuthority, name string) kgo.Opt {
		config := servers.client(t, "")
		if own := from.client(t, name).Certificates; own != nil {
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own[0], nil }
		}
		return kgo.DialTLSConfig(config)
	}
	certificate, none, brokers := presenting(clients, "alice"), presenting(clients, ""), presenting(servers, "broker")
	password := kgo.SASL(plain.Auth{User: "alice", Pass: "secret"}.AsMechanism())
	type client []kgo.Opt
	for name, test := range map[string]struct {
		settings []string
		served   client
		refused  []client
	}{
		"SSL": {
			[]string{"listeners=SSL://:9093", "advertised.listeners=SSL://localhost:9093", "listener.name.ssl.ssl.client.auth=required"},
			client{certificate}, []client{{none}, {brokers}, {}},
		},
		"SASL_SSL with another name": {
			[]string{"listeners=OUT://:9093", mapped + "OUT:SASL_SSL", "listener.name.out.ssl.client.auth=required",
				"listener.name.out.plain." + users},
			client{certificate, password}, []client{{none, password}, {certificate}},
		},
		"a login beside a secured PLAINTEXT": {
			[]string{"listeners=SASL_SSL://:9093", mapped + "SASL_SSL:SASL_SSL,PLAINTEXT:SSL", "listener.name.sasl_ssl.plain." + users},
			client{none, password}, []client{{none}, {certificate}},
		},
		"a secured PLAINTEXT, with its settings": {
			[]string{"listeners=PLAINTEXT://:9093", mapped + "PLAINTEXT:SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN",
				"listener.name.plaintext.plain." + module + `username="alice" password="secret" user_alice="secret";`},
			client{password}, []client{{}},
		},
		"no PLAIN": {
			[]string{"listeners=SASL_PLAINTEXT://:9093", "sasl.enabled.mechanisms=SCRAM-SHA-512", "listener.name.sasl_plaintext.plain." + users},
			nil, []client{{password}},
		},
	} {
		layouts := []string{"", "--faults"}
		if !strings.Contains(name, "a secured") { // the brokers of a cluster would also use that listener between them
			layouts = append(layouts, "--faults --brokers 3")
		}
		for _, layout := range layouts {
			t.Run(name+" "+layout, func(t *testing.T) {
				t.Parallel()
				said, _ := serveHere(t, slices.Concat(strings.Fields("dev --port 0 "+layout), stores, asSettings(test.settings...))...)
				dev := bannerIn(t, said)
				if len(dev.Warnings) > 0 {
					t.Errorf("warnings: %q", dev.Warnings)
				}
				sendThroughConsole(t, dev.Console)
				for address := range strings.SplitSeq(dev.Bootstrap, ",") {
					if test.served != nil {
						if err := requestMetadata(t, address, test.served); err != nil {
							t.Errorf("the right client is refused: %v", err)
						}
					}
					for i, options := range test.refused {
						if requestMetadata(t, address, options) == nil {
							t.Errorf("client %d is served", i)
						}
					}
				}
			})
		}
	}
}

// Where Kafka does not start with a listener, dev does not open one without TLS or a login instead.
func TestDevRefusesAListenerThatItCannotServeAsConfigured(t *testing.T) {
	t.Parallel()
	const mapped = " listener.security.protocol.map="
	for settings, want := range map[string]string{
		"listeners=OUTSIDE://:1":                                   "set the security protocol of OUTSIDE",
		"listeners=SASL_SSL://:1" + mapped + "PLAINTEXT:PLAINTEXT": "set the security protocol of SASL_SSL",
		"listeners=SASL_SSL://:1" + mapped + "PLAINTEXT:SSL":       "set the security protocol of SASL_SSL",
		"listeners=SASL_SSL:1":                                     "must have the form NAME://host:port",
	} {
		for _, layout := range []string{"", "--faults", "--brokers 3"} {
			line := slices.Concat(strings.Fields("dev --port 0 "+layout), asSettings(strings.Fields(settings)...))
			if code, _, errOut := execute(t, "", line...); code != cli.ExitUsage || !strings.Contains(errOut, want) {
				t.Errorf("%s: exit %d, %s; want %q", line, code, errOut, want)
			}
		}
	}
}

func TestDevStartsWithTheListenersOfKafkasSampleFile(t *testing.T) {
	t.Parallel()
	said, _ := serveHere(t, append([]string{"dev", "--port", "0"}, asSettings(
		"listeners=PLAINTEXT://:9092,CONTROLLER://:9093", "advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
		"controller.listener.names=CONTROLLER", "controller.quorum.bootstrap.servers=localhost:9093", "inter.broker.listener.name=PLAINTEXT",
	)...)...)
	dev := bannerIn(t, said)
	if len(dev.Warnings) > 0 {
		t.Errorf("warnings: %q", dev.Warnings)
	}
	sendThroughConsole(t, dev.Console)
}

// requestMetadata sends one Metadata request to the broker at address.
func requestMetadata(t *testing.T, address string, options []kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(address), kgo.RequestRetries(0)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
	return err
}

// sendThroughConsole writes a record as the test packages do, through the console at page, whose URL has the token.
func sendThroughConsole(t *testing.T, page string) {
	t.Helper()
	at, err := url.Parse(page)
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+at.Host+"/api/send", strings.NewReader(`{"topic":"orders","value":"a"}`))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+at.Query().Get("token"))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		t.Errorf("send: %s", response.Status)
	}
}
