package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Config configures a Server. Table, Settings, Logger and Gate are required.
type Config struct {
	Table      *protocol.Table         // the handlers
	Settings   func() *settings.Broker // returns the settings that are in effect
	Logger     *slog.Logger
	Events     event.Sink
	Gate       *Gate
	Quotas     *quotas // nil if nothing is limited
	HasHistory bool    // the broker records what fetches are sent

	Served func(key uint16, took time.Duration) // called after each request
	Silent func(conn int64)                     // called, possibly twice, once the peer sends no more requests
	Ended  func(conn int64)                     // called after the last request of a connection
}

// A Server accepts connections on its listeners and runs a conn for each.
//
// mu guards the fields below it. wg counts every goroutine, and Stop waits for it. ctx is canceled when Stop needs
// waiting requests to return.
type Server struct {
	cfg     Config
	buffers bufferPool

	ctx       context.Context
	cancel    context.CancelCauseFunc
	closing   atomic.Bool
	wg        sync.WaitGroup
	nextID    atomic.Int64
	held      requestMemory
	responses *budget.Pool

	failedBatches atomic.Int64 // FailedBatches.total

	mu        sync.Mutex // guards the fields below
	conns     map[*conn]struct{}
	perIP     map[string]int
	listeners []net.Listener
	second    time.Time // start of the second that lines counts
	lines     int       // calls of LogLimited in that second
}

// New returns a server without listeners. The caller must call Stop.
func New(cfg Config) *Server {
	if cfg.Served == nil {
		cfg.Served = func(uint16, time.Duration) {}
	}
	if cfg.Silent == nil {
		cfg.Silent = func(int64) {}
	}
	if cfg.Ended == nil {
		cfg.Ended = func(int64) {}
	}
	limits := cfg.Settings()
	ctx, cancel := context.WithCancelCause(context.Background())
	return &Server{
		cfg: cfg, ctx: ctx, cancel: cancel, conns: map[*conn]struct{}{}, perIP: map[string]int{},
		responses: budget.NewPool(limits.ResponseMaxBytes),
		buffers:   bufferPool{large: largeBuffers{limit: limits.ResponseMaxBytes}},
		held:      requestMemory{announced: semaphore.NewWeighted(max(limits.QueuedMaxBytes, 0)), requests: map[*conn]*requestShare{}},
	}
}

// Buffers returns the pool that holds the buffers of requests and responses.
func (s *Server) Buffers() *bufferPool { return &s.buffers }

// ReserveBuffers reserves count buffers of one size for the response to the request in ctx, and returns that size: what Take
// returns for most bytes or, while memory is short, less, but at least least bytes. It may block.
//
// Errors: those of budget.Account.ReserveWithin.
func (s *Server) ReserveBuffers(ctx context.Context, count, least, most int) (int, error) {
	n := int64(count)
	size, err := budget.From(ctx).ReserveWithin(n*int64(capacityFor(least)), n*int64(capacityFor(most)))
	return int(size / n), err
}

// UnreadBytes returns the memory of the responses above 64 KiB that are being written.
func (s *Server) UnreadBytes() int64 { return s.responses.Unread() }

// Quotas returns the quotas of the server's clients.
func (s *Server) Quotas() *quotas { return s.cfg.Quotas }

// Go runs a task that outlasts the request that starts it. Stop cancels the task's context and waits for it.
func (s *Server) Go(task func(context.Context)) {
	s.wg.Go(func() { task(s.ctx) })
}

// Serve starts a goroutine that accepts connections on l, with the security of e, until the server stops.
func (s *Server) Serve(l net.Listener, e *Endpoint) {
	s.mu.Lock()
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	s.wg.Go(func() { s.accept(l, e) })
}

// acceptPause is the wait before retrying after a failed accept, such as one with too many open files.
const acceptPause = 50 * time.Millisecond

func (s *Server) accept(l net.Listener, e *Endpoint) {
	for {
		c, err := l.Accept()
		if s.closing.Load() || errors.Is(err, net.ErrClosed) {
			if err == nil {
				_ = c.Close() // never served
			}
			return
		}
		if errors.Is(err, syscall.EMFILE) {
			err = fmt.Errorf("%w: raise the limit on open files (ulimit -n), or lower max.connections", err)
		}
		if err != nil {
			s.LogLimited(slog.LevelWarn, "accept failed", "listener", e.Name, "error", err)
			if !sleep.For(s.ctx, acceptPause) {
				return
			}
			continue
		}
		s.acceptConn(c, e)
	}
}

