package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/budget"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// A server accepts connections on its listeners and runs a conn for each.
//
// mu guards the fields below it. wg counts every goroutine, and stop waits for it. ctx is canceled when stop needs
// waiting requests to return.
type server struct {
	table      *protocol.Table
	settings   func() *settings
	logger     *slog.Logger
	observe    func(key uint16, took time.Duration)
	buffers    *bufferPool
	quotas     *quotas // nil if nothing is limited
	clientGate *clientGate
	ended      func(conn int64)
	silent     func(conn int64) // called, possibly twice, once the peer sends no more requests
	hasHistory bool             // the broker records what fetches are sent

	ctx       context.Context
	cancel    context.CancelFunc
	closing   atomic.Bool
	wg        sync.WaitGroup
	nextID    atomic.Int64
	writing   atomic.Int64 // bytes of responses that are being written
	held      requestMemory
	responses *budget.Pool
	refused   refusalLog

	mu        sync.Mutex // guards the fields below
	conns     map[*conn]struct{}
	perIP     map[string]int
	listeners []net.Listener
	second    time.Time // start of the second that lines counts
	lines     int       // calls of logLimited in that second
}

func newServer(table *protocol.Table, current func() *settings, logger *slog.Logger, buffers *bufferPool) *server {
	ctx, cancel := context.WithCancel(context.Background())
	return &server{
		table: table, settings: current, logger: logger, ctx: ctx, cancel: cancel,
		observe: func(uint16, time.Duration) {}, ended: func(int64) {}, silent: func(int64) {},
		clientGate: new(clientGate), responses: budget.NewPool(current().responseMaxBytes),
		buffers: buffers, conns: map[*conn]struct{}{}, perIP: map[string]int{},
		held:    requestMemory{announced: semaphore.NewWeighted(max(current().queuedMaxBytes, 0)), requests: map[*conn]*requestShare{}},
		refused: refusalLog{users: map[string]int{}},
	}
}

// serve starts a goroutine that accepts connections on l, with the security of e, until the server stops.
func (s *server) serve(l net.Listener, e *endpoint) {
	s.mu.Lock()
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	s.wg.Go(func() { s.accept(l, e) })
}

// acceptPause is the wait before retrying after a failed accept, such as one with too many open files.
const acceptPause = 50 * time.Millisecond

func (s *server) accept(l net.Listener, e *endpoint) {
	for {
		c, err := l.Accept()
		if s.closing.Load() || errors.Is(err, net.ErrClosed) {
			if err == nil {
				_ = c.Close() // never served
			}
			return
		}
		if err != nil {
			s.logger.Warn("accept failed", "listener", e.name, "error", err)
			if !sleep.For(s.ctx, acceptPause) {
				return
			}
			continue
		}
		s.acceptConn(c, e)
	}
}

// acceptConn starts a goroutine that serves c, or closes c if a limit on the number or rate of connections is exceeded.
func (s *server) acceptConn(c net.Conn, e *endpoint) {
	ip := hostOf(c.RemoteAddr())
	info := &protocol.Conn{ID: s.nextID.Add(1), Local: c.LocalAddr(), Remote: c.RemoteAddr(), Host: "/" + ip, Listener: e.name, Protocol: e.protocol, Free: s.buffers.put}
	if rest := s.quotas.connection(ip); rest > 0 {
		s.logLimited(slog.LevelWarn, "connection refused", "listener", e.name, "peer", c.RemoteAddr().String(), "error", "the address is over its connection_creation_rate")
		s.wg.Go(func() { // delay the close, to slow down a client that connects too often
			sleep.For(s.ctx, rest)
			_ = c.Close() // no data was sent on it
		})
		return
	}
	k := newConn(s, c, info, e)
	if err := s.countConn(k, ip); err != nil {
		s.logLimited(slog.LevelWarn, "connection refused", "listener", e.name, "peer", c.RemoteAddr().String(), "error", err)
		k.cancel(err)
		_ = c.Close() // no data was sent on it
		return
	}
	s.wg.Go(func() {
		err := k.run()
		s.silent(k.info.ID)
		s.ended(k.info.ID)
		s.uncountConn(k, ip)
		if half, ok := k.net.(interface{ CloseWrite() error }); ok && err != nil {
			_ = half.CloseWrite() // otherwise unread bytes may cause a TCP reset
		}
		_ = k.net.Close() // run has already returned the relevant error
		s.logEnd(k, err)
	})
}

