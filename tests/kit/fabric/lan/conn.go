package lan

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// conn is one end of a connection. Reads and writes may be concurrent, but the bytes of two
// concurrent writes may mix.
type conn struct {
	network       *Network
	host          string // that has this end
	in, out       *stream
	local, remote addr
	discards      atomic.Bool // see SetLinger
}

func (c *conn) Read(p []byte) (int, error)         { return c.in.read(p) }
func (c *conn) Write(p []byte) (int, error)        { return c.out.write(p) }
func (c *conn) LocalAddr() net.Addr                { return c.local }
func (c *conn) RemoteAddr() net.Addr               { return c.remote }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.in.setDeadline(&c.in.readBy, t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.out.setDeadline(&c.out.writeBy, t) }
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// CloseWrite closes the sending direction, as it does for TCP.
func (c *conn) CloseWrite() error {
	c.out.change(func() { c.out.writerGone = true })
	return nil
}

// Closed reports whether this end is closed, or the other one has stopped sending.
func (c *conn) Closed() bool {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	return c.in.readerGone || c.in.writerGone
}

// SetLinger with 0 has Close discard the bytes that a cut holds back, as it does for TCP.
func (c *conn) SetLinger(seconds int) error {
	c.discards.Store(seconds == 0)
	return nil
}

func (c *conn) Close() error {
	if passable, _ := c.out.passable(); !passable && c.discards.Load() {
		c.out.change(func() { c.out.chunks, c.out.size = nil, 0 })
	}
	c.network.mu.Lock()
	delete(c.network.conns, c)
	c.network.mu.Unlock()
	c.in.change(func() { c.in.readerGone = true })
	c.out.change(func() { c.out.writerGone = true })
	return nil
}

// stream is one direction of a connection. Bytes arrive after the delay of the network, but not
// while the hosts are cut off. The end of the stream follows the last byte without a delay.
type stream struct {
	network  *Network
	from, to string
	dialed   string // the address of the listener, if the stream leads there

	mu                     sync.Mutex
	changed                chan struct{} // closed and replaced at every change
	chunks                 []chunk
	size                   int
	readBy, writeBy        time.Time
	readerGone, writerGone bool
}

type chunk struct {
	data []byte
	at   time.Time // of arrival
}

func (n *Network) newStream(from, to string) *stream {
	return &stream{network: n, from: from, to: to, changed: make(chan struct{})}
}

func (s *stream) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	s.announce()
}

// announce wakes all goroutines that wait for a change. mu is held.
func (s *stream) announce() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *stream) setDeadline(field *time.Time, t time.Time) error {
	s.change(func() { *field = t })
	return nil
}

// progress is the result of a step of reading or writing: the bytes moved, or an error, or else
// the events to wait for besides a change.
type progress struct {
	n     int
	err   error
	next  time.Time       // when the next bytes arrive, if they are on the way
	heals <-chan struct{} // nil if the hosts are connected
}

func (s *stream) read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	return s.until(&s.readBy, func() progress {
		passable, heals := s.passable()
		switch {
		case s.readerGone:
			return progress{err: net.ErrClosed}
		case !passable:
			return progress{heals: heals}
		case len(s.chunks) == 0 && s.writerGone:
			return progress{err: io.EOF}
		case len(s.chunks) == 0:
			return progress{}
		case time.Now().Before(s.chunks[0].at):
			return progress{next: s.chunks[0].at}
		}
		n := copy(p, s.chunks[0].data)
		s.chunks[0].data = s.chunks[0].data[n:]
		if len(s.chunks[0].data) == 0 {
			s.chunks = s.chunks[1:]
		}
		s.size -= n
		return progress{n: n}
	})
}

func (s *stream) write(p []byte) (n int, err error) {
	for len(p) > 0 {
		m, err := s.until(&s.writeBy, func() progress {
			passable, heals := s.passable()
			switch {
			case s.writerGone:
				return progress{err: net.ErrClosed}
			case s.readerGone && passable:
				return progress{err: ErrReset}
			}
			m := min(len(p), s.network.Capacity-s.size)
			if m > 0 {
				at := time.Now().Add(s.network.travel(s.from, s.to, m))
				s.chunks = append(s.chunks, chunk{append([]byte(nil), p[:m]...), at})
				s.size += m
				s.network.sent(s.from, s.to, m)
			}
			return progress{n: m, heals: heals}
		})
		n += m
		if err != nil {
			return n, err
		}
		p = p[m:]
	}
	return n, nil
}

// until repeats a step after each change and event, until it has moved bytes or failed, or until
// the deadline.
func (s *stream) until(by *time.Time, step func() progress) (int, error) {
	for {
		s.mu.Lock()
		if !by.IsZero() && !time.Now().Before(*by) {
			s.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		}
		did := step()
		if did.n > 0 {
			s.announce()
		}
		if !by.IsZero() && (did.next.IsZero() || by.Before(did.next)) {
			did.next = *by
		}
		changed := s.changed
		s.mu.Unlock()
		if did.n > 0 || did.err != nil {
			return did.n, did.err
		}
		wait(changed, did.heals, did.next)
	}
}

func wait(changed, heals <-chan struct{}, next time.Time) {
	var due <-chan time.Time
	if !next.IsZero() {
		timer := time.NewTimer(time.Until(next))
		defer timer.Stop()
		due = timer.C
	}
	select {
	case <-changed:
	case <-heals:
	case <-due:
	}
}
