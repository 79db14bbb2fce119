package auth

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"io"
	"net"
	"testing"
	"time"
)

// principalOf returns the principal that the listener gives to a client, or the error with which it refuses the client.
func principalOf(listener *TLS, client *tls.Config) (string, error) {
	here, there := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = io.Copy(io.Discard, tls.Client(there, client)) // a pipe has no buffer, so the server's alert needs a reader
		_ = there.Close()
	}()
	server := tls.Server(here, listener.Server())
	err := server.Handshake()
	_ = here.Close()
	if <-done; err != nil {
		return "", err
	}
	return listener.Principal(server.ConnectionState())
}

func TestAListenerServesItsOwnProcessButNotOthersWithItsKey(t *testing.T) {
	issue := func(name string) (ca, certificate, key string) {
		authority, err := NewAuthority("CA of "+name, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		chain, private, err := authority.Issue(pkix.Name{CommonName: name}, time.Hour, "localhost")
		if err != nil {
			t.Fatal(err)
		}
		return string(authority.PEM), string(chain), string(private)
	}
	serverCA, certificate, key := issue("broker")
	clientCA, _, _ := issue("alice")
	for _, test := range []struct {
		name, clientAuth, trusted, own string
		keyIsAccepted                  bool
	}{
		{"clients have another CA", "required", clientCA, "User:CN=broker", false},
		{"clients have the same CA", "required", serverCA, "User:CN=broker", true},
		{"clients have a public CA", "required", "", "User:CN=broker", false},
		{"clients need no certificate", "requested", clientCA, "", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			settings := ForClient(map[string]string{"ssl.client.auth": test.clientAuth, "ssl.truststore.certificates": test.trusted,
				"ssl.keystore.certificate.chain": certificate, "ssl.keystore.key": key})
			var listener, neighbor TLS
			for _, one := range []*TLS{&listener, &neighbor} {
				if _, err := one.Reload(settings, false, nil); err != nil {
					t.Fatal(err)
				}
				if got, err := principalOf(one, listener.OwnClient()); got != test.own || err != nil {
					t.Errorf("its own process is %q, %v; want %q", got, err, test.own)
				}
			}
			withKey := &tls.Config{InsecureSkipVerify: true}
			withKey.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return &listener.Server().Certificates[0], nil
			}
			if _, err := principalOf(&listener, withKey); (err == nil) != test.keyIsAccepted {
				t.Errorf("a client with the listener's key: %v", err)
			}
			if _, err := principalOf(&listener, &tls.Config{InsecureSkipVerify: true}); (err != nil) != (test.clientAuth == "required") {
				t.Errorf("a client without a certificate: %v", err)
			}
		})
	}
}
