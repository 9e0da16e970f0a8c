package proxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"
)

const (
	// defaultFirstGrace is how long a new connection may be silent during a stop. Its client may be busy, or lose a packet.
	// Unlike the client of an idle connection, it does not expect a close.
	defaultFirstGrace = 500 * time.Millisecond

	pollInterval = 5 * time.Millisecond
)

// Close accepts no further connections, gives the requests that wait for a slot a last try, and waits for all requests
// until ctx ends. It then closes all connections, and waits for the release of their slots. It fails if it has cut off
// anything but WebSockets and event streams, which need not end.
func (p *Proxy) Close(ctx context.Context) error {
	p.drain(ctx)
	cutsOff := p.finite.Load() > 0
	p.listener.Close()
	<-p.served
	p.hangUp()
	p.listener.closeAll()
	for p.requests.Load() > 0 { // only their calls to weir remain, which have timeouts
		time.Sleep(pollInterval)
	}
	p.upstream.closeIdle()
	if cutsOff {
		return errors.New("requests were still under way at the end of --drain-timeout, and were cut off")
	}
	return nil
}

// drain lets each connection end with an answer that says Connection: close, or after a moment of silence.
//
// [http.Server.Shutdown] would drop each request whose head it has not read yet, wait 5 s for an unused connection,
// and notice the last answer up to 500 ms late.
func (p *Proxy) drain(ctx context.Context) {
	p.isStopping.Store(true)
	p.config.Limits.StopWaiting() // A request that got its slot later might not end in time.
	p.listener.Listener.Close()   // This closes only the socket, because an accepted connection may still wait for its place.
	firstGrace := cmp.Or(p.config.firstGrace, defaultFirstGrace)
	if p.upstream.h2c != nil {
		p.sendGoAway(ctx, firstGrace)
	}
	for ctx.Err() == nil {
		hasAll := isClosed(p.served) // This must precede closeSilent, which could otherwise miss a connection.
		isQuiet := p.closeSilent(firstGrace) == 0
		if hasAll && isQuiet && p.finite.Load() == 0 {
			return
		}
		time.Sleep(pollInterval)
	}
}

// sendGoAway asks the clients of HTTP/2 to make their next calls on a new connection. Only Shutdown can do that. sendGoAway waits
// first, because Shutdown drops the requests of HTTP/1.1 that are just arriving.
func (p *Proxy) sendGoAway(ctx context.Context, wait time.Duration) {
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
	ended, end := context.WithCancel(ctx)
	end()
	p.server.Shutdown(ended) // With a live context it would wait for the connections, which drain does better.
}

// closeSilent closes the connections that have no request, and have been silent for their grace. It returns the number of
// connections that a stop must still wait for.
func (p *Proxy) closeSilent(firstGrace time.Duration) (left int) {
	for _, c := range p.listener.all() {
		state := http.ConnState(c.state.Load())
		allowed := grace
		if state == http.StateNew {
			allowed = firstGrace
		}
		switch {
		case state == http.StateHijacked: // a WebSocket
		case c.isIdleHTTP2(): // net/http closes it after the GOAWAY
			left++
		case state != http.StateActive && c.isSilentFor(allowed):
			c.abort()
		default:
			left++
		}
	}
	return left
}

// stopCountingAsFinite takes the request out of Proxy.finite, so that a stop does not wait for it. It is called at the request's
// end, or at the head of a response that need not end.
func (v *visit) stopCountingAsFinite() {
	if v.isFinite {
		v.isFinite = false
		v.proxy.finite.Add(-1)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
