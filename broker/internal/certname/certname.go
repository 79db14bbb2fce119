// Package certname compares hosts with the names in a server's certificate, as Java and librdkafka do.
package certname

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/internal/hostport"
)

// Covers reports whether certificate is valid for host. Unlike crypto/x509, it accepts the subject's common name if the
// certificate has no DNS name. Source: sun.security.util.HostnameChecker.
func Covers(certificate *x509.Certificate, host string) bool {
	named := x509.Certificate{DNSNames: dnsNames(certificate), IPAddresses: certificate.IPAddresses}
	return named.VerifyHostname(host) == nil
}

func dnsNames(certificate *x509.Certificate) []string {
	if len(certificate.DNSNames) > 0 {
		return certificate.DNSNames
	}
	return []string{certificate.Subject.CommonName}
}

// Advertised returns the host that a listener with the configured host listening should advertise instead of dialed, at
// which a client has reached it. certificate is nil for a listener without TLS, which advertises dialed. With TLS, it is
// listening, as on Kafka, so that a certificate is checked for the same host there and here. On all interfaces, it is
// dialed, unless certificate is valid only for the machine's name, which Kafka would advertise.
//
// TLS does not show which name the client has dialed, because Java sends no server name for a host
// without a dot.
func Advertised(certificate *x509.Certificate, listening, dialed string) string {
	switch {
	case certificate == nil:
		return dialed
	case listening != "" && !net.ParseIP(listening).IsUnspecified():
		return listening
	case Covers(certificate, dialed):
		return dialed
	}
	names := machineNames(certificate)
	if at := slices.IndexFunc(names, func(name string) bool { return Covers(certificate, name) }); at >= 0 {
		return names[at]
	}
	return dialed
}

// machineNames returns this machine's host name, and the names in certificate that add a domain to it. Kafka asks the DNS
// for the domain.
func machineNames(certificate *x509.Certificate) []string {
	machine, err := os.Hostname()
	if err != nil {
		return nil // the machine has no name that could be advertised
	}
	names := []string{machine}
	for _, name := range dnsNames(certificate) {
		if strings.HasPrefix(strings.ToLower(name), strings.ToLower(machine)+".") {
			names = append(names, name)
		}
	}
	return names
}

// Verify returns a function for tls.Config.VerifyConnection that checks a server's certificate against roots and the dialed
// host. If the server's address peer is a loopback address, the certificate may also be for that address or for localhost.
func Verify(roots *x509.CertPool, dialed, peer string) func(tls.ConnectionState) error {
	hosts := []string{dialed}
	if net.ParseIP(peer).IsLoopback() {
		hosts = append(hosts, peer, hostport.Localhost)
	}
	return func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, intermediate := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(intermediate)
		}
		_, err := leaf.Verify(options)
		if err == nil && !slices.ContainsFunc(hosts, func(host string) bool { return Covers(leaf, host) }) {
			err = x509.HostnameError{Certificate: leaf, Host: dialed}
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}
