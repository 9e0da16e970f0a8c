package integration_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const longQueue = `{version: 1, buckets: {jobs: {limit: 1, hold: 1h, wait: 5m, queue: 100}}, routes: {"*": [jobs]}}`

// fourWindows gives a connection the windows of four streams, so three long uploads can wait on it.
var fourWindows = &http.HTTP2Config{MaxReceiveBufferPerStream: 256 << 10}

func withLength(size int) io.Reader    { return strings.NewReader(strings.Repeat("x", size)) }
func withoutLength(size int) io.Reader { return io.MultiReader(withLength(size)) }

func discardBody(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }

// uploads counts the outcomes of concurrent requests.
type uploads struct {
	sync.WaitGroup
	served, refused atomic.Int64
}

func (u *uploads) start(post func() string) {
	u.Go(func() {
		switch post() {
		case "200 ":
			u.served.Add(1)
		case "429":
			u.refused.Add(1)
		}
	})
}

func (u *uploads) String() string {
	return fmt.Sprintf("%d served, %d refused", u.served.Load(), u.refused.Load())
}

func TestWaitersDoNotStallTheUploadThatHoldsTheSlot(t *testing.T) {
	tests := map[string]struct {
		config           *http.HTTP2Config
		body             func(int) io.Reader
		size             int
		waiters, refused int
		warns            bool
	}{
		"long with a length":    {body: withLength, size: 2 << 20, waiters: 1, refused: 1, warns: true},
		"long without a length": {body: withoutLength, size: 2 << 20, waiters: 1, refused: 1, warns: true},
		"a byte too long":       {body: withoutLength, size: 64<<10 + 1, waiters: 1, refused: 1, warns: true},
		"many short ones":       {body: withoutLength, size: 64 << 10, waiters: 20},
		"room for three":        {config: fourWindows, body: withoutLength, size: 1 << 20, waiters: 5, refused: 2},
	}
	for name, test := range tests {
		withQueue(t, longQueue, func(t *testing.T, w *queueWorld) {
			w.serve(w.client("api", 0), &http.Server{HTTP2: test.config}, discardBody)
			post := w.visitor(2)
			for range 2 { // The second round shows that the waiters of the first no longer count against the bound.
				began := time.Now()
				slow, feed := io.Pipe()
				var u uploads
				u.start(func() string { return post(ctx, slow) })
				synctest.Wait()
				for range test.waiters {
					u.start(func() string { return post(ctx, test.body(test.size)) })
				}
				time.Sleep(10 * time.Millisecond)
				same(t, name+": at once", u.String(), fmt.Sprintf("0 served, %d refused", test.refused))
				io.Copy(feed, withLength(2<<20))
				same(t, name+": time until the holder has sent its body", time.Since(began), 10*time.Millisecond)
				feed.Close()
				u.Wait()
				same(t, name, u.String(), fmt.Sprintf("%d served, %d refused", 1+test.waiters-test.refused, test.refused))
			}
			same(t, name+": warns", strings.Contains(w.log.String(), "MaxReceiveBufferPerStream"), test.warns)
		})
	}
}

func TestLongUploadsTakeAQuarterOfTheWaitingRoomAtMost(t *testing.T) {
	withQueue(t, longQueue, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 20)
		w.serve(c, &http.Server{HTTP2: fourWindows}, discardBody)
		w.occupy(c, time.Second)
		var u uploads
		for _, want := range []string{"0 served, 0 refused", "0 served, 1 refused"} {
			post := w.visitor(2) // Each visitor has a connection of its own.
			for range 3 {
				u.start(func() string { return post(ctx, withoutLength(100<<10)) })
				time.Sleep(10 * time.Millisecond)
			}
			same(t, "outcomes during the wait", u.String(), want)
		}
		u.Wait()
		same(t, "outcomes", u.String(), "5 served, 1 refused")
	})
}

func TestUploadThatAnOuterLimitOfBytesCutsOffCountsAsLong(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		server := new(http.Server)
		w.serve(c, server, discardBody)
		synctest.Wait()
		server.Handler = http.MaxBytesHandler(server.Handler, 3)
		w.occupy(c, time.Second)
		same(t, "outcome", w.visitor(2)(ctx, withoutLength(2<<20)), "429")
	})
}

// openStream sends the head of a request over HTTP/2, and returns the response as soon as it begins.
func (w *queueWorld) openStream(body io.Reader, trailer http.Header) *http.Response {
	transport := w.transport("visitor")
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetUnencryptedHTTP2(true)
	r, _ := http.NewRequestWithContext(ctx, "POST", "http://app/jobs", body)
	r.Trailer = trailer
	resp, err := transport.RoundTrip(r)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { resp.Body.Close() })
	return resp
}

func TestStreamThatAwaitsAnAnswerWaitsAndThenConverses(t *testing.T) {
	for _, opening := range []string{"", "hello"} {
		withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
			c := w.client("api", 0)
			w.serve(c, new(http.Server), func(w http.ResponseWriter, r *http.Request) {
				io.CopyN(w, r.Body, int64(len(opening)))
				http.NewResponseController(w).Flush()
				io.Copy(w, r.Body)
			})
			w.occupy(c, time.Second)
			rest, feed := io.Pipe()
			resp := w.openStream(io.MultiReader(strings.NewReader(opening), rest), nil)
			io.WriteString(feed, "one")
			io.WriteString(feed, "two")
			feed.Close()
			echo, err := io.ReadAll(resp.Body)
			same(t, "response", fmt.Sprintf("%d %s %v", resp.StatusCode, echo, err), "200 "+opening+"onetwo <nil>")
		})
	}
}

// watchedBody counts the reads that are under way.
type watchedBody struct {
	io.ReadCloser
	reads atomic.Int64
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.reads.Add(1)
	defer b.reads.Add(-1)
	return b.ReadCloser.Read(p)
}

func TestNoReadOfASilentStreamOutlastsLimit(t *testing.T) {
	for busyFor, want := range map[time.Duration]int{time.Second: 200, time.Minute: 429} {
		withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
			c := w.client("api", 0)
			server := new(http.Server)
			w.serve(c, server, func(http.ResponseWriter, *http.Request) {})
			synctest.Wait()
			limited := server.Handler
			server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body := &watchedBody{ReadCloser: r.Body}
				r.Body = body
				limited.ServeHTTP(w, r)
				same(t, "reads under way", body.reads.Load(), 0)
			})
			w.occupy(c, busyFor)
			silent, feed := io.Pipe()
			defer feed.Close()
			same(t, "status", w.openStream(silent, nil).StatusCode, want)
			synctest.Wait()
		})
	}
}

func TestTrailersArriveOnlyWhenTheHandlerReads(t *testing.T) {
	withQueue(t, oneSlot, func(t *testing.T, w *queueWorld) {
		c := w.client("api", 0)
		w.serve(c, &http.Server{HTTP2: fourWindows}, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.Trailer)
			io.Copy(w, r.Body)
			fmt.Fprint(w, r.Trailer)
		})
		w.occupy(c, time.Second)
		text, _ := io.ReadAll(w.openStream(withoutLength(1), http.Header{"Sum": {"7"}}).Body)
		same(t, "response", string(text), "map[Sum:[]]xmap[Sum:[7]]")
	})
}
