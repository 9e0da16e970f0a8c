//go:build unix

package weir

import "syscall"

// canInspectIdle reports whether isSilent works on this system.
const canInspectIdle = true

// isSilent reports, without waiting, whether a socket is still open and has received nothing.
func isSilent(fd uintptr) bool {
	var buf [1]byte
	_, err := syscall.Read(int(fd), buf[:]) // Go's sockets do not block
	return err == syscall.EAGAIN
}
