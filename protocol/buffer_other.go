//go:build !linux

package protocol

// NewBuffer allocates a buffer of size bytes for frames.
func NewBuffer(size int) []byte { return make([]byte, size) }

// FreePages does nothing on this platform: the garbage collector frees the buffer's memory.
func FreePages([]byte) {}