// acceptConn starts a goroutine that serves c, or closes c if a limit on the number or rate of connections is exceeded.
func (s *Server) acceptConn(c net.Conn, e *Endpoint) {
	memory.LimitBuffers(c)
	ip := hostport.Host(c.RemoteAddr())
	info := &protocol.Conn{
		ID: s.nextID.Add(1), Local: c.LocalAddr(), Remote: c.RemoteAddr(), Host: "/" + ip, Listener: e.Name, Protocol: e.Protocol,
		Free: s.buffers.Put,
	}
	if rest := s.cfg.Quotas.connection(ip); rest > 0 {
		s.report(info, &connfail.Error{Kind: connfail.TooMany, Cause: errors.New("the address is over its connection_creation_rate")})
		s.wg.Go(func() { // delay the close, to slow down a client that connects too often
			sleep.For(s.ctx, rest)
			_ = c.Close() // no data was sent on it
		})
		return
	}
	k := newConn(s, c, info, e)
	if err := s.countConn(k, ip); err != nil {
		s.report(info, &connfail.Error{Kind: connfail.TooMany, Cause: err})
		k.cancel(err)
		_ = c.Close() // no data was sent on it
		return
	}
	s.wg.Go(func() {
		err := k.run()
		s.cfg.Silent(k.info.ID)
		s.cfg.Ended(k.info.ID)
		s.uncountConn(k, ip)
		if half, ok := k.net.(interface{ CloseWrite() error }); ok && err != nil {
			_ = half.CloseWrite() // otherwise unread bytes may cause a TCP reset
		}
		_ = k.net.Close() // run has already returned the relevant error
		s.report(info, err)
	})
}

// linesPerSecond limits the log lines that hostile clients can cause.
const linesPerSecond = 10

// LogLimited logs a message that a client caused, unless linesPerSecond such messages have been logged in the current second.
// It returns the number of its calls in that second.
func (s *Server) LogLimited(level slog.Level, message string, attributes ...any) int {
	s.mu.Lock()
	if now := time.Now(); now.Sub(s.second) >= time.Second {
		s.second, s.lines = now, 0
	}
	s.lines++
	lines := s.lines
	s.mu.Unlock()
	switch {
	case lines < linesPerSecond:
		s.cfg.Logger.Log(s.ctx, level, message, attributes...)
	case lines == linesPerSecond:
		s.cfg.Logger.Log(s.ctx, level, message+"; more such messages in this second are not logged", attributes...)
	}
	return lines
}

// countConn registers the connection k from ip, or returns an error if max.connections or the limit for that address is reached.
func (s *Server) countConn(k *conn, ip string) error {
	limits := s.cfg.Settings()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= int(limits.MaxConnections) {
		return fmt.Errorf("the limit is reached: max.connections=%d", limits.MaxConnections)
	}
	if maxPerIP := limits.ConnectionsFor(ip); s.perIP[ip] >= maxPerIP {
		return fmt.Errorf("the limit is reached: max.connections.per.ip=%d", maxPerIP)
	}
	s.conns[k] = struct{}{}
	s.perIP[ip]++
	return nil
}

func (s *Server) uncountConn(k *conn, ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, k)
	if s.perIP[ip]--; s.perIP[ip] == 0 {
		delete(s.perIP, ip)
	}
}

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// errStopped cancels the requests in progress. Those that then fail get no response, and their clients reconnect.
// Libraries do not expect the codes that a cancellation causes, such as REQUEST_TIMED_OUT from a coordinator.
var errStopped = fmt.Errorf("%w: %w", context.Canceled, protocol.ErrClose)

// stopAccepting closes the listeners and cancels waiting requests. It is safe to call more than once.
func (s *Server) stopAccepting() error {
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
	s.cancel(errStopped)
	return errors.Join(all...)
}

// Disconnect closes the listeners and all connections without waiting. The caller must still call Stop.
func (s *Server) Disconnect() error {
	err := s.stopAccepting()
	s.each(func(k *conn) { _ = k.socket.Close() }) // its goroutine reports how it ended
	return err
}

// Stop shuts the server down: it stops accepting, lets requests in progress finish, and closes every connection. If ctx
// is done first, it closes the remaining connections and calls abandon, which must fail the operations that their
// requests wait for. It returns when all goroutines have exited.
func (s *Server) Stop(ctx context.Context, abandon func()) error {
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

func (s *Server) each(f func(*conn)) {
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
