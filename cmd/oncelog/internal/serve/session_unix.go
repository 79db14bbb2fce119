//go:build unix

package serve

import "syscall"

// NewSession moves this process and its later children out of reach of the terminal's signals, such as that of Ctrl-C.
func NewSession() {
	_, _ = syscall.Setsid() // it fails only if the process already leads its own group
}
