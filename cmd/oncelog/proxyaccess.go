package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol/httpaccess"
)

// A lateGuard guards the control port of a proxy that has started before its brokers, and needs a token only if they restrict
// their clients. Until they respond, it serves requests without the token, and the proxy relays nothing. If they turn out to be
// restricted, it ends these requests and removes their rules first.
type lateGuard struct {
	token  string
	ask    func(context.Context) (brokerAccess, error)
	logger *slog.Logger
	faults *fault.Set
	first  []fault.Standing // the rules of the command line

	access   atomic.Int32 // a brokerAccess; it changes once
	revoked  context.Context
	revoke   context.CancelFunc
	cleanUp  sync.Once
	unproven sync.RWMutex // read-locked by each request without the token
	added    atomic.Bool  // such a request may have added a rule
}

// newLateGuard changes config, so that the proxy connects to brokers only after the decision.
func newLateGuard(config *proxy.Config, token string, ask func(context.Context) (brokerAccess, error)) *lateGuard {
	g := &lateGuard{token: token, ask: ask, logger: config.Logger, faults: config.Faults, first: config.Faults.List()}
	g.revoked, g.revoke = context.WithCancel(context.Background())
	dial := config.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if access, err := g.decide(ctx); access == accessUnknown {
			return nil, errors.Join(errors.New("no broker in --upstream responds"), err)
		}
		return dial(ctx, network, address)
	}
	return g
}

// decide asks the brokers, unless they have responded before.
func (g *lateGuard) decide(ctx context.Context) (brokerAccess, error) {
	if brokerAccess(g.access.Load()) == accessUnknown {
		found, err := g.ask(ctx)
		if err != nil {
			return accessUnknown, err
		}
		g.access.CompareAndSwap(int32(accessUnknown), int32(found))
	}
	access := brokerAccess(g.access.Load())
	if access == accessRestricted {
		g.cleanUp.Do(g.undoUnproven)
	}
	return access, nil
}

// undoUnproven ends the requests without the token. If one of them may have added a rule, it removes all added rules.
func (g *lateGuard) undoUnproven() {
	g.revoke()
	g.unproven.Lock()
	defer g.unproven.Unlock()
	if !g.added.Load() {
		return
	}
	for _, rule := range g.faults.List() {
		isFirst := slices.ContainsFunc(g.first, func(r fault.Standing) bool { return r.ID == rule.ID })
		if !isFirst && g.faults.Remove(rule.ID) == nil { // otherwise it is gone already
			g.logger.Warn("a rule was removed: the brokers restrict their clients, and rules were added without the token", "rule", rule.ID)
		}
	}
}

// guard returns next behind the guard.
func (g *lateGuard) guard(next http.Handler) http.Handler {
	with, without := proxy.Guard(g.token, next), proxy.Guard("", next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !errors.Is(httpaccess.Check(r, g.token), httpaccess.ErrToken) {
			with.ServeHTTP(w, r)
		} else if _, err := g.decide(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		} else if !g.serveUnproven(w, r, without) {
			with.ServeHTTP(w, r)
		}
	})
}

// serveUnproven serves a request without the token, and reports whether that is allowed.
func (g *lateGuard) serveUnproven(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
	g.unproven.RLock()
	defer g.unproven.RUnlock()
	if brokerAccess(g.access.Load()) == accessRestricted {
		return false
	}
	if r.Method == http.MethodPost {
		g.added.Store(true)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	stop := context.AfterFunc(g.revoked, func() {
		defer cancel()
		c := http.NewResponseController(w)
		_ = errors.Join(c.SetReadDeadline(time.Now()), c.SetWriteDeadline(time.Now())) // these fail only if the connection is closed
	})
	next.ServeHTTP(w, r.WithContext(ctx))
	if !stop() {
		<-ctx.Done() // w must not be used after the return
	}
	return true
}
