package server

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/protocol"
)

const (
	// watchAfter is how long a request may run before the broker reads ahead on its connection to detect a disconnect.
	watchAfter = 100 * time.Millisecond
	// watchFetchAfter replaces it for a Fetch if there is a history, which must not count records for a consumer that has exited.
	watchFetchAfter = 5 * time.Millisecond
	// readGrace is how long a read-only request continues after its client has stopped sending.
	readGrace = time.Second
	// lastWriteTime is how long a client may take to read its response when the broker stops.
	lastWriteTime = 5 * time.Second
	// ReplySize is the initial size of a response buffer.
	ReplySize = 4 << 10
)

var errPeerGone = errors.New("the peer closed the connection")

// A conn serves one connection in one goroutine. It writes each response before it reads the next request, so responses
// are in order, and a client that does not read them is not read from.
//
// While a request runs for longer than watchAfter, a second goroutine reads ahead; the two never use the reader
// concurrently. An idle connection returns its reader to a pool, so that thousands of connections cost little memory.
type conn struct {
	server   *Server
	socket   net.Conn
	net      net.Conn      // socket, or TLS over it
	whole    io.Reader     // reads from net
	reader   *bufio.Reader // nil while the connection is idle
	head     []byte        // bytes that arrived while idle and that reader has not consumed
	info     *protocol.Conn
	endpoint *Endpoint
	login    *login  // nil if the listener has no SASL
	clientID *string // of the newest request that was admitted, or else of the first

	ctx     context.Context
	cancel  context.CancelCauseFunc
	backlog backlog
	failed  FailedBatches
	account *budget.Account // accounts for the response's memory

	sawEnd    atomic.Bool   // the watcher has found that the client sends no more
	isDropped atomic.Bool   // no further request is handled; see DropClosed
	done      chan struct{} // closed when run returns

	began    time.Time  // when the first byte of the current request arrived
	due      time.Time  // when it must have arrived; zero for never
	served   time.Time  // when the broker started to handle it
	size     int        // its size in bytes
	key      kmsg.Key   // its API key
	largest  int        // size of the largest frame so far; 0 before the first
	holds    bool       // the request has reserved memory in server.held
	admitted *admission // nil unless other requests wait for this one
	watch    *time.Timer
	watched  chan struct{} // receives one value when the watcher exits
	ended    *time.Timer   // started when the client stops sending; nil before
}

func newConn(s *Server, socket net.Conn, info *protocol.Conn, e *Endpoint) *conn {
	c := e.secure(socket)
	k := &conn{
		server: s, socket: socket, net: c, whole: protocol.LargeFrameReader(c), info: info, endpoint: e, watched: make(chan struct{}, 1),
		done: make(chan struct{}),
	}
	ctx, cancel := context.WithCancelCause(s.ctx)
	k.cancel = cancel
	ctx, k.account = s.responses.Open(ctx, k.dropUnread)
	k.ctx = context.WithValue(protocol.WithConn(ctx, info), backlogKey{}, &k.backlog)
	k.failed.total = &s.failedBatches
	k.ctx = context.WithValue(k.ctx, failedBatchesKey{}, &k.failed)
	if settings.UsesSASL(e.Protocol) {
		k.login = &login{endpoint: e, conn: info}
		k.ctx = context.WithValue(k.ctx, loginKey{}, k.login)
	}
	info.Admit = k.admit
	if s.cfg.Quotas != nil {
		info.Throttle = k.throttle
	}
	k.watch = time.AfterFunc(time.Hour, k.watchPeer)
	k.watch.Stop()
	return k
}

// dropUnread closes the connection, because another response needs the memory of the one that this client has not read.
func (c *conn) dropUnread() {
	c.server.LogLimited(slog.LevelWarn, "closing a connection that has not read its response, to stay within "+budget.Setting,
		"listener", c.info.Listener, "peer", c.info.Remote.String())
	_ = c.socket.Close() // its goroutine reports how it ended
}

// admit is called for each request before it is decoded. It blocks while another client has exclusive access, and
// returns an error if the connection's login state does not allow the request.
func (c *conn) admit(r *protocol.Request) error {
	c.clientID = r.ClientID
	if c.login == nil && r.Key == kmsg.SASLHandshake.Int16() {
		c.reportUnexpectedLogin(r)
	}
	if err := c.server.cfg.Gate.await(c.ctx, r); err != nil || c.login == nil {
		return err
	}
	return c.login.admit(r)
}

