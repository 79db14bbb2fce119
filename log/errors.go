package log

import "errors"

// Errors of this package. Errors that are meant for a client are of type *kerr.Error instead.
var (
	// ErrNotFound is returned when no row has the index, because it was compacted away or is not yet written.
	ErrNotFound = errors.New("log: no such index")
	// ErrOutOfRange is returned when an offset is below the log start or above the log end.
	ErrOutOfRange = errors.New("log: offset out of range")
	// ErrClosed is returned after the log was closed.
	ErrClosed = errors.New("log: closed")
	// ErrMismatch is returned when entries do not continue the log: an index, a base offset, a leader epoch or a term is
	// not the expected one.
	ErrMismatch = errors.New("log: entry does not continue the log")
	// ErrCorrupt is returned when synced data differs from the data that was written.
	ErrCorrupt = errors.New("log: corrupt")
	// ErrNewerFormat is returned when the directory was written by a newer release.
	ErrNewerFormat = errors.New("log: written by a newer version of oncelog")
	// ErrFailed is returned when an earlier disk error has stopped all writes until the log is reopened.
	ErrFailed = errors.New("log: stopped by an earlier disk error")
)
