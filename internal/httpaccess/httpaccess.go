// Package httpaccess controls access to the console page, the HTTP API and the control port of a proxy.
//
// Server.NeedsToken decides at startup whether a server has a token, and Check authorizes each request. /healthz,
// /readyz and the identity of a page are open, and so is /metrics unless the server is Restricted. The schema registry uses the
// broker's logins.
package httpaccess

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// A Server describes an HTTP server and the brokers behind it.
type Server struct {
	Address net.Addr // where it listens
	// Credentials reports whether the server holds a password or a certificate. Its users act with them.
	Credentials bool
	// Restricted reports whether the brokers have an authorizer or require a login or a certificate, or may do so.
	Restricted bool
}

// NeedsToken reports whether HTTP requests must carry a token: if the server is not on loopback, holds credentials, or
// its brokers restrict access. Otherwise every program that reaches the server could do the same by Kafka's protocol.
func (s Server) NeedsToken() bool {
	return !IsLoopback(s.Address) || s.Credentials || s.Restricted
}

// IsLoopback reports whether address is a TCP loopback address, which only this machine can reach.
func IsLoopback(address net.Addr) bool {
	tcp, ok := address.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// Errors of Check.
var (
	ErrHost   = errors.New("this server does not accept the host name")
	ErrOrigin = errors.New("web pages of another origin cannot use this API")
	ErrToken  = errors.New("this request needs the token that the server printed when it started")
)

// Cookie begins the name of the cookie that holds the token in a browser. The port follows: browsers send the
// cookies of a host to all its ports.
const Cookie = "oncelog_token"

// crossOrigin refuses what a page of another origin sends. Programs send neither Origin nor Sec-Fetch-Site.
var crossOrigin = http.NewCrossOriginProtection()

// Check returns an error if a request must be rejected because of its host name, its origin or a missing token. token
// is the server's token, or empty if it needs none.
func Check(r *http.Request, token string) error {
	if token == "" && !IsLocal(r.Host) { // with a token the host does not matter: a browser sends the cookie only to our name
		return fmt.Errorf("%w %s: use localhost or its IP address", ErrHost, r.Host)
	}
	checked := *r
	if strings.HasPrefix(r.URL.Path, "/api/") {
		checked.Method = http.MethodPost // other origins must not read either
	}
	if err := crossOrigin.Check(&checked); err != nil {
		return fmt.Errorf("%w: %w", ErrOrigin, err)
	}
	bearer, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	hasToken := func(c *http.Cookie) bool { return strings.HasPrefix(c.Name, Cookie) && Equal(c.Value, token) }
	if token == "" || Equal(bearer, token) || slices.ContainsFunc(r.Cookies(), hasToken) {
		return nil
	}
	return ErrToken
}

// Equal reports whether two tokens are equal, in constant time.
func Equal(given, token string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(token)) == 1
}

// MayBeRebound reports whether a request may come from a web page whose name server has pointed its own name
// at this machine (DNS rebinding). It is for servers that must accept any host name from programs.
//
// Such a page is served without TLS, so the browser sends no Sec-Fetch-Site. It always sends Origin with a change,
// and Referer with other requests unless the page turns that off.
func MayBeRebound(r *http.Request) bool {
	if IsLocal(r.Host) || r.Header.Get("Sec-Fetch-Site") != "" {
		return false
	}
	return r.Header.Get("Origin") == "null" || slices.ContainsFunc([]string{"Origin", "Referer"}, func(name string) bool {
		page, err := url.Parse(r.Header.Get(name))
		return err == nil && strings.EqualFold(page.Host, r.Host)
	})
}

// IsLocal reports whether the Host of an HTTP request is an IP address, localhost or a subdomain of localhost. A name
// that an attacker's DNS server points at this machine is none of these (DNS rebinding).
func IsLocal(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = hostPort
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	return host == "localhost" || strings.HasSuffix(host, ".localhost") || net.ParseIP(host) != nil
}
