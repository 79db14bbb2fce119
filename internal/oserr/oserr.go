// Package oserr recognizes errors that Windows reports with other numbers than Unix. On Windows, constants such as
// syscall.ECONNRESET exist, but no system call returns them.
package oserr

import (
	"errors"
	"runtime"
	"slices"
	"syscall"
)

// The error numbers of Windows. They mean something else on other systems.
const (
	brokenPipe        = syscall.Errno(109)   // ERROR_BROKEN_PIPE
	noData            = syscall.Errno(232)   // ERROR_NO_DATA: the pipe is being closed
	pipeNotConnected  = syscall.Errno(233)   // ERROR_PIPE_NOT_CONNECTED
	addressInUse      = syscall.Errno(10048) // WSAEADDRINUSE
	connectionAborted = syscall.Errno(10053) // WSAECONNABORTED: data was sent to a peer that had closed the connection
	connectionReset   = syscall.Errno(10054) // WSAECONNRESET
)

// IsReset reports whether err means that the peer has reset a TCP connection.
func IsReset(err error) bool { return is(err, syscall.ECONNRESET, connectionReset, connectionAborted) }

// IsAddressInUse reports whether err means that another socket has the address on which the caller tried to listen.
func IsAddressInUse(err error) bool { return is(err, syscall.EADDRINUSE, addressInUse) }

// IsBrokenPipe reports whether err comes from a write to a pipe whose reader has closed it.
func IsBrokenPipe(err error) bool {
	return is(err, syscall.EPIPE, brokenPipe, noData, pipeNotConnected)
}

func is(err error, onUnix syscall.Errno, onWindows ...syscall.Errno) bool {
	matches := func(number syscall.Errno) bool { return errors.Is(err, number) }
	return matches(onUnix) || runtime.GOOS == "windows" && slices.ContainsFunc(onWindows, matches)
}
