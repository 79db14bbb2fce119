package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/oncelog/oncelog/internal/lazy"
)

// bearerForm matches a client's initial OAUTHBEARER message (RFC 7628). Source: OAuthBearerClientInitialResponse.
var bearerForm = lazy.Regexp("^n,(?:a=((?:[^=,\x00]|=2C|=3D)+))?,\x01((?:[A-Za-z]+=[\x21-\x7e \t\r\n]+\x01)*)\x01$")

// An oauthExchange is one login with OAUTHBEARER. If the token is rejected, the client gets an error message, and its
// acknowledgement of that ends the login. Source: OAuthBearerSaslServer.
type oauthExchange struct {
	check   func(ctx context.Context, token string) (*Identity, error)
	user    string
	refused error
}

func newOAuthBearer(s Settings, read ReadFile, fetch Fetch) (func() Exchange, error) {
	check, err := tokenCheck(s, read, fetch)
	return func() Exchange { return &oauthExchange{check: check} }, err
}

// tokenCheck returns the function that validates OAuth tokens under the settings s: against the JWKS endpoint, or
// without a signature. Kafka accepts unsigned tokens by default; here a setting must ask for them.
func tokenCheck(s Settings, read ReadFile, fetch Fetch) (func(context.Context, string) (*Identity, error), error) {
	keys := s.forMechanism(OAuthBearer, "sasl.oauthbearer.jwks.endpoint.url")
	switch {
	case shortClass(s.forMechanism(OAuthBearer, handlerClass)) == unsignedTokens, asksForUnsigned(s):
		return newUnsecured(s)
	case keys == "":
		return nil, fmt.Errorf("set sasl.oauthbearer.jwks.endpoint.url to the keys that sign the tokens. To accept tokens without a signature, for tests, set %soauthbearer.%s=org.apache.kafka.common.security.oauthbearer.internals.unsecured.%s", s.prefix, handlerClass, unsignedTokens)
	}
	secure, err := keyServerTLS(s, read)
	if err != nil {
		return nil, err
	}
	return newSigned(s, keys, func(ctx context.Context, from *url.URL) ([]byte, error) { return fetch(ctx, from, secure) })
}

// keyServerTLS returns the TLS configuration for fetching the keys that verify tokens, from the TLS settings among the
// options of the login module. Source: JaasOptionsUtils.
func keyServerTLS(s Settings, read ReadFile) (*tls.Config, error) {
	options, err := jaasOptions(s, OAuthBearer)
	if err != nil {
		return nil, err
	}
	config, err := ClientTLS(ForClient(options), read)
	return config, wrap("sasl.jaas.config", err)
}

func (e *oauthExchange) User() string { return e.user }

func (e *oauthExchange) Step(ctx context.Context, token []byte) ([]byte, *Identity, error) {
	if e.refused != nil {
		return nil, nil, e.refused
	}
	parts := bearerForm().FindSubmatch(token)
	if parts == nil {
		return nil, nil, errors.New("the token is not of the form of RFC 7628")
	}
	bearer := ""
	for pair := range strings.SplitSeq(string(parts[2]), "\x01") {
		if value, ok := strings.CutPrefix(pair, "auth="); ok {
			scheme, rest, _ := strings.Cut(value, " ")
			if !strings.EqualFold(scheme, "bearer") {
				return nil, nil, errors.New("the authorization scheme is not bearer")
			}
			bearer = strings.TrimSpace(rest)
		}
	}
	who, err := e.check(ctx, bearer)
	if err != nil {
		refusal := &Refusal{`{"status":"invalid_token"}`}
		if !errors.As(err, &refusal) {
			err = fmt.Errorf("%w: %w", refusal, err)
		}
		e.refused = err
		return []byte(refusal.Text), nil, nil
	}
	e.user = who.Name
	authzID := strings.NewReplacer("=2C", ",", "=3D", "=").Replace(string(parts[1]))
	if authzID != "" && authzID != who.Name {
		return nil, nil, &Refusal{fmt.Sprintf("Authentication failed: Client requested an authorization id (%s) that is different from the token's principal name (%s)", authzID, who.Name)}
	}
	return []byte{}, who, nil
}

// signatures lists the accepted signature algorithms, which are those with a public key.
var signatures = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

var errNoIssuer = errors.New("set sasl.oauthbearer.expected.issuer to the issuer (iss) that a token must name. " +
	"To accept tokens of any issuer that uses these keys, set sasl.oauthbearer.allow.unverified.issuer=true")

