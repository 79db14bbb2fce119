package auth

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// An issuer signs tokens, and serves its keys.
type issuer struct {
	t       *testing.T
	keys    map[string]*ecdsa.PrivateKey
	fetched int
	broken  bool
	unnamed bool // tokens do not name their key
}

func (i *issuer) addKey(id string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		i.t.Fatal(err)
	}
	i.keys[id] = key
}

func (i *issuer) fetch(context.Context, *url.URL, *tls.Config) ([]byte, error) {
	i.fetched++
	if i.broken {
		return nil, errors.New("the server is down")
	}
	var set jose.JSONWebKeySet
	for id, key := range i.keys {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: key.Public(), KeyID: id, Algorithm: "ES256", Use: "sig"})
	}
	return json.Marshal(set)
}

func (i *issuer) token(id string, claims map[string]any) string {
	i.t.Helper()
	all := map[string]any{"sub": "alice", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(), "iss": "https://issuer", "aud": "kafka"}
	for name, value := range claims {
		if all[name] = value; value == nil {
			delete(all, name)
		}
	}
	options := new(jose.SignerOptions)
	if !i.unnamed {
		options.WithHeader("kid", id)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: i.keys[id]}, options)
	if err != nil {
		i.t.Fatal(err)
	}
	text, err := jwt.Signed(signer).Claims(all).Serialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return text
}

// logInWith runs an OAUTHBEARER login with token, as a client does, and returns the identity or the cause of the
// rejection. It fails the test unless a rejection has the status invalid_token.
func logInWith(t *testing.T, s *SASL, token string) (*Identity, error) {
	t.Helper()
	e, ok := s.Begin(OAuthBearer)
	if !ok {
		t.Fatal("OAUTHBEARER is not offered")
	}
	answer, who, err := e.Step(t.Context(), []byte("n,,\x01auth=Bearer "+token+"\x01\x01"))
	if who == nil && err == nil {
		if string(answer) != `{"status":"invalid_token"}` {
			t.Errorf("a refused token is answered with %q", answer)
		}
		_, who, err = e.Step(t.Context(), []byte{1})
	}
	return who, err
}

// keysAt returns the settings that accept the tokens of an issuer whose keys are at location.
func keysAt(location string) Settings {
	return ForClient(map[string]string{
		"sasl.oauthbearer.jwks.endpoint.url": location, "sasl.oauthbearer.expected.audience": "kafka",
		"sasl.oauthbearer.expected.issuer": "https://issuer",
	})
}

// As in Kafka, an expected issuer is checked although unverified ones are allowed.
func TestUnverifiedIssuer(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	for expected, accepts := range map[string]bool{"": true, "https://issuer": false} {
		settings := keysAt("https://issuer/keys")
		settings.values["sasl.oauthbearer.expected.issuer"] = expected
		settings.values["sasl.oauthbearer.allow.unverified.issuer"] = "true"
		s, err := NewSASL(settings, []string{OAuthBearer}, nil, nil, i.fetch)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := logInWith(t, s, i.token("one", map[string]any{"iss": "https://else"})); (err == nil) != accepts {
			t.Errorf("with the expected issuer %q, a token of another one got %v", expected, err)
		}
	}
}

func TestTokensAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
		i.addKey("one")
		s, err := NewSASL(ForClient(map[string]string{
			"sasl.oauthbearer.jwks.endpoint.url": "https://issuer/keys", "sasl.oauthbearer.expected.audience": "other, kafka", "sasl.oauthbearer.expected.issuer": "https://issuer",
		}), []string{OAuthBearer}, nil, nil, i.fetch)
		if err != nil {
			t.Fatal(err)
		}
		good := i.token("one", nil)
		who, err := logInWith(t, s, good)
		if err != nil || who.Name != "alice" || time.Until(who.Expires).Round(time.Minute) != time.Hour {
			t.Fatalf("%+v, %v", who, err)
		}
		if left, limited := s.Lifetime(OAuthBearer, who, time.Now()); !limited || left.Round(time.Minute) != time.Hour {
			t.Errorf("the session lasts %v, %v", left, limited)
		}
		stranger := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
		stranger.addKey("one")
		parts := strings.Split(good, ".")
		for name, token := range map[string]string{
			"expired":            i.token("one", map[string]any{"exp": time.Now().Add(-time.Minute).Unix()}),
			"without expiry":     i.token("one", map[string]any{"exp": nil}),
			"without issue time": i.token("one", map[string]any{"iat": nil}),
			"another audience":   i.token("one", map[string]any{"aud": "billing"}),
			"another issuer":     i.token("one", map[string]any{"iss": "https://else"}),
			"nobody":             i.token("one", map[string]any{"sub": nil}),
			"empty scope":        i.token("one", map[string]any{"scope": ""}),
			"a scope twice":      i.token("one", map[string]any{"scope": []string{"a", "b", " a"}}),
			"never valid":        i.token("one", map[string]any{"iat": time.Now().Add(2 * time.Hour).Unix()}),
			"another's key":      stranger.token("one", nil),
			"no signature":       unsignedToken("alice", time.Now()),
			"signature cut off":  parts[0] + "." + parts[1] + ".",
			"nonsense":           "nonsense",
		} {
			who, err := logInWith(t, s, token)
			var refusal *Refusal
			if !errors.As(err, &refusal) || refusal.Text != `{"status":"invalid_token"}` {
				t.Errorf("%s: %+v, %v", name, who, err)
			}
		}
	})
}

// OAUTHBEARER accepts signed tokens that were issued in the future, or whose scope is a string, a list or an empty
// list, as Kafka's BrokerJwtValidator does.
func TestTokensOfOtherIssuers(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	s, err := NewSASL(keysAt("https://issuer/keys"), []string{OAuthBearer}, nil, nil, i.fetch)
	if err != nil {
		t.Fatal(err)
	}
	for name, claims := range map[string]map[string]any{
		"its clock is ahead": {"iat": time.Now().Add(10 * time.Minute).Unix()},
		"scopes in a text":   {"scope": "read write"},
		"scopes in a list":   {"scope": []string{"read", "write"}},
		"no scopes":          {"scope": []string{}},
	} {
		if who, err := logInWith(t, s, i.token("one", claims)); err != nil {
			t.Errorf("%s: %+v, %v", name, who, err)
		}
	}
}

// OAUTHBEARER finds the key for a token whether or not the token names it, even if keys of several types share an id
// and the key set contains the private key.
func TestKeysAreChosenAsInKafka(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	other, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: other.Public(), KeyID: "one"}, {Key: i.keys["one"], KeyID: "one"}}})
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewSASL(keysAt("file:///keys"), []string{OAuthBearer}, nil, nil,
		func(context.Context, *url.URL, *tls.Config) ([]byte, error) { return keys, nil })
	if err != nil {
		t.Fatal(err)
	}
	for _, i.unnamed = range []bool{true, false} {
		if who, err := logInWith(t, s, i.token("one", nil)); err != nil {
			t.Errorf("without a name %v: %+v, %v", i.unnamed, who, err)
		}
	}
}

func TestKeysAreFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
		i.addKey("one")
		s, err := NewSASL(keysAt("https://issuer/keys"), []string{OAuthBearer}, nil, nil, i.fetch)
		if err != nil {
			t.Fatal(err)
		}
		logIn := func(id, when string, right bool, fetched int) {
			t.Helper()
			if _, err := logInWith(t, s, i.token(id, nil)); (err == nil) != right {
				t.Errorf("%s: %v", when, err)
			}
			if i.fetched != fetched {
				t.Errorf("%s: the keys were fetched %d times, want %d", when, i.fetched, fetched)
			}
		}
		logIn("one", "first", true, 1)
		logIn("one", "second", true, 1)
		i.addKey("two")
		logIn("two", "an unknown key, soon after", false, 1)
		time.Sleep(11 * time.Second)
		logIn("two", "an unknown key, later", true, 2)
		i.broken = true
		time.Sleep(2 * time.Hour)
		logIn("one", "the keys are old, and the server is down", true, 3)
		i.addKey("three")
		time.Sleep(time.Minute)
		logIn("three", "an unknown key, and the server is down", false, 4)
	})
}

