package serve

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// The stop function of serveOn cancels a request whose body is unread, and returns. net/http alone does not notice that
// the connection of such a request was closed.
func TestStopEndsARequestWithAnUnreadBody(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	running, stopped := make(chan struct{}), make(chan struct{})
	stop := serveOn(&cli.App{Err: t.Output()}, l, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(running)
		<-r.Context().Done()
	}))
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx"); err != nil {
		t.Fatal(err)
	}
	<-running
	go func() {
		stop()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-time.After(4 * time.Minute):
		t.Error("stop still waits for the request")
	}
}
