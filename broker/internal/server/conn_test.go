package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// startServer starts a server for the given APIs on a new in-memory network, with static as its broker settings.
func startServer(t *testing.T, static map[string]string, apis ...protocol.API) (*Server, *memnet.Network) {
	t.Helper()
	return startLogging(t, slog.DiscardHandler, static, apis...)
}

func startLogging(t *testing.T, lines slog.Handler, static map[string]string, apis ...protocol.API) (*Server, *memnet.Network) {
	t.Helper()
	table, err := protocol.NewTable(apis...)
	if err != nil {
		t.Fatal(err)
	}
	s, err := settings.New(static, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	network := memnet.New()
	l, err := network.Listen("tcp", "127.0.0.1:9092")
	if err != nil {
		t.Fatal(err)
	}
	srv := New(Config{Table: table, Settings: func() *settings.Broker { return s }, Logger: slog.New(lines), Gate: new(Gate)})
	srv.Serve(l, &Endpoint{Name: settings.Plaintext, Protocol: settings.Plaintext})
	return srv, network
}

// receive reads one response, and returns its correlation id.
func receive(t *testing.T, r *bufio.Reader) int32 {
	t.Helper()
	head := make([]byte, 8)
	if _, err := io.ReadFull(r, head); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Discard(int(binary.BigEndian.Uint32(head)) - 4); err != nil {
		t.Fatal(err)
	}
	return int32(binary.BigEndian.Uint32(head[4:]))
}

func stop(t *testing.T, s *Server) {
	t.Helper()
	if err := s.Stop(context.WithoutCancel(t.Context()), func() {}); err != nil {
		t.Error(err)
	}
	if n := s.Connections(); n != 0 {
		t.Errorf("%d connections after stop", n)
	}
}

func heartbeat(wait func(context.Context) error) protocol.API {
	return protocol.On(0, 4, func(ctx context.Context, _ *kmsg.HeartbeatRequest, _ *kmsg.HeartbeatResponse) error { return wait(ctx) })
}

func TestPipelinedRequestsAreAnsweredInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(ctx context.Context) error {
			time.Sleep(time.Duration(50-protocol.RequestFrom(ctx).CorrelationID) * time.Millisecond)
			return nil
		}))
		c := testutil.Dial(t, network)
		for i := range int32(50) {
			testutil.Send(t, c, i, kmsg.NewPtrHeartbeatRequest())
		}
		r := bufio.NewReader(c)
		for i := range int32(50) {
			if got := receive(t, r); got != i {
				t.Fatalf("answer %d has correlation id %d", i, got)
			}
		}
		stop(t, s)
	})
}

// A client may half-close its connection after its last request, and still read the response.
func TestRequestOfAHalfClosedConnectionIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(ctx context.Context) error {
			select {
			case <-time.After(5 * time.Minute): // as long as a JoinGroup may take
			case <-ctx.Done():
				t.Errorf("the request was given up: %v", context.Cause(ctx))
			}
			return nil
		}))
		c := testutil.Dial(t, network)
		testutil.Send(t, c, 1, kmsg.NewPtrHeartbeatRequest())
		if err := c.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(c)
		if got := receive(t, r); got != 1 {
			t.Errorf("correlation id %d, want 1", got)
		}
		stop(t, s)
	})
}

func TestWaitingRequestEndsAfterThePeerLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		s, network := startServer(t, nil, heartbeat(func(ctx context.Context) error {
			<-ctx.Done()
			ended <- context.Cause(ctx)
			return ctx.Err()
		}))
		c := testutil.Dial(t, network)
		testutil.Send(t, c, 1, kmsg.NewPtrHeartbeatRequest())
		testutil.Send(t, c, 2, kmsg.NewPtrHeartbeatRequest()) // read ahead, not lost
		synctest.Wait()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		left := time.Now()
		if err := <-ended; !errors.Is(err, errPeerGone) || time.Since(left) > 10*time.Minute+watchAfter {
			t.Errorf("the request ended with %v after %v, want connections.max.idle.ms at most", err, time.Since(left))
		}
		stop(t, s)
	})
}

func TestReadAheadIsNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error {
			time.Sleep(time.Second)
			return nil
		}))
		c := testutil.Dial(t, network)
		r := bufio.NewReader(c)
		for i := range int32(3) {
			testutil.Send(t, c, i, kmsg.NewPtrHeartbeatRequest())
			time.Sleep(300 * time.Millisecond)
		}
		for i := range int32(3) {
			if got := receive(t, r); got != i {
				t.Fatalf("answer %d has correlation id %d", i, got)
			}
		}
		stop(t, s)
	})
}

func TestStopEndsWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}))
		for range 3 {
			testutil.Send(t, testutil.Dial(t, network), 1, kmsg.NewPtrHeartbeatRequest())
		}
		testutil.Dial(t, network) // idle
		synctest.Wait()
		began := time.Now()
		stop(t, s)
		if took := time.Since(began); took > time.Second {
			t.Errorf("stop took %v", took)
		}
	})
}

func TestConnectionsAreLimited(t *testing.T) {
	for name, static := range map[string]map[string]string{
		"in all":          {"max.connections": "1"},
		"from one ip":     {"max.connections.per.ip": "1"},
		"by an exception": {"max.connections.per.ip": "9", "max.connections.per.ip.overrides": "127.0.0.1:1"},
		"by an exception for the address in another form": {"max.connections.per.ip": "9",
			"max.connections.per.ip.overrides": "0:0:0:0:0:FFFF:127.0.0.1:1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, network := startServer(t, static, heartbeat(func(context.Context) error { return nil }))
				first, second := testutil.Dial(t, network), testutil.Dial(t, network)
				if _, err := second.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
					t.Errorf("the second connection: %v", err)
				}
				if err := first.Close(); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				third := testutil.Dial(t, network)
				testutil.Send(t, third, 3, kmsg.NewPtrHeartbeatRequest())
				if got := receive(t, bufio.NewReader(third)); got != 3 {
					t.Errorf("correlation id %d", got)
				}
				stop(t, s)
			})
		})
	}
}

// A load test runs on one machine, and must not lock out the other clients there.
func TestOneAddressMayOpenManyConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error { return nil }))
		for i := range int32(1500) {
			c := testutil.Dial(t, network)
			testutil.Send(t, c, i, kmsg.NewPtrHeartbeatRequest())
			if got := receive(t, bufio.NewReader(c)); got != i {
				t.Fatalf("connection %d got the correlation id %d", i, got)
			}
		}
		stop(t, s)
	})
}

func TestIdleConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, map[string]string{"connections.max.idle.ms": "60000"}, heartbeat(func(context.Context) error { return nil }))
		c := testutil.Dial(t, network)
		testutil.Send(t, c, 1, kmsg.NewPtrHeartbeatRequest())
		receive(t, bufio.NewReader(c))
		if took := untilClosed(t, c); took != time.Minute {
			t.Errorf("closed after %v", took)
		}
		stop(t, s)
	})
}

// untilClosed waits until the peer closes a connection, and returns how long that took.
func untilClosed(t *testing.T, c net.Conn) time.Duration {
	t.Helper()
	began := time.Now()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read: %v", err)
	}
	return time.Since(began)
}

// A connection may be idle for connections.max.idle.ms before its first request, because clients connect long before
// they send one. Once the first request starts to arrive, it must be complete within oncelog.first.request.max.ms, or
// the server closes the connection and logs the slow peer.
func TestFirstRequestComesSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		s, network := startLogging(t, slog.NewTextHandler(&lines, nil), map[string]string{"oncelog.first.request.max.ms": "3000"},
			heartbeat(func(context.Context) error { return nil }))
		if took := untilClosed(t, testutil.Dial(t, network)); took != 10*time.Minute {
			t.Errorf("without a byte: closed after %v, want connections.max.idle.ms", took)
		}
		rested := testutil.Dial(t, network)
		time.Sleep(9 * time.Minute)
		testutil.Send(t, rested, 5, kmsg.NewPtrHeartbeatRequest())
		if got := receive(t, bufio.NewReader(rested)); got != 5 {
			t.Errorf("correlation id %d, want 5", got)
		}
		slow := testutil.Dial(t, network)
		began := time.Now()
		for {
			if _, err := slow.Write([]byte{0}); err != nil { // the fourth byte completes a length of 0
				break
			}
			time.Sleep(2 * time.Second)
		}
		if took := time.Since(began); took != 4*time.Second {
			t.Errorf("byte by byte: closed after %v", took)
		}
		stop(t, s)
		if text := lines.String(); strings.Count(text, "not complete 3s after its first byte") != 1 ||
			!strings.Contains(text, "peer=127.0.0.1:") {
			t.Errorf("the log says %s", text)
		}
	})
}

func TestOversizedRequestClosesTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, map[string]string{"socket.request.max.bytes": "1000"}, heartbeat(func(context.Context) error { return nil }))
		c := testutil.Dial(t, network)
		if _, err := c.Write(binary.BigEndian.AppendUint32(nil, 1001)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read: %v", err)
		}
		stop(t, s)
	})
}

// A connection is served normally after being idle, within a frame or between two.
func TestQuietConnectionIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error { return nil }))
		c := testutil.Dial(t, network)
		r := bufio.NewReader(c)
		for i := range int32(3) {
			testutil.Send(t, c, i, kmsg.NewPtrHeartbeatRequest())
			if got := receive(t, r); got != i {
				t.Fatalf("correlation id %d, want %d", got, i)
			}
			time.Sleep(2 * quietAfter)
		}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrHeartbeatRequest(), 7)
		for _, b := range frame { // one byte at a time, with pauses
			if _, err := c.Write([]byte{b}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * quietAfter)
		}
		if got := receive(t, r); got != 7 {
			t.Errorf("correlation id %d, want 7", got)
		}
		stop(t, s)
	})
}

func TestManyIdleConnectionsCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error { return nil }))
		conns := make([]net.Conn, 200)
		for i := range conns {
			conns[i] = testutil.Dial(t, network)
			testutil.Send(t, conns[i], 1, kmsg.NewPtrHeartbeatRequest())
			receive(t, bufio.NewReaderSize(conns[i], 16))
		}
		synctest.Sleep(2 * quietAfter)
		s.each(func(k *conn) {
			if k.reader != nil {
				t.Error("a quiet connection holds a reader")
			}
		})
		for _, c := range conns {
			if err := c.Close(); err != nil {
				t.Fatal(err)
			}
		}
		stop(t, s)
	})
}

// A connection's read buffer is small until a request does not fit into it, and stays large afterward.
func TestReaderGrowsWithRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error { return nil }))
		c := testutil.Dial(t, network)
		r := bufio.NewReader(c)
		large := kmsg.NewPtrHeartbeatRequest()
		large.Group = strings.Repeat("g", 2*smallReader)
		for i, request := range []*kmsg.HeartbeatRequest{kmsg.NewPtrHeartbeatRequest(), large, kmsg.NewPtrHeartbeatRequest()} {
			testutil.Send(t, c, int32(i), request)
			if got := receive(t, r); got != int32(i) {
				t.Fatalf("correlation id %d, want %d", got, i)
			}
			want := smallReader
			if i > 0 {
				want = ReaderSize
			}
			synctest.Wait()
			s.each(func(k *conn) {
				if size := k.reader.Size(); size != want {
					t.Errorf("after request %d the reader has %d bytes, want %d", i, size, want)
				}
			})
		}
		stop(t, s)
	})
}

func TestReadEndsSoonAfterItsClientLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan time.Time, 1)
		wait := func(ctx context.Context, _ *kmsg.ListGroupsRequest, _ *kmsg.ListGroupsResponse) error {
			select {
			case <-ctx.Done():
			case <-time.After(time.Minute):
			}
			ended <- time.Now()
			return nil
		}
		s, network := startServer(t, nil, protocol.On(0, 0, wait))
		c := testutil.Dial(t, network)
		testutil.Send(t, c, 1, new(kmsg.ListGroupsRequest))
		testutil.Send(t, c, 2, new(kmsg.ListGroupsRequest))
		if err := c.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		first, last := <-ended, <-ended
		if first.Sub(began) != time.Minute || last.Sub(first) != watchAfter+readGrace {
			t.Errorf("a request with another behind it ended after %v, the last one after %v", first.Sub(began), last.Sub(first))
		}
		if got := receive(t, bufio.NewReader(c)); got != 1 {
			t.Errorf("correlation id %d, want 1", got)
		}
		stop(t, s)
	})
}
