package rig

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const linkDelay = 100 * time.Millisecond

// slowPipe returns both ends of a connection with linkDelay in each direction, and the gate of both links.
func slowPipe(t *testing.T) (near, far net.Conn, g *gate) {
	near, far = net.Pipe()
	g = new(gate)
	near = newSlowConn(near, g, g, []*gate{g})
	g.slow(linkDelay)
	t.Cleanup(func() {
		g.slow(0)
		near.Close()
		far.Close()
	})
	return near, far, g
}

func TestASlowLinkIsLateAndNotNarrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far, _ := slowPipe(t)
		for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
			began := time.Now()
			go func() {
				for range 1000 {
					if _, err := way[0].Write(make([]byte, 1000)); err != nil {
						t.Error(err)
					}
				}
			}()
			for _, size := range []int{1, 999_999} {
				if _, err := io.ReadFull(way[1], make([]byte, size)); err != nil || time.Since(began) != linkDelay {
					t.Errorf("%d bytes: %v after %v, want %v", size, err, time.Since(began), linkDelay)
				}
			}
		}
	})
}

func TestASlowLinkKeepsItsBytesOverADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far, g := slowPipe(t)
		g.slow(time.Hour)
		go far.Write([]byte("ab"))
		near.SetReadDeadline(time.Now().Add(time.Second))
		got := make([]byte, 2)
		if n, err := near.Read(got); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("before the delay has passed: %d bytes, %v", n, err)
		}
		near.SetReadDeadline(time.Now().Add(time.Minute))
		time.AfterFunc(time.Second, func() { g.slow(0) })
		if _, err := io.ReadFull(near, got); err != nil || string(got) != "ab" {
			t.Errorf("after the link was healed: %q, %v", got, err)
		}
	})
}

func TestBytesInFlightOutlastACloseAndACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far, g := slowPipe(t)
		began, read := time.Now(), make(chan error)
		go func() { _, err := near.Read(make([]byte, 1)); read <- err }()
		synctest.Wait()
		_, err := near.Write([]byte("last"))
		if err = errors.Join(err, near.Close()); err != nil || !errors.Is(<-read, net.ErrClosed) || time.Since(began) > 0 {
			t.Errorf("Write, Close and a pending Read took %v: %v", time.Since(began), err)
		}
		g.shut()
		time.AfterFunc(time.Second, func() { g.open() })
		if got, err := io.ReadAll(far); string(got) != "last" || err != nil || time.Since(began) != time.Second {
			t.Errorf("%q, %v after %v, want the bytes when the cut ends", got, err, time.Since(began))
		}
	})
}

// With all links slow, a write to many partitions takes a few round trips, and a kill waits for no link.
func TestSlowLinksDelayWritesButNoKill(t *testing.T) {
	standing(t, 3, func(s *stand) {
		const partitions = 30
		if err := s.rig.Broker(1).EnsureTopic(s.Context(), "many", partitions); err != nil {
			s.Fatal(err)
		}
		// While kgo waits for a producer id, it holds a mutex, which would stop the virtual time.
		client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
		write := func() time.Duration {
			var records []*kgo.Record
			for p := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: "many", Partition: p, Value: fmt.Appendf(nil, "%20000d", p)})
			}
			began := time.Now()
			if err := client.ProduceSync(s.Context(), records...).FirstErr(); err != nil {
				s.Fatal(err)
			}
			return time.Since(began)
		}
		write()
		for _, l := range []link{{1, 2}, {2, 1}, {1, 3}, {3, 1}, {2, 3}, {3, 2}} {
			if err := s.rig.Slow(l.from, l.to, linkDelay); err != nil {
				s.Fatal(err)
			}
		}
		for range 10 {
			if took := write(); took < 2*linkDelay || took > 10*linkDelay {
				s.Fatalf("a write took %v, want a few round trips of %v", took, 2*linkDelay)
			}
		}
		began := time.Now()
		if err := s.rig.Kill(1); err != nil || time.Since(began) > 0 {
			s.Errorf("the kill took %v: %v", time.Since(began), err)
		}
	})
}
