package e2e

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/auth"
)

// certificateFiles writes a certificate for hosts, followed by its key, and the certificate of its authority.
func certificateFiles(t *testing.T, commonName string, hosts []string) (server, ca string) {
	t.Helper()
	authority, err := auth.NewAuthority("test CA", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	chain, key, err := authority.Issue(pkix.Name{CommonName: commonName}, time.Hour, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	server, ca = filepath.Join(t.TempDir(), "server.pem"), filepath.Join(t.TempDir(), "ca.pem")
	for name, text := range map[string][]byte{server: slices.Concat(chain, key), ca: authority.PEM} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return server, ca
}

// listenerSetups are the ways to run a listener on localhost, apart from oncelog proxy.
var listenerSetups = map[string]string{
	"serve":               "serve",
	"one":                 "dev --headless --port 0",
	"faults":              "dev --port 0 --faults",
	"three":               "dev --headless --port 0 --brokers 3",
	"three-with-faults":   "dev --port 0 --brokers 3 --faults",
	"three-that-use-tls":  "dev --headless --port 0 --brokers 3 --set inter.broker.listener.name=SSL",
	"proxy-before-broker": "",
}

// startWithCertificate starts one of listenerSetups, and returns the ports for clients at host.
func startWithCertificate(t *testing.T, setup, server, ca, host string) string {
	t.Helper()
	args := append(strings.Fields(setup), asSettings("listeners=SSL://localhost:0", "log.dirs="+t.TempDir(),
		"group.initial.rebalance.delay.ms=0",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+server, "ssl.truststore.type=PEM", "ssl.truststore.location="+ca)...)
	if setup == "" {
		behind, _ := serveHere(t, "dev", "--headless", "--port", "0")
		args = []string{"proxy", "--upstream", bannerIn(t, behind).Bootstrap, "--listen", "localhost:0", "--control", "",
			"--listen-cert", server, "--listen-key", server}
	}
	said, _ := serveHere(t, args...)
	return strings.NewReplacer("localhost", host, "127.0.0.1", host).Replace(bannerIn(t, said).Bootstrap)
}

// advertisedHosts returns the hosts that the brokers at bootstrap advertise. secure is nil for a listener without TLS.
func advertisedHosts(t *testing.T, bootstrap string, secure *tls.Config) (hosts []string) {
	t.Helper()
	for address := range strings.SplitSeq(bootstrap, ",") {
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DialTLSConfig(secure))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		metadata, err := kadm.NewClient(client).BrokerMetadata(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range metadata.Brokers {
			hosts = append(hosts, b.Host)
		}
	}
	return slices.Compact(hosts)
}

// As on Kafka, a TLS listener on localhost advertises that name, however it runs, and whatever its certificate names.
func TestATLSListenerAdvertisesItsOwnHost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		commonName string
		hosts      []string
	}{
		"name":        {"broker", []string{"localhost"}},
		"address":     {"broker", []string{"127.0.0.1"}},
		"common-name": {"localhost", nil},
	} {
		server, ca := certificateFiles(t, c.commonName, c.hosts)
		for setupName, setup := range listenerSetups {
			t.Run(name+"/"+setupName, func(t *testing.T) {
				bootstrap := startWithCertificate(t, setup, server, ca, "localhost")
				byAddress := strings.ReplaceAll(bootstrap, "localhost", "127.0.0.1")
				if got := advertisedHosts(t, byAddress, &tls.Config{InsecureSkipVerify: true}); !slices.Equal(got, []string{"localhost"}) {
					t.Fatalf("the brokers advertise %v, want localhost", got)
				}
				if name == "name" {
					writeAndReadWithTLS(t, "-b", bootstrap, "--tls-ca", ca)
				}
			})
		}
	}
}

func TestACertificateForTheAddressDoesNotFitLocalhost(t *testing.T) {
	t.Parallel()
	server, ca := certificateFiles(t, "broker", []string{"127.0.0.1"})
	bootstrap := startWithCertificate(t, "serve", server, ca, "127.0.0.1")
	code, _, problem := execute(t, "", "topic", "create", "orders", "-b", bootstrap, "--tls-ca", ca)
	if code == 0 || !strings.Contains(problem, "localhost") || !strings.Contains(problem, "give the broker a certificate for this name") {
		t.Errorf("exit code %d: %s", code, problem)
	}
}

func writeAndReadWithTLS(t *testing.T, connection ...string) {
	t.Helper()
	if code, _, problem := execute(t, "hello\n", append([]string{"produce", "greetings"}, connection...)...); code != 0 {
		t.Fatalf("produce: %s", problem)
	}
	code, out, problem := execute(t, "", append([]string{"consume", "greetings", "-e", "--group", "g"}, connection...)...)
	if code != 0 || !strings.Contains(out, "hello") {
		t.Fatalf("consume: %q, %s", out, problem)
	}
}

func TestPlaintextListenerAdvertisesTheDialedAddress(t *testing.T) {
	t.Parallel()
	for _, setup := range []string{"one", "faults", "three"} {
		said, _ := serveHere(t, strings.Fields(listenerSetups[setup])...)
		bootstrap := strings.ReplaceAll(bannerIn(t, said).Bootstrap, "localhost", "127.0.0.1")
		if got := advertisedHosts(t, bootstrap, nil); !slices.Equal(got, []string{"127.0.0.1"}) {
			t.Errorf("%s: the brokers advertise %v", setup, got)
		}
	}
}

func TestCommandsRefuseACertificateWithOnlyACommonName(t *testing.T) {
	t.Parallel()
	server, ca := certificateFiles(t, "localhost", nil)
	code, _, problem := execute(t, "", "topic", "list", "-b", startWithCertificate(t, "serve", server, ca, "localhost"), "--tls-ca", ca)
	if code == 0 || !strings.Contains(problem, "a certificate with subjectAltName=DNS:localhost") {
		t.Errorf("exit code %d: %s", code, problem)
	}
}
