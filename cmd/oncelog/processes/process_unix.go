//go:build unix

package processes

import (
	"os"
	"syscall"
)

// terminate sends SIGTERM to the process.
func terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// pause suspends the process with SIGSTOP.
func pause(p *os.Process) error  { return p.Signal(syscall.SIGSTOP) }
func resume(p *os.Process) error { return p.Signal(syscall.SIGCONT) }
