package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/protocol"
)

// A Control serves a proxy's Handler at its own address. Without a token it listens only on loopback, and rejects
// requests from web pages.
type Control struct {
	listener net.Listener
	server   *http.Server
	served   chan struct{}
	requests sync.WaitGroup
}

// Serve starts an HTTP server for p's control API at address, protected by Guard with token. Without a token, address
// must be a loopback address.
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

// ServeBehind starts an HTTP server for p's control API at address, like Serve, but wraps the handler with the caller's
// guard for access control.
func ServeBehind(p *Proxy, address string, guard func(next http.Handler) http.Handler) (*Control, error) {
	l, err := protocol.Listen(freeport.ListenAt, address)
	if err != nil {
		return nil, err
	}
	c := &Control{listener: l, served: make(chan struct{})}
	page := pagelookup.At(pagelookup.NewID(), l.Addr())
	p.control.Set(page)
	guarded := pagelookup.Identify(page.ID, guard(p.Handler()))
	c.server = &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.requests.Add(1)
		defer c.requests.Done()
		guarded.ServeHTTP(w, r)
	})}
	base, cancel := context.WithCancel(context.Background())
	c.server.BaseContext = func(net.Listener) context.Context { return base }
	go func() {
		defer close(c.served)
		defer cancel() // closing a connection does not cancel a request whose body is unread
		if err := c.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			p.logger.Error("the control port is closed", "error", err)
		}
	}()
	return c, nil
}

// Address returns the host and port on which the control API listens.
func (c *Control) Address() string { return c.listener.Addr().String() }

// Close stops the server, cancels all requests and waits for them.
func (c *Control) Close() error {
	err := c.server.Close()
	<-c.served
	c.requests.Wait()
	return err
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// Guard returns a handler that passes to next only requests that have the token or, if token is empty, come from a
// program on this machine. It rejects web pages: a browser sends an Origin header and, after DNS rebinding, a foreign
// Host.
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
