package weir

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"reflect"
	"slices"
	"time"
)

// statusWriter settles a refund before it passes the status on, so that the client's next request finds the units.
type statusWriter struct {
	http.ResponseWriter
	permit *Permit
	isGRPC bool // isGRPC is true for gRPC and Connect streams, where a 200 may be a failure.

	limits http.Header // limits has weir's headers. The response has the same slices, by which hideHeaders recognizes them.

	status int // status is the first status of the response, or 0 until then.
	// isBuffered is true while http.TimeoutHandler buffers the response. The status is then not final until the handler ends.
	isBuffered  bool
	isDiscarded bool // isDiscarded is true once http.TimeoutHandler has discarded the response.
}

// serveWithRefund serves an allowed request, and refunds it if its status is listed.
func (m *middleware) serveWithRefund(w http.ResponseWriter, r *http.Request, p *Permit, arrivedAt time.Time) {
	p.refund.visitor = visitor{ctx: r.Context(), overHTTP: true, deadline: deadlineOf(r.Header, arrivedAt)}
	watched := &statusWriter{
		ResponseWriter: w, permit: p,
		isGRPC:     slices.ContainsFunc(r.Header["Content-Type"], failsWith200),
		isBuffered: wraps(w, "*http.timeoutWriter"),
	}
	watched.setHeaders()
	panicked := true
	defer func() {
		p.refund.endHandler()
		watched.end(m.next, panicked, hasTimedOut(r.Context()))
	}()
	m.serve(watched, r, p)
	panicked = false
}

// setHeaders gives the response the headers of the decision.
func (w *statusWriter) setHeaders() {
	w.limits = make(http.Header, len(w.permit.decision.Headers))
	for name, value := range w.permit.decision.Headers {
		w.limits.Set(name, value)
	}
	maps.Copy(w.Header(), w.limits)
}

// hideHeaders removes weir's headers from the response, and returns them. It keeps any that the handler or an inner limit has
// set, even to the same value.
func (w *statusWriter) hideHeaders() http.Header {
	hidden := make(http.Header)
	for name, own := range w.limits {
		if sent := w.Header()[name]; len(sent) > 0 && &sent[0] == &own[0] {
			hidden[name] = sent
			delete(w.Header(), name)
		}
	}
	return hidden
}

// end settles what the handler has left open.
func (w *statusWriter) end(next http.Handler, panicked, timedOut bool) {
	if status, ok := statusOfGin(w.ResponseWriter); ok {
		w.settle(status)
	}
	if timedOut && w.status != 0 && w.awaitDiscard() {
		w.permit.refund.settleTimeout()
		return
	}
	w.isBuffered = false
	switch {
	case w.status != 0:
		w.settle(w.status)
	case panicked:
		w.settle(http.StatusInternalServerError)
	case isFunction(next) && wraps(w.ResponseWriter, "*echo.Response"):
		// Echo sends the status of an error later, and still through w.
		if w.lists200() {
			time.AfterFunc(echoTime, w.permit.refund.warnOfSilence)
		}
	case timedOut:
		w.permit.refund.settleTimeout()
	case silenceMeansOK(w.ResponseWriter, next):
		w.settle(http.StatusOK)
	case w.lists200() || unwrap(w.ResponseWriter) == nil: // A writer without Unwrap may be the recorder of Fiber.
		w.permit.refund.warnOfSilence()
	}
}

// echoTime is ample for Echo to send the status of an error. Only a warning depends on it.
const echoTime = time.Second

// discardTime is ample for the goroutine of http.TimeoutHandler to notice its deadline.
const discardTime = 100 * time.Millisecond

// awaitDiscard reports whether http.TimeoutHandler has discarded the response. Only a write reveals that, because the deadline
// that has passed may be that of other middleware.
func (w *statusWriter) awaitDiscard() bool {
	for began := time.Now(); w.isBuffered && !w.isDiscarded && time.Since(began) < discardTime; {
		time.Sleep(time.Millisecond)
		w.Write(nil)
	}
	return w.isDiscarded
}

func (w *statusWriter) lists200() bool {
	return slices.ContainsFunc(w.permit.decision.Refundable, listing(http.StatusOK))
}

// wraps reports whether w, or a writer inside it, has the named type.
func wraps(w http.ResponseWriter, typeName string) bool {
	for ; w != nil; w = unwrap(w) {
		if reflect.TypeOf(w).String() == typeName {
			return true
		}
	}
	return false
}

