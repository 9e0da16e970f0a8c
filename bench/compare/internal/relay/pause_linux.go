package relay

import (
	"time"

	"golang.org/x/sys/unix"
)

// pause is more exact than time.Sleep, which can be a millisecond late.
func pause(d time.Duration) {
	for end := time.Now().Add(d); d > 0; d = time.Until(end) {
		left := unix.NsecToTimespec(int64(d))
		_ = unix.Nanosleep(&left, nil) // a signal may interrupt it
	}
}
