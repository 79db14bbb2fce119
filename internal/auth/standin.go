package auth

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"sync"
	"time"
)

// A listener's certificate is often valid for servers only, or has another CA than those of its clients. The listener
// would then refuse its own process: the console, and the proxy that injects faults. To accept that certificate from a
// client is no remedy, because a service that uses the broker's key store by mistake would pass, and fail with Kafka.
// So the process presents a stand-in: a certificate with the same subject, whose key exists only in its memory.
// The proxy has no client's key either, so it presents a stand-in for each client's certificate too.

// standInAuthority issues the stand-ins. The brokers of a process share it, because its clients connect to all of them.
var standInAuthority = sync.OnceValues(func() (*Authority, error) {
	template, key, err := newTimelessCertificate()
	if err != nil {
		return nil, err
	}
	template.Subject = pkix.Name{CommonName: "oncelog process " + rand.Text()}
	return selfSigned(template, key)
})

// ownCertificate returns the certificate that this process presents to a listener with the configuration server. That
// is the listener's own, if the listener accepts it from a client. Otherwise it is empty if clients need none, or else
// a stand-in. If the listener requests certificates, ownCertificate adds the CA of the stand-ins to server.
func ownCertificate(server *tls.Config) (*tls.Certificate, error) {
	own := &server.Certificates[0]
	if server.ClientAuth == tls.NoClientCert {
		return own, nil
	}
	isAccepted := isValidClient(own, server.ClientCAs)
	authority, err := standInAuthority()
	if err != nil {
		return nil, err
	}
	if server.ClientCAs != nil {
		server.ClientCAs = server.ClientCAs.Clone() // connections to other brokers use the same pool
	} else if server.ClientCAs, err = x509.SystemCertPool(); err != nil {
		return nil, fmt.Errorf("read the CAs of the operating system: %w", err)
	}
	server.ClientCAs.AddCert(authority.cert)
	switch {
	case isAccepted:
		return own, nil
	case server.ClientAuth != tls.RequireAndVerifyClientCert:
		return new(tls.Certificate), nil
	}
	return authority.standInFor(own.Leaf)
}

// OnBehalfOf returns a copy of own, a result of TLS.OwnClient, to which the brokers of this process
// give the principal of the certificate client. The caller must have verified that certificate. If
// client is nil, the copy presents none.
func OnBehalfOf(own *tls.Config, client *x509.Certificate) *tls.Config {
	config := own.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if client == nil {
			return new(tls.Certificate), nil
		}
		authority, err := standInAuthority()
		if err != nil {
			return nil, err
		}
		return authority.standInFor(client)
	}
	return config
}

// isValidClient reports whether a server that trusts roots accepts the certificate from a client.
func isValidClient(certificate *tls.Certificate, roots *x509.CertPool) bool {
	var state tls.ConnectionState
	for _, raw := range certificate.Certificate {
		parsed, err := x509.ParseCertificate(raw)
		if err != nil {
			return false
		}
		state.PeerCertificates = append(state.PeerCertificates, parsed)
	}
	return verifyIssuer(roots, x509.ExtKeyUsageClientAuth)(state) == nil
}

// standInFor issues a client certificate with the subject of original.
func (a *Authority) standInFor(original *x509.Certificate) (*tls.Certificate, error) {
	template, key, err := newTimelessCertificate()
	if err != nil {
		return nil, err
	}
	template.RawSubject, template.ExtKeyUsage = original.RawSubject, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// newTimelessCertificate is like newCertificate, for a certificate that is valid for as long as the process runs.
func newTimelessCertificate() (*x509.Certificate, *ecdsa.PrivateKey, error) {
	template, key, err := newCertificate(pkix.Name{}, 0)
	if err != nil {
		return nil, nil, err
	}
	template.NotBefore, template.NotAfter = time.Unix(0, 0), time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)
	return template, key, nil
}
