package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"weir/tests/kit/nodetest"
)

func TestImportThatTheApplicationLeavesUnreadStallsNoOtherVisitor(t *testing.T) {
	t.Parallel()
	const window = 1 << 20 // of a connection to a server of net/http
	s := startSite(t, generous, serveH2C(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/import" {
			<-r.Context().Done()
			return
		}
		io.Copy(w, r.Body)
	}))
	var sent atomic.Int64
	s.interceptReads(func(body io.Reader, p []byte) (int, error) {
		n, err := body.Read(p)
		sent.Add(int64(n))
		return n, err
	})
	go s.open("POST /import", fmt.Sprint("Content-Length: ", 2*window)).send(strings.Repeat("x", 2*window))
	nodetest.Eventually(t, "the import fills the window", func() bool { return sent.Load() > window })
	_, echo := s.open("POST /", "Content-Length: 5").send("hello").answer()
	same(t, "another visitor's call", echo, "hello")
}

func TestBurstsWithinTheApplicationsLimitOfStreamsAreServed(t *testing.T) {
	t.Parallel()
	const visitors, each = 8, 45
	var arrived atomic.Int64
	finish := make(chan struct{})
	limitStreams := func(app *http.Server) { app.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: 50} }
	s := startSite(t, generous, serveH2C(t, func(w http.ResponseWriter, r *http.Request) {
		discard(w, r)
		arrived.Add(1)
		select {
		case <-finish:
		case <-r.Context().Done():
		}
	}, limitStreams))

	// All calls reach the transport together.
	var gathering sync.WaitGroup
	gathering.Add(visitors * each)
	var failed atomic.Int64
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		gathering.Done()
		gathering.Wait()
		resp, err := s.upstream.RoundTrip(r)
		if err != nil {
			failed.Add(1)
		}
		return resp, err
	})
	var all []*framer
	for range visitors {
		f := dialHTTP2(t, s.address)
		for i := range uint32(each) {
			f.post(2*i+1, "/", "application/grpc", 10, true)
		}
		all = append(all, f)
	}
	nodetest.Eventually(t, "all calls arrive", func() bool { return arrived.Load()+failed.Load() == visitors*each })
	close(finish)
	for _, f := range all {
		same(t, "statuses", f.statuses(each), "map[200:45]")
	}
}

// tellPeer begins a response that names the connection on which the request came, and lasts until the visitor leaves.
func tellPeer(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Peer", r.RemoteAddr)
	http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

// peerOf begins a call to tellPeer.
func (f *framer) peerOf(id uint32) string {
	f.post(id, "/", "application/grpc", 1, true)
	for _, field := range awaitFrame[*http2.MetaHeadersFrame](f).Fields {
		if field.Name == "peer" {
			return field.Value
		}
	}
	f.wire.t.Fatal("the application has not answered")
	return ""
}

// callsInPool returns how many transports have each number of calls.
func (s *site) callsInPool() string {
	l := s.upstream.h2c
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[int]int{}
	for _, lane := range l.all {
		counts[lane.calls]++
	}
	return fmt.Sprint(counts)
}

func TestCallsShareAConnectionOnlyWithThoseOfTheirVisitor(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, tellPeer))
	first, second := dialHTTP2(t, s.address), dialHTTP2(t, s.address)
	peer := first.peerOf(1)
	same(t, "another visitor shares the connection", second.peerOf(1) == peer, false)
	same(t, "the first visitor's next call", first.peerOf(3), peer)
	same(t, "lanes", s.callsInPool(), "map[0:126 1:1 2:1]")

	must(t, first.WriteRSTStream(1, http2.ErrCodeCancel))
	s.awaitRequests(2)
	same(t, "a call while one of the two remains", first.peerOf(5), peer)
	first.wire.Close()
	second.wire.Close()
	s.awaitRequests(0)
	same(t, "lanes after the end", s.callsInPool(), "map[0:128]")
}

// countDials counts the dials of the first transport.
func (s *site) countDials() *atomic.Int64 {
	dials := new(atomic.Int64)
	lane := &s.upstream.h2c.all[0]
	dial := lane.DialContext
	lane.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return dial(ctx, network, address)
	}
	return dials
}

