package envoyfront

import (
	"container/list"
	"context"
	"net"
	"sync"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"weir/internal/fair"
	"weir/internal/memory"
)

// Envoy's port has these bounds:
//
//   - files: 4 MiB each; together 32 MiB and a million values, or about 75,000 descriptors.
//   - connections: 16,384, with 1,024 concurrent calls each; gateways reconnect after about 10 minutes.
//   - a call: 10 s to arrive; 256 KiB of headers; 1,000 descriptors, 16,000 with their entries.
//   - its message: 4 MiB; 256 KiB unpacked from gzip; 4 KiB for health and reflection.
//   - all unfinished calls and headers: 64 MiB, at least 16 KiB a call. Beyond it, the host that holds most loses its
//     largest connection. The 16 KiB of up to 12,288 decisions come on top, so that the node's queue is full first.
//
// A node with less than 1 GiB allows proportionally fewer connections and exempt calls.

const (
	maxMemory      = 64 << 20 // bytes that all calls may hold together
	callMemory     = 16 << 10 // bytes for the stream and the goroutine of a call, without its headers and message
	arrivalTimeout = 10 * time.Second

	// maxExemptCalls is how many calls for a decision are exempt from the charge of callMemory. It equals the number of decisions
	// that a node's queue can hold: 8,192 wait, and up to 4,096 run. So a flood fills the queue before the budget, gets
	// UNAVAILABLE, and keeps its connections.
	maxExemptCalls = 8192 + 4096
)

var (
	errMemory = status.Error(codes.ResourceExhausted, "unfinished calls hold more than 64 MiB")
	errLate   = status.Error(codes.DeadlineExceeded, "the call did not arrive within 10 s")
)

// budget bounds the memory of calls, and the time that they may take to arrive.
//
// gRPC buffers a whole message before it reports anything, so the budget counts at the connection: every byte since the start of
// the connection's oldest pending call may still be in memory. Calls take milliseconds, so this is little unless a call stalls.
// Beyond maxMemory, the host that holds the most memory loses its largest connection.
type budget struct {
	refused func(from net.Addr, cause error) // refused is called for each call that the budget ends.
	memory  int64                            // memory is the process's memory in bytes. Less than 1 GiB lowers the number of exempt calls.

	mu          sync.Mutex           // mu guards the fields below, and the mutable fields of all connections and calls.
	held        int64                // held is the bytes that all open connections hold.
	exemptCalls int                  // exemptCalls counts the unfinished calls that are not charged callMemory.
	conns       map[*connection]bool // conns has the connections that are open.
}

// connection is a connection whose bytes count in a budget.
type connection struct {
	net.Conn
	budget *budget
	host   string

	pending list.List    // pending has each *call that may receive more bytes, the oldest first.
	frames  frameScanner // frames measures incomplete headers, which gRPC buffers without reporting them.
	read    int64        // read counts all bytes that the connection has received.
	charged int64        // charged is the sum of the charges of its calls.
	unsent  int64        // unsent is the bytes of answers that are not written yet.
	held    int64        // held is the connection's part of budget.held.
}

// call tracks the memory and the arrival of one call in a budget.
type call struct {
	conn    *connection
	method  string
	cancel  context.CancelFunc
	timer   *time.Timer   // timer ends the call if it does not arrive within arrivalTimeout.
	pending *list.Element // pending is the call's element of conn.pending. It is nil once nothing more can arrive.
	start   int64         // start is the value of conn.read when the call began.
	charged int64         // charged is the bytes that the call holds until its end, and 0 afterwards.
	exempt  bool          // exempt is true while the call counts in budget.exemptCalls.

	// stopWatching cancels the callback that ends the call when its context ends. Once gRPC has begun a call, gRPC reports the
	// end itself.
	stopWatching func() bool
}

// listener adds each connection that it accepts to a budget.
type listener struct {
	net.Listener
	budget *budget
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &connection{Conn: conn, budget: l.budget, host: fair.Host(conn), frames: newFrameScanner()}
	c.update(func() { l.budget.conns[c] = true })
	return c, nil
}

// connAddr is a remote address that points back to its connection. The address is all that gRPC reveals to a call about its
// connection.
type connAddr struct {
	net.Addr
	conn *connection
}