// logEnd logs the error that ended a connection, unless the end was ordinary.
func (s *server) logEnd(k *conn, err error) {
	peer := []any{"listener", k.info.Listener, "peer", k.info.Remote.String()}
	var login *loginError
	switch {
	case errors.Is(err, errPanic):
		s.logger.Error("a bug ended a connection; please report it", append(peer, "error", err)...)
	case err == nil || s.closing.Load():
	case errors.As(err, &login):
		s.logLimited(slog.LevelWarn, "login failed", append(peer, "mechanism", login.mechanism, "user", login.user, "error", login)...)
	default:
		s.logLimited(slog.LevelInfo, "connection closed", append(peer, "client_software", k.info.Software().Name, "error", err)...)
	}
}

// linesPerSecond limits the log lines that hostile clients can cause.
const linesPerSecond = 10

// logLimited logs a message that a client caused, unless linesPerSecond such messages have been logged in the current second.
func (s *server) logLimited(level slog.Level, message string, attributes ...any) {
	s.mu.Lock()
	if now := time.Now(); now.Sub(s.second) >= time.Second {
		s.second, s.lines = now, 0
	}
	s.lines++
	lines := s.lines
	s.mu.Unlock()
	switch {
	case lines < linesPerSecond:
		s.logger.Log(s.ctx, level, message, attributes...)
	case lines == linesPerSecond:
		s.logger.Log(s.ctx, level, message+"; more such messages in this second are not logged", attributes...)
	}
}

// countConn registers the connection k from ip, or returns an error if max.connections or the limit for that address is reached.
func (s *server) countConn(k *conn, ip string) error {
	limits := s.settings()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= int(limits.maxConnections) {
		return fmt.Errorf("the limit is reached: max.connections=%d", limits.maxConnections)
	}
	if maxPerIP := limits.connectionsFor(ip); s.perIP[ip] >= maxPerIP {
		return fmt.Errorf("the limit is reached: max.connections.per.ip=%d", maxPerIP)
	}
	s.conns[k] = struct{}{}
	s.perIP[ip]++
	return nil
}

func (s *server) uncountConn(k *conn, ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, k)
	if s.perIP[ip]--; s.perIP[ip] == 0 {
		delete(s.perIP, ip)
	}
}

// connections returns the number of open connections.
func (s *server) connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// connectionsFor returns the maximum number of connections from ip: its override, or else max.connections.per.ip.
func (s *settings) connectionsFor(ip string) int {
	for _, entry := range auth.SplitList(s.maxPerIPOverrides) {
		address, limit, ok := cutLast(entry, ":")
		if n, err := strconv.Atoi(limit); ok && err == nil && acl.PlainHost(address) == acl.PlainHost(ip) {
			return n
		}
	}
	return int(s.maxConnectionsPerIP)
}

func cutLast(s, sep string) (before, after string, found bool) {
	if i := strings.LastIndex(s, sep); i >= 0 {
		return s[:i], s[i+len(sep):], true
	}
	return s, "", false
}

func hostOf(a net.Addr) string {
	host, _ := splitAddress(a)
	return host
}

// stopAccepting closes the listeners and cancels waiting requests. It is safe to call more than once.
func (s *server) stopAccepting() error {
	s.closing.Store(true)
	s.mu.Lock()
	listeners := s.listeners
	s.mu.Unlock()
	var all []error
	for _, l := range listeners {
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			all = append(all, err)
		}
	}
	s.cancel()
	return errors.Join(all...)
}

// disconnect closes the listeners and all connections without waiting. The caller must still call stop.
func (s *server) disconnect() error {
	err := s.stopAccepting()
	s.each(func(k *conn) { _ = k.socket.Close() }) // its goroutine reports how it ended
	return err
}

// stop shuts the server down: it stops accepting, lets requests in progress finish, and closes every connection. If ctx
// is done first, it closes the remaining connections and calls abandon, which must fail the operations that their
// requests wait for. It returns when all goroutines have exited.
func (s *server) stop(ctx context.Context, abandon func()) error {
	err := s.stopAccepting()
	s.each(func(k *conn) { _ = k.net.SetReadDeadline(time.Unix(1, 0)) }) // a conn that is reading now is idle
	s.each((*conn).limitLastWrite)
	done := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		s.each(func(k *conn) { _ = k.socket.Close() })
		abandon()
		<-done
	}
	return err
}

func (s *server) each(f func(*conn)) {
	s.mu.Lock()
	conns := make([]*conn, 0, len(s.conns))
	for k := range s.conns {
		conns = append(conns, k)
	}
	s.mu.Unlock()
	for _, k := range conns {
		f(k)
	}
}
