package broker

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
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/budget"
)

const (
	// watchAfter is how long a request may take before its connection is read
	// ahead to see whether the peer is still there.
	watchAfter = 100 * time.Millisecond
	// readGrace is how long a request that only reads goes on after its client has stopped sending.
	readGrace = time.Second
	// lastWriteTime is how long a client may take to read its response when the broker stops.
	lastWriteTime = 5 * time.Second
	// replySize is the first size of a reply buffer.
	replySize = 4 << 10
)

var errPeerGone = errors.New("the peer closed the connection")

// A conn serves one connection in one goroutine: a request is answered before
// the next is read, so that answers are in order and a peer that does not read
// them is not read from.
//
// While a request waits for longer than watchAfter, a second goroutine reads
// ahead; the two never use the reader at a time. A connection that is quiet
// gives its reader back, so that thousands of them cost little memory.
type conn struct {
	server   *server
	socket   net.Conn
	net      net.Conn      // socket, or TLS over it
	whole    io.Reader     // reads net
	reader   *bufio.Reader // nil while the connection is quiet
	head     []byte        // bytes that ended the quiet, not yet read
	info     *protocol.Conn
	endpoint *endpoint
	login    *login // nil: the listener has no SASL

	ctx     context.Context
	cancel  context.CancelCauseFunc
	account *budget.Account // counts the response

	began   time.Time // the first byte of this request was there
	served  time.Time // when the broker began to work on it
	size    int       // its bytes
	key     kmsg.Key  // its API key
	largest int       // bytes of the largest frame that came, 0 before the first
	holds   bool      // bytes of server.held
	watch   *time.Timer
	watched chan struct{} // one message when the watcher ends
	ended   *time.Timer   // since the peer sends no more; nil before
}

