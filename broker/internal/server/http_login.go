package server

import (
	"errors"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/auth"
)

// ErrNoCredentials is the error for an HTTP request without a password or a token, if the listener requires a login.
var ErrNoCredentials = errors.New("the request needs a user name and a password, as clients of the broker do")

// IdentifySender authenticates an HTTP request with the listener's SASL or TLS configuration and returns the sender's
// principal, or "" if the listener does not authenticate it.
func (e *Endpoint) IdentifySender(r *http.Request) (principal string, err error) {
	if !settings.UsesSASL(e.Protocol) {
		if r.TLS == nil {
			return "", nil
		}
		return e.TLS.Principal(*r.TLS)
	}
	var who *auth.Identity
	logins := e.sasl.Load()
	token, isToken := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	user, password, hasPassword := r.BasicAuth()
	switch {
	case hasPassword:
		who, err = logins.CheckPassword(r.Context(), user, password)
	case isToken:
		who, err = logins.CheckToken(r.Context(), token)
	default:
		err = ErrNoCredentials
	}
	if err != nil {
		return "", err
	}
	return "User:" + who.Name, nil
}
