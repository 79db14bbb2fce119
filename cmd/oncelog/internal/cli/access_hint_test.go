package cli

import (
	"errors"
	"strings"
	"testing"
)

// For a TLS alert about an expired certificate, accessHint says that the broker does not accept the client's
// certificate. Go's client does not present a certificate from a CA that the broker does not name, but it does present
// an expired one.
func TestClientsLearnThatTheirCertificateIsRefused(t *testing.T) {
	if got := accessHint(errors.New("remote error: tls: expired certificate")); !strings.Contains(got, "does not accept the certificate of --tls-cert") {
		t.Errorf("hint %q", got)
	}
}