// newSigned returns a function that validates a signed JWT against the key set at location and the sasl.oauthbearer
// settings, and returns its identity. Source: BrokerJwtValidator.
func newSigned(s Settings, location string, fetch fetchKeys) (func(context.Context, string) (*Identity, error), error) {
	get := func(name string) string { return s.forMechanism(OAuthBearer, "sasl.oauthbearer."+name) }
	keys, err := newKeySet(location, get, fetch)
	if err != nil {
		return nil, err
	}
	skew := 30 * time.Second
	if text := get("clock.skew.seconds"); text != "" {
		seconds, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.clock.skew.seconds: %w", err)
		}
		skew = time.Duration(seconds) * time.Second
	}
	audience, issuer := SplitList(get("expected.audience")), get("expected.issuer")
	if issuer == "" && !strings.EqualFold(get("allow.unverified.issuer"), "true") {
		return nil, errNoIssuer
	}
	subject, scope := cmp.Or(get("sub.claim.name"), "sub"), cmp.Or(get("scope.claim.name"), "scope")
	return func(ctx context.Context, text string) (*Identity, error) {
		token, err := jwt.ParseSigned(text, signatures)
		if err != nil {
			return nil, err
		}
		key, err := keys.find(ctx, token.Headers[0])
		if err != nil {
			return nil, err
		}
		var standard jwt.Claims
		var all map[string]any
		if err := token.Claims(key, &standard, &all); err != nil {
			return nil, err
		}
		if err := checkTimes(&standard); err != nil {
			return nil, err
		}
		if len(audience) == 0 && len(standard.Audience) > 0 {
			return nil, fmt.Errorf("the token is for the audience %q; add it to sasl.oauthbearer.expected.audience", standard.Audience)
		}
		want := jwt.Expected{Issuer: issuer, AnyAudience: audience, Time: time.Now()}
		if err := standard.ValidateWithLeeway(want, skew); err != nil {
			return nil, err
		}
		if err := checkScopes(all[scope]); err != nil {
			return nil, fmt.Errorf("claim %s: %w", scope, err)
		}
		if name, ok := all[subject].(string); ok { // as Java's String.trim; Kafka does not trim the names in unsigned tokens
			all[subject] = strings.TrimFunc(name, func(r rune) bool { return r <= ' ' })
		}
		return identity(all, subject)
	}, nil
}

// checkTimes returns an error unless a token has iat and exp, and does not expire before its iat or nbf. It then clears
// c.IssuedAt, so that later validation ignores it: as in Kafka, the issuer's clock may be ahead by any amount. Source:
// NumericDateValidator of jose4j.
func checkTimes(c *jwt.Claims) error {
	if c.Expiry == nil || c.IssuedAt == nil {
		return errors.New("the token must say when it was issued and when it expires (iat, exp)")
	}
	if *c.Expiry < *c.IssuedAt || c.NotBefore != nil && *c.Expiry < *c.NotBefore {
		return errors.New("the token expires before it begins (exp, iat, nbf)")
	}
	c.IssuedAt = nil
	return nil
}

// checkScopes rejects a scope claim with empty or duplicate scopes, as Kafka does, although the scopes have no effect.
// Source: ClaimValidationUtils.
func checkScopes(claim any) error {
	scopes, _ := claim.([]any)
	if one, ok := claim.(string); ok {
		scopes = []any{one}
	}
	seen := map[string]bool{}
	for _, scope := range scopes {
		name, _ := scope.(string)
		if name = strings.TrimSpace(name); name == "" || seen[name] {
			return errors.New("a scope is empty or stands twice, which Kafka refuses, too; the issuer can leave out the claim")
		}
		seen[name] = true
	}
	return nil
}

// identity returns the user name, from the claim named subject, and the expiry time of a token. It is an error if
// either is missing.
func identity(claims map[string]any, subject string) (*Identity, error) {
	name, ok := claims[subject].(string)
	if !ok || strings.TrimSpace(name) == "" {
		return nil, fmt.Errorf("the token has no claim %q with a name", subject)
	}
	expires, ok := claims["exp"].(float64)
	if !ok || expires <= 0 {
		return nil, errors.New("the token does not say when it expires (exp)")
	}
	const never = 1e15 // in seconds; as milliseconds, it still fits into 64 bits
	return &Identity{Name: name, Expires: time.UnixMilli(int64(min(expires, never) * 1000))}, nil
}

// parseMilliseconds parses a number of milliseconds. Empty text and negative numbers yield 0.
func parseMilliseconds(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errors.New("it must be a number of milliseconds")
	}
	return time.Duration(min(max(ms, 0), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, nil
}