// run serves requests until the client disconnects, violates the protocol or is idle for too long, or the server
// closes. It returns the cause, or nil for an ordinary end. A panic, which is a bug in the broker, ends only this
// connection.
func (c *conn) run() (err error) {
	defer close(c.done)
	defer c.cancel(errPeerGone)
	defer c.releaseReader()
	defer c.failed.release()
	defer func() {
		if c.ended != nil {
			c.ended.Stop()
		}
	}()
	defer c.release()
	defer c.account.Release()
	defer func() {
		if bug := panicError(recover()); bug != nil {
			err = bug
		}
	}()
	if err := c.identify(); err != nil {
		return ignoreDisconnect(err)
	}
	for !c.server.closing.Load() {
		frame, err := c.nextRequest()
		if c.isDropped.Load() {
			return nil
		}
		if err != nil {
			return ignoreDisconnect(err)
		}
		if err = c.handleRequest(frame); err == nil {
			err = c.failed.checkLimits()
		}
		c.release()
		c.releaseResponse()
		if c.isDropped.Load() {
			return nil
		}
		c.pause()
		if err == nil && c.login != nil && c.login.bare {
			err = c.readBareTokens()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// releaseResponse returns the memory of the last response to the budget. After a very large response it also triggers a
// garbage collection, because Go lets the heap grow to twice its live size at the last collection.
func (c *conn) releaseResponse() {
	if size := c.account.Reserved(); size >= largeBurst {
		collect(int(size))
	}
	c.account.Release()
}

// ignoreDisconnect returns nil if err is an ordinary end of a connection (EOF, a closed connection or a deadline), and
// err otherwise.
func ignoreDisconnect(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// handleRequest serves the request in frame and writes its response, if it has one, with a single Write. An error ends
// the connection.
func (c *conn) handleRequest(frame []byte) error {
	began, key := time.Now(), binary.BigEndian.Uint16(frame)
	c.beginRequest(began, len(frame))
	c.key = kmsg.Key(key)
	header := [headerSize]byte(frame) // serve releases the frame
	if c.clientID == nil {
		c.clientID = clientIDOf(frame)
	}
	dst := c.server.buffers.Take(ReplySize)
	reply, err := c.serve(frame, dst)
	if err != nil && c.login != nil && c.login.failed != nil {
		c.delayFailure()
		return c.login.failed
	}
	if err != nil {
		return c.explainRequest(header, err)
	}
	c.continueBacklog()
	c.server.cfg.Served(key, time.Since(began))
	if refused := c.account.Err(); refused != nil { // some responses have no field for an error message
		c.server.LogLimited(slog.LevelWarn, "request refused", "request", c.key.Name(), "peer", c.info.Remote.String(), "error", refused)
	}
	if reply == nil || cap(reply) != cap(dst) {
		c.server.buffers.Put(dst)
	}
	if reply == nil {
		return nil
	}
	var failed error
	if c.login != nil && c.login.failed != nil {
		failed = c.login.failed
		c.delayFailure()
	}
	return cmp.Or(c.write(reply), failed)
}

// limitLastWrite sets a short write deadline, so that a client that does not read its response cannot delay the broker's shutdown.
func (c *conn) limitLastWrite() {
	_ = c.net.SetWriteDeadline(time.Now().Add(lastWriteTime)) // it fails only if the connection is closed
}

// write sends a response, and returns its buffer to the pool.
func (c *conn) write(reply []byte) error {
	isFetch := c.key == kmsg.Fetch || c.key == kmsg.ShareFetch // other handlers take no large buffers from the pool
	if isFetch {
		c.account.Encoded(cap(reply))
	} else {
		c.account.Encoded(len(reply))
	}
	if idle := c.server.cfg.Settings().ConnectionsMaxIdle; idle >= 0 {
		if err := c.net.SetWriteDeadline(time.Now().Add(idle)); err != nil {
			return ignoreDisconnect(err)
		}
	}
	if c.server.closing.Load() {
		c.limitLastWrite()
	}
	err := c.account.Write(c.net, reply)
	if isFetch || cap(reply) <= budget.Free {
		c.server.buffers.Put(reply)
	}
	if err != nil {
		return fmt.Errorf("write a reply: %w", err)
	}
	return nil
}

// serve dispatches frame to its handler and returns the response, appended to dst. Until the handler returns or panics,
// it watches the connection for a disconnect.
func (c *conn) serve(frame, dst []byte) ([]byte, error) {
	if c.key == kmsg.Fetch && c.server.cfg.HasHistory {
		c.watch.Reset(watchFetchAfter)
	} else {
		c.watch.Reset(watchAfter)
	}
	defer c.endWatch()
	return c.server.cfg.Table.Serve(c.ctx, frame, dst)
}

// watchPeer reads ahead while a request is running, and cancels the request if the connection breaks. It stops when the
// reader's buffer is full of further requests.
func (c *conn) watchPeer() {
	defer func() { c.watched <- struct{}{} }()
	for c.reader.Buffered() < c.reader.Size() {
		_, err := c.reader.Peek(c.reader.Buffered() + 1)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		if err != nil {
			c.info.Abandoned.Store(true)
			c.sawEnd.Store(true)
		}
		if errors.Is(err, io.EOF) {
			c.endOfRequests()
			return
		}
		if err != nil {
			c.cancel(errPeerGone)
			return
		}
	}
}

// endOfRequests handles EOF from the client while a request is running. The request continues, because the client may
// have closed only its sending side and still await the response. A full disconnect looks the same, so the request is
// canceled after connections.max.idle.ms, or after readGrace if it is the last one and read-only.
func (c *conn) endOfRequests() {
	c.server.cfg.Silent(c.info.ID)
	wait := c.server.cfg.Settings().ConnectionsMaxIdle
	if c.reader.Buffered() == 0 && onlyReads(c.key) {
		wait = readGrace
	} else if c.ended != nil || wait < 0 {
		return
	}
	if c.ended != nil {
		c.ended.Stop()
	}
	c.ended = time.AfterFunc(wait, func() { c.cancel(errPeerGone) })
}

// endWatch stops the goroutine that watches for a disconnect during a request, if it was started, and waits for it.
func (c *conn) endWatch() {
	if c.watch.Stop() {
		return
	}
	// If this fails, the next read reports the error.
	_ = c.net.SetReadDeadline(time.Unix(1, 0))
	<-c.watched
}
