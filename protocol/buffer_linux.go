package protocol

import (
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"unsafe"
)

const (
	hugePage = 2 << 20
	// hugeFrom is the smallest buffer size for which huge pages are requested.
	hugeFrom = 256 << 10
)

// hugeOnAdvice reports whether the kernel gives huge pages only to programs that request them with madvise.
var hugeOnAdvice = sync.OnceValue(func() bool {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	return err == nil && strings.Contains(string(mode), "[madvise]")
})

// A span is the range of addresses [begin, end).
type span struct{ begin, end uintptr }

func spanOf(b []byte) span {
	at := uintptr(unsafe.Pointer(unsafe.SliceData(b)))
	return span{at, at + uintptr(cap(b))}
}

// around returns the smallest address range that contains s and is aligned to size at both ends.
func (s span) around(size uintptr) span {
	return span{s.begin &^ (size - 1), (s.end + size - 1) &^ (size - 1)}
}

// within returns the largest address range that s contains and that is aligned to size at both ends.
func (s span) within(size uintptr) span {
	return span{(s.begin + size - 1) &^ (size - 1), s.end &^ (size - 1)}
}

// advise calls madvise for the address range s. It ignores errors, such as that part of the range is not mapped.
func (s span) advise(advice uintptr) {
	if s.begin < s.end {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, s.begin, s.end-s.begin, advice)
	}
}

// advised counts the buffers on each huge page that was requested. Buffers share pages, and a new buffer may occupy the
// memory of an old one whose cleanup has not run yet, so the advice is withdrawn only with the last buffer on a page.
var advised = struct {
	sync.Mutex
	buffers map[uintptr]int // keyed by page address
}{buffers: map[uintptr]int{}}

// acquireHugePages counts a new buffer on each of the given pages and advises the kernel to use huge pages for them.
func acquireHugePages(pages span) {
	advised.Lock()
	defer advised.Unlock()
	for at := pages.begin; at < pages.end; at += hugePage {
		advised.buffers[at]++
	}
	pages.advise(syscall.MADV_HUGEPAGE)
}

// releaseHugePages decrements the buffer count of each of the given pages, for a buffer that was garbage collected. It
// withdraws the huge page advice for each page that no other buffer uses.
func releaseHugePages(pages span) {
	advised.Lock()
	defer advised.Unlock()
	for at := pages.begin; at < pages.end; at += hugePage {
		if advised.buffers[at]--; advised.buffers[at] == 0 {
			delete(advised.buffers, at)
			span{at, at + hugePage}.advise(syscall.MADV_NOHUGEPAGE)
		}
	}
}

// NewBuffer allocates a buffer of size bytes for frames. A large buffer is placed on huge pages if the kernel leaves
// that choice to programs (transparent_hugepage=madvise): the kernel copies batches into and out of these buffers, and
// has to look up each small page separately.
//
// The kernel remembers the advice by address, and would keep filling in huge pages for whatever is allocated there
// later. The advice is therefore withdrawn when the buffer is garbage collected.
func NewBuffer(size int) []byte {
	b := make([]byte, size)
	if size >= hugeFrom && hugeOnAdvice() {
		pages := spanOf(b).around(hugePage)
		acquireHugePages(pages)
		runtime.AddCleanup(unsafe.SliceData(b), releaseHugePages, pages)
	}
	return b
}

// FreePages returns the memory of a buffer to the operating system immediately; the garbage collector would take
// minutes. A reader that still uses the buffer sees zeros.
func FreePages(b []byte) {
	if hugeOnAdvice() {
		spanOf(b).around(hugePage).advise(syscall.MADV_NOHUGEPAGE)
	}
	spanOf(b).within(uintptr(os.Getpagesize())).advise(syscall.MADV_DONTNEED)
}
