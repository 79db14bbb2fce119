package hangup

import (
	"errors"

	"golang.org/x/sys/unix"
)

func poll(fd uintptr) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		if !errors.Is(err, unix.EINTR) {
			return err == nil && ready > 0
		}
	}
}
