package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"time"
)

// An Authority issues certificates for development and tests.
type Authority struct {
	PEM  []byte // the CA's own certificate, for clients to trust
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority creates a self-signed CA with the given common name, whose certificate is valid for the given duration.
// Its key stays in memory.
func NewAuthority(name string, valid time.Duration) (*Authority, error) {
	template, key, err := newCertificate(pkix.Name{CommonName: name}, valid)
	if err != nil {
		return nil, err
	}
	return selfSigned(template, key)
}

// selfSigned returns the CA with the given certificate template and key.
func selfSigned(template *x509.Certificate, key *ecdsa.PrivateKey) (*Authority, error) {
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{PEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), cert: cert, key: key}, err
}

// Issue returns a new certificate for subject and its private key, both as PEM. The certificate is valid for the given
// duration, for client authentication and as a server for hosts.
func (a *Authority) Issue(subject pkix.Name, valid time.Duration, hosts ...string) (certificate, key []byte, err error) {
	template, own, err := newCertificate(subject, valid)
	if err != nil {
		return nil, nil, err
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, own.Public(), a.key)
	if err != nil {
		return nil, nil, err
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(own)
	if err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), nil
}

// clockDifference is how far a client's clock may be behind. Certificates are backdated by that much.
const clockDifference = time.Hour

// newCertificate returns a certificate template for subject with a random serial number, and a new P-256 key for it.
func newCertificate(subject pkix.Name, valid time.Duration) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, nil, err
	}
	now := time.Now()
	template := &x509.Certificate{SerialNumber: serial, Subject: subject, NotBefore: now.Add(-clockDifference), NotAfter: now.Add(valid)}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	return template, key, err
}
