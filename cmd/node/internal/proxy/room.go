package proxy

import (
	"math"
	"time"

	"golang.org/x/net/http2"
)

// defaultSilence is how long the connection of a proxy in front must have been silent before it makes room.
const defaultSilence = time.Second

// makeRoom ends a connection that has no request, if there is one that can be spared.
func (l *listener) makeRoom() {
	if !l.isBehindProxy {
		if c := l.findQuiet(); c != nil {
			c.abort()
		}
		return
	}
	c := l.findSilent()
	switch {
	case c == nil:
	case !c.isSilentFor(l.silence): // a request has arrived during the search
	case c.isIdleHTTP2() && !c.hasGoAway.Load():
		c.goAway()
	default:
		c.abort()
	}
}

// findQuiet returns a visitor's connection to close, or nil. Of those without a request, it takes the host with the most
// connections, and then the one that has been quiet longest. It awaits no silence, which a visitor could break for ever.
func (l *listener) findQuiet() (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var most int
	var oldest int64
	for c := range l.conns {
		sendsAllowedResponse := c.isAllowed.Load() && c.isActive() // its end may outlast the handler
		if c.requests.Load() > 0 || sendsAllowedResponse {
			continue
		}
		n := l.byHost[c.host]
		since := c.quietSince.Load()
		winsTie := n == most && since < oldest
		if n > most || winsTie {
			found, most, oldest = c, n, since
		}
	}
	if now()-oldest < int64(grace) {
		return nil
	}
	return found
}

// findSilent returns a proxy's connection to close, or nil. Of the silent ones, it takes the one that has been idle
// longest. A proxy reuses the others first, and would lose a POST that crosses the close.
func (l *listener) findSilent() (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if c.requests.Load() > 0 || c.isActive() {
			continue
		}
		isIdler := found == nil || c.quietSince.Load() < found.quietSince.Load()
		if isIdler && c.isSilentFor(l.silence) {
			found = c
		}
	}
	return found
}

// goAway asks the peer of an idle connection of HTTP/2 to close it. The frame names the highest possible stream, so a
// call that crosses it is still served. net/http can send it only on all connections at once.
func (c *conn) goAway() {
	c.hasGoAway.Store(true)
	c.waitingSince.Store(now())                                                      // the peer has the time of a further silence for that
	go http2.NewFramer(c.Conn, nil).WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil) // abort ends it
}
