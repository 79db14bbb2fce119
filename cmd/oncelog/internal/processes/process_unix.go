//go:build unix

package processes

import (
	"os"
	"syscall"
)

// pause suspends the process with SIGSTOP.
func pause(p *os.Process) error  { return p.Signal(syscall.SIGSTOP) }
func resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
