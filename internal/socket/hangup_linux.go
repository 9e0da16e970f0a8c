package socket

import "golang.org/x/sys/unix"

// peerHangUp is the event of poll for a peer that has stopped sending, even if bytes are still unread.
const peerHangUp = unix.POLLRDHUP
