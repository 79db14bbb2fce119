package auth

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"
)

// plainUser is the prefix of the JAAS options that set a user's password.
const plainUser = "user_"

// plain implements the mechanism PLAIN (RFC 4616) with the users of a JAAS line. Source: PlainSaslServer,
// PlainServerCallbackHandler.
type plain struct {
	passwords map[string][sha256.Size]byte // hashed, so that a comparison does not reveal their length
	user      string
}

func newPlain(s Settings) (func() Exchange, error) {
	options, err := jaasOptions(s, Plain)
	if err != nil {
		return nil, err
	}
	if options == nil {
		return nil, fmt.Errorf(`set %splain.sasl.jaas.config, such as %s required user_alice="PASSWORD";`, s.prefix, plainModule)
	}
	passwords := map[string][sha256.Size]byte{}
	for option, password := range options {
		if user, ok := strings.CutPrefix(option, plainUser); ok {
			passwords[user] = sha256.Sum256([]byte(password))
		}
	}
	return func() Exchange { return &plain{passwords: passwords} }, nil
}

// These are for the log only.
var (
	errWrongPassword = errors.New("the password is wrong")
	errNoPlainUser   = errors.New("the user is not in sasl.jaas.config")
)

func (p *plain) User() string { return p.user }

func (p *plain) Step(_ context.Context, token []byte) ([]byte, *Identity, error) {
	parts := strings.Split(string(token), "\x00")
	if len(parts) != 3 {
		return nil, nil, &Refusal{fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts))}
	}
	authzID, user, password := parts[0], parts[1], parts[2]
	p.user = user
	if user == "" {
		return nil, nil, &Refusal{"Authentication failed: username not specified"}
	}
	if password == "" {
		return nil, nil, &Refusal{"Authentication failed: password not specified"}
	}
	want, known := p.passwords[user]
	got := sha256.Sum256([]byte(password))
	if right := subtle.ConstantTimeCompare(got[:], want[:]) == 1; !right || !known {
		reason := errWrongPassword
		if !known {
			reason = errNoPlainUser
		}
		return nil, nil, fmt.Errorf("%w (%w)", &Refusal{"Authentication failed: Invalid username or password"}, reason)
	}
	if authzID != "" && authzID != user {
		return nil, nil, &Refusal{"Authentication failed: Client requested an authorization id that is different from username"}
	}
	return nil, &Identity{Name: user}, nil
}

// OwnLogin returns the broker's own user name and password from the login module of mechanism. They are empty if it has none.
func OwnLogin(s Settings, mechanism string) (user, password string) {
	m, err := oneModule(s.forMechanism(mechanism, "sasl.jaas.config"))
	if err != nil {
		return "", "" // clients of this mechanism cannot log in either
	}
	return m.options["username"], m.options["password"]
}

// NodeSecret returns the shared secret with which the nodes of a cluster authenticate each other, built from their own
// user name and password for mechanism. It is an error if these are not set.
func NodeSecret(s Settings, mechanism string) ([]byte, error) {
	user, password := OwnLogin(s, mechanism)
	if (user == "" || password == "") && mechanism == "" {
		return nil, errors.New("set sasl.mechanism.inter.broker.protocol to the mechanism with which brokers log in to each other, " +
			"such as PLAIN, and put username= and password= in its sasl.jaas.config")
	}
	if user == "" || password == "" {
		return nil, fmt.Errorf("%s%s.sasl.jaas.config must have username= and password=, which brokers show each other (the mechanism is that of sasl.mechanism.inter.broker.protocol)", s.prefix, strings.ToLower(mechanism))
	}
	return []byte(user + "\x00" + password), nil
}