func TestAFileOfKeysIsReadAtOnce(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	keys, err := i.fetch(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"\uFEFF" + string(keys) + "\r\n": "",
		"{\x00":                          "file:///keys: line 1: not UTF-8",
		"{\r\n\"keys\": [\r\n{,":         "file:///keys: line 3: invalid character",
		"":                               "file:///keys: line 1: unexpected end of JSON input",
		`{"kty": "EC"}`:                  "file:///keys has no keys",
	} {
		s, err := NewSASL(keysAt("file:///keys"), []string{OAuthBearer}, nil, nil,
			func(context.Context, *url.URL, *tls.Config) ([]byte, error) { return []byte(text), nil })
		switch {
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%q: %v, want %s", text, err, want)
		case want == "" && err != nil:
			t.Errorf("%q: %v", text, err)
		case want == "":
			if who, err := logInWith(t, s, i.token("one", nil)); err != nil || who.Name != "alice" {
				t.Errorf("%q: %+v, %v", text, who, err)
			}
		}
	}
}

// Keys of unknown types in a key set are skipped (RFC 7517, 5), and the other keys still verify tokens. A key set
// without a usable signing key is an error.
func TestUnknownKeysAreIgnored(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	keys, err := i.fetch(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	own := strings.TrimSuffix(strings.TrimPrefix(string(keys), `{"keys":[`), "]}")
	for text, want := range map[string]string{
		`{"keys":[{"kty":"OKP","crv":"X25519","kid":"two","x":"AAAA"},{"kty":"EC","crv":"secp256k1","kid":"three","x":"AAAA","y":"AAAA"},{"kty":"new"},` + own + `]}`: "",
		`{"keys":[` + strings.Replace(own, `"use":"sig"`, `"use":"enc"`, 1) + `]}`:                                                                                    "has no keys that sign",
		`{"keys":[{"kty":"new"}]}`: "its key 1 was ignored",
	} {
		s, err := NewSASL(keysAt("file:///keys"), []string{OAuthBearer}, nil, nil,
			func(context.Context, *url.URL, *tls.Config) ([]byte, error) { return []byte(text), nil })
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", text, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if who, err := logInWith(t, s, i.token("one", nil)); err != nil {
			t.Errorf("%s: %+v, %v", text, who, err)
		}
		i.keys["two"] = i.keys["one"]
		if _, err := logInWith(t, s, i.token("two", nil)); err == nil || !strings.Contains(err.Error(), "was ignored") {
			t.Errorf("a token of an ignored key: %v", err)
		}
	}
}

