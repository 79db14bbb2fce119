package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication/cluster"
)

// An Endpoint holds the TLS and SASL configuration of one listener, which a connection must pass before its requests
// are served. A reloaded configuration applies only to new connections.
type Endpoint struct {
	Name, Protocol string
	TLS            auth.TLS                  // empty without TLS
	sasl           atomic.Pointer[auth.SASL] // nil without SASL
	admitsTests    bool                      // the broker has no authorizer, so it accepts the login of AdmitTests
}

// Mechanisms returns the SASL mechanisms that the listener offers. It must use SASL.
func (e *Endpoint) Mechanisms() []string { return e.sasl.Load().Mechanisms }

// Endpoints holds the endpoints of a broker, and keeps their certificates and logins up to date. Endpoints are added only
// while the broker starts; the other methods are safe for concurrent use.
type Endpoints struct {
	// FS holds the key stores.
	FS vfs.FS
	// Dial connects to the server that has the keys for OAuth tokens.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Image returns the newest metadata, which holds the SCRAM credentials.
	Image  func() *cluster.Image
	Logger *slog.Logger

	all []*Endpoint
}

// Open adds an endpoint for each listener, with its certificates and SASL mechanisms loaded from s.
//
// Errors: invalid settings, and those of the files that they name.
func (es *Endpoints) Open(listeners []settings.Listener, s *settings.Broker) error {
	for _, l := range listeners {
		e := &Endpoint{Name: l.Name, Protocol: s.ProtocolOf(l.Name), admitsTests: s.AuthorizerClass == ""}
		if err := errors.Join(es.LoadCertificates(e, s), es.loadLogins(e, s)); err != nil {
			return err
		}
		es.warnOfUnsignedTokens(e, nil)
		es.Add(e)
	}
	return nil
}

// Add adds an endpoint whose certificates are loaded.
func (es *Endpoints) Add(e *Endpoint) { es.all = append(es.all, e) }

// At returns the endpoint of the listener that had index i in the call of Open.
func (es *Endpoints) At(i int) *Endpoint { return es.all[i] }

// Named returns the first endpoint of the named listener, or nil if there is none.
func (es *Endpoints) Named(name string) *Endpoint {
	if i := slices.IndexFunc(es.all, func(e *Endpoint) bool { return e.Name == name }); i >= 0 {
		return es.all[i]
	}
	return nil
}

// AnyIdentifies reports whether any listener requires clients to authenticate.
func (es *Endpoints) AnyIdentifies() bool {
	return slices.ContainsFunc(es.all, (*Endpoint).Identifies)
}

// AnyUsesTLS reports whether any listener has certificates.
func (es *Endpoints) AnyUsesTLS() bool {
	return slices.ContainsFunc(es.all, func(e *Endpoint) bool { return settings.UsesTLS(e.Protocol) })
}

func (es *Endpoints) readFile(name string) ([]byte, error) { return settings.ReadFile(es.FS, name) }

// CheckChange returns an error if this broker's listeners could not use their TLS and SASL settings after a change
// to the configs of target. A nil value in change deletes a setting. The controller cannot check this, because the key
// stores are files on this machine.
//
// Errors: INVALID_REQUEST. Source: DynamicListenerConfig.validateReconfiguration.
func (es *Endpoints) CheckChange(
	target cluster.Resource, change map[string]*string, s *settings.Broker, providers *settings.Providers,
) error {
	if target.Type != cluster.BrokerResource || !slices.ContainsFunc(slices.Collect(maps.Keys(change)), settings.IsSecurityKey) {
		return nil
	}
	next, err := s.Altered(target, change, providers)
	if err != nil {
		return nil // the controller reports this error
	}
	if next.Unresolved != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%v", next.Unresolved)
	}
	for _, e := range es.all {
		trial := &Endpoint{Name: e.Name, Protocol: e.Protocol}
		var err error
		if settings.UsesTLS(e.Protocol) {
			err = e.TLS.Check(auth.ForListener(next.Values, e.Name), settings.UsesSASL(e.Protocol), es.readFile)
		}
		if err := errors.Join(err, es.loadLogins(trial, next)); err != nil {
			if providers != nil && next.HasDynamicPlaceholder() { // the error could quote their values
				return kafkaerr.New(kerr.InvalidRequest,
					"listener %s cannot use these settings. The cause is not shown, because they have placeholders", e.Name)
			}
			return kafkaerr.New(kerr.InvalidRequest, "listener %s cannot use these settings: %v", e.Name, err)
		}
	}
	return nil
}

