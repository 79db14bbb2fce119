package scripts

import (
	"errors"

	"golang.org/x/sys/unix"
)

// hasSessionLeader reports whether the leader of this process's session is known and exists.
func hasSessionLeader() bool {
	leader, err := unix.Getsid(0) // 0 if the leader is outside the container
	return err == nil && leader > 0 && !errors.Is(unix.Kill(leader, 0), unix.ESRCH)
}
