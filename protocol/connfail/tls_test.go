package connfail

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"
)

// Explain's error for an expired certificate gives its subject and dates, and says whether it is the client's
// or that of the client's CA.
func TestExpiredCertificatesAreNamed(t *testing.T) {
	for want, ca := range map[string]bool{
		"the client's certificate (CN=x) is valid only from 2020-01-01 to 2021-01-01":           false,
		"the certificate of the client's CA (CN=x) is valid only from 2020-01-01 to 2021-01-01": true,
	} {
		expired := &x509.Certificate{
			Subject: pkix.Name{CommonName: "x"}, IsCA: ca, NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC),
			NotAfter: time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC),
		}
		err := new(RawConn).Explain(&tls.CertificateVerificationError{
			Err: x509.CertificateInvalidError{Cert: expired, Reason: x509.Expired},
		}, "SSL")
		if err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}