func newConn(s *server, socket net.Conn, info *protocol.Conn, e *endpoint) *conn {
	c := e.secure(socket)
	k := &conn{server: s, socket: socket, net: c, whole: protocol.LargeFrameReader(c), info: info, endpoint: e, watched: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancelCause(s.ctx)
	k.cancel = cancel
	ctx, k.account = s.responses.Open(ctx, k.dropUnread)
	k.ctx = protocol.WithConn(ctx, info)
	if usesSASL(e.protocol) {
		k.login = &login{endpoint: e, conn: info}
		k.ctx = context.WithValue(k.ctx, loginKey{}, k.login)
	}
	info.Admit = k.admit
	if s.quotas != nil {
		info.Throttle = k.throttle
	}
	k.watch = time.AfterFunc(time.Hour, k.watchPeer)
	k.watch.Stop()
	return k
}

// dropUnread closes the connection, because another response needs the memory of the one that this client has not read.
func (c *conn) dropUnread() {
	c.server.logLimited(slog.LevelWarn, "closing a connection that has not read its response, to stay within "+budget.Setting,
		"listener", c.info.Listener, "peer", c.info.Remote.String())
	_ = c.socket.Close() // its goroutine reports how it ended
}

// admit decides about each request before it is decoded.
func (c *conn) admit(r *protocol.Request) error {
	if err := c.server.turns.await(c.ctx, r); err != nil || c.login == nil {
		return err
	}
	return c.login.admit(r)
}

// run serves until the peer leaves, breaks the protocol or is idle for too
// long, or the server closes. It returns why, nil for an ordinary end. A panic
// is a bug of ours; it ends this connection and no other.
func (c *conn) run() (err error) {
	defer c.cancel(errPeerGone)
	defer c.releaseReader()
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
		return ordinary(err)
	}
	for !c.server.closing.Load() {
		frame, err := c.nextRequest()
		if err != nil {
			return ordinary(err)
		}
		err = c.answer(frame)
		c.release()
		c.releaseResponse()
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

// releaseResponse returns the memory of the last response to the budget. Go lets the heap grow to twice what was in use
// at its last collection, so after a very large response it must collect again.
func (c *conn) releaseResponse() {
	if size := c.account.Reserved(); size >= largeBurst {
		collect(int(size))
	}
	c.account.Release()
}

// ordinary turns the ways in which a connection may well end into nil.
func ordinary(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// answer serves one request and writes its reply with one Write.
func (c *conn) answer(frame []byte) error {
	began, key := time.Now(), binary.BigEndian.Uint16(frame)
	c.beginRequest(began, len(frame))
	c.key = kmsg.Key(key)
	dst := c.server.buffers.take(replySize)
	reply, err := c.serve(frame, dst)
	if err != nil && c.login != nil && c.login.failed != nil {
		c.delayFailure()
		return c.login.failed
	}
	if err != nil {
		return fmt.Errorf("request: %w", err)
	}
	c.server.observe(key, time.Since(began))
	if refused := c.account.Err(); refused != nil { // some responses have no place for a message
		c.server.logLimited(slog.LevelWarn, "request refused", "request", c.key.Name(), "peer", c.info.Remote.String(), "error", refused)
	}
	if reply == nil || cap(reply) != cap(dst) {
		c.server.buffers.put(dst)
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

// limitLastWrite keeps a client that does not read its response from delaying the stop of the broker.
func (c *conn) limitLastWrite() {
	_ = c.net.SetWriteDeadline(time.Now().Add(lastWriteTime)) // it fails only if the connection is closed
}

// write sends a response, and returns its buffer to the pool.
func (c *conn) write(reply []byte) error {
	c.account.Encoded(len(reply))
	if idle := c.server.settings().connectionsMaxIdle; idle >= 0 {
		if err := c.net.SetWriteDeadline(time.Now().Add(idle)); err != nil {
			return ordinary(err)
		}
	}
	if c.server.closing.Load() {
		c.limitLastWrite()
	}
	c.server.writing.Add(int64(len(reply)))
	err := c.account.Write(c.net, reply)
	c.server.writing.Add(-int64(len(reply)))
	if c.key == kmsg.Fetch || c.key == kmsg.ShareFetch || cap(reply) <= budget.Free { // other handlers take no large buffers from the pool
		c.server.buffers.put(reply)
	}
	if err != nil {
		return fmt.Errorf("write a reply: %w", err)
	}
	return nil
}

// serve has the table answer, while the peer is watched. A panic ends the watch
// too.
func (c *conn) serve(frame, dst []byte) ([]byte, error) {
	c.watch.Reset(watchAfter)
	defer c.endWatch()
	return c.server.table.Serve(c.ctx, frame, dst)
}

// watchPeer reads ahead while a request waits, to end it when the connection
// breaks. It gives up when the reader is full of further requests.
func (c *conn) watchPeer() {
	defer func() { c.watched <- struct{}{} }()
	for c.reader.Buffered() < c.reader.Size() {
		_, err := c.reader.Peek(c.reader.Buffered() + 1)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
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

// endOfRequests lets a request go on whose peer sends no more: it may have closed
// its side only, and wait for the answer. A peer that left altogether looks the
// same, so connections.max.idle.ms bounds the wait, or readGrace if the last request only reads.
func (c *conn) endOfRequests() {
	c.server.silent(c.info.ID)
	wait := c.server.settings().connectionsMaxIdle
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

// onlyReads reports whether a request is of no use once its client has gone.
func onlyReads(key kmsg.Key) bool {
	switch key {
	case kmsg.Fetch:
		return true
	case kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.SASLAuthenticate:
		return false
	}
	return key >= 0 && key < maxKey && !changesState[key]
}

// endWatch stops the watcher, if it was started, and waits for it.
func (c *conn) endWatch() {
	if c.watch.Stop() {
		return
	}
	// An error here is one that the next read reports.
	_ = c.net.SetReadDeadline(time.Unix(1, 0))
	<-c.watched
}
