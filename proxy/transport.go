package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	dialTimeout = 10 * time.Second
	// upstreamIdle is how long the proxy keeps an idle connection. It is shorter than applications keep one, because a POST could
	// fail if the application closed the connection first.
	upstreamIdle = time.Second
)

// ParseUpstream reads the address of an application.
func ParseUpstream(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || !isUpstream(u) {
		return nil, fmt.Errorf("%q is not an address without a path, such as http://127.0.0.1:3000, h2c://… or unix:///run/app.sock", text)
	}
	return u, nil
}

func isUpstream(u *url.URL) bool {
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return false
	}
	if u.Scheme == "unix" {
		return u.Host == "" && u.Path != ""
	}
	return slices.Contains([]string{"http", "https", "h2c"}, u.Scheme) && u.Host != "" && strings.Trim(u.Path, "/") == ""
}

// A transport sends requests to the application. It sets no timeout for responses, and ignores HTTP_PROXY.
type transport struct {
	http1 *http.Transport
	fresh *http.Transport // fresh is like http1, but makes a new connection for each request.
	h2c   *h2cPool        // h2c is nil unless the application speaks h2c.

	keepTime time.Duration // keepTime is the constant of that name, unless a test raises it.

	hasReused      atomic.Bool // hasReused says that the application has ever answered twice on one connection.
	hasFailedReuse atomic.Bool // hasFailedReuse says that a request has ever failed on a used connection.
}

// responseWindow returns how many bytes of an h2c response may wait for the visitor. A slow reader fills its window, so
// hundreds of windows must fit the memory. But a response moves only one window in each round trip to the application,
// so the window grows with the memory, up to net/http's default.
func responseWindow(memory int64) int { return int(min(memory/1024, 4<<20)) }

func newTransport(to *url.URL, memory int64) *transport {
	dialer := &net.Dialer{Timeout: dialTimeout}
	t := &transport{keepTime: keepTime, http1: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if to.Scheme == "unix" {
				network, address = "unix", to.Path
			}
			c, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return newUpstreamConn(c), nil
		},
		TLSHandshakeTimeout:   dialTimeout,
		DisableCompression:    true, // Otherwise the transport asks the application for gzip in the visitor's name.
		MaxIdleConnsPerHost:   1024,
		IdleConnTimeout:       upstreamIdle,
		ExpectContinueTimeout: time.Second,
	}}
	if to.Scheme == "h2c" {
		t.h2c = newH2CPool(t.http1, responseWindow(memory))
	}
	t.fresh = t.http1.Clone()
	t.fresh.DisableKeepAlives = true
	t.http1.Proxy = tryOnce
	return t
}

// RoundTrip implements [http.RoundTripper].
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.h2c != nil && r.Header["Upgrade"] == nil { // only HTTP/1.1 has upgrades
		return t.sendH2C(r)
	}
	if maySpoilConnection(r) {
		return newAttempt(r).send(t.fresh)
	}
	if !isRepeatable(r) && t.distrustsReuse() {
		return newAttempt(r).send(t.fresh)
	}
	first := newAttempt(r)
	resp, err := first.send(t.http1)
	if err != nil && first.isVisitorsFault() {
		return nil, err
	}
	if first.isReuse {
		t.noteReuse(err)
	}
	if err != nil && first.wasIdle && isRepeatable(r) {
		return newAttempt(r).send(t.fresh) // the other idle connections may be as dead
	}
	return resp, err
}

// maySpoilConnection reports whether the next visitor's request could fail if the application leaves this body unread.
// Cheroot takes unread chunks for a request, and gunicorn closes a connection without notice rather than skip 64 KiB.
func maySpoilConnection(r *http.Request) bool {
	return r.ContentLength < 0 || r.ContentLength >= 64<<10
}

func isRepeatable(r *http.Request) bool {
	isSafe := r.Method == http.MethodGet || r.Method == http.MethodHead
	return isSafe && r.Body == nil
}

// distrustsReuse reports whether the application seems to close each connection after one answer, without saying so.
// uWSGI does that. Repeatable requests go on trying the pool, so they find out if that is wrong.
func (t *transport) distrustsReuse() bool { return t.hasFailedReuse.Load() && !t.hasReused.Load() }

func (t *transport) noteReuse(err error) {
	if err == nil {
		t.hasReused.Store(true)
	} else {
		t.hasFailedReuse.Store(true)
	}
}

func (t *transport) closeIdle() {
	t.http1.CloseIdleConnections()
	if t.h2c != nil {
		t.h2c.closeIdle()
	}
}

// tryOnce fails each try of a request after the first. By itself, net/http would repeat a request that crashes a worker on every
// idle connection, even a POST with an Idempotency-Key. tryOnce is installed as Transport.Proxy, the only hook that runs before
// each try and can prevent it. It never returns a proxy.
func tryOnce(r *http.Request) (*url.URL, error) {
	v := visitOf(r)
	if v.hasTried {
		return nil, errors.New("the application has closed the connection without an answer")
	}
	v.hasTried = true
	return nil, nil
}

// closeWrite ends the sending side of a connection.
func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
