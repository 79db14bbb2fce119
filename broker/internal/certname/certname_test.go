package certname

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/auth"
)

// issue returns a certificate for hosts, and a pool with its new authority.
func issue(t *testing.T, commonName string, hosts ...string) (*x509.Certificate, *x509.CertPool) {
	t.Helper()
	ca, err := auth.NewAuthority("test CA", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	chain, key, err := ca.Issue(pkix.Name{CommonName: commonName}, time.Hour, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM)
	return pair.Leaf, roots
}

func TestAdvertised(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ commonName, hosts, listening, dialed, want string }{
		{"broker", "localhost", "localhost", "127.0.0.1", "localhost"},
		{"broker", "localhost 127.0.0.1", "localhost", "127.0.0.1", "localhost"},
		{"broker", "localhost 127.0.0.1", "localhost", "::1", "localhost"},
		{"broker", "127.0.0.1", "localhost", "127.0.0.1", "localhost"}, // it fails on Kafka too
		{"broker", "127.0.0.1", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		{"broker", "localhost", "127.0.0.1", "127.0.0.1", "127.0.0.1"}, // it fails on Kafka too
		{"broker", "kafka.test", "kafka.test", "10.1.2.3", "kafka.test"},
		{"broker", "*.kafka.test", "one.kafka.test", "10.1.2.3", "one.kafka.test"},
		{"broker", "10.1.2.3", "kafka.test", "10.1.2.3", "kafka.test"},
		{"localhost", "", "localhost", "127.0.0.1", "localhost"},
		{machine, "", "", "10.1.2.3", machine},
		{machine, "other.test", "", "10.1.2.3", "10.1.2.3"},
		{"broker", machine, "", "10.1.2.3", machine},
		{"broker", machine + ".kafka.test", "::", "10.1.2.3", machine + ".kafka.test"},
		{"broker", machine + "2.kafka.test", "", "10.1.2.3", "10.1.2.3"},
		{"broker", "localhost " + machine, "", "localhost", "localhost"},
	} {
		certificate, _ := issue(t, c.commonName, strings.Fields(c.hosts)...)
		if got := Advertised(certificate, c.listening, c.dialed); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	if got := Advertised(nil, "localhost", "127.0.0.1"); got != "127.0.0.1" {
		t.Errorf("without TLS: got %s", got)
	}
}

func TestVerify(t *testing.T) {
	_, strangers := issue(t, "stranger")
	for _, c := range []struct {
		commonName, hosts, dialed, peer string
		valid                           bool
	}{
		{"broker", "kafka.test", "kafka.test", "10.1.2.3", true},
		{"kafka.test", "", "kafka.test", "10.1.2.3", true},
		{"broker", "localhost", "127.0.0.1", "127.0.0.1", true},
		{"broker", "127.0.0.1", "localhost", "127.0.0.1", true},
		{"kafka.test", "other.test", "kafka.test", "10.1.2.3", false},
		{"10.1.2.3", "", "10.1.2.3", "10.1.2.3", false},
		{"broker", "10.1.2.3", "kafka.test", "10.1.2.3", false},
		{"broker", "localhost", "kafka.test", "10.1.2.3", false},
		{"broker", "other.test", "localhost", "127.0.0.1", false},
		{"", "", "", "127.0.0.1", false},
	} {
		certificate, roots := issue(t, c.commonName, strings.Fields(c.hosts)...)
		state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{certificate}}
		if err := Verify(roots, c.dialed, c.peer)(state); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
		if Verify(strangers, c.dialed, c.peer)(state) == nil {
			t.Errorf("%+v is valid without its authority", c)
		}
	}
}
