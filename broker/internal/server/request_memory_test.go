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
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol"
)

// largeHeartbeat returns a request that is slightly larger than size, padded with a tag that the decoder skips.
func largeHeartbeat(size int) *kmsg.HeartbeatRequest {
	r := kmsg.NewPtrHeartbeatRequest()
	r.Version = 4
	r.UnknownTags.Set(9, make([]byte, size))
	return r
}

// partly sends a request without its last byte.
func partly(t *testing.T, c net.Conn, r kmsg.Request) {
	t.Helper()
	b := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)
	if _, err := c.Write(b[:len(b)-1]); err != nil && !errors.Is(err, io.ErrClosedPipe) {
		t.Fatal(err)
	}
	synctest.Wait()
}

func isClosed(c net.Conn) bool {
	if err := c.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		return true
	}
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// When requests hold more than queued.max.request.bytes, the connection with the oldest incomplete request is closed.
// Requests that are being served stay, and small ones are always served.
func TestSlowestRequestMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		resume := make(chan struct{})
		s, network := startLogging(t, slog.NewTextHandler(&lines, nil), map[string]string{"queued.max.request.bytes": "1000000"},
			heartbeat(func(ctx context.Context) error {
				if protocol.RequestFrom(ctx).CorrelationID == 7 {
					<-resume
				}
				return nil
			}))
		first, second := testutil.Dial(t, network), testutil.Dial(t, network)
		partly(t, first, largeHeartbeat(200_000))
		time.Sleep(promptArrival)
		partly(t, second, largeHeartbeat(200_000))
		time.Sleep(promptArrival)
		served := testutil.Dial(t, network)
		testutil.Send(t, served, 7, largeHeartbeat(700_000))
		synctest.Wait()
		if !isClosed(first) || isClosed(second) || isClosed(served) {
			t.Errorf("closed: %v %v %v, want the first alone", isClosed(first), isClosed(second), isClosed(served))
		}
		last := testutil.Dial(t, network) // evicts the second, and then itself
		partly(t, last, largeHeartbeat(700_000))
		synctest.Sleep(maxMemoryWait)
		if !isClosed(second) || isClosed(served) || !isClosed(last) {
			t.Errorf("closed: %v %v %v, want all but the one that is served", isClosed(second), isClosed(served), isClosed(last))
		}
		small := testutil.Dial(t, network)
		testutil.Send(t, small, 3, largeHeartbeat(1000))
		if got := receive(t, bufio.NewReader(small)); got != 3 {
			t.Errorf("correlation id %d, want 3", got)
		}
		close(resume)
		if err := served.SetReadDeadline(time.Time{}); err != nil {
			t.Fatal(err)
		}
		if got := receive(t, bufio.NewReader(served)); got != 7 {
			t.Errorf("correlation id %d, want 7", got)
		}
		stop(t, s)
		if s.held.bytes != 0 || len(s.held.requests) != 0 {
			t.Errorf("%d bytes of %d requests are counted after all", s.held.bytes, len(s.held.requests))
		}
		if n := strings.Count(lines.String(), "queued.max.request.bytes is 1000000"); n != 3 {
			t.Errorf("%d lines say why, want 3: %s", n, lines.String())
		}
	})
}

// Connections that send only the length prefix of a huge request reserve no request memory, and a served request
// releases its memory.
func TestLengthAloneHoldsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, nil, heartbeat(func(context.Context) error { return nil }))
		for range 100 {
			c := testutil.Dial(t, network)
			if _, err := c.Write(binary.BigEndian.AppendUint32(nil, 100<<20)); err != nil {
				t.Fatal(err)
			}
		}
		c := testutil.Dial(t, network)
		for i := range int32(20) {
			testutil.Send(t, c, i, largeHeartbeat(300_000))
			receive(t, bufio.NewReader(c))
		}
		synctest.Wait()
		if s.held.bytes != 0 {
			t.Errorf("%d bytes are held", s.held.bytes)
		}
		stop(t, s)
	})
}

// Producers that together send far more than queued.max.request.bytes are slowed down, and none loses its connection.
func TestRequestsWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var serving atomic.Int32
		s, network := startServer(t, map[string]string{"queued.max.request.bytes": "1000000"}, heartbeat(func(context.Context) error {
			if n := serving.Add(1); n > 3 {
				t.Errorf("%d requests of 300 kB are in memory", n)
			}
			time.Sleep(2 * time.Second) // so the last waits longer than maxMemoryWait and oncelog.first.request.max.ms
			serving.Add(-1)
			return nil
		}))
		var clients sync.WaitGroup
		for range 30 {
			c := testutil.Dial(t, network)
			clients.Go(func() {
				for i := range int32(3) {
					testutil.Send(t, c, i, largeHeartbeat(300_000))
					if got := receive(t, bufio.NewReader(c)); got != i {
						t.Errorf("correlation id %d, want %d", got, i)
					}
				}
			})
		}
		clients.Wait()
		stop(t, s)
		if !s.held.announced.TryAcquire(1_000_000) {
			t.Error("a request that was served is still counted")
		}
	})
}
