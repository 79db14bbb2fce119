package console_test

import (
	"context"
	"encoding/binary"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// withoutListGroups is a connection that drops ListGroups requests.
type withoutListGroups struct{ net.Conn }

func (c withoutListGroups) Write(b []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(b[4:])) == kmsg.ListGroups {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// The last running broker of three can leave a request about groups unanswered. It is not down for that.
func TestABrokerThatAnswersSomeRequestsIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.Network.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return withoutListGroups{conn}, nil
		}
		page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(dial)}})
		defer page.Close()
		s := fetchJSON[console.State](t, page, "/api/state")
		if len(s.Nodes) != 3 || s.Nodes[0].State != "up" || !strings.Contains(strings.Join(s.Warnings, "\n"), "node 1: groups: ") {
			t.Errorf("the nodes are %+v and the warnings %q, want node 1 up and a warning of its groups", s.Nodes, s.Warnings)
		}
	})
}
