package ring

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"weir/internal/fair"
)

// These constants limit gossip streams.
const (
	// maxStreams is how many streams peers may have open at once.
	maxStreams = 64
	// maxStreamSize is how many bytes may be read from one stream. A thousand members take half of it.
	maxStreamSize = 1 << 20
	// maxStreamTime is how long a stream may stay open.
	maxStreamTime = 5 * time.Second
)

// guard limits the number, size and duration of gossip streams. The library would buffer up
// to 20 MiB for each of any number of streams.
type guard struct {
	Transport
	// log gets a warning when a stream is closed because there are too many.
	log *slog.Logger
	// accepted hands the streams that peers have opened to the library.
	accepted chan net.Conn
	// open has the streams that peers have opened, and closes one if there are too many.
	open fair.Conns
	// extra maps an address to the time.Duration that [guard.extend] adds to the timeouts of joins there. An address at which
	// joins have timed out gets more time, although the library has one timeout for all addresses.
	extra sync.Map

	// ctx ends with Shutdown.
	ctx    context.Context
	cancel context.CancelFunc
	// workers lets Shutdown wait for the goroutines that accept and discard streams.
	workers sync.WaitGroup
}

func newGuard(inner Transport, log *slog.Logger) *guard {
	g := &guard{Transport: inner, log: log, accepted: make(chan net.Conn), open: fair.Conns{Limit: maxStreams}}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// serve begins to pass the peers' streams to the library. It must wait until the library has started, because the library
// listens before it knows its own node. A peer's report that this node has left would be dropped then, instead of refuted, and
// the peers would ignore the restarted node for seconds.
func (g *guard) serve() { g.workers.Go(g.accept) }

// StreamCh implements memberlist.Transport.
func (g *guard) StreamCh() <-chan net.Conn { return g.accepted }

// DialTimeout implements memberlist.Transport.
func (g *guard) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	var extra time.Duration
	// Only joins get more time. A probe has a shorter timeout, and must stay quick.
	if d, ok := g.extra.Load(address); ok && timeout == joinTimeout {
		extra = d.(time.Duration)
	}
	c, err := g.Transport.DialTimeout(address, timeout+extra)
	if err != nil {
		return nil, err
	}
	return g.newStream(c, extra), nil
}

// extend adds to the timeouts of joins at an address until undo is called. The library has one timeout for all addresses.
func (g *guard) extend(address string, extra time.Duration) (undo func()) {
	g.extra.Store(address, extra)
	return func() { g.extra.Delete(address) }
}

// Shutdown implements memberlist.Transport. It may be called again.
func (g *guard) Shutdown() error {
	g.workers.Go(g.drain)
	err := g.Transport.Shutdown()
	g.cancel()
	g.workers.Wait()
	g.open.Close()
	return err
}

// drain discards what the transport receives during Shutdown. The transport would otherwise block if the library has never
// started to read from it.
func (g *guard) drain() {
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.PacketCh():
		case c := <-g.Transport.StreamCh():
			c.Close()
		}
	}
}

func (g *guard) accept() {
	for {
		select {
		case <-g.ctx.Done():
			return
		case c := <-g.Transport.StreamCh():
			s := g.newStream(c, 0)
			if cut := g.open.Add(s); cut != nil {
				g.log.Warn("too many gossip connections, so the oldest is closed; let only nodes reach the --gossip port", "peer", cut.RemoteAddr().String())
			}
			select {
			case g.accepted <- s:
			case <-g.ctx.Done():
				s.Close()
				return
			}
		}
	}
}

// stream is a connection of limited size and duration.
type stream struct {
	net.Conn
	// guard has made the stream. Close removes the stream from that guard's list of open streams.
	guard *guard
	// timer closes the connection when its time is over.
	timer *time.Timer
	// left is the number of bytes that may still be read.
	left int

	// extra is added to maxStreamTime and to each deadline. It is 0 unless the stream is for a join with an extended timeout.
	extra time.Duration
	// forget cancels the callback by which the guard's Shutdown would close the connection.
	forget func() bool
}

func (g *guard) newStream(c net.Conn, extra time.Duration) *stream {
	cut := func() { c.Close() }
	return &stream{
		Conn: c, guard: g, timer: time.AfterFunc(maxStreamTime+extra, cut), left: maxStreamSize,
		extra: extra, forget: context.AfterFunc(g.ctx, cut),
	}
}

// SetDeadline implements net.Conn.
func (s *stream) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		t = t.Add(s.extra)
	}
	return s.Conn.SetDeadline(t)
}

var errStreamSize = fmt.Errorf("a gossip stream of more than %d bytes", maxStreamSize)

// Read implements net.Conn.
func (s *stream) Read(b []byte) (int, error) {
	if s.left == 0 {
		return 0, errStreamSize
	}
	n, err := s.Conn.Read(b[:min(len(b), s.left)])
	s.left -= n
	return n, err
}

// Close implements net.Conn.
func (s *stream) Close() error {
	s.timer.Stop()
	s.forget()
	s.guard.open.Remove(s)
	return s.Conn.Close()
}
