package proxy

// The bound on connections allows for an ordinary request on each. But a visitor can make a connection hold much more:
// a long head, or with HTTP/2 hundreds of requests and their unread bodies. All of that shares a quarter of the memory.
// Beyond it, the connection that holds most is closed, but long heads that are unfinished go first.
//
// A quarter is at least fairMemory for each connection. So one whose head has no more than that and freeMemory is never
// closed for it.
//
// A closed connection keeps some memory for a moment: its requests that wait for weir's decision, and its unread bodies.
// A flood could add to that faster than it ends, so connections of HTTP/2 pause while it exceeds a quarter of the budget.
// Requests at the application do not count, because they can last long, and the limits bound them.

import (
	"bytes"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"

	"weir/internal/system/frames"
)

const (
	freeMemory   = 8 << 10  // of each connection, which is not charged
	fairMemory   = 16 << 10 // of each connection, which the budget always has room for
	lineMemory   = 200      // that net/http needs for a header besides its bytes
	streamMemory = 48 << 10 // of a request over HTTP/2, without its head and body
)

// holdings is what a connection holds of the budget.
type holdings struct {
	// These change with mu held.
	charged  atomic.Int64 // its part of listener.held
	longHead atomic.Int64 // by how much an unfinished head exceeds its fair share

	mu       sync.Mutex
	isClosed bool
	hasBegun bool // a request has its whole head, and the connection has not been idle since
	head     int  // of the present request; with HTTP/2, the longest since the connection was idle

	// Only HTTP/2 has these.
	in, out    frames.Scanner
	streams    map[uint32]struct{} // those that are open; a refusal's stays open until the visitor takes the answer
	lastStream uint32
	running    int  // the heads of the requests that the server runs
	ended      int  // at least the heads of the streams that outlast their requests
	unread     int  // bytes of bodies that the server has not yet given back to the connection's window
	hasWindow  bool // the server has opened that window, which gives nothing back
	undecided  int  // bytes of the requests that wait for weir's decision
	abandoned  int  // its part of listener.abandoned
}

// received accounts for bytes from the visitor.
func (h *holdings) received(p []byte) {
	h.in.Scan(p, func(f frames.Frame) {
		switch {
		case f.Type == http2.FrameHeaders && f.StreamID > h.lastStream:
			if h.streams == nil {
				h.streams = make(map[uint32]struct{})
			}
			h.streams[f.StreamID] = struct{}{}
			h.lastStream = f.StreamID
		case f.Type == http2.FrameData:
			h.unread += int(f.Length)
		case f.Type == http2.FrameRSTStream:
			delete(h.streams, f.StreamID)
		}
	})
	if h.in.IsOther() && !h.hasBegun {
		h.head += len(p) + lineMemory*bytes.Count(p, []byte("\n"))
	}
}

// sent accounts for bytes to the visitor.
func (h *holdings) sent(p []byte) {
	if h.in.IsOther() {
		return
	}
	h.out.Scan(p, func(f frames.Frame) {
		switch f.Type {
		case http2.FrameHeaders, http2.FrameData:
			if f.Flags.Has(http2.FlagDataEndStream) {
				delete(h.streams, f.StreamID)
			}
		case http2.FrameRSTStream:
			delete(h.streams, f.StreamID)
		case http2.FrameWindowUpdate:
			if f.StreamID != 0 {
				return
			}
			if h.hasWindow {
				h.unread = max(h.unread-f.Increment, 0) // net/http can give the bytes of a cancelled body back twice
			}
			h.hasWindow = true
		}
	})
}

// headSize returns the memory that the head of a request takes.
func headSize(r *http.Request) int {
	size := len(r.Method) + len(r.Host) + len(r.RequestURI) + lineMemory*len(r.Trailer)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + lineMemory
		}
	}
	return size
}

// begin accounts for a request whose head has arrived.
func (h *holdings) begin(size int) {
	if !h.hasBegun { // the estimate may include the start of the body
		h.head = 0
	}
	h.head = max(h.head, size)
	h.running += size
	h.hasBegun = true
}