func unwrap(w http.ResponseWriter) http.ResponseWriter {
	if wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter }); ok {
		return wrapper.Unwrap()
	}
	return nil
}

// isFunction reports whether next is an [http.HandlerFunc]. It may then belong to a framework, because frameworks pass a function
// that continues their chain.
func isFunction(next http.Handler) bool {
	_, ok := next.(http.HandlerFunc)
	return ok
}

// silenceMeansOK reports whether the response is a 200 if next writes nothing. Inside a framework it may be anything, and
// to refund a wrong password as a 200 would allow any number of guesses.
func silenceMeansOK(w http.ResponseWriter, next http.Handler) bool {
	if !isFunction(next) {
		return true
	}
	t := reflect.TypeOf(w)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == "net/http"
}

// statusOfGin returns the status that a handler of Gin has chosen. Such handlers bypass the middleware's writer.
func statusOfGin(w http.ResponseWriter) (status int, ok bool) {
	gin, ok := w.(interface {
		Status() int
		Written() bool
	})
	if !ok || gin.Status() == 0 {
		return 0, false
	}
	return gin.Status(), gin.Written() || gin.Status() != http.StatusOK
}

// settle applies the first status of the response, and waits for a refund that is under way.
func (w *statusWriter) settle(status int) {
	if w.status == 0 {
		w.status = status
		if w.permit.HidesHeaders(status) {
			w.hideHeaders()
		}
	}
	refund := w.permit.refund
	switch {
	case w.isBuffered:
	case w.isGRPC && w.status == http.StatusOK:
		// The outcome is in the trailers. The handler can still state it with Finish.
		if w.lists200() {
			refund.client.warnOfGRPC.Do(func() {
				refund.client.log.Warn("gRPC and Connect streams also fail with status 200, so it refunds nothing; use refund_on: [handler]")
			})
		}
	default:
		refund.settle(w.status)
	}
}

// note finds out from the error of a write whether the response was discarded, or the visitor has left. It returns the error.
func (w *statusWriter) note(err error) error {
	switch {
	case err == nil:
	case errors.Is(err, http.ErrHandlerTimeout):
		w.isDiscarded = true
	case errors.Is(err, http.ErrBodyNotAllowed), errors.Is(err, http.ErrContentLength), errors.Is(err, http.ErrNotSupported):
		// The handler has made a mistake, and the visitor is still there.
	default:
		w.permit.refund.noteDisconnect()
	}
	return err
}

// WriteHeader implements [http.ResponseWriter].
func (w *statusWriter) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols {
		w.settle(status)
		w.ResponseWriter.WriteHeader(status)
		return
	}
	hidden := w.hideHeaders() // The final status may be a 4xx that must not show the headers.
	w.ResponseWriter.WriteHeader(status)
	maps.Copy(w.Header(), hidden)
}

// Write implements [http.ResponseWriter].
func (w *statusWriter) Write(p []byte) (int, error) {
	w.settle(http.StatusOK)
	n, err := w.ResponseWriter.Write(p)
	return n, w.note(err)
}

// ReadFrom implements [io.ReaderFrom], so that downloads use sendfile.
func (w *statusWriter) ReadFrom(r io.Reader) (int64, error) {
	// The handler can still send an error if the first read fails. Also, only Write distinguishes a disconnect from a failed
	// read.
	if w.status == 0 || !isFile(r) {
		return io.Copy(struct{ io.Writer }{w}, r)
	}
	n, err := io.Copy(w.ResponseWriter, r)
	return n, w.note(err)
}

func isFile(r io.Reader) bool {
	if part, ok := r.(*io.LimitedReader); ok {
		r = part.R
	}
	_, ok := r.(fs.File)
	return ok
}

// FlushError flushes for [http.ResponseController].
func (w *statusWriter) FlushError() error {
	w.settle(http.StatusOK)
	return w.note(http.NewResponseController(w.ResponseWriter).Flush())
}

// Flush implements [http.Flusher].
func (w *statusWriter) Flush() { w.FlushError() }

// Hijack implements [http.Hijacker].
func (w *statusWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		w.settle(http.StatusSwitchingProtocols)
	}
	return conn, buffers, err
}

// Unwrap gives [http.ResponseController] access to deadlines.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// CloseNotify implements the deprecated http.CloseNotifier, which Gin requires for streams.
func (w *statusWriter) CloseNotify() <-chan bool { return closeNotify(w.ResponseWriter) }
