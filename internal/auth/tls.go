package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// A TLS holds a listener's TLS configuration. Its certificates can be replaced while it is in use; existing connections
// keep the ones that they started with.
type TLS struct {
	current atomic.Pointer[loadedTLS]
}

type loadedTLS struct {
	server, client *tls.Config
	own            *tls.Certificate // what this process presents to the listener
	rules          principalRules
	seen           [sha256.Size]byte // hash of the settings and of all files that were read
}

// Reload loads the certificates of a listener, and reports whether the configuration has changed. After an error, the
// previous one stays in use. If withSASL is set, clients need a certificate only if ssl.client.auth is set with this
// listener's prefix (KIP-684).
func (t *TLS) Reload(s Settings, withSASL bool, read ReadFile) (changed bool, err error) {
	next, err := t.next(s, withSASL, read)
	if err != nil {
		return false, err
	}
	return t.current.Swap(next) != next, nil
}

// Check returns an error if Reload could not load a listener's certificates from the settings s, or could not replace
// the current ones with them. It does not change t.
func (t *TLS) Check(s Settings, withSASL bool, read ReadFile) error {
	_, err := t.next(s, withSASL, read)
	return err
}

// next loads and returns the configuration that Reload would install. That is the current one if the settings and files
// are unchanged.
func (t *TLS) next(s Settings, withSASL bool, read ReadFile) (*loadedTLS, error) {
	files, seen := tlsFiles(s, read)
	was := t.current.Load()
	if was != nil && was.seen == seen {
		return was, nil
	}
	next, err := loadTLS(s, withSASL, files)
	if err != nil {
		return nil, err
	}
	next.seen = seen
	if was != nil {
		err = checkRenewal(s, was.server.Certificates[0].Leaf, next.server.Certificates[0].Leaf)
	}
	return next, err
}

// tlsFiles reads the key store and trust store files once. It returns a ReadFile that serves their contents, and a hash
// of all settings and files that a TLS depends on. The hash avoids parsing unchanged stores, which takes milliseconds.
func tlsFiles(s Settings, read ReadFile) (files ReadFile, seen [sha256.Size]byte) {
	hash := sha256.New()
	for _, name := range tlsSettings {
		fmt.Fprintf(hash, "%s=%q\n", name, s.Get(name))
	}
	type file struct {
		content []byte
		err     error
	}
	all := map[string]file{}
	for _, name := range []string{s.Get("ssl.keystore.location"), s.Get("ssl.truststore.location")} {
		if name != "" {
			content, err := read(name)
			all[name] = file{content, err}
			fmt.Fprintf(hash, "%q %v %q\n", name, err, content)
		}
	}
	return func(name string) ([]byte, error) { return all[name].content, all[name].err }, [sha256.Size]byte(hash.Sum(nil))
}

// Server returns the configuration for accepting connections.
func (t *TLS) Server() *tls.Config { return t.current.Load().server }

// Client returns the configuration for connecting to other brokers.
func (t *TLS) Client() *tls.Config { return t.current.Load().client }

// NodeServer returns the configuration for accepting connections from other brokers, which always requests a client
// certificate. Brokers present the certificate of their own listener, which may be valid for servers only. So unless
// ssl.client.auth is required, NodePrincipal verifies it instead of the handshake.
func (t *TLS) NodeServer() *tls.Config {
	config := t.Server()
	if config.ClientAuth == tls.RequireAndVerifyClientCert {
		return config
	}
	config = config.Clone()
	config.ClientAuth, config.ClientCAs = tls.RequestClientCert, nil
	return config
}

// OwnClient returns the configuration for connecting to the listener itself from this process. It trusts the listener's
// certificate regardless of its host names. If the listener requires a certificate and would refuse its own, the client
// presents one with the same subject that only the brokers of this process accept.
func (t *TLS) OwnClient() *tls.Config {
	loaded := t.current.Load()
	config := loaded.client.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return loaded.own, nil }
	own, issued := config.Certificates[0].Certificate[0], verifyIssuer(config.RootCAs)
	config.InsecureSkipVerify = true // VerifyConnection verifies instead
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if bytes.Equal(state.PeerCertificates[0].Raw, own) {
			return nil
		}
		return issued(state)
	}
	return config
}

// NeedsCertificate reports whether clients must present a certificate.
func (t *TLS) NeedsCertificate() bool {
	return t.Server().ClientAuth == tls.RequireAndVerifyClientCert
}

// Expires returns the time at which the listener's certificate expires.
func (t *TLS) Expires() time.Time {
	return t.current.Load().server.Certificates[0].Leaf.NotAfter
}

// Principal returns the principal of a connection's client, "User:" and the subject of its certificate after
// ssl.principal.mapping.rules. It returns "" if the client has presented no certificate.
func (t *TLS) Principal(state tls.ConnectionState) (string, error) {
	if len(state.PeerCertificates) == 0 {
		return "", nil
	}
	name, err := distinguishedName(state.PeerCertificates[0].RawSubject)
	if err != nil {
		return "", err
	}
	name, err = t.current.Load().rules.apply(name)
	return "User:" + name, err
}

// NodePrincipal returns the principal of the certificate of a broker whose connection was accepted with NodeServer, or
// "" if it has presented none. It first verifies that a trusted CA issued the certificate, for any key usage.
func (t *TLS) NodePrincipal(state tls.ConnectionState) (string, error) {
	if len(state.PeerCertificates) == 0 {
		return "", nil
	}
	if err := verifyIssuer(t.Client().RootCAs, x509.ExtKeyUsageAny)(state); err != nil {
		return "", err
	}
	return t.Principal(state)
}

