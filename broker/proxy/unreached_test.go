package proxy

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
)

// The proxy resets the connection if the broker is down. A client interprets a clean close as a broker that requires
// TLS, and gives up, but it retries after a reset.
func TestABrokerThatIsNotThereResets(t *testing.T) {
	refused := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	p, err := Open(Config{Upstream: []string{"127.0.0.1:9092"}, Listen: "127.0.0.1:0", Dial: refused})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	c, err := net.Dial("tcp", p.Address())
	if err == nil { // otherwise the reset arrived first
		defer c.Close()
		_, err = c.Read(make([]byte, 1))
	}
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want %v", err, syscall.ECONNRESET)
	}
}
