//go:build !js

package auth

import (
	"context"
	"errors"
	"strings"

	"github.com/xdg-go/scram"

	"github.com/oncelog/oncelog/internal/lazy"
)

// A scramExchange is one login with SCRAM (RFC 5802). Source: ScramSaslServer.
type scramExchange struct {
	steps *scram.ServerConversation
	begun bool
	user  string
	known bool // the user exists
}

// The client messages that Kafka accepts, which are a subset of the RFC's: names are ASCII, and there is no channel
// binding. Kafka's proof ignores extensions after the nonce, so a client cannot send any. Source: ScramMessages.
var (
	scramFirst = lazy.Regexp(`^n,(?:a=` + scramName + `)?,n=` + scramName + `,r=[!-+\--~]+((?:,[A-Za-z]+=[\x01-+\--\x7f]+)*)$`)
	scramLast  = lazy.Regexp(`^c=[^,]+,r=[^,]+,p=[^,]+$`)
)

const scramName = `(?:[\x01-+\--<>-\x7f]|=2C|=3D)+`

// These are for the log only.
var (
	errUnknownUser   = errors.New("the user has no SCRAM credentials")
	errScramForm     = errors.New("the client's message is not one of SCRAM that Kafka accepts")
	errScramName     = errors.New("the name of the user is not ASCII, as it must be for SCRAM in Kafka")
	errDelegateToken = errors.New("the client logs in with a delegation token, which is not supported")
)

func newScram(mechanism string, users Users) (func() Exchange, error) {
	if users == nil {
		return nil, errors.New("it needs the users of the cluster's metadata")
	}
	return func() Exchange {
		e := new(scramExchange)
		server, err := scram.HashGeneratorFcn(scramHashes[mechanism]).NewServer(func(user string) (scram.StoredCredentials, error) {
			var c Credential
			e.user = user
			if c, e.known = users(mechanism, user); len(c.Salt) == 0 {
				return scram.StoredCredentials{}, errUnknownUser
			}
			return scram.StoredCredentials{Salt: string(c.Salt), Iters: int(c.Iterations), StoredKey: c.StoredKey, ServerKey: c.ServerKey}, nil
		})
		if err != nil {
			panic("auth: " + err.Error()) // the library fails only for a nil function
		}
		e.steps = server.NewConversation()
		return e
	}, nil
}

func (e *scramExchange) User() string { return e.user }

func (e *scramExchange) Step(_ context.Context, token []byte) ([]byte, *Identity, error) {
	text := string(token)
	if err := e.checkForm(text); err != nil {
		return nil, nil, err
	}
	response, err := e.steps.Step(text)
	switch {
	case response == scram.ErrInvalidProof && e.known:
		err = errWrongPassword
	case e.steps.Done() && !e.known:
		err = errUnknownUser
	}
	if err != nil {
		return nil, nil, err
	}
	if authzID := e.steps.AuthzID(); authzID != "" && authzID != e.user {
		return nil, nil, &Refusal{"Authentication failed: Client requested an authorization id that is different from username"}
	}
	if !e.steps.Valid() {
		return []byte(response), nil, nil
	}
	return []byte(response), &Identity{Name: e.user}, nil
}

// checkForm rejects a SCRAM client message that the library would accept but Kafka does not, such as one with a
// non-ASCII name. It also rejects delegation tokens.
func (e *scramExchange) checkForm(text string) error {
	if e.begun {
		if !scramLast().MatchString(text) {
			return errScramForm
		}
		return nil
	}
	e.begun = true
	parts := scramFirst().FindStringSubmatch(text)
	switch {
	case parts == nil && strings.ContainsFunc(text, func(c rune) bool { return c > 0x7f }):
		return errScramName
	case parts == nil:
		return errScramForm
	case strings.Contains(strings.ToLower(parts[1]+","), ",tokenauth=true,"):
		return errDelegateToken
	}
	return nil
}
