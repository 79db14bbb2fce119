package auth

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// A ReadFile returns the contents of the named file.
type ReadFile func(name string) ([]byte, error)

// A storeEntry is a private key with its certificate chain, leaf first, or a trusted certificate.
type storeEntry struct {
	key    crypto.PrivateKey // nil for a trusted certificate
	locked error             // why the key cannot be read
	chain  []*x509.Certificate
}

// keyPair loads the certificate and private key that this side presents, from the ssl.keystore settings. It returns nil
// if none is configured.
func keyPair(s Settings, read ReadFile) (*tls.Certificate, error) {
	location, chain, err := source(s, "ssl.keystore", "certificate.chain")
	if err != nil || location == "" && chain == "" {
		return nil, err
	}
	keyPassword := cmp.Or(s.Get("ssl.key.password"), s.Get("ssl.keystore.password"))
	if chain != "" {
		pair, err := pemPair([]byte(chain), []byte(s.Get("ssl.keystore.key")), keyPassword)
		return pair, wrap("ssl.keystore.certificate.chain and ssl.keystore.key", err)
	}
	pem := func(content []byte) (*tls.Certificate, error) { return pemPair(content, content, keyPassword) }
	return openStore(s, "ssl.keystore", location, read, keyPassword, pem, chooseKey)
}

// trusted loads the certificates that this side trusts, from the ssl.truststore settings. If none are configured it
// returns nil, which selects the operating system's.
func trusted(s Settings, read ReadFile) (*x509.CertPool, error) {
	location, inline, err := source(s, "ssl.truststore", "certificates")
	if err != nil || location == "" && inline == "" {
		return nil, err
	}
	if inline != "" {
		pool, err := pemPool([]byte(inline))
		return pool, wrap("ssl.truststore.certificates", err)
	}
	return openStore(s, "ssl.truststore", location, read, s.Get("ssl.truststore.password"), pemPool, trustedPool)
}

// openStore reads the key store or trust store at location, and converts it with fromPEM if it is PEM, or with
// fromEntries if it is JKS or PKCS12. store is the prefix of its settings, such as ssl.keystore.
func openStore[T any](s Settings, store, location string, read ReadFile, keyPassword string,
	fromPEM func([]byte) (*T, error), fromEntries func([]storeEntry) (*T, error)) (*T, error) {
	content, err := read(location)
	if err != nil {
		return nil, fmt.Errorf("%s.location: %w", store, err)
	}
	var found *T
	if kind := storeType(s, store+".type", content); kind == "PEM" {
		found, err = fromPEM(content)
	} else {
		var entries []storeEntry
		if entries, err = readStore(kind, store, content, s.Get(store+".password"), keyPassword); err == nil {
			found, err = fromEntries(entries)
		}
	}
	return found, wrap(store+".location "+location, err)
}

// source returns where a key store or trust store is configured: its file location, and its inline PEM text from the
// setting store + "." + inline. The text takes precedence, so it is cleared if the listener itself sets only a
// location. It is an error if only a password is set. Source: DefaultSslEngineFactory.
func source(s Settings, store, inline string) (location, text string, err error) {
	location, text = s.Get(store+".location"), s.Get(store+"."+inline)
	_, ownFile := s.own(store + ".location")
	if _, ownText := s.own(store + "." + inline); ownFile && !ownText && location != "" {
		text = ""
	}
	if location == "" && text == "" && s.Get(store+".password") != "" {
		err = fmt.Errorf("%s.password is set, but %s.location is not", store, store)
	}
	return location, text, err
}

func wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

var jksMagic = []byte{0xfe, 0xed, 0xfe, 0xed}

// storeType returns the format of a key store, from the setting name and the file's content. If the setting is JKS,
// PKCS12 or absent, the content decides between these two, as in Java. Without the setting, PEM is detected too.
func storeType(s Settings, name string, content []byte) string {
	kind := strings.ToUpper(cmp.Or(s.Get(name), "JKS"))
	switch {
	case kind != "JKS" && kind != "PKCS12":
		return kind
	case bytes.HasPrefix(content, jksMagic):
		return "JKS"
	case s.Get(name) == "" && isPEM(content):
		return "PEM" // Java would require the setting
	}
	return "PKCS12"
}

// readStore returns the entries of a Java key store of the given kind, PKCS12 or JKS. setting is the prefix of its
// settings, for error messages.
func readStore(kind, setting string, content []byte, password, keyPassword string) (entries []storeEntry, err error) {
	switch kind {
	case "PKCS12":
		entries, err = readPKCS12(content, password, keyPassword)
	case "JKS":
		entries, err = readJKS(content, password, keyPassword)
	default:
		return nil, fmt.Errorf("%s.type must be PEM, PKCS12 or JKS, not %q", setting, kind)
	}
	if errors.Is(err, errPassword) && password == "" {
		err = fmt.Errorf("set %s.password", setting)
	}
	return entries, err
}

