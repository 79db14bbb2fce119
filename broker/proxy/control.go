package proxy

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/httpaccess"
	"github.com/oncelog/oncelog/protocol/pages"
)

// A Control serves a proxy's Handler at an address of its own. Without a token it
// listens on loopback only, and answers no page of a browser.
type Control struct {
	listener net.Listener
	server   *http.Server
	served   chan struct{}
	requests sync.WaitGroup
}

// Serve begins to listen.
func Serve(p *Proxy, address, token string) (*Control, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("the control address must be host:port, not %q: %w", address, err)
	}
	if token == "" && !loopback(host) {
		return nil, fmt.Errorf("other machines can reach the control address %q: use 127.0.0.1, or set a token", address)
	}
	return ServeBehind(p, address, func(next http.Handler) http.Handler { return Guard(token, next) })
}

// ServeBehind is Serve for a caller that decides about each request itself, with the handler that guard returns.
func ServeBehind(p *Proxy, address string, guard func(next http.Handler) http.Handler) (*Control, error) {
	l, err := protocol.Listen(net.Listen, address)
	if err != nil {
		return nil, err
	}
	c := &Control{listener: l, served: make(chan struct{})}
	page := pages.At(pages.NewID(), l.Addr())
	p.control.Set(page)
	guarded := pages.Identify(page.ID, guard(p.Handler()))
	c.server = &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.requests.Add(1)
		defer c.requests.Done()
		guarded.ServeHTTP(w, r)
	})}
	go func() {
		defer close(c.served)
		if err := c.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			p.logger.Error("the control port is closed", "error", err)
		}
	}()
	return c, nil
}

// Address is where it listens.
func (c *Control) Address() string { return c.listener.Addr().String() }

// Close ends all requests and waits for them.
func (c *Control) Close() error {
	err := c.server.Close() // which ends their contexts
	<-c.served
	c.requests.Wait()
	return err
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// Guard asks for the token, or that it is a program of this machine: a page in a
// browser says its origin, and one that was led here by its name server says another host.
func Guard(token string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch err := httpaccess.Check(r, token); {
		case errors.Is(err, httpaccess.ErrToken):
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, "this request needs the proxy's token: send the header Authorization: Bearer TOKEN", http.StatusUnauthorized)
		case err != nil || r.Header.Get("Origin") != "":
			http.Error(w, "web pages cannot use this API", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
