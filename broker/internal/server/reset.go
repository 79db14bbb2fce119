package server

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/internal/hangup"
)

// dropTime limits how long DropClosed waits for the requests in progress.
const dropTime = 400 * time.Millisecond

// DropClosed ends the connections that their clients have closed, and discards the requests that still wait on them. It returns
// when their requests in progress have ended, or after dropTime.
//
// A reset calls it first. A request that waits behind a fetch would otherwise be handled afterwards, and could create a topic again.
//
// It can miss a closed connection. On Linux, it does so only if the client has left more unread
// bytes than the socket's buffer holds. Elsewhere, and on an in-memory network, the server notices
// the close only while a request waits, as a fetch does. A request that a fault rule holds does not
// count.
func (s *Server) DropClosed(ctx context.Context) {
	var dropped []*conn
	s.each(func(c *conn) {
		if c.sawEnd.Load() || hangup.Seen(c.socket) {
			c.isDropped.Store(true)
			c.cancel(errPeerGone)
			_ = c.socket.Close() // its goroutine reports how it ended
			dropped = append(dropped, c)
		}
	})
	ctx, cancel := context.WithTimeout(ctx, dropTime)
	defer cancel()
	for _, c := range dropped {
		select {
		case <-c.done:
		case <-ctx.Done():
		}
	}
}
