package auth

import (
	"context"
	"crypto/pbkdf2"
	"crypto/subtle"
	"errors"
)

// errNoPasswords is for the log only.
var errNoPasswords = errors.New("the listener offers no mechanism with passwords")

// CheckPassword verifies a user name and a plain password, as sent with an HTTP request, against the users of PLAIN and
// SCRAM, and returns the user's identity. The text of an error is for the log only.
func (s *SASL) CheckPassword(ctx context.Context, user, password string) (*Identity, error) {
	err := errNoPasswords
	if exchange, ok := s.Begin(Plain); ok {
		var who *Identity
		if _, who, err = exchange.Step(ctx, []byte("\x00"+user+"\x00"+password)); err == nil {
			return who, nil
		}
	}
	for _, mechanism := range []string{ScramSHA256, ScramSHA512} {
		if _, offered := s.begin[mechanism]; !offered {
			continue
		}
		stored, known := s.users(mechanism, user)
		if len(stored.Salt) == 0 {
			continue // no user has a credential for this mechanism
		}
		hash := scramHashes[mechanism]
		salted, failed := pbkdf2.Key(hash, password, stored.Salt, int(stored.Iterations), hash().Size())
		if failed != nil {
			return nil, failed
		}
		given := NewCredential(mechanism, stored.Salt, salted, stored.Iterations)
		if right := subtle.ConstantTimeCompare(given.StoredKey, stored.StoredKey) == 1; right && known {
			return &Identity{Name: user}, nil
		}
		err = errWrongPassword
	}
	return nil, err
}

// CheckToken validates a bearer token as OAUTHBEARER does, and returns its identity. The text of an error is for the log only.
func (s *SASL) CheckToken(ctx context.Context, token string) (*Identity, error) {
	exchange, ok := s.Begin(OAuthBearer)
	if !ok {
		return nil, errors.New("the listener does not offer OAUTHBEARER")
	}
	_, who, err := exchange.Step(ctx, []byte("n,,\x01auth=Bearer "+token+"\x01\x01"))
	if err == nil && who == nil {
		_, _, err = exchange.Step(ctx, []byte{1}) // the cause is returned only after the client acknowledges the rejection
	}
	return who, err
}
