package try

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/oserr"
)

// A forwarder serves a program that has a fixed broker address. It passes each new connection to the proxy of the
// newest instance. The brokers' metadata names that proxy, so the instance's other connections go there directly.
//
// A new connection of an old instance therefore counts as one of the newest, which can give a wrong
// cause.
type forwarder struct {
	listeners []net.Listener
	target    atomic.Pointer[string] // nil before the first run
	all       sync.WaitGroup
}

// listen returns a forwarder on the loopback port, or nil if port is 0. It fails if another process has the port, because
// the program would then work with that process's data.
func listen(port int) (*forwarder, error) {
	if port == 0 {
		return nil, nil
	}
	f := new(forwarder)
	for _, host := range []string{"127.0.0.1", "::1"} { // localhost may mean either
		address := net.JoinHostPort(host, strconv.Itoa(port))
		l, err := freeport.ListenAt("tcp", address)
		switch {
		case oserr.IsAddressInUse(err):
			taken := fmt.Errorf("--listen %d: another process listens on %s, and the program would connect to it. Stop it first",
				port, address)
			return nil, errors.Join(taken, f.close())
		case err == nil:
			f.listeners = append(f.listeners, l)
			f.all.Go(func() { f.accept(l) })
		case len(f.listeners) == 0: // otherwise the machine has no IPv6
			return nil, fmt.Errorf("--listen %d: %w", port, err)
		}
	}
	return f, nil
}

// forwardTo sets the address for new connections. A nil forwarder ignores it.
func (f *forwarder) forwardTo(address string) {
	if f != nil {
		f.target.Store(&address)
	}
}

func (f *forwarder) accept(l net.Listener) {
	for {
		client, err := l.Accept()
		if err != nil { // the forwarder is closed
			return
		}
		f.all.Go(func() { f.forward(client) })
	}
}

// forward copies between client and the target until either closes its connection. A client retries after any error.
func (f *forwarder) forward(client net.Conn) {
	defer client.Close()
	target := f.target.Load()
	if target == nil {
		return
	}
	proxy, err := net.DialTimeout("tcp", *target, closeTime)
	if err != nil {
		return
	}
	f.all.Go(func() {
		defer proxy.Close()
		_, _ = io.Copy(proxy, client)
	})
	_, _ = io.Copy(client, proxy)
}

// close frees the port. The proxies must be closed already, which ends all connections.
func (f *forwarder) close() (err error) {
	if f == nil {
		return nil
	}
	for _, l := range f.listeners {
		err = errors.Join(err, l.Close())
	}
	f.all.Wait()
	return err
}
