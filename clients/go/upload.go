package weir

import (
	"cmp"
	"net/http"
	"reflect"
	"sync"
)

// All requests of an HTTP/2 connection share its receive window, and each unread body fills up to a stream's window of it.
// If waiters filled all of it, the uploads that hold the slots could not finish. So a waiter's body is read ahead. If the body
// is too long for that, the request is a long upload, and waits only if its connection keeps the window of one more stream.

const (
	// defaultWindow is the size of both receive windows of net/http's server: that of a stream, and that of a connection.
	defaultWindow = 1 << 20

	// longUploadDivisor divides Config.MaxWaiting to bound all long uploads together. Each keeps a stream's window in memory.
	longUploadDivisor = 4

	windowWarning = "a long upload over HTTP/2 is refused instead of waiting for a slot, because it would stall the others of its " +
		"connection; set the server's HTTP2.MaxReceiveBufferPerStream far below HTTP2.MaxReceiveBufferPerConnection"
)

// longUploads counts the long uploads among a client's waiters.
type longUploads struct {
	mu           sync.Mutex
	total        int64
	byConnection map[any]int // byConnection has no entry of 0.
}

// enter counts a long upload, unless that would exceed a bound. If it returns true, leave must follow.
func (u *longUploads) enter(connection any, mostOfConnection int, maxWaiting int64) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byConnection[connection] >= mostOfConnection || u.total*longUploadDivisor >= maxWaiting {
		return false
	}
	if u.byConnection == nil {
		u.byConnection = make(map[any]int)
	}
	u.byConnection[connection]++
	u.total++
	return true
}

func (u *longUploads) leave(connection any) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.total--
	u.byConnection[connection]--
	if u.byConnection[connection] == 0 {
		delete(u.byConnection, connection)
	}
}

// watchUpload reads a body of HTTP/2 ahead. If it turns out to be a long upload, w.turnsLong receives a value.
//
// A body with trailers stays unread, and counts as long. The read that reaches its end writes to the map Request.Trailer,
// which the handler may be copying at that moment.
func (w *waiter) watchUpload() {
	r := w.exchange.r
	if r == nil || r.ProtoMajor != 2 || r.Body == nil || r.ContentLength == 0 {
		return
	}
	turnsLong := make(chan struct{}, 1)
	w.turnsLong = turnsLong
	signal := func() { turnsLong <- struct{}{} }
	if len(r.Trailer) > 0 {
		signal()
		return
	}
	w.question.readAhead = startReadAhead(r.Body, signal)
	r.Body = w.question.readAhead
}

// admitLongUpload counts the waiter as a long upload, or makes its next ask the last try.
func (w *waiter) admitLongUpload() {
	c := w.client
	most := w.exchange.mostLongUploads()
	if most == 0 {
		c.warnOfWindow.Do(func() { c.log.Warn(windowWarning) })
	}
	w.isLongUpload = c.room.uploads.enter(w.exchange.connection(), most, c.room.capacity)
	if !w.isLongUpload {
		w.request.CanWait = false
	}
}

// mostLongUploads returns how many long uploads may wait on the request's connection. With net/http's defaults, none may.
func (e exchange) mostLongUploads() int {
	stream, connection := defaultWindow, defaultWindow
	if server := e.server(); server != nil && server.HTTP2 != nil {
		stream = cmp.Or(server.HTTP2.MaxReceiveBufferPerStream, stream)
		connection = cmp.Or(server.HTTP2.MaxReceiveBufferPerConnection, connection)
	}
	return max(connection/stream-1, 0)
}

// connection identifies the request's connection. With package net, each connection has a pointer of its own to its local
// address. RemoteAddr is only the second choice, because middleware rewrites it, and Unix sockets have none.
func (e exchange) connection() any {
	address := e.r.Context().Value(http.LocalAddrContextKey)
	if reflect.ValueOf(address).Kind() == reflect.Pointer {
		return address
	}
	return e.r.RemoteAddr
}