func loadTLS(s Settings, withSASL bool, read ReadFile) (*loadedTLS, error) {
	pair, err := keyPair(s, read)
	if err != nil {
		return nil, err
	}
	if pair == nil {
		return nil, errors.New("a listener with TLS needs a certificate: set ssl.keystore.location, or ssl.keystore.certificate.chain and ssl.keystore.key")
	}
	config, err := baseTLS(s)
	if err != nil {
		return nil, err
	}
	pool, err := trusted(s, read)
	if err != nil {
		return nil, err
	}
	config.Certificates = []tls.Certificate{*pair}
	client := config.Clone()
	client.RootCAs = pool
	identifyServers(client, s)
	config.ClientCAs = pool
	wanted := s.Get("ssl.client.auth")
	if withSASL {
		wanted, _ = s.own("ssl.client.auth")
	}
	var known bool
	if config.ClientAuth, known = clientAuth[strings.ToLower(wanted)]; !known {
		return nil, fmt.Errorf("ssl.client.auth must be required, requested or none, not %q", wanted)
	}
	next := &loadedTLS{server: config, client: client}
	if next.own, err = ownCertificate(config); err != nil {
		return nil, err
	}
	if next.rules, err = parsePrincipalRules(s.Get("ssl.principal.mapping.rules")); err != nil {
		return nil, err
	}
	return next, nil
}

// tlsSettings lists the settings that a TLS depends on.
var tlsSettings = []string{
	"ssl.allow.dn.changes", "ssl.allow.san.changes", "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.key.password", "ssl.keystore.certificate.chain",
	"ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.principal.mapping.rules",
	"ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
}

var clientAuth = map[string]tls.ClientAuthType{
	"": tls.NoClientCert, "none": tls.NoClientCert, "requested": tls.VerifyClientCertIfGiven, "required": tls.RequireAndVerifyClientCert,
}

var tlsVersions = map[string]uint16{"TLSV1.2": tls.VersionTLS12, "TLSV1.3": tls.VersionTLS13}

// baseTLS returns a configuration with the protocol versions and cipher suites of s, which clients and servers have in common.
func baseTLS(s Settings) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}
	if enabled := s.list("ssl.enabled.protocols"); len(enabled) > 0 {
		config.MinVersion, config.MaxVersion = tls.VersionTLS13, tls.VersionTLS12
		for _, name := range enabled {
			version, ok := tlsVersions[strings.ToUpper(name)]
			if !ok {
				return nil, fmt.Errorf("ssl.enabled.protocols must be TLSv1.2 or TLSv1.3, not %q", name)
			}
			config.MinVersion, config.MaxVersion = min(config.MinVersion, version), max(config.MaxVersion, version)
		}
	}
	suites := s.list("ssl.cipher.suites")
	if len(suites) == 0 {
		return config, nil
	}
	for _, name := range suites {
		at := slices.IndexFunc(tls.CipherSuites(), func(c *tls.CipherSuite) bool { return c.Name == name })
		if at < 0 {
			return nil, fmt.Errorf("ssl.cipher.suites: %q is not supported; choose from %s", name, suiteNames())
		}
		if c := tls.CipherSuites()[at]; slices.Contains(c.SupportedVersions, tls.VersionTLS12) {
			config.CipherSuites = append(config.CipherSuites, c.ID)
		}
	}
	if len(config.CipherSuites) == 0 { // the suites of TLS 1.3 are always enabled
		if config.MaxVersion < tls.VersionTLS13 {
			return nil, errors.New("ssl.cipher.suites names none for TLSv1.2, which is the only one in ssl.enabled.protocols")
		}
		config.MinVersion = tls.VersionTLS13
	}
	return config, nil
}

func suiteNames() string {
	var names []string
	for _, c := range tls.CipherSuites() {
		names = append(names, c.Name)
	}
	return strings.Join(names, ", ")
}

// ClientTLS returns the TLS configuration for a client with the settings s, including its trust store and, if it has
// one, its certificate.
func ClientTLS(s Settings, read ReadFile) (*tls.Config, error) {
	config, err := baseTLS(s)
	if err != nil {
		return nil, err
	}
	if config.RootCAs, err = trusted(s, read); err != nil {
		return nil, err
	}
	pair, err := keyPair(s, read)
	if err != nil {
		return nil, err
	}
	if pair != nil {
		config.Certificates = []tls.Certificate{*pair}
	}
	identifyServers(config, s)
	return config, nil
}

// identifyServers turns off host name verification in config if ssl.endpoint.identification.algorithm is set to the
// empty string. The server's certificate must then still be from a trusted CA.
func identifyServers(config *tls.Config, s Settings) {
	const name = "ssl.endpoint.identification.algorithm"
	own, ofListener := s.own(name)
	all, set := s.values[name]
	if ofListener && own == "" || !ofListener && set && strings.TrimSpace(all) == "" {
		config.InsecureSkipVerify = true // VerifyConnection verifies instead
		config.VerifyConnection = verifyIssuer(config.RootCAs)
	}
}

// verifyIssuer returns a function that verifies a peer's certificate chain against roots, but not its host name.
// Without usages, the certificate must be valid for a server.
func verifyIssuer(roots *x509.CertPool, usages ...x509.ExtKeyUsage) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		others := x509.NewCertPool()
		for _, one := range state.PeerCertificates[1:] {
			others.AddCert(one)
		}
		_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: others, KeyUsages: usages})
		return err
	}
}
