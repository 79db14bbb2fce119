package auth

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oncelog/oncelog/internal/textfile"
)

// A Fetch returns the document at a file:, http: or https: URL, using secure for TLS.
type Fetch func(ctx context.Context, from *url.URL, secure *tls.Config) ([]byte, error)

type fetchKeys func(ctx context.Context, from *url.URL) ([]byte, error)

// A keySet caches the public keys that verify tokens. They are fetched again after refresh, and when a token names an
// unknown key, but at most once per retry.
type keySet struct {
	from           *url.URL
	fetch          fetchKeys
	refresh, retry time.Duration

	mu      sync.Mutex // guards the fields below; not held while fetching
	keys    *jose.JSONWebKeySet
	ignored error         // why some keys of the document were skipped
	fetched time.Time     // when the last attempt started
	running chan struct{} // closed when the current attempt ends; nil if none is running
	failed  error         // the error of the last attempt
}

// A noKeysError reports that no attempt to fetch the keys has succeeded, so the client's token is not at fault.
type noKeysError struct{ error }

func (e noKeysError) Unwrap() error { return e.error }

// LacksKeys lets the server recognize the error.
func (noKeysError) LacksKeys() {}

func newKeySet(location string, get func(string) string, fetch fetchKeys) (*keySet, error) {
	from, err := url.Parse(location)
	if err != nil || from.Scheme != "file" && from.Scheme != "http" && from.Scheme != "https" {
		return nil, errors.New("sasl.oauthbearer.jwks.endpoint.url must be a URL that begins with file:, http: or https: and names the keys")
	}
	k := &keySet{from: from, fetch: fetch, refresh: time.Hour, retry: 10 * time.Second}
	if text := get("jwks.endpoint.refresh.ms"); text != "" {
		if k.refresh, err = parseMilliseconds(text); err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.refresh.ms: %w", err)
		}
	}
	if text := get("jwks.endpoint.retry.backoff.max.ms"); text != "" {
		if k.retry, err = parseMilliseconds(text); err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms: %w", err)
		}
	}
	k.retry = max(k.retry, time.Second) // clients can trigger a fetch
	if from.Scheme == "file" {          // Kafka also reads a file at startup
		k.fetched = time.Now()
		if k.keys, k.ignored, err = k.load(context.Background()); err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url: %w", err)
		}
	}
	return k, nil
}

