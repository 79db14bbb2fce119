package server

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
)

// bufferPool keeps large buffers across garbage collections, which are frequent while they are in use, but drops them
// after an idle period or when it is closed.
func TestLargeBuffersAreKeptForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := new(bufferPool)
		same := func(a, b []byte) bool { return unsafe.SliceData(a[:1]) == unsafe.SliceData(b[:1]) }
		first, second := pool.Take(900_000), pool.Take(300_000)
		if cap(first) != 1<<20 || cap(second) != 1<<19 {
			t.Fatalf("got room for %d and %d bytes", cap(first), cap(second))
		}
		pool.Put(first)
		pool.Put(second)
		for range 3 {
			runtime.GC()
		}
		if got := pool.get(900_000); got == nil || !same(got, first) {
			t.Fatal("the buffer was not kept")
		}
		time.Sleep(keepLarge - time.Second)
		pool.Put(first) // used until now
		time.Sleep(2 * time.Second)
		if pool.get(300_000) != nil {
			t.Error("a buffer that was idle for long is kept still")
		}
		if got := pool.get(900_000); got == nil || !same(got, first) {
			t.Error("a buffer that was just used is gone")
		}
		pool.Put(first)
		pool.Close()
		pool.Put(second)
		if pool.get(900_000) != nil || pool.get(300_000) != nil {
			t.Error("a closed pool keeps buffers")
		}
	})
}

// bufferPool keeps only as many large buffers as were requested from it, and drops further ones that are put. A fetch
// whose first batch exceeds its limit puts such a buffer.
func TestPoolKeepsNoMoreThanWasAskedFor(t *testing.T) {
	pool := new(bufferPool)
	defer pool.Close()
	pool.Put(pool.Take(1 << 20))
	for range 10 {
		pool.Put(make([]byte, 1<<20))
	}
	if pool.get(1<<20) == nil || pool.get(1<<20) != nil {
		t.Error("the pool must keep exactly one buffer")
	}
}

func TestPoolKeepsIdleBuffersWithinItsLimit(t *testing.T) {
	pool := &bufferPool{large: largeBuffers{limit: 3 << 20}}
	defer pool.Close()
	first, second, third := pool.Take(1<<20), pool.Take(1<<20), pool.Take(2<<20)
	for _, b := range [][]byte{first, second, third} {
		pool.Put(b)
	}
	if pool.get(2<<20) == nil || pool.get(1<<20) == nil || pool.get(1<<20) != nil {
		t.Error("the pool must drop one of the older buffers")
	}
}
