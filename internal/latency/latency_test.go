package latency

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A link is a running Copy between two pipes.
type link struct {
	in    *io.PipeWriter
	out   *io.PipeReader
	stop  chan struct{}
	ended chan error
}

func newLink(delay time.Duration) link {
	src, in := io.Pipe()
	out, dst := io.Pipe()
	l := link{in, out, make(chan struct{}), make(chan error, 1)}
	go func() {
		l.ended <- Copy(dst, src, func() (time.Duration, <-chan struct{}) { return delay, nil }, l.stop)
		src.Close()
		dst.Close()
	}()
	return l
}

func TestEachByteAndTheEndAreLateByTheDelay(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Millisecond, 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			l, began, broken := newLink(delay), time.Now(), errors.New("broken")
			go func() {
				for i := range 200 {
					l.in.Write([]byte{byte(i)})
					time.Sleep(time.Millisecond)
				}
				l.in.CloseWithError(broken)
			}()
			for i := range 201 {
				b := make([]byte, 1)
				_, err := l.out.Read(b)
				if i < 200 && (err != nil || b[0] != byte(i)) || i == 200 && err != io.EOF {
					t.Fatalf("read %d: %v, %v", i, b, err)
				}
				if late := time.Since(began) - time.Duration(i)*time.Millisecond; late != delay {
					t.Errorf("read %d is late by %v, want %v", i, late, delay)
				}
			}
			if err := <-l.ended; err != broken {
				t.Errorf("%v, want the error of the source", err)
			}
		})
	}
}

func TestAFullWindowHoldsTheSender(t *testing.T) {
	for _, size := range []int{100, 32 << 10} {
		synctest.Test(t, func(t *testing.T) {
			l, sent := newLink(time.Hour), make(chan int)
			go func() {
				pieces := 0
				for _, err := l.in.Write(make([]byte, size)); err == nil; _, err = l.in.Write(make([]byte, size)) {
					pieces++
				}
				sent <- pieces
			}()
			synctest.Wait()
			close(l.stop)
			if pieces, fit := <-sent, Window/(size+pieceCost); pieces < fit || pieces > fit+2 {
				t.Errorf("%d pieces of %d bytes are in flight, want about %d", pieces, size, fit)
			}
			if err := <-l.ended; !errors.Is(err, net.ErrClosed) {
				t.Errorf("after the stop: %v", err)
			}
		})
	}
}

func TestEachDelayCarriesAWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLink(time.Second), time.Now()
		go func() {
			l.in.Write(make([]byte, 5*Window/2))
			l.in.Close()
		}()
		if n, err := io.Copy(io.Discard, l.out); n != 5*Window/2 || err != nil || time.Since(began) != 3*time.Second {
			t.Errorf("%d bytes and %v after %v, want all after 3s", n, err, time.Since(began))
		}
	})
}

func TestAFailedWriteEndsTheCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(time.Second)
		l.out.Close()
		l.in.Write([]byte("a"))
		if err := <-l.ended; !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%v, want the error of the write", err)
		}
	})
}
