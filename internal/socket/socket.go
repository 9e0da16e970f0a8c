// Package socket reads and writes TCP connections without waking other threads.
//
// Go's sockets never block, yet package net announces each read and write to the scheduler. In a
// process that was idle, this wakes the monitor thread, which then polls every 20 µs. A node is idle
// before most requests, and the wake-up costs more than the decision. So on Linux this package makes
// raw system calls. Waiting, deadlines and closing remain those of package net.
//
// This saves three nodes 13 to 19 % of their CPU time at 900 decisions a second over HTTP. Builds with and
// without it got that load at the same time on a busy machine, where equal builds differed by up to 5 %.
package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
)

// maxRaw is the most bytes for one raw system call. The scheduler cannot interrupt such a call, so it must be short.
const maxRaw = 64 << 10

// conn is a TCP connection that reads and writes with raw system calls.
type conn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

// transfer is the state of the read or write in progress. It is reused, because a new closure for each call would allocate.
type transfer struct {
	sync.Mutex
	try func(fd uintptr) (done bool) // try makes one system call with buf, and stores the result in n and err.
	buf []byte
	n   int
	err error
}

// Wrap returns a connection that uses raw system calls, to use in place of nc. It also makes the kernel retransmit lost packets
// sooner. It returns nc itself unless that is a TCP connection on Linux.
func Wrap(nc net.Conn) net.Conn {
	tcp, ok := nc.(*net.TCPConn)
	if !ok || runtime.GOOS != "linux" {
		return nc
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nc
	}
	_ = raw.Control(retransmitSoon) // it fails only after Close
	c := &conn{TCPConn: tcp, raw: raw}
	c.in.try = func(fd uintptr) bool {
		c.in.n, c.in.err = read(fd, c.in.buf)
		return c.in.err != syscall.EAGAIN
	}
	c.out.try = func(fd uintptr) bool {
		c.out.n, c.out.err = write(fd, c.out.buf)
		return true
	}
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	if len(b) == 0 || len(b) > maxRaw {
		return c.TCPConn.Read(b)
	}
	c.in.Lock()
	defer c.in.Unlock()
	c.in.buf = b
	err := c.raw.Read(c.in.try)
	c.in.buf = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // The wrapper names the operation "raw-read".
	case c.in.err == syscall.EINTR:
		return c.TCPConn.Read(b)
	case c.in.err != nil:
		err = os.NewSyscallError("read", c.in.err)
	case c.in.n == 0:
		return 0, io.EOF
	default:
		return c.in.n, nil
	}
	return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) Write(b []byte) (int, error) {
	c.out.Lock()
	defer c.out.Unlock()
	n := c.tryWrite(b)
	if n == len(b) {
		return n, nil
	}
	rest, err := c.TCPConn.Write(b[n:])
	return n + rest, err
}

// TryWrite writes as many bytes as it can without waiting, and returns their number. It writes none unless [Wrap] has replaced
// the connection. It leaves errors to the next Write.
func TryWrite(nc net.Conn, b []byte) int {
	c, ok := nc.(*conn)
	if !ok || !c.out.TryLock() {
		return 0
	}
	defer c.out.Unlock()
	return c.tryWrite(b)
}

func (c *conn) tryWrite(b []byte) int {
	if len(b) == 0 || len(b) > maxRaw {
		return 0
	}
	c.out.buf = b
	err := c.raw.Write(c.out.try)
	c.out.buf = nil
	if err != nil || c.out.err != nil {
		return 0
	}
	return c.out.n
}

// Listener wraps the connections that it accepts.
type Listener struct{ net.Listener }

// Accept implements net.Listener.
func (l Listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return Wrap(nc), err
}
