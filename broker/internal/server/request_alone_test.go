package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/internal/memory"
)

// in64MiB gives this process the budgets of a container of that size until the test ends, and returns their settings.
func in64MiB(t *testing.T) map[string]string {
	before := *memory.Current()
	t.Cleanup(func() { memory.Use(before) })
	memory.Use(memory.For(64<<20, 1, 1))
	return memory.Current().Settings()
}

// Requests above queued.max.request.bytes are served one after the other, and the others beside them lose nothing.
func TestOversizedRequestsAreServedAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var serving atomic.Int32
		s, network := startServer(t, map[string]string{"queued.max.request.bytes": "1000000"}, heartbeat(func(context.Context) error {
			if n := serving.Add(1); n > 1 {
				t.Errorf("%d requests are in memory", n)
			}
			time.Sleep(time.Second)
			serving.Add(-1)
			return nil
		}))
		var clients sync.WaitGroup
		for _, size := range []int{1_000_001, 300_000, 3_000_000, 1_500_000, 300_000} {
			c := testutil.Dial(t, network)
			clients.Go(func() {
				for i := range int32(2) {
					testutil.Send(t, c, i, largeHeartbeat(size))
					if got := receive(t, bufio.NewReader(c)); got != i {
						t.Errorf("correlation id %d, want %d", got, i)
					}
				}
			})
		}
		clients.Wait()
		stop(t, s)
		if s.held.bytes != 0 || s.held.oversized != 0 {
			t.Errorf("%d bytes and %d oversized requests are still counted", s.held.bytes, s.held.oversized)
		}
	})
}

func TestAnOversizedRequestTakesLittleMoreThanItsSize(t *testing.T) {
	const size, piece = 12_000_000, 50_000
	settings := in64MiB(t)
	synctest.Test(t, func(t *testing.T) {
		s, network := startServer(t, settings, heartbeat(func(context.Context) error { return nil }))
		c, frame := testutil.Dial(t, network), kmsg.NewRequestFormatter().AppendRequest(nil, largeHeartbeat(size), 7)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for ; len(frame) > 0; frame = frame[min(piece, len(frame)):] {
			if _, err := c.Write(frame[:min(piece, len(frame))]); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if got := receive(t, bufio.NewReader(c)); got != 7 {
			t.Errorf("correlation id %d, want 7", got)
		}
		runtime.ReadMemStats(&after)
		// The network in memory allocates each byte once too.
		if taken := after.TotalAlloc - before.TotalAlloc - size; taken > size*3/2 {
			t.Errorf("a request of %d bytes has allocated %d", size, taken)
		}
		stop(t, s)
	})
}

func TestARequestThatCannotFitIsAWarning(t *testing.T) {
	settings := in64MiB(t)
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		warnings := slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelWarn})
		s, network := startLogging(t, warnings, settings, heartbeat(func(context.Context) error { return nil }))
		c := testutil.Dial(t, network)
		if _, err := c.Write(binary.BigEndian.AppendUint32(nil, 40_000_000)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if !isClosed(c) {
			t.Error("the connection is open")
		}
		stop(t, s)
		if want := "a request has 40000000 bytes, but the container's memory limit of 64 MiB allows 25165824"; !strings.Contains(lines.String(), want) {
			t.Errorf("the warnings lack %q: %s", want, &lines)
		}
	})
}

func TestExceedingTheDecodedBudgetIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		warnings := slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelWarn})
		s, network := startLogging(t, warnings, nil, heartbeat(func(context.Context) error { return nil }))
		s.cfg.Table.MaxDecoded = 100_000
		r := largeHeartbeat(0)
		for tag := range uint32(5000) {
			r.UnknownTags.Set(10+tag, nil)
		}
		testutil.Send(t, testutil.Dial(t, network), 1, r)
		synctest.Wait()
		stop(t, s)
		if !strings.Contains(lines.String(), "the limit is 100000") {
			t.Errorf("no warning names the limit: %s", &lines)
		}
	})
}
