package serve

import (
	"os"
	"os/signal"
	"syscall"
)

// reapOrphans makes Linux remove the children of this process when they end, if it is process 1. That process inherits the
// children of each health check that times out, and their zombies would use up the container's limit of processes.
// The caller must not wait for a child afterwards.
func reapOrphans() {
	if os.Getpid() == 1 {
		signal.Ignore(syscall.SIGCHLD)
	}
}
