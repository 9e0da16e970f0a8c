package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/fair"
)

// These bounds keep clients from exhausting a node:
//
//   - The API port accepts up to 16,384 connections, and the admin port 1024. When none is left, the host with the most
//     loses a waiting one. An IPv6 /64 network counts as one host.
//   - Headers may have 16 KiB, and a body 4 MiB. fasthttp bounds the extensions of its chunks.
//   - All bodies longer than 8 KiB share 64 MiB. Each may grow to a quarter of the rest, so the longest are refused
//     first, with 503.
//   - On the API port, a request must arrive within 10 s, and its answer must be read within 10 s.

// limitedListener limits the number of open connections, and shares them fairly among hosts. When the listener is full, a new
// connection replaces an idle one of the host with the most connections, as long as that host has more than the new connection's
// host. Otherwise the new connection gets a 503 and is closed.
type limitedListener struct {
	net.Listener
	max      int
	timeouts timeouts
	log      *slog.Logger
	refused  func(status int) // refused is called for each refused connection.

	// arrivals, departures and drops pace new connections, closing connections and dropped calls. They are separate, so that a
	// burst of one kind does not delay the others. They are nil on the admin port.
	arrivals, departures, drops *turnstile

	closing sync.Once
	closed  chan struct{}
	// sweep is the number of the last search for overdue connections. The connections use it as a coarse clock.
	sweep atomic.Uint64

	mu     sync.Mutex                // mu protects open, byHost and total.
	open   map[*limitedConn]struct{} // open has all connections, including evicted ones that have not closed yet.
	byHost map[string]int            // byHost counts the open connections of each host, without evicted ones.
	total  int                       // total is the sum of byHost.
	served sync.WaitGroup            // served counts the connections in open.
}

func newLimitedListener(l net.Listener, max int, timeouts timeouts, log *slog.Logger, refused func(status int)) *limitedListener {
	return &limitedListener{
		Listener: l, max: max, timeouts: timeouts, log: log, refused: refused,
		closed: make(chan struct{}), open: make(map[*limitedConn]struct{}), byHost: make(map[string]int),
	}
}

// Accept returns the next connection within the limit. It fails only after Close. It retries after other errors, such as a lack
// of file descriptors, because they are temporary, and returning one would end the server.
func (l *limitedListener) Accept() (net.Conn, error) {
	const minDelay, maxDelay = 5 * time.Millisecond, time.Second
	delay := minDelay
	for {
		c, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		}
		if err != nil {
			l.log.Warn("cannot accept connections, trying again", "address", l.Addr().String(), "error", err,
				"hint", "the usual cause is the limit of open files; raise it (LimitNOFILE)")
			select {
			case <-l.closed:
				return nil, err
			case <-time.After(delay):
			}
			delay = min(2*delay, maxDelay)
			continue
		}
		delay = minDelay
		limited := &limitedConn{Conn: c, listener: l, host: fair.Host(c)}
		limited.state.set(reading, l.sweep.Load())
		if l.admit(limited) {
			return limited, nil
		}
		l.refuse(c)
	}
}

// admit starts to count a connection, and evicts another one if the listener is full. It returns false if it cannot.
func (l *limitedListener) admit(c *limitedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total >= l.max && !l.evictFor(c.host) {
		return false
	}
	l.open[c] = struct{}{}
	l.byHost[c.host]++
	l.total++
	l.served.Add(1)
	return true
}

// evictFor evicts a connection in favour of a new one from the given host, and reports whether it did. In a flood, no connection
// may be idle. Then evictFor chooses a busy one, which closes after its answer, as long as only a few evicted connections are
// still open. The caller must hold mu.
func (l *limitedListener) evictFor(host string) bool {
	victim, busy := l.findVictim(host)
	switch {
	case victim != nil:
		abort(victim.Conn)
	case busy != nil && len(l.open) < l.max+l.max/16:
		victim = busy
	default:
		return false
	}
	l.forget(victim)
	victim.evicted.Store(true)
	return true
}