func TestCallWhoseBodyWasGivenUpIsNotSentAgain(t *testing.T) {
	t.Parallel()
	app := serveRaw(t, turnFirstAway(t, 3, func(f *http2.Framer) {
		f.WriteGoAway(0, http2.ErrCodeNo, nil)
		syncWithProxy(f)
	}))
	s := startSite(t, generous, strings.Replace(app, "http", "h2c", 1))
	dials := s.countDials()
	f := dialHTTP2(t, s.address)
	f.post(1, "/", "", 3, false) // and the rest never comes
	same(t, "statuses", f.statuses(1), "map[502:1]")
	same(t, "dials", dials.Load(), 1)
}

func TestBusyH2CTransportDialsOnce(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, tellPeer))
	dials := s.countDials()
	f := dialHTTP2(t, s.address)
	f.peerOf(1)
	f.peerOf(3)
	must(t, f.WriteRSTStream(3, http2.ErrCodeCancel))
	s.awaitRequests(1)
	time.Sleep(upstreamIdle * 3 / 2) // a longer sleep changes nothing
	f.peerOf(5)
	same(t, "dials", dials.Load(), 1)
}

func TestVisitorsBeyondThePoolShareTheLeastBusyTransport(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, tellPeer))
	busy := dialHTTP2(t, s.address)
	busy.peerOf(1)
	busy.peerOf(3)
	peers := map[string]bool{busy.peerOf(5): true}
	for range 200 {
		peers[s.open("GET /").response().Header.Get("Peer")] = true
	}
	same(t, "connections to the application", len(peers), 128)
	same(t, "lanes", s.callsInPool(), "map[1:54 2:73 3:1]")
}

func TestWebSocketTakesNoH2CTransport(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, strings.Replace(serveRaw(t, echoSocket), "http", "h2c", 1))
	s.openSocket()
	same(t, "lanes", s.callsInPool(), "map[0:128]")
}

func TestBodiesGetSmallBuffersWhateverFramesTheApplicationAllows(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, tellPeer))
	var size atomic.Int64
	s.interceptReads(func(body io.Reader, p []byte) (int, error) {
		size.Store(int64(len(p)))
		return body.Read(p)
	})
	f := dialHTTP2(t, s.address)
	f.peerOf(1) // the transport then has the application's settings
	nodetest.Eventually(t, "the first body is read", func() bool { return size.Swap(0) > 0 })
	f.peerOf(3)
	nodetest.Eventually(t, "the second body is read", func() bool { return size.Load() > 0 })
	same(t, "the buffer", size.Load(), 16<<10)
}

func TestCallThatMeetsTheExpiryOfAnIdleConnectionIsServedAndLeavesNoneOpen(t *testing.T) {
	t.Parallel()
	var open atomic.Int64
	countConnections := func(app *http.Server) {
		app.ConnState = func(_ net.Conn, state http.ConnState) {
			open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
		}
	}
	s := startSite(t, generous, serveH2C(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }, countConnections))
	s.upstream.keepTime = forever
	s.upstream.h2c.all[0].IdleConnTimeout = upstreamIdle
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		if c.Reused {
			time.Sleep(upstreamIdle * 3 / 2) // the transport has chosen the connection, and has not sent the head
		}
	}}
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		return s.upstream.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	})
	for range 2 {
		_, echo := s.open("POST /", "Content-Length: 5").send("hello").answer()
		same(t, "the answer", echo, "hello")
		s.awaitRequests(0)
	}
	nodetest.Eventually(t, "all connections to the application close", func() bool { return open.Load() == 0 })
}

func TestBodyThatTheTransportHasClosedUnreadCanStillBeSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &body{request: &http.Request{ProtoMajor: 2, Body: io.NopCloser(strings.NewReader("hello"))}}
		kept := (&transport{keepTime: keepTime}).keep(from)
		defer close(kept.decided)
		kept.Close()
		time.Sleep(time.Second)
		sent, err := io.ReadAll(kept)
		same(t, "the body", fmt.Sprint(string(sent), " ", err), "hello <nil>")
	})
}