// LoadCertificates loads or reloads the key stores of a listener that uses TLS. After an error, the previous
// certificates stay in use.
func (es *Endpoints) LoadCertificates(e *Endpoint, s *settings.Broker) error {
	if !settings.UsesTLS(e.Protocol) {
		return nil
	}
	changed, err := e.TLS.Reload(auth.ForListener(s.Values, e.Name), settings.UsesSASL(e.Protocol), es.readFile)
	if err != nil {
		return fmt.Errorf("listener %s: %w", e.Name, err)
	}
	if expires := e.TLS.Expires(); changed && time.Now().After(expires) {
		es.Logger.Warn("the certificate of a listener has expired, so clients reject it", "listener", e.Name, "expired", expires)
	} else if changed {
		es.Logger.Info("a listener has new certificates", "listener", e.Name, "expires", expires)
	}
	return nil
}

// loadLogins loads or reloads the SASL configuration of a listener that uses SASL. An error in one mechanism does
// not hold back the others, whose new settings may replace a password.
func (es *Endpoints) loadLogins(e *Endpoint, s *settings.Broker) error {
	if !settings.UsesSASL(e.Protocol) {
		return nil
	}
	own, enabled := auth.ForListener(s.Values, e.Name), s.SASLMechanisms
	if list := own.Get("sasl.enabled.mechanisms"); list != "" {
		enabled = auth.SplitList(list)
	}
	logins, err := auth.ReloadSASL(e.sasl.Load(), own, enabled, es.ScramUser, es.readFile, es.fetchKeys)
	e.sasl.Store(logins)
	if err != nil {
		return fmt.Errorf("listener %s: %w", e.Name, err)
	}
	return nil
}

// ScramUser returns a user's SCRAM credential for mechanism, and reports whether it exists. For an unknown user it
// returns a fake credential in the same time, so that clients cannot probe for user names.
func (es *Endpoints) ScramUser(mechanism, user string) (auth.Credential, bool) {
	image := es.Image()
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

// Reload reloads the TLS and SASL configuration of all listeners from s, for new connections. It logs failures:
// the settings were validated when they were altered, but a file may have changed since.
func (es *Endpoints) Reload(s *settings.Broker) {
	for _, e := range es.all {
		if err := es.LoadCertificates(e, s); err != nil {
			es.Logger.Warn("the new settings of a listener cannot be used; the earlier ones stay in use", "listener", e.Name, "error", err)
		}
		earlier := e.sasl.Load()
		if err := es.loadLogins(e, s); err != nil {
			es.Logger.Warn("some settings for the logins of a listener cannot be used; the others apply",
				"listener", e.Name, "offered", e.Mechanisms(), "error", err)
		}
		es.warnOfUnsignedTokens(e, earlier)
	}
}

// warnOfUnsignedTokens logs a warning if an option has made e accept unsigned tokens since its configuration was earlier,
// which may be nil.
func (es *Endpoints) warnOfUnsignedTokens(e *Endpoint, earlier *auth.SASL) {
	if now := e.sasl.Load(); now != nil && now.UnsignedByOption && (earlier == nil || !earlier.UnsignedByOption) {
		es.Logger.Warn("anybody can log in as any user, because an option of sasl.jaas.config asks for unsigned tokens; "+
			"outside tests, set sasl.oauthbearer.jwks.endpoint.url", "listener", e.Name)
	}
}

// certificateChecks is the interval at which key store files are checked for changes.
//
// File events would need another library, and miss the links with which Kubernetes replaces files.
const certificateChecks = 5 * time.Second

// WatchCertificates periodically reloads the listeners' key stores from disk, until ctx is done.
func (es *Endpoints) WatchCertificates(ctx context.Context, current func() *settings.Broker) {
	failed := map[string]string{}
	for sleep.For(ctx, certificateChecks) {
		for _, e := range es.all {
			text := ""
			if err := es.LoadCertificates(e, current()); err != nil {
				text = err.Error()
			}
			if text != "" && text != failed[e.Name] {
				es.Logger.Warn("new certificates cannot be used; the earlier ones stay in use", "listener", e.Name, "error", text)
			}
			failed[e.Name] = text
		}
	}
}
