package broker

import (
	"math/bits"
	"runtime"
	"runtime/debug"
	sizes "runtime/metrics"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// A bufferPool keeps byte slices by the power of two of their capacity. A
// buffer taken from it may hold old bytes. Any number of goroutines may use it.
type bufferPool struct {
	classes [largeClass]sync.Pool // of *[]byte
	holders sync.Pool             // of *[]byte that hold nothing, so that put makes none
	large   largeBuffers
}

const (
	// smallestClass is that of 4 KiB: smaller ones are not worth keeping.
	smallestClass = 12
	// bufferClasses covers 4 KiB to 16 MiB: a larger frame is rare.
	bufferClasses = 13
	// largeClass is the first of those that largeBuffers keeps, that of 256 KiB.
	largeClass = 6
)

// get returns a buffer of length 0 with room for size bytes, or nil when none
// is kept: the caller then decides how to grow.
func (p *bufferPool) get(size int) []byte {
	class := classOf(size)
	if class >= bufferClasses {
		return nil
	}
	if class >= largeClass {
		return p.large.get(class - largeClass)
	}
	holder, ok := p.classes[class].Get().(*[]byte)
	if !ok {
		return nil
	}
	b := (*holder)[:0]
	*holder = nil
	p.holders.Put(holder)
	return b
}

// take is get that makes a new buffer when none is kept.
func (p *bufferPool) take(size int) []byte {
	if b := p.get(size); b != nil {
		return b
	}
	if class := classOf(size); class < bufferClasses {
		size = 1 << (class + smallestClass) // so that put finds it the same class
	}
	return protocol.NewBuffer(size)[:0]
}

// classOf is the smallest class whose buffers all have room for size bytes.
func classOf(size int) int {
	return max(0, bits.Len(uint(max(size, 1)-1))-smallestClass)
}

// put keeps b for later. The caller must not use it any more.
func (p *bufferPool) put(b []byte) {
	class := bits.Len(uint(cap(b))) - 1 - smallestClass
	if class < 0 || class >= bufferClasses {
		return
	}
	if class >= largeClass {
		p.large.put(class-largeClass, b)
		return
	}
	holder, ok := p.holders.Get().(*[]byte)
	if !ok {
		holder = new([]byte)
	}
	*holder = b
	p.classes[class].Put(holder)
}

// close gives up what is kept, and keeps nothing large from now on.
func (p *bufferPool) close() { p.large.close() }

// keepLarge is how long an unused large buffer is kept, up to twice that.
const keepLarge = 10 * time.Second

// largeBuffers keeps buffers that a burst of large frames needs by the hundred. A
// sync.Pool would lose them while they are in use, at each garbage collection, and
// hold their memory for minutes when they are not.
type largeBuffers struct {
	mu     sync.Mutex                               // guards the fields below
	idle   [bufferClasses - largeClass][]idleBuffer // longest idle first
	wanted [bufferClasses - largeClass]int          // calls of get that no put has followed
	trim   *time.Timer                              // nil while none is kept
	freed  int                                      // bytes of this burst
	closed bool
}

type idleBuffer struct {
	bytes []byte
	since time.Time
}

func (l *largeBuffers) get(class int) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wanted[class]++
	list := l.idle[class]
	if len(list) == 0 {
		return nil
	}
	b := list[len(list)-1].bytes
	list[len(list)-1] = idleBuffer{}
	l.idle[class] = list[:len(list)-1]
	return b[:0]
}

func (l *largeBuffers) put(class int, b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A response that outgrows its buffer brings a new one each time. If nobody asks for that size, they would pile up.
	if l.closed || l.wanted[class] == 0 {
		return
	}
	l.wanted[class]--
	l.idle[class] = append(l.idle[class], idleBuffer{b, time.Now()})
	if l.trim == nil {
		l.trim = time.AfterFunc(keepLarge, l.free)
	}
}

// free gives the memory of buffers back that were idle for keepLarge.
func (l *largeBuffers) free() {
	gone, burst := l.expired(time.Now().Add(-keepLarge))
	for _, b := range gone {
		protocol.FreePages(b.bytes)
	}
	if burst >= largeBurst {
		collect(burst)
	}
}

// largeBurst is how many bytes of buffers are a burst worth collecting the rest for.
const largeBurst = 64 << 20

// collect has the runtime give back what else a burst has left: readers, buffers that
// were too small. By itself it takes three collections, which are two minutes apart when
// there is little to do, and keeps some. A program whose own heap is larger than the
// burst is spared the work.
func collect(burst int) {
	live := []sizes.Sample{{Name: "/gc/heap/live:bytes"}}
	sizes.Read(live)
	if live[0].Value.Kind() != sizes.KindUint64 || live[0].Value.Uint64() > 2*uint64(burst) {
		return
	}
	runtime.GC() // a sync.Pool lets go with the second
	debug.FreeOSMemory()
}

// expired takes out what is idle since a time, and sees to it that the rest is looked
// at again. If there is no rest it says how many bytes the burst took that is over.
func (l *largeBuffers) expired(since time.Time) (gone []idleBuffer, burst int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left := 0
	for class, list := range l.idle {
		n, _ := slices.BinarySearchFunc(list, since, func(b idleBuffer, at time.Time) int {
			if b.since.After(at) {
				return 1
			}
			return -1
		})
		gone = append(gone, list[:n]...)
		l.idle[class] = slices.Clone(list[n:])
		left += len(list) - n
	}
	for _, b := range gone {
		l.freed += cap(b.bytes)
	}
	l.trim = nil
	if left > 0 && !l.closed {
		l.trim = time.AfterFunc(keepLarge, l.free)
		return gone, 0
	}
	burst, l.freed = l.freed, 0
	clear(l.wanted[:])
	return gone, burst
}

func (l *largeBuffers) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	clear(l.idle[:])
	if l.trim != nil {
		l.trim.Stop()
	}
}