func (c *connection) RemoteAddr() net.Addr { return connAddr{c.Conn.RemoteAddr(), c} }

func (c *connection) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.update(func() {
		c.read += int64(n)
		c.frames.Scan(b[:n])
	})
	return n, err
}

func (c *connection) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.update(func() { c.unsent = max(0, c.unsent-int64(n)) })
	return n, err
}

func (c *connection) Close() error {
	c.update(c.remove)
	return c.Conn.Close()
}

// remove takes the connection out of the budget. The caller must hold budget.mu.
func (c *connection) remove() {
	c.budget.held -= c.held
	c.held = 0
	delete(c.budget.conns, c)
}

// update runs change with budget.mu held, and recomputes the connection's memory. It then drops connections until the total is
// within maxMemory.
func (c *connection) update(change func()) {
	b := c.budget
	b.mu.Lock()
	change()
	if b.conns[c] {
		held := c.charged + c.unsent + int64(c.frames.PendingHeaderBytes())
		if oldest := c.pending.Front(); oldest != nil {
			held += min(c.read-oldest.Value.(*call).start, int64(c.pending.Len())*maxMessage)
		}
		b.held, c.held = b.held+held-c.held, held
	}
	var ended []*call
	for b.held > maxMemory {
		greedy := b.greediest()
		greedy.remove()
		_ = greedy.SetDeadline(time.Unix(1, 0)) // A past deadline makes gRPC close the connection. Close could block under TLS.
		for greedy.pending.Len() > 0 {
			call := greedy.pending.Front().Value.(*call)
			call.end()
			ended = append(ended, call)
		}
	}
	b.mu.Unlock()
	for _, call := range ended {
		b.refused(call.conn.RemoteAddr(), errMemory)
	}
}

// greediest returns the largest connection of the host that holds the most memory. The caller must hold b.mu.
func (b *budget) greediest() (found *connection) {
	hosts := make(map[string]int64)
	for c := range b.conns {
		hosts[c.host] += c.held
	}
	for c := range b.conns {
		if found == nil || hosts[c.host] > hosts[found.host] || c.host == found.host && c.held > found.held {
			found = c
		}
	}
	return found
}

// begin adds a call whose headers have the given number of bytes. It returns nil if the connection is closed.
func (c *connection) begin(method string, headers int, cancel context.CancelFunc) (added *call) {
	c.update(func() {
		if c.budget.conns[c] {
			added = &call{conn: c, method: method, cancel: cancel, start: c.read, charged: callMemory + int64(headers)}
			added.pending, added.timer = c.pending.PushBack(added), time.AfterFunc(arrivalTimeout, added.expire)
			c.charged += added.charged
			added.tryExempt()
		}
	})
	return added
}

// expire ends the call if it has not fully arrived yet. The call's timer runs it after arrivalTimeout.
func (c *call) expire() {
	late := false
	c.conn.update(func() {
		if late = c.pending != nil; late {
			c.end()
		}
	})
	if late {
		c.conn.budget.refused(c.conn.RemoteAddr(), errLate)
	}
}

// The callers of the following methods must hold budget.mu.

// tryExempt exempts a call for a decision from the charge of callMemory, unless too many calls are exempt already.
func (c *call) tryExempt() {
	if c.method != rls.RateLimitService_ShouldRateLimit_FullMethodName {
		return
	}
	if b := c.conn.budget; b.exemptCalls < memory.Scale(maxExemptCalls, b.memory) {
		b.exemptCalls++
		c.exempt = true
		c.charge(-callMemory)
	}
}

// charge adds bytes that the call holds until its end.
func (c *call) charge(bytes int64) {
	if c.charged > 0 {
		c.charged += bytes
		c.conn.charged += bytes
	}
}

// arrive notes that the client has finished sending.
func (c *call) arrive() {
	if c.pending != nil {
		c.timer.Stop()
		c.conn.pending.Remove(c.pending)
		c.pending = nil
	}
}

// end returns the call's memory to the budget, and cancels its context. It may be called more than once.
func (c *call) end() {
	if c.exempt {
		c.exempt = false
		c.conn.budget.exemptCalls--
	}
	c.arrive()
	c.charge(-c.charged)
	c.cancel()
}
