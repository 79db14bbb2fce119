package auth

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// rsaIssuer returns the modulus of a new RSA key of the given size, and a function that returns a JWT for subject,
// signed with that key, that expires at the given Unix time.
func rsaIssuer(t *testing.T, bits int) (modulus []byte, sign func(subject string, expires int64) string) {
	key, err := rsa.GenerateKey(rand.Reader, bits)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return key.N.Bytes(), func(subject string, expires int64) string {
		token, err := jwt.Signed(signer).Claims(map[string]any{"sub": subject, "iat": time.Now().Unix(), "exp": expires}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
}

// withRSAKey returns an OAUTHBEARER configuration whose key set has one RSA key with the further JSON members given. If
// failure is not nil, fetching the key set fails with it.
func withRSAKey(t *testing.T, members string, failure error) *SASL {
	settings := ForClient(map[string]string{
		"sasl.oauthbearer.jwks.endpoint.url": "https://issuer/keys", "sasl.oauthbearer.allow.unverified.issuer": "true",
	})
	s, err := NewSASL(settings, []string{OAuthBearer}, nil, nil, func(context.Context, *url.URL, *tls.Config) ([]byte, error) {
		return []byte(`{"keys":[{"kty":"RSA","e":"AQAB",` + members + `}]}`), failure
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func modulusMember(encoding *base64.Encoding, modulus []byte) string {
	return fmt.Sprintf(`"n":%q`, encoding.EncodeToString(modulus))
}

// CheckToken accepts a valid token if the published key is meant for verification, in any base64 form. For keys with
// other uses, short RSA keys, a failed fetch or an expired token, it returns an error with the cause, which the schema
// registry logs.
func TestWhichKeysVerifyTokens(t *testing.T) {
	soon := time.Now().Add(time.Hour).Unix()
	modulus, sign := rsaIssuer(t, 2048)
	short, signShort := rsaIssuer(t, 1024)
	n, token := modulusMember(base64.RawURLEncoding, modulus), sign("alice", soon)
	for name, test := range map[string]struct {
		members, token, want string
		failure              error
	}{
		"verify":          {members: n + `,"use":"sig","key_ops":["sign","verify"]`, token: token},
		"padding":         {members: modulusMember(base64.URLEncoding, modulus), token: token},
		"standard base64": {members: modulusMember(base64.StdEncoding, modulus), token: token},
		"odd thumbprints": {members: n + `,"x5t":"abc","x5t#S256":"abc"`, token: token},
		"encrypt":         {members: n + `,"key_ops":["encrypt"]`, token: token, want: "no keys that sign"},
		"no operations":   {members: n + `,"key_ops":[]`, token: token, want: "no keys that sign"},
		"another use":     {members: n + `,"use":"tls"`, token: token, want: "no keys that sign"},
		"short":           {members: modulusMember(base64.RawURLEncoding, short), token: signShort("alice", soon), want: "1024 bits"},
		"no server":       {members: n, token: token, failure: errors.New("the server is down"), want: "the server is down"},
		"expired":         {members: n, token: sign("alice", 1), want: "expires before it begins"},
	} {
		who, err := withRSAKey(t, test.members, test.failure).CheckToken(t.Context(), test.token)
		if test.want == "" && (err != nil || who.Name != "alice") {
			t.Errorf("%s: %+v, %v", name, who, err)
		}
		if test.want != "" && (who != nil || err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: %+v, %v; want %q", name, who, err, test.want)
		}
	}
}

func TestDistantExpiryAndSpacesInNames(t *testing.T) {
	modulus, sign := rsaIssuer(t, 2048)
	s := withRSAKey(t, modulusMember(base64.RawURLEncoding, modulus), nil)
	for _, expires := range []int64{253402300799, time.Now().UnixMilli(), 1 << 61} {
		who, err := s.CheckToken(t.Context(), sign(" alice\t", expires))
		if err != nil || who.Name != "alice" {
			t.Fatalf("exp %d: %+v, %v", expires, who, err)
		}
		if left, _ := s.Lifetime(OAuthBearer, who, time.Now()); left < 100*365*24*time.Hour {
			t.Errorf("exp %d: the session lasts %v", expires, left)
		}
	}
}
