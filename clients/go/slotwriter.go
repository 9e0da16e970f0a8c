package weir

import (
	"bufio"
	"errors"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
)

// slotWriter releases the slots of a request before its client can see that the response is complete. Otherwise the client's next
// request could reach weir before the release.
//
// net/http ends most responses only after the handler has returned. The exception is a response
// of known length, so slotWriter withholds its last byte.
type slotWriter struct {
	http.ResponseWriter
	release func() // release frees the slots, waits for weir's answer, and may be called again.
	isHead  bool

	started bool           // started is true once the status is set.
	left    int64          // left is the number of bytes that the handler has yet to write. It is negative if unknown.
	last    []byte         // last is the withheld last byte, or nil.
	conn    *hijackedSlots // conn is nil unless the handler has hijacked the connection.
}

// WriteHeader implements [http.ResponseWriter].
func (w *slotWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		w.start(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

// start notes the length of the response.
func (w *slotWriter) start(status int) {
	if w.started {
		return
	}
	w.started = true
	if status == http.StatusNoContent || status == http.StatusNotModified {
		return
	}
	var err error
	if w.left, err = strconv.ParseInt(w.Header().Get("Content-Length"), 10, 64); err != nil || w.isHead {
		w.left = -1
	}
}

// Write implements [http.ResponseWriter].
func (w *slotWriter) Write(p []byte) (int, error) {
	w.start(http.StatusOK)
	if w.last != nil && len(p) > 0 {
		return 0, http.ErrContentLength
	}
	if len(p) == 0 || int64(len(p)) != w.left {
		n, err := w.ResponseWriter.Write(p)
		if w.left > 0 {
			w.left -= int64(n)
		}
		return n, err
	}
	n, err := w.ResponseWriter.Write(p[:len(p)-1])
	if err != nil {
		return n, err
	}
	w.left, w.last = 0, []byte{p[len(p)-1]}
	return len(p), nil
}

// FlushError flushes for [http.ResponseController]. A handler that flushes a complete response
// wants its client to go on, so that releases the slots.
func (w *slotWriter) FlushError() error {
	w.start(http.StatusOK)
	if w.isHead {
		// The header is the whole response, but the work of a stream has only begun.
		_, err := w.ResponseWriter.Write(nil)
		return err
	}
	if w.left == 0 {
		w.complete()
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements [http.Flusher].
func (w *slotWriter) Flush() { w.FlushError() }

// Unwrap gives [http.ResponseController] access to deadlines.
func (w *slotWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// CloseNotify implements the deprecated http.CloseNotifier, which Gin requires for streams.
func (w *slotWriter) CloseNotify() <-chan bool { return closeNotify(w.ResponseWriter) }

func closeNotify(w http.ResponseWriter) <-chan bool {
	if notifier, ok := w.(interface{ CloseNotify() <-chan bool }); ok {
		return notifier.CloseNotify()
	}
	return nil
}

// complete releases the slots, and then writes the last byte.
func (w *slotWriter) complete() {
	w.release()
	if w.last != nil {
		w.ResponseWriter.Write(w.last) // this fails only if the client has disconnected
		w.last = nil
	}
}

// end must be called when the handler has ended.
func (w *slotWriter) end() {
	if w.conn != nil {
		w.conn.leave()
	} else {
		w.complete()
	}
}

// Hijack implements [http.Hijacker]. The slots last until the handler has ended and the
// connection is closed.
func (w *slotWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	w.conn = &hijackedSlots{release: w.release}
	w.conn.users.Store(2)
	hijacked := &hijackedConn{conn, sync.OnceFunc(w.conn.leave)}
	// The garbage collector closes a forgotten connection without calling Close.
	runtime.AddCleanup(hijacked, func(leave func()) { go leave() }, hijacked.leave)
	return hijacked, buffers, nil
}

// hijackedSlots are the slots of a request whose connection is hijacked. They are released when both of their users have left:
// the handler, and the connection.
type hijackedSlots struct {
	release func()
	users   atomic.Int32
}

func (s *hijackedSlots) leave() {
	if s.users.Add(-1) == 0 {
		s.release()
	}
}

// hijackedConn is a connection that holds slots.
type hijackedConn struct {
	net.Conn
	leave func()
}

// Close implements [net.Conn]. It releases first, so that the client can reconnect at once.
func (c *hijackedConn) Close() error {
	c.leave()
	return c.Conn.Close()
}

// CloseWrite ends the sending side, for tunnels.
func (c *hijackedConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

// NetConn returns the server's connection.
func (c *hijackedConn) NetConn() net.Conn { return c.Conn }
