package proxy

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/http/httptrace"
)

// An attempt sends a request over one connection of HTTP/1.1.
type attempt struct {
	request *http.Request
	body    *body // body is nil if the request has none.

	conn net.Conn // conn is nil until the transport has a connection.
	// wasIdle says that conn comes from the pool. It may have been dialled for another request, and never been used.
	wasIdle      bool
	isReuse      bool        // isReuse says that conn has carried a request before.
	stopWatching func() bool // stopWatching keeps the close of conn from interrupting the read of body. It is nil without a body.
}

func newAttempt(r *http.Request) *attempt { return &attempt{request: r, body: visitOf(r).body} }

func (a *attempt) send(through *http.Transport) (*http.Response, error) {
	trace := &httptrace.ClientTrace{GotConn: a.gotConn}
	if a.body != nil {
		trace.WroteRequest = a.wroteBody
	}
	return through.RoundTrip(a.request.WithContext(httptrace.WithClientTrace(a.request.Context(), trace)))
}

func (a *attempt) gotConn(got httptrace.GotConnInfo) {
	upstream := upstreamConnOf(got.Conn)
	a.conn = got.Conn
	a.wasIdle = got.Reused
	a.isReuse = upstream.isUsed.Swap(true)
	if a.body == nil {
		return
	}
	// The transport would wait for the body's next byte for ever.
	a.stopWatching = context.AfterFunc(upstream.open, a.body.interruptSoon)
	if a.request.Header["Expect"] == nil {
		upstream.collect(cmp.Or(visitOf(a.request).proxy.config.collectTime, defaultCollectTime))
	}
}

func (a *attempt) wroteBody(wrote httptrace.WroteRequestInfo) {
	a.stopWatching()
	upstream := upstreamConnOf(a.conn)
	switch {
	case wrote.Err != nil:
		upstream.flush()
		a.awaitAnswer()
	case a.request.ContentLength < 0: // the transport still has the last chunk in its buffer
		upstream.flushWithNextWrite()
	default:
		upstream.flush()
	}
}

// awaitAnswer lets a request get its answer although the visitor has broken off its body. An application that ignores the body is
// still at work, so the request must keep its slots. By itself, the transport would close the connection.
//
// HTTP/2 does not allow this: it cannot end a body early without either completing it or losing the answer.
func (a *attempt) awaitAnswer() {
	closeWrite(a.conn) // if that fails, so does the transport's read
	select {
	case <-upstreamConnOf(a.conn).open.Done(): // the transport has read the answer, or the end of the connection
	case <-a.request.Context().Done():
	}
}

// isVisitorsFault reports whether the visitor has caused the attempt's failure.
func (a *attempt) isVisitorsFault() bool {
	return a.request.Context().Err() != nil || a.body.hasBroken()
}
