package weir

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"time"
)

// maxBodyAhead is the longest body that Limit reads while a request waits for a slot.
const maxBodyAhead = 64 << 10

// exchange is the HTTP side of a request that may wait for a slot. It knows how long the visitor can wait, and whether the
// visitor is still there. Acquire uses the zero value.
type exchange struct {
	w http.ResponseWriter
	r *http.Request
}

// watchingWriter is the ResponseWriter of weir proxy, which can look at the visitor's socket without reading from it.
type watchingWriter interface{ HasLostVisitor() bool }

// hasLostVisitor reports whether the visitor is known to have left, even if the request's context has not ended.
func (e exchange) hasLostVisitor() bool {
	watcher, ok := e.w.(watchingWriter)
	return ok && watcher.HasLostVisitor()
}

// hasShortBody reports whether the request has declared a body that Limit may read ahead.
func (e exchange) hasShortBody() bool {
	return e.r.Body != nil && 0 < e.r.ContentLength && e.r.ContentLength <= maxBodyAhead
}

// readBodyAhead reads a short body of HTTP/1 into memory, from where the handler gets it. net/http notices that a visitor has
// left only after the end of the body, so the handler could otherwise start work for a visitor that is gone. [waiter.watchUpload]
// handles HTTP/2.
//
// The read may block, as net/http itself would on the same bytes before it sends a refusal. It cannot run in the background,
// because a reader such as [http.MaxBytesReader] writes to the response's header. So a chunked body stays unread: its
// sender may wait for the response before it sends the rest.
func (e exchange) readBodyAhead() {
	if _, isWatched := e.w.(watchingWriter); isWatched {
		return
	}
	if e.r == nil || e.r.ProtoMajor == 2 || !e.hasShortBody() {
		return
	}
	body := e.r.Body
	read, err := io.ReadAll(io.LimitReader(body, maxBodyAhead+1)) // Outer middleware may have replaced the body with a longer one.
	var rest io.Reader = body
	if err != nil {
		rest = failedReader{err}
	}
	e.r.Body = &replayedBody{io.MultiReader(bytes.NewReader(read), rest), body}
}

// replayedBody is a request's body whose beginning has been read ahead.
type replayedBody struct {
	io.Reader
	io.Closer
}

// failedReader repeats the error with which reading ahead has ended.
type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// server returns nil if the request has not come from an [http.Server].
func (e exchange) server() *http.Server {
	server, _ := e.r.Context().Value(http.ServerContextKey).(*http.Server)
	return server
}

// lastTryAt returns when a request must stop waiting, so that its visitor gets a refusal instead of a timeout. It returns
// zero if the request has no deadline.
func (e exchange) lastTryAt(ctx context.Context, arrivedAt time.Time) time.Time {
	var instants []time.Time
	if deadline, ok := ctx.Deadline(); ok {
		instants = append(instants, shortlyBefore(arrivedAt, deadline.Sub(arrivedAt)))
	}
	if e.r != nil {
		instants = append(instants, deadlineOf(e.r.Header, arrivedAt))
		for _, timeout := range e.serverTimeouts() {
			instants = append(instants, shortlyBefore(arrivedAt, timeout))
		}
	}
	instants = slices.DeleteFunc(instants, time.Time.IsZero)
	if len(instants) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(instants, time.Time.Compare)
}

// serverTimeouts returns the timeouts of the server that keep running while the request waits.
func (e exchange) serverTimeouts() (timeouts []time.Duration) {
	server := e.server()
	if server == nil {
		return nil
	}
	if server.WriteTimeout > 0 {
		timeouts = append(timeouts, server.WriteTimeout)
	}
	bodyMayStayUnread := e.r.ContentLength != 0 && !e.hasShortBody()
	if server.ReadTimeout > 0 && bodyMayStayUnread {
		timeouts = append(timeouts, server.ReadTimeout)
	}
	return timeouts
}
