// Package freeport reserves ports for brokers that may be down for a while, and then need the same port again.
//
// Nothing listens on the port of a broker that is down, because it must refuse connections. So the ports are divided
// into blocks, and a process reserves a block by listening on its last port. All processes that use this package skip
// that block. Other programs can still take its ports; see [Reservation.Retry].
package freeport

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/internal/oserr"
)

// A Reservation holds ports of 127.0.0.1. No other Reservation, in any process, gets them until Release is called or
// this process ends. The zero value holds no ports. It is safe for concurrent use.
type Reservation struct {
	mu    sync.Mutex // guards ports
	ports []int
}

// Port reserves one more port, on which nothing listens.
func (r *Reservation) Port() (int, error) {
	port, err := processPool.take()
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ports = append(r.ports, port)
	return port, nil
}

// Address is like Port, but returns host:port.
func (r *Reservation) Address() (string, error) {
	port, err := r.Port()
	if err != nil {
		return "", err
	}
	return loopback(port), nil
}

// Release gives up all ports of r.
func (r *Reservation) Release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, port := range r.ports {
		processPool.release(port)
	}
	r.ports = nil
}

// attempts limits how often Retry calls its function.
const attempts = 5

// Retry calls start, which reserves ports of r and starts servers on them, in this process or in others. If start fails
// and another program has taken one of these ports, Retry calls it again, unless ctx is done. It returns the last
// error. start must stop its servers before it returns an error.
func (r *Reservation) Retry(ctx context.Context, start func() error) (err error) {
	for range attempts {
		before := len(r.portsFrom(0))
		if err = start(); err == nil || ctx.Err() != nil || !anyTaken(r.portsFrom(before), err) {
			break
		}
	}
	return err
}

// portsFrom returns the ports of r except the first n.
func (r *Reservation) portsFrom(n int) []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ports[min(n, len(r.ports)):])
}

// anyTaken reports whether err names one of the ports as being in use. If err names no port, as with the exit status of a
// process, it reports whether one of them is in use now.
func anyTaken(ports []int, err error) bool {
	if failed, ok := errors.AsType[*net.OpError](err); ok && oserr.IsAddressInUse(failed) {
		address, ok := failed.Addr.(*net.TCPAddr)
		return ok && slices.Contains(ports, address.Port)
	}
	return slices.ContainsFunc(ports, func(port int) bool { return oserr.IsAddressInUse(probe(port)) })
}

// Listen opens a TCP listener on a free port of 127.0.0.1. The port stays reserved until the process ends.
func Listen() (l net.Listener, err error) {
	var r Reservation
	err = r.Retry(context.Background(), func() error {
		address, err := r.Address()
		if err == nil {
			l, err = net.Listen("tcp", address)
		}
		return err
	})
	return l, err
}

// Address returns a free loopback address, as host:port, on which nothing listens. The port stays reserved until the
// process ends. A machine has about 20,000 such ports, so a caller that needs many should use a Reservation.
func Address() (string, error) { return new(Reservation).Address() }
