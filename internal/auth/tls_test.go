package auth

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// The validity period of a trusted CA is ignored (RFC 5280, 6.1.1), but that of a client's certificate is checked.
func TestAnExpiredRootIsTrusted(t *testing.T) {
	authority, err := NewAuthority("old CA", -time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(valid time.Duration) (certificate, key []byte) {
		certificate, key, err := authority.Issue(pkix.Name{CommonName: "x"}, valid, "localhost")
		if err != nil {
			t.Fatal(err)
		}
		return certificate, key
	}
	certificate, key := issue(time.Hour)
	var server TLS
	if _, err := server.Reload(ForClient(map[string]string{
		"ssl.client.auth": "required", "ssl.keystore.certificate.chain": string(certificate), "ssl.keystore.key": string(key), "ssl.truststore.certificates": string(authority.PEM),
	}), false, nil); err != nil {
		t.Fatal(err)
	}
	for valid, accepted := range map[time.Duration]bool{time.Hour: true, -time.Minute: false} {
		pair, err := tls.X509KeyPair(issue(valid))
		if err != nil {
			t.Fatal(err)
		}
		client := server.Client().Clone()
		client.Certificates, client.ServerName = []tls.Certificate{pair}, "localhost"
		here, there := net.Pipe()
		done := make(chan error, 1)
		go func() {
			c := tls.Client(there, client)
			err := c.Handshake()
			_, _ = io.Copy(io.Discard, c) // a pipe has no buffer, so the server's alert needs a reader
			done <- err
		}()
		err = tls.Server(here, server.Server()).Handshake()
		_ = here.Close()
		if <-done; (err == nil) != accepted {
			t.Errorf("a client with a certificate for %v: %v", valid, err)
		}
		var invalid x509.CertificateInvalidError
		if !accepted && (!errors.As(err, &invalid) || invalid.Reason != x509.Expired) {
			t.Errorf("the error does not say which certificate has expired: %v", err)
		}
	}
}
