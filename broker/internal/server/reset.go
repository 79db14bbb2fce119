package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// A client can send requests behind one that waits, and then close its connection. They would be handled after a reset, and
// could create a topic again. This file discards them.

const (
	// closeWait is how long a connection that a reset has interrupted is read to find out whether its client has closed it.
	closeWait = 20 * time.Millisecond
	// maxReadAhead limits the bytes of that read. A client that has sent more counts as connected.
	maxReadAhead = 4 << 20
)

var errLeftFromBeforeReset = fmt.Errorf("the client had closed the connection before a reset: %w", protocol.ErrClose)

// BeginReset must be called before a reset deletes the data. Each connection with a request in progress then ends without
// handling further requests, if its client has closed it.
func (t *Gate) BeginReset() { t.resets.Add(1) }

// isInterrupted reports whether a reset has begun since the current request arrived.
func (c *conn) isInterrupted() bool { return c.resets != c.server.cfg.Gate.resets.Load() }

// hasClientClosed reports whether the client has closed the connection. It keeps the requests that it reads on the way in c.head.
// The watcher must not be running.
func (c *conn) hasClientClosed() bool {
	if c.info.Abandoned.Load() {
		return true
	}
	if c.setReadDeadline(time.Now().Add(closeWait)) != nil {
		return false // the next read reports the error
	}
	waiting, err := io.ReadAll(io.LimitReader(c.net, int64(maxReadAhead-len(c.head))))
	c.head = append(c.head, waiting...)
	return len(c.head) < maxReadAhead && !errors.Is(err, os.ErrDeadlineExceeded)
}

// isLeftFromBeforeReset reports whether the current request, which has not been handled yet, has waited during a reset while its
// client has closed the connection.
func (c *conn) isLeftFromBeforeReset() bool {
	if !c.isInterrupted() {
		return false
	}
	c.endWatch()
	defer c.watch.Reset(watchAfter)
	c.resets = c.server.cfg.Gate.resets.Load()
	return c.hasClientClosed()
}
