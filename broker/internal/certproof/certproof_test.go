package certproof

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"time"
)

func selfSigned(t *testing.T, key crypto.Signer, usage x509.ExtKeyUsage) tls.Certificate {
	t.Helper()
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{usage}}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key}
}

// connect performs a TLS handshake over a pipe, with certificate as the server's, and returns the states of both ends.
func connect(t *testing.T, certificate tls.Certificate) (client, server tls.ConnectionState) {
	t.Helper()
	one, other := net.Pipe()
	defer one.Close()
	c := tls.Client(one, &tls.Config{InsecureSkipVerify: true})
	s := tls.Server(other, &tls.Config{Certificates: []tls.Certificate{certificate}, SessionTicketsDisabled: true})
	done := make(chan error)
	go func() { done <- s.Handshake() }()
	if err := errors.Join(c.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return c.ConnectionState(), s.ConnectionState()
}

func TestProofIsForOneKeyAndOneConnection(t *testing.T) {
	curve, errCurve := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	primes, errPrimes := rsa.GenerateKey(rand.Reader, 2048)
	_, edwards, errEdwards := ed25519.GenerateKey(rand.Reader)
	other, errOther := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err := errors.Join(errCurve, errPrimes, errEdwards, errOther); err != nil {
		t.Fatal(err)
	}
	for _, key := range []crypto.Signer{curve, primes, edwards} {
		certificate := selfSigned(t, key, x509.ExtKeyUsageServerAuth)
		client, server := connect(t, certificate)
		_, later := connect(t, certificate)
		proof, errProof := Make(client, certificate)
		forged, errForged := Make(client, tls.Certificate{Certificate: certificate.Certificate, PrivateKey: other})
		chain, errVerify := Verify(server, proof)
		if err := errors.Join(errProof, errForged, errVerify); err != nil {
			t.Fatalf("%T: %v", key, err)
		}
		for name, wrong := range map[string]struct {
			state tls.ConnectionState
			proof []byte
		}{"replayed": {later, proof}, "another key": {server, forged}, "cut": {server, proof[:40]}, "no TLS": {proof: proof}} {
			if _, err := Verify(wrong.state, wrong.proof); err == nil {
				t.Errorf("%T, %s: accepted", key, name)
			}
		}
		roots := x509.NewCertPool()
		roots.AddCert(chain[0])
		if err := VerifyClient(chain, roots); err == nil {
			t.Errorf("%T: a certificate for servers is accepted as a client's", key)
		}
	}
}
