package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/protocol/sleep"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/twmb/franz-go/pkg/kerr"
)

// The security protocols of Kafka.
const (
	plaintext     = "PLAINTEXT"
	ssl           = "SSL"
	saslPlaintext = "SASL_PLAINTEXT"
	saslSSL       = "SASL_SSL"
)

var securityProtocols = []string{plaintext, ssl, saslPlaintext, saslSSL}

// knownProtocols validates listener.security.protocol.map. It rejects a misspelled security protocol, which would
// otherwise let every client in.
func knownProtocols(v any) error {
	for _, entry := range auth.SplitList(v.(string)) {
		name, protocol, _ := strings.Cut(entry, ":")
		if !slices.Contains(securityProtocols, strings.ToUpper(strings.TrimSpace(protocol))) {
			return refuse(kerr.InvalidConfig, "write NAME:PROTOCOL; the security protocol of %s must be one of %s", name, strings.Join(securityProtocols, ", "))
		}
	}
	return nil
}

func usesTLS(protocol string) bool  { return protocol == ssl || protocol == saslSSL }
func usesSASL(protocol string) bool { return protocol == saslPlaintext || protocol == saslSSL }

// An endpoint holds the TLS and SASL configuration of one listener, which a connection must pass before its requests
// are served. A reloaded configuration applies only to new connections.
type endpoint struct {
	name, protocol string
	tls            auth.TLS                  // empty without TLS
	sasl           atomic.Pointer[auth.SASL] // nil without SASL
}

// newEndpoint returns the endpoint of the named listener, with its certificates and SASL mechanisms loaded from s.
//
// Errors: invalid settings, and those of the files that they name.
func (b *Broker) newEndpoint(name string, s *settings) (*endpoint, error) {
	e := &endpoint{name: name, protocol: s.protocolOf(name)}
	return e, errors.Join(b.loadCertificates(e, s), b.loadLogins(e, s))
}

// checkEndpoints returns an error if this broker's listeners could not use their TLS and SASL settings after a change
// to the configs of target. A nil value in change deletes a setting. The controller cannot check this, because the key
// stores are files on this machine.
//
// Errors: INVALID_REQUEST. Source: DynamicListenerConfig.validateReconfiguration.
func (b *Broker) checkEndpoints(target cluster.Resource, change map[string]*string) error {
	if target.Type != cluster.BrokerResource || !slices.ContainsFunc(slices.Collect(maps.Keys(change)), isSecurityKey) {
		return nil
	}
	s := b.settings()
	all, node := maps.Clone(s.dynamicDefault), maps.Clone(s.dynamicNode)
	changed := &all
	if target.Name != "" {
		changed = &node
	}
	if *changed == nil {
		*changed = map[string]string{}
	}
	for name, value := range change {
		if value == nil {
			delete(*changed, name)
		} else {
			(*changed)[name] = *value
		}
	}
	next, err := newSettings(s.static, all, node, b.cfg.Providers)
	if err != nil {
		return nil // the controller reports this error
	}
	if next.unresolved != nil {
		return refuse(kerr.InvalidRequest, "%v", next.unresolved)
	}
	for _, e := range b.endpoints {
		trial := &endpoint{name: e.name, protocol: e.protocol}
		var err error
		if usesTLS(e.protocol) {
			err = e.tls.Check(auth.ForListener(next.values, e.name), usesSASL(e.protocol), b.readFile)
		}
		if err := errors.Join(err, b.loadLogins(trial, next)); err != nil {
			if b.cfg.Providers != nil && (hasPlaceholder(all) || hasPlaceholder(node)) { // the error could quote their values
				return refuse(kerr.InvalidRequest, "listener %s cannot use these settings. The cause is not shown, because they have placeholders", e.name)
			}
			return refuse(kerr.InvalidRequest, "listener %s cannot use these settings: %v", e.name, err)
		}
	}
	return nil
}

