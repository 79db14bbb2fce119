package protocol

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"unsafe"
)

func TestNewBufferAsksForHugePages(t *testing.T) {
	if !hugeOnAdvice() {
		t.Skip("this system does not give huge pages on advice")
	}
	for _, size := range []int{hugeFrom, 1 << 20, 5 << 20} {
		b := NewBuffer(size)
		if len(b) != size {
			t.Fatalf("got %d bytes, want %d", len(b), size)
		}
		for _, at := range []int{0, size - 1} {
			if flags := flagsOf(t, uintptr(unsafe.Pointer(&b[at]))); !strings.Contains(flags+" ", " hg ") {
				t.Errorf("byte %d of %d is in memory with the flags%s, want hg among them", at, size, flags)
			}
		}
	}
}

// The huge page advice that NewBuffer gives is withdrawn when the buffer is garbage collected. Otherwise whole huge
// pages would be allocated for the little data that later occupies that memory.
func TestNewBufferTakesItsAdviceBack(t *testing.T) {
	if !hugeOnAdvice() {
		t.Skip("this system does not give huge pages on advice")
	}
	at := func() uintptr { return uintptr(unsafe.Pointer(&NewBuffer(8 * hugePage)[4*hugePage])) }()
	for range 1000 {
		runtime.GC()
		if !strings.Contains(flagsOf(t, at)+" ", " hg ") {
			return
		}
	}
	t.Error("the advice outlives the buffer")
}

// Buffers from NewBuffer that are still in use keep their huge page advice when a neighbor is garbage collected.
func TestNeighboursKeepTheirHugePages(t *testing.T) {
	if !hugeOnAdvice() {
		t.Skip("this system does not give huge pages on advice")
	}
	users := func() (sum int) {
		advised.Lock()
		defer advised.Unlock()
		for _, n := range advised.buffers {
			sum += n
		}
		return sum
	}
	var kept [][]byte
	for i := range 64 {
		if b := NewBuffer(hugeFrom); i%2 == 0 {
			kept = append(kept, b)
		}
	}
	for range 1000 { // the runtime keeps a few for some time
		if users() < 48 {
			break
		}
		runtime.GC()
	}
	if n := users(); n >= 48 {
		t.Fatalf("%d buffers still have advice, want about 32", n)
	}
	for i, b := range kept {
		if flags := flagsOf(t, uintptr(unsafe.Pointer(&b[0]))); !strings.Contains(flags+" ", " hg ") {
			t.Errorf("buffer %d is in memory with the flags%s, want hg among them", i, flags)
		}
	}
	runtime.KeepAlive(kept)
}

func TestFreePages(t *testing.T) {
	for _, size := range []int{10, hugeFrom, 5<<20 + 3} {
		b := NewBuffer(size)
		for i := range b {
			b[i] = 1
		}
		FreePages(b[:0])
		left := bytes.Count(b, []byte{1})
		if most := 2 * os.Getpagesize(); left > most {
			t.Errorf("%d bytes of %d are still there, want at most %d", left, size, most)
		}
		for i := range b {
			b[i] = 2
		}
		if n := bytes.Count(b, []byte{2}); n != size {
			t.Errorf("%d bytes of %d could be written again", n, size)
		}
	}
}

// flagsOf returns the VmFlags in /proc/self/smaps of the mapping that holds the address at.
func flagsOf(t *testing.T, at uintptr) string {
	f, err := os.Open("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	inside := false
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var begin, end uintptr
		if n, _ := fmt.Sscanf(lines.Text(), "%x-%x ", &begin, &end); n == 2 {
			inside = begin <= at && at < end
		}
		if flags, ok := strings.CutPrefix(lines.Text(), "VmFlags:"); ok && inside {
			return flags
		}
	}
	t.Fatalf("no flags for %#x: %v", at, lines.Err())
	return ""
}
