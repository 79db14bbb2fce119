package auth

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// asksForUnsigned reports whether options of the login module such as unsecuredLoginStringClaim_sub are the only settings
// about tokens. Any other option, or a setting for signed tokens, outweighs them.
func asksForUnsigned(s Settings) bool {
	forSigned := []string{
		handlerClass, "sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.expected.audience",
	}
	if slices.ContainsFunc(forSigned, func(name string) bool { return s.forMechanism(OAuthBearer, name) != "" }) {
		return false
	}
	options, err := jaasOptions(s, OAuthBearer) // checkModules reports the error
	isOther := func(name string) bool { return !strings.HasPrefix(name, "unsecured") }
	return err == nil && len(options) > 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(options)), isOther)
}

// newUnsecured returns a function that validates unsigned tokens, for tests: it checks their subject, times and
// required scopes. Source: OAuthBearerUnsecuredValidatorCallbackHandler.
func newUnsecured(s Settings) (func(context.Context, string) (*Identity, error), error) {
	options, err := jaasOptions(s, OAuthBearer)
	if err != nil {
		return nil, err
	}
	option := func(name string) string { return strings.TrimSpace(options["unsecuredValidator"+name]) }
	subject, scope, required := cmp.Or(option("PrincipalClaimName"), "sub"), cmp.Or(option("ScopeClaimName"), "scope"), strings.Fields(option("RequiredScope"))
	skew, err := parseMilliseconds(option("AllowableClockSkewMs"))
	if err != nil {
		return nil, fmt.Errorf("unsecuredValidatorAllowableClockSkewMs: %w", err)
	}
	return func(_ context.Context, text string) (*Identity, error) {
		claims, err := unsignedClaims(text)
		if err != nil {
			return nil, err
		}
		who, err := identity(claims, subject)
		if err != nil {
			return nil, err
		}
		if err := checkUnsignedTimes(claims, who.Expires, skew); err != nil {
			return nil, err
		}
		return who, requireScopes(claims[scope], required)
	}, nil
}

// unsignedClaims returns the claims of an unsigned JWT (RFC 7519, 6). It rejects a signed one.
func unsignedClaims(text string) (claims map[string]any, err error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 || parts[2] != "" {
		return nil, errors.New("the token is signed, but this listener accepts only tokens without a signature")
	}
	var header map[string]any
	for i, into := range []*map[string]any{&header, &claims} {
		content, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[i], "="))
		if err == nil {
			err = json.Unmarshal(content, into)
		}
		if err != nil {
			return nil, errors.New("the token is malformed")
		}
	}
	if header["alg"] != "none" {
		return nil, errors.New("the token's algorithm is not none")
	}
	return claims, nil
}

// checkUnsignedTimes returns an error if a token has expired or, if it has an iat claim, was issued in the future or
// after its expiry. skew is the allowed clock difference.
func checkUnsignedTimes(claims map[string]any, expires time.Time, skew time.Duration) error {
	now := time.Now()
	if !now.Add(-skew).Before(expires) {
		return errors.New("the token has expired")
	}
	if claims["iat"] == nil {
		return nil
	}
	seconds, ok := claims["iat"].(float64)
	issued := time.UnixMilli(int64(seconds * 1000))
	if !ok || issued.After(now.Add(skew)) || !issued.Before(expires) {
		return errors.New("the token was issued in the future, or after it expires (iat)")
	}
	return nil
}

// requireScopes returns an error if the scope claim lacks one of the required scopes. As in Kafka, a string claim is a
// single scope, even if it contains spaces.
func requireScopes(claim any, required []string) error {
	scopes, _ := claim.([]any)
	if one, ok := claim.(string); ok {
		scopes = []any{one}
	}
	for _, name := range required {
		if !slices.ContainsFunc(scopes, func(scope any) bool { text, ok := scope.(string); return ok && strings.TrimSpace(text) == name }) {
			return fmt.Errorf("the token lacks the scope %s: %w", name, &Refusal{fmt.Sprintf(`{"status":"insufficient_scope", "scope":"[%s]"}`, strings.Join(required, ", "))})
		}
	}
	return nil
}
