package proxy

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

const (
	maxKept = 64 << 10 // maxKept is how many bytes of a body are kept for a second try.

	// keepTime is how long a body stays open after the transport has given it up. The transport returns its error only once its
	// read has ended, and the message of a gRPC call may follow a moment after the head.
	keepTime = 100 * time.Millisecond
)

// sendH2C sends a request over HTTP/2, through the transport that the pool has assigned to the visitor's connection. If the
// application has certainly not begun the request, sendH2C sends it once more, as a gRPC client would.
//
// With GetBody, the transport would do the same. But it would also repeat a POST that has got PROTOCOL_ERROR, for a minute.
func (t *transport) sendH2C(r *http.Request) (*http.Response, error) {
	h2c := visitOf(r).enterH2CPool()
	if r.Body == nil {
		return h2c.RoundTrip(r)
	}
	kept := t.keep(r.Body)
	resp, err := h2c.RoundTrip(withBody(r, kept))
	mayRepeat := isTurnedAway(err) && r.Context().Err() == nil // In all other cases, the transport may still read kept.
	isDropped := visitOf(r).body.end.Load() == dropped         // kept closes the body if the visitor pauses for keepTime.
	sendsAgain := mayRepeat && !isDropped && kept.size <= maxKept
	kept.isPassedOn.Store(sendsAgain)
	close(kept.decided)
	if !sendsAgain {
		return resp, err
	}
	again := t.keep(struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(kept.data), r.Body), r.Body})
	defer close(again.decided)
	return h2c.RoundTrip(withBody(r, again))
}

// unprocessed matches the errors that prove that the application has not begun a request. net/http exports only their
// texts. They must match from the start, because other errors quote the application, as with the reason of a GOAWAY.
var unprocessed = regexp.MustCompile("^(?:" + strings.Join([]string{
	// The stream's ID is above the last ID that a GOAWAY accepts. nginx sends a GOAWAY after 1,000 requests.
	`http2: Transport: cannot retry err \[http2: Transport received Server's graceful shutdown GOAWAY\]`,
	// A new connection does not know the application's limit of streams yet.
	`http2: Transport: cannot retry err \[stream error: stream ID \d+; REFUSED_STREAM; received from peer\]`,
	// The connection became full, closed or too idle before the head was sent, and the transport had no other.
	`net/http: cannot rewind body after connection loss`,
}, "|") + ")")

func isTurnedAway(err error) bool { return err != nil && unprocessed.MatchString(err.Error()) }

func withBody(r *http.Request, body io.ReadCloser) *http.Request {
	changed := *r
	changed.Body = body
	return &changed
}

// A keptBody keeps the start of a body for a second try.
type keptBody struct {
	from     io.ReadCloser
	keepTime time.Duration
	size     int         // size counts the bytes that were read.
	data     []byte      // data has those bytes. It is nil once size exceeds maxKept.
	isBegun  atomic.Bool // isBegun says that the transport has begun to read.

	decided    chan struct{} // decided is closed when isPassedOn is final.
	isPassedOn atomic.Bool   // isPassedOn says that a second try now owns the reader in from, and will close it.
}

func (t *transport) keep(body io.ReadCloser) *keptBody {
	return &keptBody{from: body, keepTime: t.keepTime, decided: make(chan struct{})}
}

// Read implements [io.Reader].
func (b *keptBody) Read(p []byte) (int, error) {
	b.isBegun.Store(true)
	n, err := b.from.Read(p)
	b.size += n
	if b.size <= maxKept {
		b.data = append(b.data, p[:n]...)
	} else {
		b.data = nil
	}
	return n, err
}

// Close implements [io.Closer]. It must not wait, because the first try ends only after it.
//
// If a connection turns out to be full, the transport closes the unread body, and still sends it on another one, at once
// or a second later. So the second try needs a keptBody, too.
func (b *keptBody) Close() error {
	go func() {
		select {
		case <-b.decided:
		case <-time.After(b.keepTime):
			if !b.isBegun.Load() {
				<-b.decided
			}
		}
		if !b.isPassedOn.Load() {
			b.from.Close()
		}
	}()
	return nil
}