func TestUnsignedTokensNeedASetting(t *testing.T) {
	_, err := NewSASL(ForClient(nil), []string{OAuthBearer}, nil, nil, nil)
	if err == nil || !strings.Contains(err.Error(), "sasl.oauthbearer.jwks.endpoint.url") {
		t.Errorf("without a setting: %v", err)
	}
	const class = "org.apache.kafka.common.security.oauthbearer.OAuthBearerUnsecuredValidatorCallbackHandler"
	s, err := NewSASL(ForClient(map[string]string{"sasl.server.callback.handler.class": class}), []string{OAuthBearer}, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if who, err := logInWith(t, s, unsignedToken("alice", time.Now())); err != nil || who.Name != "alice" {
		t.Errorf("%+v, %v", who, err)
	}
	if _, err := logInWith(t, s, unsignedToken("alice", time.Now().Add(-2*time.Hour))); err == nil {
		t.Error("an expired token was accepted")
	}
}

func TestAnUnsecuredOptionAllowsUnsignedTokensUnlessSignedOnesAreConfigured(t *testing.T) {
	const module = oauthModule + ` required unsecuredLoginStringClaim_sub="admin";`
	unsigned, err := NewSASL(ForClient(map[string]string{"sasl.jaas.config": module}), []string{OAuthBearer}, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	who, err := logInWith(t, unsigned, unsignedToken("alice", time.Now()))
	if err != nil || who.Name != "alice" || !unsigned.UnsignedByOption {
		t.Errorf("%+v, %v; it reports the option: %t", who, err, unsigned.UnsignedByOption)
	}
	noKeys := func(context.Context, *url.URL, *tls.Config) ([]byte, error) {
		return nil, errors.New("there are no keys")
	}
	for name, value := range map[string]string{
		"sasl.jaas.config":                   oauthModule + ` required unsecuredLoginStringClaim_sub="admin" oauth.jwks.endpoint.uri="file:///k";`,
		"sasl.oauthbearer.jwks.endpoint.url": "file:///keys.json",
		"sasl.oauthbearer.expected.issuer":   "issuer",
		"sasl.oauthbearer.expected.audience": "kafka",
		"sasl.server.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
	} {
		values := map[string]string{"sasl.jaas.config": module}
		values[name] = value
		for _, earlier := range []*SASL{nil, unsigned} {
			if s, err := ReloadSASL(earlier, ForClient(values), []string{OAuthBearer}, nil, nil, noKeys); err == nil || len(s.Mechanisms) > 0 {
				t.Errorf("with %s, it offers %v: %v", name, s.Mechanisms, err)
			}
		}
	}
}

// OAUTHBEARER accepts an unsigned token only if it has the required scopes and a valid issue time, and otherwise
// responds as Kafka's OAuthBearerUnsecuredValidatorCallbackHandler does.
func TestUnsignedTokensAreChecked(t *testing.T) {
	const class = "org.apache.kafka.common.security.oauthbearer.OAuthBearerUnsecuredValidatorCallbackHandler"
	s, err := NewSASL(ForClient(map[string]string{
		"sasl.server.callback.handler.class": class, "sasl.jaas.config": oauthModule + ` required unsecuredValidatorRequiredScope="read write" unsecuredValidatorScopeClaimName="rights";`,
	}), []string{OAuthBearer}, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().Unix()
	const invalid, lacking = `{"status":"invalid_token"}`, `{"status":"insufficient_scope", "scope":"[read, write]"}`
	for claims, want := range map[string]string{
		`"rights": ["write", "read", "more"]`:                         "",
		`"rights": ["read"]`:                                          lacking,
		`"rights": "read write"`:                                      lacking, // one scope
		`"scope": ["read", "write"]`:                                  lacking,
		fmt.Sprintf(`"rights": ["read", "write"], "iat": %d`, now+60): invalid,
		fmt.Sprintf(`"rights": ["read", "write"], "iat": %d`, now-60): "",
		`"rights": ["read", "write"], "iat": "today"`:                 invalid,
	} {
		e, _ := s.Begin(OAuthBearer)
		encode := base64.RawURLEncoding.EncodeToString
		token := encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub": "alice", "exp": %d, %s}`, now+3600, claims)) + "."
		answer, who, err := e.Step(t.Context(), []byte("n,,\x01auth=Bearer "+token+"\x01\x01"))
		if err != nil || string(answer) != want || (who != nil) != (want == "") {
			t.Errorf("%s: %q, %+v, %v, want %q", claims, answer, who, err, want)
		}
	}
}

// FuzzTokens checks that no pair of arbitrary SASL messages makes a mechanism panic or authenticate a user.
func FuzzTokens(f *testing.F) {
	s, err := NewSASL(ForClient(map[string]string{
		"sasl.jaas.config":                   plainModule + ` required user_alice="a long secret";`,
		"sasl.oauthbearer.jwks.endpoint.url": "https://issuer/keys",
		"sasl.oauthbearer.expected.issuer":   "https://issuer",
	}), mechanisms, func(string, string) (Credential, bool) {
		return Credential{Salt: []byte("salt"), Iterations: 4096, StoredKey: []byte{1}, ServerKey: []byte{2}}, true
	}, nil,
		func(context.Context, *url.URL, *tls.Config) ([]byte, error) { return nil, errors.New("none") })
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{"\x00alice\x00x", "n,,n=alice,r=abc", "c=biws,r=abc,p=YQ==", "n,,\x01auth=Bearer a.b.c\x01\x01", "n,a=x,\x01\x01", "\x01", ""} {
		f.Add([]byte(seed), []byte(seed))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, name := range mechanisms {
			e, _ := s.Begin(name)
			for _, token := range [][]byte{first, second} {
				_, who, err := e.Step(t.Context(), token)
				if who != nil {
					t.Errorf("%s: %q and %q let %q in", name, first, second, who.Name)
				}
				if err != nil {
					_ = fmt.Sprint(err)
					break
				}
			}
		}
	})
}

func FuzzDistinguishedName(f *testing.F) {
	f.Add([]byte("0\x0e1\x0c0\n\x06\x03U\x04\x03\x13\x03abc"))
	f.Fuzz(func(t *testing.T, subject []byte) {
		if name, err := distinguishedName(subject); err == nil && strings.Count(name, "\x00") > len(subject) {
			t.Errorf("%x gives %q", subject, name)
		}
	})
}
