package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The mechanisms that a listener can offer.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

var mechanisms = []string{Plain, ScramSHA256, ScramSHA512, OAuthBearer}

// An Exchange is the server side of one SASL login. It responds to the client's tokens in sequence.
type Exchange interface {
	// Step processes a token from the client and returns the response. The login is over when it returns an Identity or an error.
	Step(ctx context.Context, token []byte) (response []byte, who *Identity, err error)
	// User returns the user name that the client has claimed, if it is known yet.
	User() string
}

// An Identity is a client that has logged in.
type Identity struct {
	Name    string
	Expires time.Time // when its credentials expire; zero for never
}

// A Refusal is an error whose text may be sent to the client. Other errors may reveal whether a user exists, so their
// text is for the log only.
type Refusal struct{ Text string }

func (r *Refusal) Error() string { return r.Text }

// A SASL holds a listener's configuration for SASL logins.
type SASL struct {
	Mechanisms []string // in the order of the settings
	MaxReceive int32    // maximum size in bytes of a request before the login
	// UnsignedByOption is set if OAUTHBEARER accepts unsigned tokens only because of an option of its login module.
	UnsignedByOption bool

	begin     map[string]func() Exchange
	lifetimes map[string]time.Duration
	users     Users
}

// Users returns a user's SCRAM credential for a mechanism, and reports whether the user exists. For an unknown user it
// may return a fake credential.
type Users func(mechanism, user string) (Credential, bool)

// maxReceive is the default of sasl.server.max.receive.size.
const maxReceive = 512 << 10

// NewSASL returns the SASL configuration of a listener with the settings s and the enabled mechanisms. users looks up
// SCRAM credentials, read reads files, and fetch retrieves the keys for OAuth tokens. It reports all invalid settings
// in one error, and then returns the configuration of the other mechanisms with it.
func NewSASL(s Settings, enabled []string, users Users, read ReadFile, fetch Fetch) (*SASL, error) {
	return ReloadSASL(nil, s, enabled, users, read, fetch)
}

// ReloadSASL is like NewSASL for a listener whose earlier configuration may be nil. A mechanism with
// invalid settings keeps its earlier configuration, because a file may be missing only for a while.
// It is left out if it had none, if it now lacks an issuer, or if an option had made it accept unsigned tokens.
func ReloadSASL(earlier *SASL, s Settings, enabled []string, users Users, read ReadFile, fetch Fetch) (*SASL, error) {
	if earlier == nil {
		earlier = new(SASL)
	}
	offered := &SASL{MaxReceive: maxReceive, begin: map[string]func() Exchange{}, lifetimes: map[string]time.Duration{}, users: users}
	var all []error
	if text := s.Get("sasl.server.max.receive.size"); text != "" {
		if size, err := strconv.ParseInt(text, 10, 32); err != nil {
			all = append(all, errors.New("sasl.server.max.receive.size must be a number of bytes"))
		} else {
			offered.MaxReceive = int32(size)
		}
	}
	for _, name := range enabled {
		name = strings.ToUpper(name)
		begin, err := newMechanism(s, name, users, read, fetch)
		if err != nil {
			all = append(all, fmt.Errorf("SASL mechanism %s: %w", name, err))
			begin = earlier.begin[name]
			if begin == nil || errors.Is(err, errNoIssuer) || name == OAuthBearer && earlier.UnsignedByOption {
				continue
			}
		}
		if !slices.Contains(offered.Mechanisms, name) {
			offered.Mechanisms = append(offered.Mechanisms, name)
		}
		offered.begin[name] = begin
		lifetime, err := parseMilliseconds(s.forMechanism(name, "connections.max.reauth.ms"))
		if err != nil {
			all, lifetime = append(all, fmt.Errorf("connections.max.reauth.ms: %w", err)), earlier.lifetimes[name]
		}
		offered.lifetimes[name] = lifetime
	}
	offered.UnsignedByOption = offered.begin[OAuthBearer] != nil && asksForUnsigned(s)
	if len(offered.Mechanisms) == 0 && len(all) == 0 {
		all = append(all, errors.New("sasl.enabled.mechanisms is empty"))
	}
	return offered, errors.Join(all...)
}

func newMechanism(s Settings, name string, users Users, read ReadFile, fetch Fetch) (func() Exchange, error) {
	if !slices.Contains(mechanisms, name) {
		return nil, fmt.Errorf("it is not supported; set sasl.enabled.mechanisms to some of %s", strings.Join(mechanisms, ", "))
	}
	if err := checkModules(s, name); err != nil {
		return nil, err
	}
	switch name {
	case Plain:
		return newPlain(s)
	case ScramSHA256, ScramSHA512:
		return newScram(name, users)
	}
	return newOAuthBearer(s, read, fetch)
}

// Begin starts a login with the given mechanism. It returns false if the mechanism is not offered.
func (s *SASL) Begin(mechanism string) (Exchange, bool) {
	begin, ok := s.begin[mechanism]
	if !ok {
		return nil, false
	}
	return begin(), true
}

// Lifetime returns how long a client's session may last before it must reauthenticate: connections.max.reauth.ms or the
// time until its credentials expire, whichever is shorter. limited is false if there is no limit. Source:
// SaslServerAuthenticator.ReauthInfo.
func (s *SASL) Lifetime(mechanism string, who *Identity, now time.Time) (d time.Duration, limited bool) {
	d = s.lifetimes[mechanism]
	if who.Expires.IsZero() {
		return d, d > 0
	}
	left := max(who.Expires.Sub(now), 0)
	if d > 0 {
		left = min(left, d)
	}
	return left, true
}
