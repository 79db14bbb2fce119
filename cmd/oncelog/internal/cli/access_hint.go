package cli

import (
	"crypto/x509"
	"errors"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const skipCheck = "; for a test, --tls-insecure skips the check"

// explainAccess returns the text of err, and the advice of accessHint. If a connection ends at its first request, franz-go
// guesses that TLS or a login is missing. That guess is left out once Dial has shown that a broker accepts the client.
func (a *App) explainAccess(err error) (text, hint string) {
	if ended, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok && a.reached.Load() != nil {
		return strings.ReplaceAll(err.Error(), ended.Error(), "the broker closed the connection"), ""
	}
	return err.Error(), accessHint(err)
}

// accessHint returns advice for the user if err shows that a broker was reached but TLS or the login failed. It returns
// "" for other errors.
func accessHint(err error) string {
	var (
		invalid x509.CertificateInvalidError
		host    x509.HostnameError
		unknown x509.UnknownAuthorityError
		ended   *kgo.ErrFirstReadEOF
	)
	text := err.Error()
	switch {
	case errors.As(err, &invalid):
		return "the broker needs a valid certificate" + skipCheck
	case errors.As(err, &host) && len(host.Certificate.DNSNames)+len(host.Certificate.IPAddresses) == 0:
		return "oncelog's commands ignore a certificate's common name (CN): give the broker a certificate with " +
			subjectAltName(host.Host) + skipCheck
	case errors.As(err, &host):
		return "connect to a host name in the certificate, or give the broker a certificate for this name" + skipCheck
	case errors.As(err, &unknown):
		return "name the certificate of the broker's CA: --tls-ca FILE, or ssl.truststore.location in the file of --command-config" + skipCheck
	case strings.Contains(text, "remote error: tls: certificate required"):
		return "the broker requires a certificate of the client: add --tls-cert FILE and --tls-key FILE, or ssl.keystore.location in the file of --command-config"
	case strings.Contains(text, "remote error: tls") && strings.Contains(text, "certificate"):
		return "the broker does not accept the certificate of --tls-cert or ssl.keystore.location; the broker's log says what is wrong"
	case strings.Contains(text, "tls alert record"), errors.As(err, &ended) && strings.Contains(text, "is TLS missing"):
		return "the broker uses TLS: add --tls-ca FILE, or --command-config with the properties of a client that can connect"
	case errors.As(err, &ended) && strings.Contains(text, "is TLS misconfigured"):
		return "the broker does not seem to use TLS: connect without --tls, or with security.protocol=PLAINTEXT or SASL_PLAINTEXT"
	case errors.As(err, &ended) && strings.Contains(text, "is SASL missing"):
		return "the broker seems to require a login: add --sasl-mechanism, --sasl-user and --sasl-password-file, or --command-config with the properties of a client that can connect"
	case errors.Is(err, kerr.IllegalSaslState):
		return "the broker has no logins: connect without --sasl-mechanism, or with security.protocol=PLAINTEXT or SSL"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check the user and the password; the broker's log says what is wrong"
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "use a mechanism in sasl.enabled.mechanisms of the broker, such as PLAIN or SCRAM-SHA-512"
	}
	return ""
}

// subjectAltName returns the extension that makes a certificate valid for host, as OpenSSL's -addext takes it.
func subjectAltName(host string) string {
	if net.ParseIP(host) != nil {
		return "subjectAltName=IP:" + host
	}
	return "subjectAltName=DNS:" + host
}
