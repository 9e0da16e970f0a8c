package proxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
)

const oneSlotWithWait = `{version: 1, buckets: {all: {limit: 1, hold: 1h, wait: 5m}}, routes: {"*": [all]}}`

// A queuedSite is a site whose only slot the test holds.
type queuedSite struct {
	*site
	slot *weir.Permit

	asks         atomic.Int64 // asks counts the proxy's calls that name a place.
	failuresLeft atomic.Int64 // failuresLeft is the number of such calls that will still fail.
}

func startQueuedSite(t *testing.T, application string) *queuedSite {
	q := new(queuedSite)
	q.site = startSite(t, oneSlotWithWait, application, func(c *Config) {
		var err error
		c.Limits, err = weir.New(weir.Config{
			Nodes: []string{"http://node"}, WhenAway: weir.Open, Timeout: patience, HTTPClient: &http.Client{Transport: q},
			OnAway: c.Metrics.CountUnanswered, Log: c.Log,
		})
		must(t, err)
	})
	var err error
	q.slot, err = q.node.Client().Acquire(t.Context(), weir.Request{Method: "GET", Path: "/", Caller: weir.Caller{IP: "127.0.0.1"}})
	must(t, err)
	t.Cleanup(q.free)
	return q
}

// RoundTrip passes the proxy's calls to the node.
func (q *queuedSite) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(body, []byte(`"place"`)) {
		q.asks.Add(1)
		if q.failuresLeft.Add(-1) >= 0 {
			return nil, io.ErrUnexpectedEOF
		}
	}
	r = r.Clone(r.Context())
	r.URL.Host = strings.TrimPrefix(q.node.URL, "http://")
	r.Body = io.NopCloser(bytes.NewReader(body))
	r.Close = true
	return http.DefaultTransport.RoundTrip(r)
}

func (q *queuedSite) free() { q.slot.Finish(http.StatusOK) }

func (q *queuedSite) awaitAsks(n int64) {
	q.t.Helper()
	nodetest.Eventually(q.t, "the request asks again", func() bool { return q.asks.Load() >= n })
}

func TestWaiterCountsOnceAndKeepsItsBody(t *testing.T) {
	t.Parallel()
	s := startQueuedSite(t, serve(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
	s.failuresLeft.Store(2) // Both tries of one ask fail.
	c := s.open("POST /", "Content-Length: 3").send("job")
	s.awaitAsks(5)
	same(t, "outcomes during the wait", s.outcomes(), "")
	s.free()
	_, body := c.answer()
	same(t, "body", body, "job")
	same(t, "outcomes", s.outcomes(), "served 1")
	same(t, "the log counts no unanswered request", strings.Contains(s.logged.String(), "unanswered=0 after="), true)
}

func TestPostThatLeavesTheQueueNeverReachesTheApplication(t *testing.T) {
	t.Parallel()
	for header, body := range map[string]string{"Content-Length: 3": "job", "Transfer-Encoding: chunked": "3\r\njob\r\n0\r\n\r\n"} {
		var reached atomic.Int64
		s := startQueuedSite(t, serve(t, func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
		c := s.open("POST /", header).send(body)
		s.awaitAsks(2)
		c.Close()
		s.awaitRequests(0)
		s.free()
		same(t, "the next request", s.status("GET /"), 200)
		same(t, "requests at the application", reached.Load(), 1)
		same(t, "outcomes", s.outcomes(), "abandoned 1, served 1")
	}
}

func TestStreamsWaitInTheProxyUntilTheyAreCancelled(t *testing.T) {
	t.Parallel()
	var reached atomic.Int64
	_, url := serveGRPC(t, func(grpc.ServerStream) error {
		reached.Add(1)
		return nil
	})
	s := startQueuedSite(t, url)
	ctx, cancel := context.WithCancel(t.Context())
	cancelled := s.openStream(ctx)
	s.awaitAsks(2)
	cancel()
	same(t, "code", nextCode(cancelled), codes.Canceled)
	s.awaitRequests(0)
	asks := s.asks.Load()
	patient := s.openStream(t.Context())
	s.awaitAsks(asks + 2)
	s.free()
	same(t, "end of the stream that has waited", patient.RecvMsg(nil), io.EOF)
	same(t, "calls at the application", reached.Load(), 1)
}

func TestUploadsWaitOnlyWhileTheirConnectionHasAWindowLeft(t *testing.T) {
	t.Parallel()
	const size = 400 << 10 // This fills the window of a stream.
	s := startSite(t, `{version: 1, buckets: {all: {limit: 1, hold: 1h, wait: 5m, queue: 20}}, routes: {"*": [all]}}`,
		serveH2C(t, func(w http.ResponseWriter, r *http.Request) {
			http.NewResponseController(w).Flush()
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, n)
		}))
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	visitor := &http.Client{Transport: transport, Timeout: patience}
	rest, feed := io.Pipe()
	defer feed.Close()
	holder, err := visitor.Post("http://"+s.address, "", rest)
	must(t, err)
	defer holder.Body.Close()

	var served, refused atomic.Int64
	var waiters sync.WaitGroup
	for range 17 {
		waiters.Go(func() {
			resp, err := visitor.Post("http://"+s.address, "", io.MultiReader(bytes.NewReader(make([]byte, size))))
			if err != nil {
				return
			}
			defer resp.Body.Close()
			if resp.StatusCode == http.StatusTooManyRequests {
				refused.Add(1)
			} else if text, _ := io.ReadAll(resp.Body); string(text) == fmt.Sprint(size) {
				served.Add(1)
			}
		})
	}
	nodetest.Eventually(t, "all but 14 are refused", func() bool { return refused.Load() == 3 })
	_, err = feed.Write(make([]byte, size))
	must(t, err)
	feed.Close()
	waiters.Wait()
	same(t, "waiters that were served whole", served.Load(), 14)
}

func TestCloseAnswersWaitersAndCutsNoConnection(t *testing.T) {
	t.Parallel()
	s := startQueuedSite(t, serve(t, ok))
	get := s.open("GET /")
	post := s.open("POST /", "Content-Length: 3").send("job")
	s.awaitRequests(2)
	s.awaitAsks(2)
	closed := s.beginClose()
	same(t, "status of the GET", get.status(), 429)
	same(t, "status of the POST", post.status(), 429)
	must(t, <-closed)
	same(t, "outcomes", s.outcomes(), "refused 2")
}
