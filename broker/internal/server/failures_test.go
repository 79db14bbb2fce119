package server

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
)

func TestAClosedConnectionLeavesAnEventIfASettingCanBeTheCause(t *testing.T) {
	request := func(r kmsg.Request) string { return string(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)) }
	beat := request(kmsg.NewPtrHeartbeatRequest())
	for name, c := range map[string]struct {
		sent            string
		clients, events int
		kind            string
	}{
		"a valid request":       {beat, 1, 0, ""},
		"a request of HTTP":     {"GET / HTTP/1.1\r\n\r\n", 1, 0, ""},
		"a version too high":    {request(&kmsg.HeartbeatRequest{Version: 5}), 1, 1, connfail.Version},
		"a request too large":   {beat + "\x7f\x00\x00\x00", 1, 1, connfail.TooLarge},
		"a connection too many": {"", 3, 1, connfail.TooMany},
		"TLS, again and again":  {"\x16\x03\x01\x00", 2 * eventsPerSecond, eventsPerSecond, connfail.WrongProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := heartbeat(func(context.Context) error { return nil })
				s, network := startServer(t, map[string]string{"max.connections": "2"}, api)
				defer stop(t, s)
				ring := event.NewRing(0)
				s.cfg.Events = ring.Sink(1)
				for range c.clients {
					writeAndSettle(t, testutil.Dial(t, network), c.sent)
				}
				got := ring.Kept()
				if len(got) != c.events || len(got) > 0 && got[0].Action != c.kind {
					t.Errorf("events %+v, want %d of the kind %q", got, c.events, c.kind)
				}
			})
		})
	}
}

func writeAndSettle(t *testing.T, c net.Conn, bytes string) {
	t.Helper()
	if bytes != "" {
		if _, err := c.Write([]byte(bytes)); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
}
