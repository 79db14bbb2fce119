//go:build !linux

package protocol

import (
	"io"
	"net"
)

// LargeFrameReader returns c unchanged. Only on Linux does it wrap c to reduce wake-ups while a large frame arrives.
func LargeFrameReader(c net.Conn) io.Reader { return c }
