package proxy

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
)

// network is the part of memnet that the tests use.
type network interface {
	Listen(network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// onlyProxy dials address if it is one of the proxy's, and otherwise returns an error, because a broker's address must
// never reach a client.
func (s *stand) onlyProxy(ctx context.Context, network, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "127.0.0.1:1909") {
		return nil, fmt.Errorf("a client dials %s, want the proxy only", address)
	}
	return s.broker.Dial(ctx, network, address)
}

func matching(t *testing.T, line string) fault.Match {
	t.Helper()
	m, err := fault.ParseMatch(line)
	if err != nil {
		t.Fatal(err)
	}
	return m
}
