// Package certproof lets the client of a TLS connection present a second certificate. It signs keying material of the
// connection (RFC 5705) with the certificate's key, so the proof is valid on no other connection.
package certproof

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
)

// label separates this use of the keying material and of the key from all others.
const label = "EXPORTER-oncelog-second-listener"

// A proof is encoded in DER.
type proof struct {
	Chain     [][]byte // the client's own certificate comes first
	Signature []byte
}

// algorithms maps key types to signature algorithms.
var algorithms = map[x509.PublicKeyAlgorithm]x509.SignatureAlgorithm{
	x509.RSA: x509.SHA256WithRSA, x509.ECDSA: x509.ECDSAWithSHA256, x509.Ed25519: x509.PureEd25519,
}

// message returns the bytes that the client signs: the label and keying material exported from the TLS connection.
func message(state tls.ConnectionState) ([]byte, error) {
	if !state.HandshakeComplete {
		return nil, errors.New("a certificate can be shown only with TLS")
	}
	material, err := state.ExportKeyingMaterial(label, nil, sha256.Size)
	return append([]byte(label), material...), err
}

// Make returns a DER-encoded proof that the client of a TLS connection has the key of certificate: the certificate
// chain and a signature that is valid only on that connection.
func Make(state tls.ConnectionState, certificate tls.Certificate) ([]byte, error) {
	signed, err := message(state)
	if err != nil {
		return nil, err
	}
	key, ok := certificate.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", certificate.PrivateKey)
	}
	hash := crypto.SHA256
	if _, pure := key.Public().(ed25519.PublicKey); pure {
		hash = 0
	}
	signature, err := crypto.SignMessage(key, rand.Reader, signed, hash)
	if err != nil {
		return nil, err
	}
	return asn1.Marshal(proof{certificate.Certificate, signature})
}

// Verify checks that an encoded proof was signed for this connection with the key of its first certificate, and returns
// its certificate chain. It does not check the issuer.
func Verify(state tls.ConnectionState, encoded []byte) (chain []*x509.Certificate, err error) {
	var p proof
	if _, err := asn1.Unmarshal(encoded, &p); err != nil || len(p.Chain) == 0 {
		return nil, errors.New("the proof of its certificate is malformed")
	}
	for _, raw := range p.Chain {
		certificate, err := x509.ParseCertificate(raw)
		if err != nil {
			return nil, err
		}
		chain = append(chain, certificate)
	}
	signed, err := message(state)
	if err != nil {
		return nil, err
	}
	if err := chain[0].CheckSignature(algorithms[chain[0].PublicKeyAlgorithm], signed, p.Signature); err != nil {
		return nil, fmt.Errorf("it did not prove that it has the key of its certificate: %w", err)
	}
	return chain, nil
}

// VerifyClient verifies a client's certificate chain against roots, like a TLS server that requires client certificates.
func VerifyClient(chain []*x509.Certificate, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("it showed no certificate, but ssl.client.auth is required")
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err := chain[0].Verify(options)
	return err
}
