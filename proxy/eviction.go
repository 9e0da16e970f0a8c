package proxy

import (
	"math"
	"time"

	"golang.org/x/net/http2"

	"weir/internal/socket"
)

// At the bound on connections, the listener must close one for each new one. But a proxy in front loses a POST that crosses the
// close of an idle connection of HTTP/1. The shorter a connection has rested, the likelier that is. So the listener prefers to
// end the connection of the next response, with Connection: close. It closes a silent connection only if no response comes within
// the grace, or if that connection is out of use.
const (
	defaultSilence = time.Second // defaultSilence is the shortest silence after which a proxy's connection is closed.
	outOfUse       = 10          // outOfUse is the multiple of that silence after which a connection is out of use.
)

// evict ends a connection that can be spared, or asks for one to end. waited is how long the new connection has waited for its
// place.
func (l *listener) evict(waited time.Duration) {
	if !l.isBehindProxy {
		if c := l.findQuiet(); c != nil {
			c.abort()
		}
		return
	}
	c := l.findSilent()
	switch {
	case c == nil:
		l.wantsEviction.Store(true)
	case c.hasGoAway.Load():
		c.Close() // The close lingers, because the peer may still be reading a response, and sending pings.
	case c.isIdleHTTP2():
		c.goAway()
	case c.isSilentFor(outOfUse * l.silence):
		c.abort()
	case waited < l.patience:
		l.wantsEviction.Store(true)
	case c.isSilentFor(l.silence): // A request may have arrived during the search.
		c.abort()
	}
}

// volunteersForEviction reports whether the connection of a request should end with its response, because a new connection waits.
// It clears wantsEviction, so only one connection ends each time that the listener sets it.
func (v *visit) volunteersForEviction() bool {
	wantsEviction := &v.proxy.listener.wantsEviction
	return v.request.ProtoMajor == 1 && wantsEviction.Load() && wantsEviction.Swap(false)
}

// findQuiet returns a visitor's connection to close, or nil. Among the connections without a request, it prefers the host with
// the most connections, and then the connection that has been quiet longest. It does not require silence, which a visitor could
// break for ever.
func (l *listener) findQuiet() (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var most int
	var oldest int64
	for c := range l.conns {
		sendsAllowedResponse := c.isAllowed.Load() && c.isActive() // The end of a response may outlast its handler.
		if c.requests.Load() > 0 || sendsAllowedResponse {
			continue
		}
		n := l.byHost[c.host]
		since := c.quietSince.Load()
		winsTie := n == most && since < oldest
		isBetter := n > most || winsTie
		if isBetter && !c.flushesHTTP2() {
			found, most, oldest = c, n, since
		}
	}
	if now()-oldest < int64(grace) {
		return nil
	}
	return found
}

// findSilent returns a proxy's connection to close, or nil. It takes the silent connection that has been idle longest, because a
// proxy reuses the others first.
func (l *listener) findSilent() (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if c.requests.Load() > 0 || c.isActive() {
			continue
		}
		if c.isClosing.Load() { // it ends soon by itself
			continue
		}
		isIdler := found == nil || c.quietSince.Load() < found.quietSince.Load()
		if isIdler && c.isSilentFor(l.silence) && !c.flushesHTTP2() {
			found = c
		}
	}
	return found
}

// flushesHTTP2 reports whether the system still sends a response of an idle connection of HTTP/2. After a close, the
// peer's next frame would cause a reset, which destroys the rest.
func (c *conn) flushesHTTP2() bool { return c.isIdleHTTP2() && socket.HasUnsent(c.Conn) }

// goAway asks the peer of an idle connection of HTTP/2 to close it. The frame names the highest possible stream, so a
// call that crosses it is still served. net/http can send it only on all connections at once.
func (c *conn) goAway() {
	c.hasGoAway.Store(true)
	// The peer gets another period of silence to close the connection.
	c.waitingSince.Store(now())
	// If the write blocks, abort ends it.
	go http2.NewFramer(c, nil).WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil)
}
