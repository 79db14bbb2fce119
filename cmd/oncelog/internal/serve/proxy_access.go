package serve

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
	"github.com/oncelog/oncelog/internal/httpaccess"
)

// A lateGuard guards the control port of a proxy that started before its brokers; the port needs a token only if they
// restrict their clients. Until they respond, it serves requests without the token, and the proxy relays nothing. If
// they turn out to be restricted, it first cancels those requests and removes their rules.
type lateGuard struct {
	token  string
	probe  func(context.Context) (brokerAccess, error)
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

// newLateGuard returns a guard for the proxy's control port that requires token only if probe finds that the brokers
// restrict their clients. It wraps config.Dial so that the proxy connects to brokers only after that is known.
func newLateGuard(config *proxy.Config, token string, probe func(context.Context) (brokerAccess, error)) *lateGuard {
	g := &lateGuard{token: token, probe: probe, logger: config.Logger, faults: config.Faults, first: config.Faults.List()}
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

// decide returns whether the brokers restrict their clients, and queries them if that is still unknown. If they do, it
// first cancels the control requests that came without the token and removes the fault rules that they may have added.
func (g *lateGuard) decide(ctx context.Context) (brokerAccess, error) {
	if brokerAccess(g.access.Load()) == accessUnknown {
		found, err := g.probe(ctx)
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

// undoUnproven cancels the running requests that have no token and waits for them. If any request without a token may
// have added a rule, it removes all rules except those of the command line.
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

// guard returns a handler that passes requests on to next. It requires the token only once the brokers are known to
// restrict their clients.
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

// serveUnproven serves a request that has no token and returns true. The request is canceled if the brokers turn out to
// be restricted. If that is already known, it serves nothing and returns false.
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
