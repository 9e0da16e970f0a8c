//go:build unix

package socket

import (
	"math"

	"golang.org/x/sys/unix"
)

func hungUp(fd uintptr) bool {
	events, err := poll(fd)
	return err == nil && events&(peerHangUp|unix.POLLHUP|unix.POLLERR) != 0
}

func readable(fd uintptr) bool {
	events, err := poll(fd)
	return err != nil || events != 0
}

func poll(fd uintptr) (events int16, err error) {
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN | peerHangUp}}
	_, err = unix.Poll(polled, 0)
	for err == unix.EINTR {
		_, err = unix.Poll(polled, 0)
	}
	return polled[0].Revents, err
}

// MaxFiles returns how many files and sockets this process may have open.
func MaxFiles() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}
