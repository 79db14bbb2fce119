package auth

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// checkRenewal returns an error if a listener's renewed certificate has another subject than the old one, or lacks one
// of its alternative names, because clients may rely on them. ssl.allow.dn.changes and ssl.allow.san.changes turn these
// checks off. Source: SslFactory.CertificateEntries.ensureCompatible.
func checkRenewal(s Settings, old, renewed *x509.Certificate) error {
	if !strings.EqualFold(s.Get("ssl.allow.dn.changes"), "true") {
		was, err := distinguishedName(old.RawSubject)
		if err != nil {
			return err
		}
		is, err := distinguishedName(renewed.RawSubject)
		if err != nil {
			return err
		}
		if !strings.EqualFold(was, is) {
			return fmt.Errorf("the new certificate has the subject %q, and the old one has %q. To allow this, set ssl.allow.dn.changes=true, or restart the broker", is, was)
		}
	}
	if strings.EqualFold(s.Get("ssl.allow.san.changes"), "true") {
		return nil
	}
	names := alternativeNames(renewed)
	for _, name := range alternativeNames(old) {
		if !slices.Contains(names, name) {
			return fmt.Errorf("the new certificate is not for %s, as the old one is. To allow this, set ssl.allow.san.changes=true, or restart the broker", name)
		}
	}
	return nil
}

// alternativeNames returns the subject alternative names of c: DNS names, e-mail addresses, IP addresses and URIs.
func alternativeNames(c *x509.Certificate) []string {
	names := slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	for _, uri := range c.URIs {
		names = append(names, uri.String())
	}
	return names
}
