package protocol

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/oncelog/oncelog/internal/oserr"
)

// Listen opens a TCP listener on address with a function such as net.Listen. If the host is localhost, it listens on
// both loopback addresses, 127.0.0.1 and ::1, with the same port: programs differ in which one they try first, and some
// try only one. On a machine with only one of the two, it listens on that one.
func Listen(listen func(network, address string) (net.Listener, error), address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host != "localhost" {
		return listen("tcp", address)
	}
	// A port that is free at one address may be taken at the other.
	const tries = 20
	for range tries {
		l, err := listenLoopback(listen, port)
		if err == nil || port != "0" || !errors.Is(err, errPortTaken) {
			return l, err
		}
	}
	return nil, fmt.Errorf("listen on %s: found no port that is free at both 127.0.0.1 and ::1", address)
}

// errPortTaken indicates that the port bound on the first loopback address is in use on the second.
var errPortTaken = errors.New("the port is not free at both loopback addresses")

func listenLoopback(listen func(network, address string) (net.Listener, error), port string) (net.Listener, error) {
	first, err := listen("tcp", net.JoinHostPort("127.0.0.1", port))
	if noSuchAddress(err) {
		return listen("tcp", net.JoinHostPort("::1", port))
	}
	if err != nil {
		return nil, err
	}
	if _, port, err = net.SplitHostPort(first.Addr().String()); err != nil {
		return nil, errors.Join(err, first.Close())
	}
	second, err := listen("tcp", net.JoinHostPort("::1", port))
	if noSuchAddress(err) {
		return first, nil
	}
	if oserr.IsAddressInUse(err) {
		err = fmt.Errorf("%w: %w", errPortTaken, err)
	}
	if err != nil {
		return nil, errors.Join(err, first.Close())
	}
	return newLoopbackListener(first, second), nil
}

// noSuchAddress reports whether err means that the machine has no address of the requested family. The numbers are
// Windows error codes: WSAEPROTONOSUPPORT, WSAEAFNOSUPPORT, WSAEADDRNOTAVAIL.
func noSuchAddress(err error) bool {
	var number syscall.Errno
	return errors.As(err, &number) &&
		slices.Contains([]syscall.Errno{syscall.EPROTONOSUPPORT, syscall.EAFNOSUPPORT, syscall.EADDRNOTAVAIL, 10043, 10047, 10049}, number)
}

// A loopbackListener accepts connections to both loopback addresses. One goroutine accepts
// for each; Close waits for them.
type loopbackListener struct {
	listeners [2]net.Listener
	accepted  chan accepted
	closed    chan struct{}
	close     func() error
	accepting sync.WaitGroup
}

type accepted struct {
	conn net.Conn
	err  error
}

func newLoopbackListener(first, second net.Listener) *loopbackListener {
	b := &loopbackListener{listeners: [2]net.Listener{first, second}, accepted: make(chan accepted), closed: make(chan struct{})}
	b.close = sync.OnceValue(func() error {
		close(b.closed)
		err := errors.Join(first.Close(), second.Close())
		b.accepting.Wait()
		return err
	})
	for _, l := range b.listeners {
		b.accepting.Go(func() { b.accept(l) })
	}
	return b
}

func (b *loopbackListener) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		select {
		case b.accepted <- accepted{c, err}:
		case <-b.closed:
			if err == nil {
				_ = c.Close() // the connection was never used
			}
			return
		}
	}
}

// Accept returns the next connection to either loopback address. It passes on accept errors, so that the caller decides
// how to continue.
func (b *loopbackListener) Accept() (net.Conn, error) {
	select {
	case a := <-b.accepted:
		return a.conn, a.err
	case <-b.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: b.Addr(), Err: net.ErrClosed}
	}
}

// Close closes both listeners and waits for their goroutines.
func (b *loopbackListener) Close() error { return b.close() }

// Addr returns the IPv4 address. Both listeners have the same port.
func (b *loopbackListener) Addr() net.Addr { return b.listeners[0].Addr() }
