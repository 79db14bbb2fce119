//go:build !unix

package conformance

import (
	"os"
	"os/exec"
)

// group does nothing, because process groups exist only on Unix.
func group(*exec.Cmd, *os.File) {}

// terminate kills the command immediately, because this platform has no graceful termination signal.
func terminate(cmd *exec.Cmd) { kill(cmd) }

// kill kills the command's process, and ignores one that has already exited.
func kill(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
