package server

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

// A bufferPool pools byte slices in size classes, which are powers of two. A buffer from the pool may contain old data.
// It is safe for concurrent use.
type bufferPool struct {
	classes [largeClass]sync.Pool // of *[]byte
	holders sync.Pool             // of empty *[]byte, so that Put does not allocate
	large   largeBuffers
}

const (
	// smallestClass is the base-2 logarithm of the smallest class, 4 KiB. Smaller buffers are not worth pooling.
	smallestClass = 12
	// bufferClasses is the number of classes, from 4 KiB to 16 MiB. Larger frames are rare.
	bufferClasses = 13
	// largeClass is the first class that largeBuffers holds, 256 KiB.
	largeClass = 6
)

// get returns a pooled buffer with length 0 and a capacity of at least size, or nil if the pool has none. The caller
// then decides how much to allocate.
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

// Take returns a buffer with length 0 and a capacity of at least size, from the pool if possible and otherwise newly allocated.
func (p *bufferPool) Take(size int) []byte {
	if b := p.get(size); b != nil {
		return b
	}
	return protocol.NewBuffer(capacityFor(size))[:0]
}

// capacityFor returns the capacity of a new buffer for size bytes. It is rounded up, so that Put assigns it to the same class.
func capacityFor(size int) int {
	if class := classOf(size); class < bufferClasses {
		return 1 << (class + smallestClass)
	}
	return size
}

// classOf returns the smallest size class whose buffers can all hold size bytes.
func classOf(size int) int {
	return max(0, bits.Len(uint(max(size, 1)-1))-smallestClass)
}

// Put returns b to the pool. The caller must not use it afterwards.
func (p *bufferPool) Put(b []byte) {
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

// Close drops the pooled large buffers, and stops pooling them.
func (p *bufferPool) Close() { p.large.close() }

// keepLarge is the minimum time for which an unused large buffer is kept. The maximum is twice that.
const keepLarge = 10 * time.Second

// largeBuffers pools large buffers, which a burst of large frames needs by the hundred. A sync.Pool would lose them at
// each garbage collection during the burst, and would hold their memory for minutes after it.
type largeBuffers struct {
	limit int64 // for the total capacity of the idle buffers; 0 for none

	mu     sync.Mutex                               // guards the fields below
	idle   [bufferClasses - largeClass][]idleBuffer // longest idle first
	size   int64                                    // the total capacity of idle
	wanted [bufferClasses - largeClass]int          // calls of get without a matching put
	trim   *time.Timer                              // nil while the pool is empty
	freed  int                                      // bytes freed since this burst started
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
	l.size -= int64(cap(b))
	return b[:0]
}

func (l *largeBuffers) put(class int, b []byte) {
	for _, gone := range l.add(class, b) {
		protocol.FreePages(gone)
	}
}

// add keeps b if it is needed. It removes and returns the buffers that then exceed the limit, the longest idle first.
func (l *largeBuffers) add(class int, b []byte) (gone [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A response that outgrows its buffer allocates a new one each time. If no caller requests that size, these would pile up.
	if l.closed || l.wanted[class] == 0 {
		return nil
	}
	l.wanted[class]--
	l.idle[class] = append(l.idle[class], idleBuffer{b, time.Now()})
	l.size += int64(cap(b))
	for l.limit > 0 && l.size > l.limit {
		gone = append(gone, l.removeOldestLocked())
	}
	if l.trim == nil {
		l.trim = time.AfterFunc(keepLarge, l.free)
	}
	return gone
}

// removeOldestLocked removes and returns the buffer that has been idle for the longest time. There must be one.
func (l *largeBuffers) removeOldestLocked() []byte {
	oldest := -1
	for class, list := range l.idle {
		if len(list) > 0 && (oldest < 0 || list[0].since.Before(l.idle[oldest][0].since)) {
			oldest = class
		}
	}
	b := l.idle[oldest][0].bytes
	l.idle[oldest] = slices.Delete(l.idle[oldest], 0, 1)
	l.size -= int64(cap(b))
	return b
}

// free returns the memory of buffers that have been idle for keepLarge to the operating system. After a large burst it
// also triggers a garbage collection.
func (l *largeBuffers) free() {
	gone, burst := l.expired(time.Now().Add(-keepLarge))
	for _, b := range gone {
		protocol.FreePages(b.bytes)
	}
	if burst >= largeBurst {
		collect(burst)
	}
}

// largeBurst is the size in bytes from which a burst justifies a forced garbage collection.
const largeBurst = 64 << 20

// collect forces a garbage collection and returns free memory to the operating system after a burst of traffic whose
// buffers took burst bytes, which leaves readers and outgrown buffers behind. On its own, the runtime needs three
// collections, two minutes apart when idle, and still keeps some. collect does nothing if the live heap is more than
// twice the burst.
func collect(burst int) {
	live := []sizes.Sample{{Name: "/gc/heap/live:bytes"}}
	sizes.Read(live)
	if live[0].Value.Kind() != sizes.KindUint64 || live[0].Value.Uint64() > 2*uint64(burst) {
		return
	}
	runtime.GC() // a sync.Pool drops its items only at the second collection
	debug.FreeOSMemory()
}

// expired removes and returns the buffers that have been idle since the given time, and schedules another check if any
// remain. If none remain, burst is the total number of bytes freed since the pool was last emptied this way; otherwise
// it is 0.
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
		l.size -= int64(cap(b.bytes))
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
	l.size = 0
	if l.trim != nil {
		l.trim.Stop()
	}
}