// find returns the key that matches a token's header, and first fetches the key set if it is stale or lacks that key.
func (k *keySet) find(ctx context.Context, token jose.Header) (*jose.JSONWebKey, error) {
	for {
		key, wait, err := k.look(ctx, token)
		if wait == nil {
			return key, err
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// look makes one attempt to find the key for a token's header in the cache. If the keys must be fetched first, it
// fetches them unless another goroutine is doing so, and returns a channel that is closed when that fetch is done. The
// caller then waits for it and tries again.
func (k *keySet) look(ctx context.Context, token jose.Header) (key *jose.JSONWebKey, wait chan struct{}, err error) {
	k.mu.Lock()
	if k.keys != nil {
		key = signingKey(k.keys.Keys, token)
	}
	age := time.Since(k.fetched)
	switch {
	case key != nil && age < k.refresh:
		k.mu.Unlock()
		return key, nil, nil
	case k.running != nil:
		defer k.mu.Unlock()
		return nil, k.running, nil
	case !k.fetched.IsZero() && age < k.retry:
		defer k.mu.Unlock()
		if k.keys == nil {
			err = noKeysError{fmt.Errorf("the broker has no keys to verify tokens: %w", k.failed)}
		} else if key == nil {
			err = errors.Join(fmt.Errorf("the token's key %q for %s is not in %s", token.KeyID, token.Algorithm, k.from.Redacted()), k.failed, k.ignored)
		}
		return key, nil, err
	}
	done := make(chan struct{})
	k.running, k.fetched = done, time.Now()
	k.mu.Unlock()
	keys, ignored, err := k.load(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.running, k.failed = nil, err; err == nil {
		k.keys, k.ignored = keys, ignored
	}
	close(done)
	return nil, done, nil
}

// signingKey returns the key that matches a token's key id and algorithm, or nil. A token need not name its key, and
// keys of several types may share an id. Source: VerificationJwkSelector of jose4j.
func signingKey(keys []jose.JSONWebKey, token jose.Header) (chosen *jose.JSONWebKey) {
	for i := range keys {
		key := &keys[i]
		if token.KeyID != "" && key.KeyID != token.KeyID || !signs(key.Key, token.Algorithm) {
			continue
		}
		if key.Algorithm == "" || key.Algorithm == token.Algorithm {
			return key
		}
		chosen = cmp.Or(chosen, key)
	}
	return chosen
}

// signs reports whether key has the type, and the curve, that the signature algorithm requires.
func signs(key any, algorithm string) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return strings.HasPrefix(algorithm, "RS") || strings.HasPrefix(algorithm, "PS")
	case *ecdsa.PublicKey:
		return algorithm == map[int]string{256: "ES256", 384: "ES384", 521: "ES512"}[key.Params().BitSize]
	case ed25519.PublicKey:
		return algorithm == string(jose.EdDSA)
	}
	return false
}

// fetchTimeout limits one attempt to fetch the keys. It is independent of the client's context, because other clients
// wait for the same attempt.
const fetchTimeout = 10 * time.Second

// load fetches the key set and returns its public keys for verifying signatures. It skips keys that it does not
// understand (RFC 7517, 5), keys for other uses, and symmetric keys; ignored is the reason for the last invalid one. Of
// a private key, it takes the public part.
func (k *keySet) load(ctx context.Context) (keys *jose.JSONWebKeySet, ignored, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
	defer cancel()
	content, err := k.fetch(ctx, k.from)
	if err != nil {
		return nil, nil, fmt.Errorf("fetch %s: %w", k.from.Redacted(), err)
	}
	var document struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := textfile.DecodeDocument(bytes.NewReader(content), len(content), &document); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", k.from.Redacted(), err)
	}
	keys = new(jose.JSONWebKeySet)
	for i, text := range document.Keys {
		key, err := verificationKey(text)
		if err != nil {
			ignored = fmt.Errorf("its key %d was ignored: %w", i+1, err)
		} else if key != nil {
			keys.Keys = append(keys.Keys, *key)
		}
	}
	if len(keys.Keys) == 0 {
		return nil, nil, errors.Join(fmt.Errorf("%s has no keys that sign", k.from.Redacted()), ignored)
	}
	return keys, ignored, nil
}

// minRSABits is the size of the smallest RSA key that may sign tokens (RFC 7518, 3.3).
const minRSABits = 2048

// verificationKey returns the public part of a key, or nil if the key is not meant to verify signatures (RFC 7517, 4.2 and 4.3).
func verificationKey(text json.RawMessage) (*jose.JSONWebKey, error) {
	var purpose struct {
		Use        string   `json:"use"`
		Operations []string `json:"key_ops"`
	}
	if err := json.Unmarshal(text, &purpose); err != nil {
		return nil, err
	}
	if purpose.Use != "" && purpose.Use != "sig" || purpose.Operations != nil && !slices.Contains(purpose.Operations, "verify") {
		return nil, nil
	}
	text, err := regularKey(text)
	if err != nil {
		return nil, err
	}
	var key jose.JSONWebKey
	if err := key.UnmarshalJSON(text); err != nil {
		return nil, err
	}
	public := key.Public()
	if !public.Valid() {
		return nil, errors.New("it is a secret, not a public key")
	}
	if key, ok := public.Key.(*rsa.PublicKey); ok && key.N.BitLen() < minRSABits {
		return nil, fmt.Errorf("it is an RSA key of %d bits; at least %d are required", key.N.BitLen(), minRSABits)
	}
	return &public, nil
}

// regularKey normalizes a JSON Web Key in a form that some issuers publish and Kafka accepts: it converts numbers in
// standard or padded base64 to base64url, and removes the thumbprints, which may be malformed.
func regularKey(text json.RawMessage) (json.RawMessage, error) {
	var members map[string]any
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	delete(members, "x5t")
	delete(members, "x5t#S256")
	for _, name := range []string{"n", "e", "x", "y", "d", "p", "q", "dp", "dq", "qi"} {
		if number, ok := members[name].(string); ok {
			members[name] = strings.NewReplacer("=", "", "+", "-", "/", "_").Replace(number)
		}
	}
	return json.Marshal(members)
}
