package proxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	h2cPoolSize = 128 // h2cPoolSize bounds the memory of the connections to the application.

	// spareIdle is how long a busy transport keeps a connection that it does not use. It must be long: at this interval, net/http
	// also makes a call wait for a needless dial, because it takes even a busy connection of HTTP/2 for idle.
	spareIdle = time.Minute
)

// An h2cPool keeps visitors apart on their way to an application of h2c, by sending their calls through different transports. The
// calls on a connection of HTTP/2 share its windows, and whatever else the application allows a connection. So one slow call can
// stall all others on it.
//
// While a visitor's connection has calls under way, they all use one transport: an unused one, or else the least busy. Until all
// transports are in use, calls share a connection only if they would share one without the proxy. After that, a slow call can
// stall the other visitors of its transport.
type h2cPool struct {
	mu  sync.Mutex
	all [h2cPoolSize]h2cTransport
}

// An h2cTransport is one transport of an h2cPool. It has one connection, or more after a GOAWAY or at the application's limit of
// streams. While it has none, each of its calls dials, and it then closes all connections but one.
type h2cTransport struct {
	*http.Transport
	calls int         // calls counts the transport's calls under way. h2cPool.mu protects it.
	sweep *time.Timer // sweep closes the transport's connections when it has had no calls for upstreamIdle.
}

func newH2CPool(http1 *http.Transport, window int) *h2cPool {
	model := http1.Clone()
	model.IdleConnTimeout = spareIdle
	model.Protocols = new(http.Protocols)
	model.Protocols.SetUnencryptedHTTP2(true)
	model.HTTP2 = &http.HTTP2Config{
		MaxReceiveBufferPerStream: window,
		MaxReadFrameSize:          maxFrameSize, // with Go 1.27, each connection could otherwise keep a buffer of 1 MiB
	}
	model.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := http1.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &smallFrames{Conn: c}, nil
	}
	pool := new(h2cPool)
	for i := range pool.all {
		t := model.Clone()
		pool.all[i] = h2cTransport{Transport: t, sweep: time.AfterFunc(upstreamIdle, t.CloseIdleConnections)}
		pool.all[i].sweep.Stop() // leave starts the timer when the transport's calls have ended.
	}
	return pool
}

// enter begins a call of a visitor's connection, and returns the transport for it. leave must follow.
func (p *h2cPool) enter(c *conn) *h2cTransport {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.calls == 0 {
		c.h2c = &p.all[0] // The first transports are the likeliest to be connected.
		for i := range p.all {
			if p.all[i].calls < c.h2c.calls {
				c.h2c = &p.all[i]
			}
		}
	}
	c.calls++
	c.h2c.calls++
	c.h2c.sweep.Stop()
	return c.h2c
}

func (p *h2cPool) leave(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.calls--
	c.h2c.calls--
	if c.h2c.calls == 0 {
		c.h2c.sweep.Reset(upstreamIdle)
	}
}

func (p *h2cPool) closeIdle() {
	for i := range p.all {
		p.all[i].sweep.Stop()
		p.all[i].CloseIdleConnections()
	}
}

// enterH2CPool returns the transport for the request, which keeps it until its response has ended.
func (v *visit) enterH2CPool() *h2cTransport {
	v.isInH2CPool = true
	return v.proxy.upstream.h2c.enter(connOf(v.request))
}

func (v *visit) leaveH2CPool() {
	if v.isInH2CPool {
		v.proxy.upstream.h2c.leave(connOf(v.request))
	}
}
