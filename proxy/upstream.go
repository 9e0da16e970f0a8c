package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// The bounds of [upstreamConn.collect].
const (
	defaultCollectTime = 20 * time.Millisecond
	maxCollected       = 8 << 10
)

// An upstreamConn is a connection to the application.
type upstreamConn struct {
	net.Conn
	open   context.Context // open ends when Close calls end.
	end    context.CancelFunc
	isUsed atomic.Bool // isUsed says that the connection has been given a request.

	writing    sync.Mutex  // writing protects the fields below, and keeps the order of writes, as a socket's own lock does.
	bufferLeft int         // bufferLeft is how many further bytes Write may hold back.
	collected  []byte      // collected has the bytes that Write has held back.
	flushing   *time.Timer // flushing sends them at the time limit. It is nil unless the connection collects.
}

func newUpstreamConn(c net.Conn) *upstreamConn {
	open, end := context.WithCancel(context.Background())
	return &upstreamConn{Conn: c, open: open, end: end}
}

func upstreamConnOf(c net.Conn) *upstreamConn {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	return c.(*upstreamConn)
}

// collect holds the next writes back until a flush, but at most for the given time. A small body then leaves with its head, as it
// does from a browser or nginx. By itself, the transport sends the head alone. An application that ignores the body would then
// close the connection with unread data, and that reset can destroy its answer.
func (c *upstreamConn) collect(limit time.Duration) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.bufferLeft = maxCollected
	c.flushing = time.AfterFunc(limit, c.flush)
}

func (c *upstreamConn) flush() {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.send(nil) // the next Write gets the same error
}

func (c *upstreamConn) flushWithNextWrite() {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.bufferLeft = 0
}

// Write implements [net.Conn], but discards what the application no longer accepts. The application may have answered without
// reading the body, and after an error the transport would drop that answer. The transport's read finds the end of the
// connection, too, and then closes it.
func (c *upstreamConn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if len(p) <= c.bufferLeft {
		c.bufferLeft -= len(p)
		c.collected = append(c.collected, p...)
		return len(p), nil
	}
	if err := c.send(p); errors.Is(err, net.ErrClosed) {
		return 0, err
	}
	return len(p), nil
}

// ReadFrom implements [io.ReaderFrom]. Without it, the transport would keep a second large buffer for each upload.
func (c *upstreamConn) ReadFrom(r io.Reader) (int64, error) { return copySparingly(c, r) }

// send writes the collected bytes and p, and collects no more. The caller holds c.writing.
func (c *upstreamConn) send(p []byte) error {
	if c.flushing != nil {
		c.flushing.Stop()
		p = append(c.collected, p...)
		c.flushing = nil
		c.collected = nil
		c.bufferLeft = 0
	}
	if len(p) == 0 {
		return nil
	}
	_, err := c.Conn.Write(p)
	return err
}

// CloseWrite ends the sending side.
func (c *upstreamConn) CloseWrite() error { return closeWrite(c.Conn) }

// Close implements [net.Conn].
func (c *upstreamConn) Close() error {
	defer c.end()
	return c.Conn.Close()
}
