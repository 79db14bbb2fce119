package auth

import (
	"crypto/x509/pkix"
	"strings"
	"testing"
	"time"
)

// TLS.Reload replaces a listener's certificate only by one with the same subject and at least the same hosts, unless
// the settings allow changes. Otherwise it fails and the old one stays in use.
func TestRenewedCertificatesAreForTheSame(t *testing.T) {
	authority, err := NewAuthority("test CA", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	settings := func(subject string, hosts ...string) map[string]string {
		certificate, key, err := authority.Issue(pkix.Name{CommonName: subject}, time.Hour, hosts...)
		if err != nil {
			t.Fatal(err)
		}
		return map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": string(certificate), "ssl.keystore.key": string(key)}
	}
	for name, test := range map[string]struct {
		subject string
		hosts   []string
		allowed string
		want    string // part of the error; empty if the certificate is accepted
	}{
		"the same":                 {"broker", []string{"a", "10.0.0.1"}, "", ""},
		"another letter case":      {"Broker", []string{"a", "10.0.0.1"}, "", ""},
		"one more host":            {"broker", []string{"b", "10.0.0.1", "a"}, "", ""},
		"another subject":          {"other", []string{"a", "10.0.0.1"}, "", "ssl.allow.dn.changes"},
		"another subject, allowed": {"other", []string{"a", "10.0.0.1"}, "ssl.allow.dn.changes", ""},
		"without an address":       {"broker", []string{"a"}, "ssl.allow.dn.changes", "10.0.0.1"},
		"without a host":           {"broker", []string{"10.0.0.1"}, "", "ssl.allow.san.changes"},
		"without a host, allowed":  {"broker", []string{"10.0.0.1"}, "ssl.allow.san.changes", ""},
	} {
		var listener TLS
		if _, err := listener.Reload(ForClient(settings("broker", "a", "10.0.0.1")), false, nil); err != nil {
			t.Fatal(err)
		}
		old, next := listener.Server(), settings(test.subject, test.hosts...)
		next[test.allowed] = "true"
		checked := listener.Check(ForClient(next), false, nil)
		changed, err := listener.Reload(ForClient(next), false, nil)
		if accepted := test.want == ""; accepted != (err == nil) || accepted != (checked == nil) || accepted != changed || accepted != (listener.Server() != old) {
			t.Errorf("%s: %v, changed is %v", name, err, changed)
		} else if !accepted && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %s", name, err, test.want)
		}
	}
}
