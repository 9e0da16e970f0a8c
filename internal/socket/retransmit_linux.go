package socket

import (
	"time"

	"golang.org/x/sys/unix"
)

// retransmitAfter is just above the 40 ms by which a receiver may delay its acknowledgement. With the default of 200 ms,
// lost packets can make a node seem silent.
const retransmitAfter = 50 * time.Millisecond

// retransmitSoon lowers the minimum time after which the kernel retransmits a lost packet.
func retransmitSoon(fd uintptr) {
	// This fails before Linux 6.15, and the default then stays.
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RTO_MIN_US, int(retransmitAfter.Microseconds()))
}
