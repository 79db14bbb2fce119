// Package lease reference-counts a request's memory, so that code that forwards its batches can keep using them.
package lease

import "sync/atomic"

// A Lease is a reference count that keeps a request's frame readable after the request has been served. A reader must
// call Take before the request ends. A nil *Lease means that there is no lease.
type Lease struct {
	frame   []byte
	readers atomic.Int32 // includes the request itself
	free    func(frame []byte)
}

// Grant initializes l as the reference count of frame, a request's buffer, with one reference. If free is not nil, it
// is called with the frame when the last reference is released.
func (l *Lease) Grant(frame []byte, free func(frame []byte)) {
	l.frame, l.free = frame, free
	l.readers.Store(1)
}

// Take adds a reference that keeps the request's frame readable until Release. The caller must know that another
// reference is still held.
func (l *Lease) Take() { l.readers.Add(1) }

// Release drops a reference from Grant or Take. Dropping the last one passes the frame to the free callback.
func (l *Lease) Release() {
	if l.readers.Add(-1) == 0 && l.free != nil {
		l.free(l.frame)
	}
}