// chooseKey returns the certificate and key to present from a key store's entries. Among several it prefers an
// elliptic-curve key, as Java does for all clients that accept one.
func chooseKey(entries []storeEntry) (*tls.Certificate, error) {
	var best *storeEntry
	var locked error
	for i, e := range entries {
		switch {
		case e.locked != nil:
			locked = fmt.Errorf("private key: %w (ssl.key.password, or that of the key store)", e.locked)
		case e.key != nil && len(e.chain) > 0 && (best == nil || keyOrder(e.key) < keyOrder(best.key)):
			best = &entries[i]
		}
	}
	switch {
	case best == nil && locked != nil:
		return nil, locked
	case best == nil:
		return nil, errors.New("it has no private key with a certificate")
	}
	pair := &tls.Certificate{PrivateKey: best.key}
	for _, one := range best.chain {
		pair.Certificate = append(pair.Certificate, one.Raw)
	}
	return checkedPair(pair)
}

func keyOrder(key crypto.PrivateKey) int {
	switch key.(type) {
	case *ecdsa.PrivateKey:
		return 0
	case *rsa.PrivateKey:
		return 1
	}
	return 2
}

// trustedPool returns the certificates of a key store that Java would trust: the trusted certificates, and each private
// key's own certificate, but not its issuers.
func trustedPool(entries []storeEntry) (*x509.CertPool, error) {
	var all []*x509.Certificate
	for _, e := range entries {
		if len(e.chain) > 0 {
			all = append(all, e.chain[0])
		}
	}
	if len(all) == 0 {
		return nil, errors.New("it has no trusted certificate; add one with keytool -importcert, or use the PEM file itself")
	}
	return poolOf(all)
}

// checkedPair parses the first certificate of pair into pair.Leaf, and returns an error unless the private key belongs to it.
func checkedPair(pair *tls.Certificate) (*tls.Certificate, error) {
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return nil, err
	}
	pair.Leaf = leaf
	if !belongs(pair.PrivateKey, leaf) {
		return nil, errors.New("the private key does not belong to the first certificate")
	}
	return pair, nil
}

func belongs(key crypto.PrivateKey, certificate *x509.Certificate) bool {
	signer, ok := key.(crypto.Signer)
	public, comparable := certificate.PublicKey.(interface{ Equal(x crypto.PublicKey) bool })
	return ok && comparable && public.Equal(signer.Public())
}

// readJKS returns the entries of a JKS key store, the format of Java 8 and older. password opens the store, and
// keyPassword its private keys.
func readJKS(content []byte, password, keyPassword string) (entries []storeEntry, err error) {
	if password == "" && len(content) > sha1.Size {
		content = withoutPassword(content)
	}
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(content), []byte(password)); err != nil {
		return nil, jksError(err)
	}
	for _, alias := range store.Aliases() {
		var e storeEntry
		var chain []keystore.Certificate
		if store.IsPrivateKeyEntry(alias) {
			if chain, err = store.GetPrivateKeyEntryCertificateChain(alias); err != nil {
				return nil, err
			}
			private, err := store.GetPrivateKeyEntry(alias, []byte(keyPassword))
			if err == nil {
				e.key, err = x509.ParsePKCS8PrivateKey(private.PrivateKey)
			}
			e.locked = jksError(err)
		} else {
			entry, err := store.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, err
			}
			chain = []keystore.Certificate{entry.Certificate}
		}
		for _, c := range chain {
			one, err := x509.ParseCertificate(c.Content)
			if err != nil {
				return nil, err
			}
			e.chain = append(e.chain, one)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// jksError returns errPassword if err is the JKS library's error for a wrong password, which has no sentinel, and otherwise err.
func jksError(err error) error {
	if err != nil && strings.Contains(err.Error(), "invalid digest") {
		return errPassword
	}
	return err
}

// withoutPassword returns a copy of a JKS file whose checksum is the one for an empty password. Its certificates are
// not encrypted, and Java reads them without that check.
func withoutPassword(content []byte) []byte {
	body := content[:len(content)-sha1.Size]
	sum := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), body))
	return slices.Concat(body, sum[:])
}

// poolOf returns a pool that trusts the certificates regardless of their validity dates, because a trust anchor's dates
// are not part of path validation (RFC 5280, 6.1.1). It is an error if there are none.
func poolOf(all []*x509.Certificate) (*x509.CertPool, error) {
	if len(all) == 0 {
		return nil, errors.New("no trusted certificate found")
	}
	pool := x509.NewCertPool()
	for _, one := range all {
		anchor := *one
		anchor.NotBefore, anchor.NotAfter = time.Time{}, time.Unix(1<<40, 0)
		pool.AddCert(&anchor)
	}
	return pool, nil
}
