package server

import (
	"crypto/tls"
	"hash/crc32"
	"runtime"
	"time"

	"weir/internal/socket"
)

// turnstile paces a burst of goroutines. It lets them pass in groups, with a pause after each group.
//
// Opening a connection, closing it and dropping a call never wait for a peer. When thousands of goroutines do so at once, Go's
// scheduler puts heartbeats and the answers of peers behind all of them, and the node seems to hang.
type turnstile struct {
	group int // group is the total weight that may pass between two pauses.
	// hostQueues makes hosts take turns. A hash of the host chooses one of these semaphores, and only the goroutine that holds it
	// competes for turn.
	hostQueues [64]chan struct{}

	turn   chan struct{} // turn is full while a goroutine passes. It guards the fields below.
	passed int           // passed is the weight that has passed in this group.
	began  time.Time     // began is when the first goroutine of this group passed.
}

const (
	groupPerCPU = 8
	groupPause  = time.Millisecond
	crowdTime   = 50 * time.Millisecond // A group that took longer than this to fill is no burst, and needs no pause.

	handshakeWeight = 8 // A TLS handshake takes about as long as so many plain connections.
)

func newTurnstile() *turnstile {
	t := &turnstile{group: groupPerCPU * runtime.GOMAXPROCS(0), turn: make(chan struct{}, 1)}
	for i := range t.hostQueues {
		t.hostQueues[i] = make(chan struct{}, 1)
	}
	return t
}

// pass blocks until the caller may continue with work that counts for weight goroutines. Hosts take turns. A nil turnstile never
// blocks.
func (t *turnstile) pass(host string, weight int) {
	if t == nil {
		return
	}
	hostQueue := t.hostQueues[crc32.ChecksumIEEE([]byte(host))%uint32(len(t.hostQueues))]
	hostQueue <- struct{}{}
	defer func() { <-hostQueue }()
	t.turn <- struct{}{}
	defer func() { <-t.turn }()
	if t.passed >= t.group {
		if time.Since(t.began) < crowdTime {
			time.Sleep(groupPause)
		}
		t.passed = 0
	}
	if t.passed == 0 {
		t.began = time.Now()
	}
	t.passed += weight
}

// begin waits for the first bytes of the connection, and then passes the turnstile for arrivals.
func (c *limitedConn) begin() {
	weight := 1
	if _, secured := c.Conn.(*tls.Conn); secured {
		weight = handshakeWeight
	}
	socket.AwaitData(c.Conn)
	c.listener.arrivals.pass(c.host, weight)
}
