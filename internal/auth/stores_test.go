package auth

import (
	"crypto/x509"
	"encoding/asn1"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// readTestFile reads a file from testdata. The name prefix "edited " adds a byte-order mark and CRLF, as a Windows
// editor does. The prefix "indented " indents the lines, as in YAML.
func readTestFile(name string) ([]byte, error) {
	name, edited := strings.CutPrefix(name, "edited ")
	name, indented := strings.CutPrefix(name, "indented ")
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if edited {
		content = []byte("\uFEFF" + strings.ReplaceAll(string(content), "\n", "\r\n"))
	}
	if indented {
		content = []byte("  " + strings.ReplaceAll(string(content), "\n", "\n  "))
	}
	return content, err
}

func testFile(t *testing.T, name string) string {
	t.Helper()
	content, err := readTestFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// TestKeyStoresAreReadAsJavaDoes checks that PKCS12, JKS and PEM files yield the key and the trusted certificates that
// they do in Kafka 4.3.1 on Java 17, except that more kinds of encrypted PEM keys can be read.
func TestKeyStoresAreReadAsJavaDoes(t *testing.T) {
	own, err := pemPair([]byte(testFile(t, "server.pem")), []byte(testFile(t, "server.pem")), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		file, keyPassword string
		key               bool
		trusts            string // the trusted certificates: "own", "ca", or "-" for others
	}{
		{"server.p12", "", true, "own"},
		{"legacy.p12", "", true, "own"},
		{"sha224.p12", "", true, "own"},
		{"nomac.p12", "", true, "own"},
		{"java8.p12", "", true, "own ca"},
		{"java8trust.p12", "", false, "ca"},
		{"cafirst.p12", "", true, "own ca"},
		{"cafirst.jks", "", true, "own ca"},
		{"two.p12", "", true, "-"},
		{"secret.p12", "", true, "-"},
		{"trust.p12", "", false, "ca"},
		{"trust.jks", "", false, "ca"},
		{"certsonly.p12", "", false, ""}, // openssl does not mark it as trusted
		{"keypass.jks", "", false, "own"},
		{"keypass.jks", "another1", true, "own"},
		{"server.p12", "another1", false, "own"},
		{"3des.pem", "changeit", true, "own ca"},
		{"md5-des.pem", "changeit", true, "own ca"},
		{"rc2.pem", "changeit", true, "own ca"},
		{"rc4.pem", "changeit", true, "own ca"},
		{"pbes2.pem", "changeit", true, "own ca"}, // Java 17 does not decrypt the key
		{"scrypt.pem", "changeit", true, "own ca"},
		{"scrypt.pem", "another1", false, "own ca"},
		{"3des.pem", "another1", false, "own ca"},
		{"trusted.pem", "", false, "ca"},
		{"edited server.pem", "", true, "own ca"},
		{"indented server.pem", "", true, "own ca"},
	} {
		pair, err := keyPair(ForClient(map[string]string{"ssl.keystore.location": c.file, "ssl.keystore.password": "changeit", "ssl.key.password": c.keyPassword}), readTestFile)
		switch {
		case c.key != (err == nil):
			t.Errorf("%s: key: %v", c.file, err)
		case c.key && pair.Leaf.Subject.CommonName != "localhost":
			t.Errorf("%s: a certificate for %v", c.file, pair.Leaf.Subject)
		case c.key && c.trusts != "-" && len(pair.Certificate) != 2:
			t.Errorf("%s: a chain of %d certificates, want 2", c.file, len(pair.Certificate))
		}
		want := x509.NewCertPool()
		if strings.Contains(c.trusts, "own") {
			want.AddCert(own.Leaf)
		}
		if strings.Contains(c.trusts, "ca") {
			want.AppendCertsFromPEM([]byte(testFile(t, "ca.pem")))
		}
		pool, err := trusted(ForClient(map[string]string{"ssl.truststore.location": c.file, "ssl.truststore.password": "changeit"}), readTestFile)
		if (c.trusts == "") != (err != nil) || err == nil && c.trusts != "-" && !pool.Equal(want) {
			t.Errorf("%s: trusts others than %q: %v", c.file, c.trusts, err)
		}
	}
}

func TestKeyStoreSettings(t *testing.T) {
	pem := testFile(t, "server.pem")
	for name, c := range map[string]struct {
		settings map[string]string
		want     string // part of the error; empty if the store is valid
	}{
		"JKS":                           {map[string]string{"ssl.keystore.location": "cafirst.jks", "ssl.keystore.type": "PKCS12", "ssl.keystore.password": "changeit"}, ""},
		"PKCS12 as JKS":                 {map[string]string{"ssl.keystore.location": "server.p12", "ssl.keystore.type": "JKS", "ssl.keystore.password": "changeit"}, ""},
		"PEM in a setting":              {map[string]string{"ssl.keystore.certificate.chain": pem, "ssl.keystore.key": pem}, ""},
		"PEM in one line":               {map[string]string{"ssl.keystore.certificate.chain": strings.ReplaceAll(pem, "\n", " "), "ssl.keystore.key": strings.ReplaceAll(pem, "\n", " ")}, ""},
		"one line for each certificate": {map[string]string{"ssl.keystore.certificate.chain": strings.ReplaceAll(strings.ReplaceAll(pem, "\n", " "), "----- -----BEGIN", "-----\n-----BEGIN"), "ssl.keystore.key": pem}, ""},
		"the end is on the last line of the text": {map[string]string{"ssl.truststore.certificates": strings.ReplaceAll(testFile(t, "ca.pem"), "\n-----END", "-----END")}, ""},
		"an old name of certificates":             {map[string]string{"ssl.truststore.certificates": strings.ReplaceAll(testFile(t, "ca.pem"), " CERTIFICATE", " X509 CERTIFICATE")}, ""},
		"a password without a key store":          {map[string]string{"ssl.keystore.password": "changeit"}, "ssl.keystore.password is set, but ssl.keystore.location is not"},
		"a misspelled trust store":                {map[string]string{"ssl.truststore.file": "trust.jks", "ssl.truststore.password": "changeit"}, "ssl.truststore.password is set, but ssl.truststore.location is not"},
		"trusts a setting":                        {map[string]string{"ssl.truststore.certificates": testFile(t, "ca.pem")}, ""},
		"trusts JKS without a password":           {map[string]string{"ssl.truststore.location": "trust.jks"}, ""},
		"PKCS12 without a password":               {map[string]string{"ssl.truststore.location": "trust.p12"}, "ssl.truststore.location trust.p12: set ssl.truststore.password"},
		"wrong password, JKS":                     {map[string]string{"ssl.keystore.location": "cafirst.jks", "ssl.keystore.password": "c0rrect-horse"}, "ssl.keystore.location cafirst.jks: the password is wrong"},
		"wrong password, PKCS12":                  {map[string]string{"ssl.keystore.location": "server.p12", "ssl.keystore.password": "c0rrect-horse"}, "ssl.keystore.location server.p12: the password is wrong"},
		"wrong password of the key":               {map[string]string{"ssl.keystore.location": "keypass.jks", "ssl.keystore.password": "changeit", "ssl.key.password": "c0rrect-horse"}, "private key: the password is wrong (ssl.key.password"},
		"no password":                             {map[string]string{"ssl.keystore.location": "pbes2.pem", "ssl.keystore.type": "PEM"}, "set ssl.key.password"},
		"no file":                                 {map[string]string{"ssl.keystore.location": "absent.jks"}, "ssl.keystore.location: open"},
		"no store":                                {map[string]string{"ssl.keystore.location": "README.md"}, "ssl.keystore.location README.md: it is not a PKCS12 file"},
		"another's key":                           {map[string]string{"ssl.keystore.certificate.chain": testFile(t, "ca.pem"), "ssl.keystore.key": pem}, "does not belong"},
		"unknown type":                            {map[string]string{"ssl.keystore.location": "server.pem", "ssl.keystore.type": "BKS"}, "ssl.keystore.type must be PEM, PKCS12 or JKS"},
		"no key":                                  {map[string]string{"ssl.keystore.location": "trust.p12", "ssl.keystore.password": "changeit"}, "trust.p12: it has no private key"},
	} {
		_, err := keyPair(ForClient(c.settings), readTestFile)
		_, failed := trusted(ForClient(c.settings), readTestFile)
		text := errorText(err, failed)
		if c.want == "" && text != "" || !strings.Contains(text, c.want) || strings.Contains(text, "c0rrect-horse") {
			t.Errorf("%s: error %q, want %q", name, text, c.want)
		}
	}
}

func TestKeyStoreInBERSaysWhatToDo(t *testing.T) {
	if _, err := readPKCS12([]byte{0x30, 0x80, 2, 1, 3}, "changeit", ""); err == nil || !strings.Contains(err.Error(), "keytool -importkeystore") {
		t.Errorf("error %v", err)
	}
}

// A listener's own key store takes precedence over the PEM text that is set for all listeners.
func TestOwnKeyStoreOfAListener(t *testing.T) {
	s := ForListener(map[string]string{
		"ssl.keystore.certificate.chain": testFile(t, "ca.pem"), "ssl.truststore.certificates": "none",
		"listener.name.a.ssl.keystore.location": "server.pem", "listener.name.a.ssl.truststore.location": "ca.pem",
	}, "A")
	pair, err := keyPair(s, readTestFile)
	if err != nil || pair.Leaf.Subject.CommonName != "localhost" {
		t.Errorf("key: %v", err)
	}
	if _, err := trusted(s, readTestFile); err != nil {
		t.Errorf("trust: %v", err)
	}
}

func TestScryptIsBounded(t *testing.T) {
	for _, p := range []struct{ Cost, BlockSize, Parallels int }{{1 << 30, 8, 1}, {1 << 14, 1 << 20, 1 << 20}, {1 << 14, 8, 1 << 40}, {-2, -8, 1}} {
		parameters, err := asn1.Marshal(struct {
			Salt                       []byte
			Cost, BlockSize, Parallels int
		}{[]byte("salt"), p.Cost, p.BlockSize, p.Parallels})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := scryptKey(parameters, "changeit", 32); err == nil || !strings.Contains(err.Error(), "must be at most") {
			t.Errorf("%+v: %v", p, err)
		}
	}
}

func errorText(errs ...error) (text string) {
	for _, err := range errs {
		if err != nil {
			text += err.Error()
		}
	}
	return text
}