// findVictim returns the connection to close in favour of a new one from the given host. It looks at the host with the most
// connections, which must have more than the given host would have. victim is that host's connection that has been idle longest,
// and busy is one whose call is being decided. Either may be nil. The caller must hold mu.
func (l *limitedListener) findVictim(host string) (victim, busy *limitedConn) {
	greediest, most := "", l.byHost[host]+1
	for other, n := range l.byHost {
		if n > most {
			greediest, most = other, n
		}
	}
	if greediest == "" {
		return nil, nil
	}
	var oldest uint64
	now := l.sweep.Load()
	for c := range l.open {
		if c.host != greediest || c.evicted.Load() {
			continue
		}
		p, began := c.state.get()
		if p == deciding {
			busy = c
		}
		// A request that began in this sweep or the last one may soon be answered.
		waits := p == idle || p == reading && now-began >= 2
		if waits && (victim == nil || began < oldest) {
			victim, oldest = c, began
		}
	}
	return victim, busy
}

// forget stops counting a connection against the limit. The caller must hold mu.
func (l *limitedListener) forget(c *limitedConn) {
	l.total--
	if l.byHost[c.host]--; l.byHost[c.host] == 0 {
		delete(l.byHost, c.host)
	}
}

// Close closes the listener. Further calls do nothing.
func (l *limitedListener) Close() error {
	var err error
	l.closing.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
	})
	return err
}

// closeConnections closes all connections, and waits until their goroutines have noticed.
// Accept must have ended.
func (l *limitedListener) closeConnections() {
	l.mu.Lock()
	for c := range l.open {
		abort(c.Conn) // The goroutine that serves the connection then calls Close.
	}
	l.mu.Unlock()
	l.served.Wait()
}

// abort closes a connection without TLS's closing message, which could block.
func abort(c net.Conn) {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	c.Close()
}

// refuse answers that there are too many connections, and closes c. It never waits for the client, because the answer fits into
// the socket's empty buffer.
func (l *limitedListener) refuse(c net.Conn) {
	a := (&Problem{Status: http.StatusServiceUnavailable, Detail: "too many connections"}).Answer()
	l.refused(a.Status)
	l.log.Warn("too many connections, so new ones are refused; look for a flood, or raise the limit of open files or of memory",
		"address", l.Addr().String(), "connections", l.max, "peer", c.RemoteAddr().String())
	if _, secured := c.(*tls.Conn); secured {
		abort(c) // An answer would have to wait for the TLS handshake.
		return
	}
	if err := c.SetWriteDeadline(time.Now().Add(time.Second)); err == nil {
		fmt.Fprintf(c, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nRetry-After: 1\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
			a.Status, http.StatusText(a.Status), a.ContentType, len(a.Body), a.Body)
	}
	c.Close()
}

// limitedConn is a connection that a limitedListener has accepted.
type limitedConn struct {
	net.Conn
	listener *limitedListener
	host     string
	state    phaseState
	// evicted is true if the connection must close in favour of another one. It is set with the listener's mu held.
	evicted atomic.Bool
	unread  atomic.Bool // unread is true if the server has answered a request without reading its end.

	beginning sync.Once // beginning makes the first Read pass the turnstile for arrivals.
}

// CloseWrite lets net/http send its last answer before it closes the connection.
func (c *limitedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// discardRest reads the rest of a request for up to a second. Closing the connection while
// the client still sends would reset it, and the client might lose the answer. A proxy
// could take that for a dead node, and let a refused request pass.
func (c *limitedConn) discardRest() {
	if c.CloseWrite() == nil && c.Conn.SetReadDeadline(time.Now().Add(time.Second)) == nil {
		_, _ = io.CopyN(io.Discard, c.Conn, MaxBodyBytes)
	}
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	if c.unread.Load() {
		c.discardRest()
	}
	l := c.listener
	l.departures.pass(c.host, 1)
	l.mu.Lock()
	if _, ok := l.open[c]; ok {
		delete(l.open, c)
		if !c.evicted.Load() {
			l.forget(c)
		}
		l.served.Done()
	}
	l.mu.Unlock()
	return c.Conn.Close()
}
