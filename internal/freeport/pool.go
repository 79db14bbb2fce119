package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"syscall"

	"github.com/oncelog/oncelog/internal/oserr"
)

// The pool has count ports, starting at lowest. They are below the ephemeral ports that systems assign to outgoing
// connections and to programs that request any free port. Different releases run side by side, so the blocks must stay as they are.
const (
	lowest    = 10240
	count     = 32768 - lowest
	blockSize = 32
)

// processPool serves all reservations of this process.
var processPool pool

// A pool hands out the ports of the blocks that it has reserved. The zero value is ready for use.
type pool struct {
	mu      sync.Mutex     // guards the fields below
	order   []int          // the indexes of all blocks, shuffled, so that a released port is not used again soon
	tried   int            // the position in order
	blocks  map[int]*block // the reserved ones, by index
	current *block         // the source of the next port; may be nil
}

// A block is a reserved range of blockSize ports.
type block struct {
	index int
	guard net.Listener // on the last port; it accepts no connections
	next  int          // the lowest port that has not been tried
	taken int          // the number of its ports that reservations hold
}

func firstPort(index int) int { return lowest + index*blockSize }
func guardPort(index int) int { return firstPort(index) + blockSize - 1 }
func blockOf(port int) int    { return (port - lowest) / blockSize }

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// take returns a free port, whose block stays reserved until the port is released. It skips a port after any error,
// because Windows excludes ranges of ports with an error of its own.
func (p *pool) take() (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.order == nil {
		p.order = rand.Perm(count / blockSize)
	}
	var err error
	for range len(p.order) + 1 {
		if p.current == nil {
			if err = p.reserveNextLocked(); err != nil {
				continue
			}
		}
		b := p.current
		for b.next < guardPort(b.index) {
			port := b.next
			b.next++
			if err = probe(port); err == nil {
				b.taken++
				return port, nil
			}
		}
		p.current = nil
		p.closeIfUnusedLocked(b)
	}
	return 0, fmt.Errorf("reserve a port between %d and %d: %w", lowest, lowest+count-1, err)
}

// reserveNextLocked reserves the next block in p.order, and makes it the current one.
func (p *pool) reserveNextLocked() error {
	index := p.order[p.tried]
	p.tried = (p.tried + 1) % len(p.order)
	guard, err := ListenAt("tcp", loopback(guardPort(index)))
	if err != nil {
		return err
	}
	if p.blocks == nil {
		p.blocks = map[int]*block{}
	}
	p.current = &block{index: index, guard: guard, next: firstPort(index)}
	p.blocks[index] = p.current
	return nil
}

// release gives up a port that take has returned.
func (p *pool) release(port int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.blocks[blockOf(port)]
	b.taken--
	p.closeIfUnusedLocked(b)
}

func (p *pool) closeIfUnusedLocked(b *block) {
	if b.taken > 0 {
		return
	}
	_ = b.guard.Close() // the socket is gone even after an error, and has carried no data
	delete(p.blocks, b.index)
	if p.current == b {
		p.current = nil
	}
}

// probe returns an error unless a server could listen on the port now.
func probe(port int) error {
	// A child process that is forked meanwhile would keep the port until it executes its program. On some other systems,
	// net.Listen takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	// A server on localhost also needs the port at ::1, if the machine has that address.
	if err := listenAndClose(fmt.Sprint("[::1]:", port)); oserr.IsAddressInUse(err) {
		return err
	}
	return listenAndClose(loopback(port))
}

func listenAndClose(address string) error {
	l, err := ListenAt("tcp", address)
	if err != nil {
		return err
	}
	return l.Close()
}