// end accounts for a request that the server no longer runs.
func (h *holdings) end(size int) {
	h.running -= size
	h.ended += size
}

// rest accounts for the end of the connection's last response.
func (h *holdings) rest() {
	h.head = 0
	h.hasBegun = false
}

// size returns the bytes to charge while the server runs so many requests. One can outlast its stream.
func (h *holdings) size(requests int) int {
	switch {
	case h.isClosed:
		return 0
	case h.in.IsOther():
		return max(h.head-freeMemory, 0)
	}
	// Unfinished headers are compressed, and bodies arrive faster than those of closed connections are collected.
	buffered := 2 * (h.in.Head() + h.unread)
	streams := max(len(h.streams), requests)
	return max(streams*streamMemory+h.running+h.ended+buffered-freeMemory, 0)
}

// sizeAfterClose returns the bytes that a closed connection still holds while the server runs so many requests.
func (h *holdings) sizeAfterClose(requests int) int {
	if !h.isClosed || requests == 0 {
		return 0
	}
	return h.undecided + h.unread
}

// unfinished returns the size of a head that has begun to arrive.
func (h *holdings) unfinished() int {
	switch {
	case h.isClosed:
		return 0
	case !h.in.IsOther():
		return h.in.Head()
	case h.hasBegun:
		return 0
	}
	return h.head
}

// hold changes what the connection holds, and charges the budget.
func (c *conn) hold(change func(*holdings)) {
	h := &c.holdings
	h.mu.Lock()
	change(h)
	requests := int(c.requests.Load())
	h.ended = min(h.ended, max(len(h.streams)-requests, 0)*h.head)
	h.longHead.Store(int64(max(h.unfinished()-freeMemory-fairMemory, 0)))
	size := int64(h.size(requests))
	growth := size - h.charged.Swap(size)
	if growth != 0 {
		c.listener.held.Add(growth)
	}
	if abandoned := h.sizeAfterClose(requests); abandoned != h.abandoned {
		c.listener.abandoned.Add(int64(abandoned - h.abandoned))
		h.abandoned = abandoned
	}
	h.mu.Unlock()
	if growth > 0 {
		c.listener.enforceBudget()
	}
}

// setUndecided changes the bytes that a request holds while it waits for weir's decision.
func (v *visit) setUndecided(size int) {
	if growth := size - v.undecided; growth != 0 {
		v.undecided = size
		connOf(v.request).hold(func(h *holdings) { h.undecided += growth })
	}
}

// release frees the budget of a closed connection. Its unread bodies count for stallTime longer: by then each is either
// read or given up.
func (c *conn) release() {
	c.hold(func(h *holdings) { h.isClosed = true })
	if c.isHTTP2.Load() {
		time.AfterFunc(c.listener.stallTime, func() {
			c.hold(func(h *holdings) { h.unread = 0 })
		})
	}
}

// mustPause reports whether Read must wait until closed connections have freed their memory. A closed connection has no
// charge, so it never waits for itself.
func (c *conn) mustPause() bool {
	return c.listener.abandoned.Load() > c.listener.budget/4 && c.isHTTP2.Load() && c.holdings.charged.Load() > 0
}

// enforceBudget closes the connections that hold most, until the others fit.
func (l *listener) enforceBudget() {
	if l.held.Load() <= l.budget {
		return
	}
	l.enforcing.Lock()
	defer l.enforcing.Unlock()
	for l.held.Load() > l.budget {
		c := l.findLargest(func(h *holdings) int64 { return h.longHead.Load() })
		if c == nil {
			c = l.findLargest(func(h *holdings) int64 { return h.charged.Load() })
		}
		if c == nil {
			return
		}
		l.warnings.log("long headers or HTTP/2 requests take too much memory, so a connection is closed; look for a flood, or add memory")
		c.abort()
	}
}

func (l *listener) findLargest(sizeOf func(*holdings) int64) (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var most int64
	for c := range l.conns {
		if size := sizeOf(&c.holdings); size > most {
			found, most = c, size
		}
	}
	return found
}
