package auth

import (
	"os"
	"path/filepath"
	"testing"
)

// FuzzKeyStores checks that no key store or trust store file causes a panic, yields a key that does not match its
// certificate, or yields a nil pool of trusted CAs without an error.
func FuzzKeyStores(f *testing.F) {
	for _, name := range []string{"server.p12", "legacy.p12", "trust.jks", "trusted.pem"} { // the files that are quick to parse
		content, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, kind := range []string{"PKCS12", "JKS", "PEM"} {
			s := ForClient(map[string]string{
				"ssl.keystore.location": "x", "ssl.keystore.type": kind, "ssl.keystore.password": "changeit",
				"ssl.truststore.location": "x", "ssl.truststore.type": kind, "ssl.truststore.password": "changeit",
			})
			read := func(string) ([]byte, error) { return content, nil }
			if pair, err := keyPair(s, read); err == nil && !belongs(pair.PrivateKey, pair.Leaf) {
				t.Error("the key is not that of the certificate")
			}
			if pool, err := trusted(s, read); err == nil && pool == nil {
				t.Error("everybody is trusted")
			}
		}
	})
}
