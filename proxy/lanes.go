package proxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	maxLanes = 128 // bounds the memory of the connections to the application

	// spareIdle is how long a busy lane keeps a connection that it does not use. It must be long: at this interval, net/http
	// also makes a call wait for a needless dial, because it takes even a busy connection of HTTP/2 for idle.
	spareIdle = time.Minute
)

// lanes keeps visitors apart on their way to an application of h2c. The calls on a connection of HTTP/2 share its
// windows, and whatever else the application allows a connection. So one slow call can stall all others on it.
//
// While a visitor's connection has calls under way, they take one lane: an empty one, or else the emptiest. Until all
// lanes are in use, the application sees together only those calls that it would see together without the proxy.
// After that, a slow call can stall the other visitors of its lane.
type lanes struct {
	mu  sync.Mutex
	all [maxLanes]lane
}

// A lane is a transport of its own to the application. It has one connection, or more after a GOAWAY or at the application's limit of
// streams. While it has none, each of its calls dials, and the transport closes all connections but one.
type lane struct {
	*http.Transport
	calls int         // calls counts the lane's calls under way. lanes.mu protects it.
	sweep *time.Timer // sweep closes the lane's connections when it has had no calls for upstreamIdle.
}

func newLanes(http1 *http.Transport, window int) *lanes {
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
	l := new(lanes)
	for i := range l.all {
		t := model.Clone()
		l.all[i] = lane{Transport: t, sweep: time.AfterFunc(upstreamIdle, t.CloseIdleConnections)}
		l.all[i].sweep.Stop() // until its first call ends
	}
	return l
}

// enter begins a call of a visitor's connection, and returns its lane.
func (l *lanes) enter(c *conn) *lane {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.calls == 0 {
		c.lane = &l.all[0] // the first ones are the likeliest to be connected
		for i := range l.all {
			if l.all[i].calls < c.lane.calls {
				c.lane = &l.all[i]
			}
		}
	}
	c.calls++
	c.lane.calls++
	c.lane.sweep.Stop()
	return c.lane
}

func (l *lanes) leave(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.calls--
	c.lane.calls--
	if c.lane.calls == 0 {
		c.lane.sweep.Reset(upstreamIdle)
	}
}

func (l *lanes) closeIdle() {
	for i := range l.all {
		l.all[i].sweep.Stop()
		l.all[i].CloseIdleConnections()
	}
}

// enterLane returns the request's lane, which it keeps until its response has ended.
func (v *visit) enterLane() *lane {
	v.hasLane = true
	return v.proxy.upstream.h2c.enter(connOf(v.request))
}

func (v *visit) leaveLane() {
	if v.hasLane {
		v.proxy.upstream.h2c.leave(connOf(v.request))
	}
}