func hasPlaceholder(values map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(values)), placeholderForm().MatchString)
}

func isSecurityKey(name string) bool {
	base, _ := auth.SplitName(name)
	return slices.ContainsFunc(securityKeys, func(k key[settings]) bool { return k.name == base })
}

// loadCertificates loads or reloads the key stores of a listener that uses TLS. After an error, the previous
// certificates stay in use.
func (b *Broker) loadCertificates(e *endpoint, s *settings) error {
	if !usesTLS(e.protocol) {
		return nil
	}
	changed, err := e.tls.Reload(auth.ForListener(s.values, e.name), usesSASL(e.protocol), b.readFile)
	if err != nil {
		return fmt.Errorf("listener %s: %w", e.name, err)
	}
	if expires := e.tls.Expires(); changed && time.Now().After(expires) {
		b.logger.Warn("the certificate of a listener has expired, so clients reject it", "listener", e.name, "expired", expires)
	} else if changed {
		b.logger.Info("a listener has new certificates", "listener", e.name, "expires", expires)
	}
	return nil
}

// loadLogins loads or reloads the SASL configuration of a listener that uses SASL. After an error, the previous
// configuration stays in use.
func (b *Broker) loadLogins(e *endpoint, s *settings) error {
	if !usesSASL(e.protocol) {
		return nil
	}
	own, enabled := auth.ForListener(s.values, e.name), s.saslMechanisms
	if list := own.Get("sasl.enabled.mechanisms"); list != "" {
		enabled = auth.SplitList(list)
	}
	logins, err := auth.NewSASL(own, enabled, b.scramUser, b.readFile, b.fetchKeys)
	if err != nil {
		return fmt.Errorf("listener %s: %w", e.name, err)
	}
	before := e.sasl.Swap(logins)
	if logins.AcceptsAnyIssuer() && (before == nil || !before.AcceptsAnyIssuer()) {
		b.logger.Warn("a listener accepts tokens of any issuer that uses its keys; set sasl.oauthbearer.expected.issuer", "listener", e.name)
	}
	return nil
}

// scramUser returns a user's SCRAM credential for mechanism, and reports whether it exists. For an unknown user it
// returns a fake credential in the same time, so that clients cannot probe for user names.
func (b *Broker) scramUser(mechanism, user string) (auth.Credential, bool) {
	image := b.image()
	other, some := image.FirstScram(mechanism)
	if !some {
		return auth.Credential{}, false
	}
	madeUp := auth.MadeUpCredential(mechanism, user, auth.Credential(other))
	if found, ok := image.ScramUser(user); ok {
		if c, ok := found.Credentials[mechanism]; ok {
			return auth.Credential(c), true
		}
	}
	return madeUp, false
}

// applySecurity reloads the TLS and SASL configuration of all listeners from s, for new connections. It logs failures:
// the settings were validated when they were altered, but a file may have changed since.
func (b *Broker) applySecurity(s *settings) {
	for _, e := range b.endpoints {
		if err := errors.Join(b.loadCertificates(e, s), b.loadLogins(e, s)); err != nil {
			b.logger.Warn("the new settings of a listener cannot be used; the earlier ones stay in use", "listener", e.name, "error", err)
		}
	}
}

// certificateChecks is the interval at which key store files are checked for changes.
const certificateChecks = 5 * time.Second

// watchCertificates periodically reloads the listeners' key stores from disk, until ctx is done.
func (b *Broker) watchCertificates(ctx context.Context) {
	failed := map[string]string{}
	for sleep.For(ctx, certificateChecks) {
		for _, e := range b.endpoints {
			text := ""
			if err := b.loadCertificates(e, b.settings()); err != nil {
				text = err.Error()
			}
			if text != "" && text != failed[e.name] {
				b.logger.Warn("new certificates cannot be used; the earlier ones stay in use", "listener", e.name, "error", text)
			}
			failed[e.name] = text
		}
	}
}
