package server

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"sync/atomic"

	"github.com/oncelog/oncelog/internal/auth"
)

// Package brokertest must log in to a listener whose users may all be in an identity provider, or may not exist yet. To enable
// PLAIN for that would change the responses to the clients under test. So it has a mechanism that no response lists, with a
// password that exists only in the memory of its process. The program oncelog never creates that password.

const (
	testMechanism = "ONCELOG-BROKERTEST" // its only token has the format of PLAIN
	testUser      = "oncelog-brokertest"
)

// testPassword is nil until the first call of AdmitTests.
var testPassword atomic.Pointer[string]

// AdmitTests returns a SASL login that the brokers of this process accept from now on, unless they have an authorizer. Only
// package brokertest may call it.
func AdmitTests() (mechanism, user, password string) {
	testPassword.CompareAndSwap(nil, new(rand.Text()))
	return testMechanism, testUser, *testPassword.Load()
}

// beginExchange starts a login with the given mechanism. It returns false if the listener does not accept the mechanism.
func (e *Endpoint) beginExchange(mechanism string) (auth.Exchange, bool) {
	if password := testPassword.Load(); password != nil && e.admitsTests && mechanism == testMechanism {
		return testExchange{*password}, true
	}
	return e.sasl.Load().Begin(mechanism)
}

// A testExchange is a login with testMechanism.
type testExchange struct{ password string }

func (testExchange) User() string { return testUser }

func (x testExchange) Step(_ context.Context, token []byte) ([]byte, *auth.Identity, error) {
	if subtle.ConstantTimeCompare(token, []byte("\x00"+testUser+"\x00"+x.password)) != 1 {
		return nil, nil, errors.New("the login is not that of this process")
	}
	return nil, &auth.Identity{Name: testUser}, nil
}
