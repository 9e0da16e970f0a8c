package socket

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"
)

// Closed reports whether either end has closed the connection, or the peer has closed its sending half. It neither waits nor
// reads. It returns false if the system does not support the test.
func Closed(nc net.Conn) bool {
	switch c := nc.(type) {
	case *tls.Conn:
		return Closed(c.NetConn())
	case interface{ Closed() bool }: // Connections in memory have this method.
		return c.Closed()
	case syscall.Conn:
		raw, err := c.SyscallConn()
		if err != nil {
			return false
		}
		closed := false
		err = raw.Control(func(fd uintptr) { closed = hungUp(fd) })
		return closed || err != nil
	}
	return false
}

// SinceData returns how long ago the kernel last received data on the connection, or 0 if that is unknown.
func SinceData(nc net.Conn) (d time.Duration) {
	if raw := rawOf(nc); raw != nil {
		_ = raw.Control(func(fd uintptr) { d = sinceData(fd) }) // it fails only after Close
	}
	return d
}

// AwaitData waits until a read of the socket would not block. It returns at once if the system does not support the test.
func AwaitData(nc net.Conn) {
	if raw := rawOf(nc); raw != nil {
		_ = raw.Read(readable) // The next read gets the same error.
	}
}

// HasData reports whether a read of the socket would not block. It returns false if the connection has no socket.
func HasData(nc net.Conn) (has bool) {
	if raw := rawOf(nc); raw != nil {
		_ = raw.Control(func(fd uintptr) { has = readable(fd) }) // it fails only after Close
	}
	return has
}

// HasUnsent reports whether the kernel still has data that the peer has not acknowledged. It is always false outside Linux.
func HasUnsent(nc net.Conn) (has bool) {
	if raw := rawOf(nc); raw != nil {
		_ = raw.Control(func(fd uintptr) { has = hasUnsent(fd) }) // it fails only after Close
	}
	return has
}

// rawOf returns the socket of a connection, or nil if it has none.
func rawOf(nc net.Conn) syscall.RawConn {
	switch c := nc.(type) {
	case *tls.Conn:
		return rawOf(c.NetConn())
	case syscall.Conn:
		if raw, err := c.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
