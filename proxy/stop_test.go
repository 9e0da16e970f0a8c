package proxy

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"weir/tests/kit/nodetest"
)

func TestCloseLetsRequestsEnd(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url)
	c := s.open("GET /")
	<-app.began
	closed := make(chan error)
	go func() { closed <- s.Close(t.Context()) }()
	<-s.served
	_, err := net.Dial("tcp", s.address)
	same(t, "a new connection is refused", err != nil, true)
	app.finish <- response(200)
	same(t, "status", c.status(), 200)
	must(t, <-closed)
	same(t, "free slots", s.remaining(), 2)
}

func TestCloseEndsWebSockets(t *testing.T) {
	t.Parallel()
	s := startSite(t, twoSlots, serveRaw(t, echoSocket))
	c := s.openSocket()
	must(t, s.Close(t.Context()))
	awaitClosed(t, c)
	same(t, "free slots", s.remaining(), 2)
}

func TestCloseCutsLateRequestsOffAndReleasesTheirSlots(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url)
	s.open("POST /", "Content-Length: 10")
	<-app.began
	gone := s.open("GET /")
	<-app.began
	s.leave(gone)
	same(t, "fails", s.Close(ended()) != nil, true)
	same(t, "free slots", s.remaining(), 2)
}

// beginClose returns when the proxy has begun to stop. The channel gets the result.
func (s *site) beginClose() <-chan error {
	closed := make(chan error, 1)
	go func() { closed <- s.Close(s.t.Context()) }()
	nodetest.Eventually(s.t, "the proxy stops", s.isStopping.Load)
	return closed
}

func TestCloseWaitsForNoConnectionWithoutARequest(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serve(t, ok), func(c *Config) { c.lingerTime = forever })
	same(t, "the only POST", s.open("POST /").status(), 200)
	same(t, "a stalled one", s.open("POST /", "Content-Length: 100").send("x").status(), 429)
	same(t, "one that does not close its side", s.open("GET /", "Connection: close").status(), 200)
	dial(t, s.address)
	dial(t, s.address).send("GET / HT")
	s.awaitConnections(5)
	must(t, s.Close(t.Context()))
}

func TestCloseServesARequestThatIsJustArriving(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, ok), func(c *Config) { c.firstGrace = forever })
	request := head("POST /")
	unused := dial(t, s.address)
	begun := dial(t, s.address).send(request[:8])
	s.awaitConnections(2)
	closed := s.beginClose()
	<-s.served
	for _, c := range []*wire{unused.send(request), begun.send(request[8:])} {
		resp, _ := c.answer()
		same(t, "status, and Connection: close", fmt.Sprint(resp.StatusCode, resp.Close), "200 true")
	}
	must(t, <-closed)
}

func TestConnectionIsNotSilentIfItsReaderIsLate(t *testing.T) {
	t.Parallel()
	for _, l := range []net.Listener{listen(t), listenUnix(t)} {
		visitor, err := net.Dial(l.Addr().Network(), l.Addr().String())
		must(t, err)
		defer visitor.Close()
		accepted, err := l.Accept()
		must(t, err)
		defer accepted.Close()
		c := &conn{Conn: accepted}
		same(t, "without a reader", c.isSilentFor(0), false)
		c.waitingSince.Store(now())
		same(t, "while it waits", fmt.Sprint(c.isSilentFor(0), c.isSilentFor(forever)), "true false")
		visitor.Write([]byte("G"))
		nodetest.Eventually(t, "the byte ends the silence", func() bool { return !c.isSilentFor(0) })
	}
}

func TestCloseServesAConnectionThatWaitsForItsPlace(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, generous, app.url, withConnections(1), behindProxy)
	first := s.open("GET /")
	<-app.began
	second := s.open("POST /")
	nodetest.Eventually(t, "the proxy is full", func() bool { return strings.Contains(s.logged.String(), "too many connections") })
	closed := s.beginClose()
	for _, c := range []*wire{first, second} {
		app.finish <- response(200)
		same(t, "status", c.status(), 200)
		c.Close()
	}
	must(t, <-closed)
}

func TestCloseMayCutOffOnlyEventStreams(t *testing.T) {
	t.Parallel()
	for contentType, fails := range map[string]bool{"text/event-stream": false, "Text/Event-Stream; charset=utf-8": false, "text/csv": true} {
		s := startSite(t, twoSlots, serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", contentType)
			http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}))
		s.open("GET /").response()
		same(t, contentType, s.Close(ended()) != nil, fails)
		same(t, "free slots", s.remaining(), 2)
	}
}

func TestCloseSendsGoAwayToAnIdleClientOfHTTP2(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, ok))
	f := dialHTTP2(t, s.address)
	f.post(1, "/", "application/grpc", 1, true)
	awaitFrame[*http2.MetaHeadersFrame](f)
	closed := s.beginClose()
	goAway := awaitFrame[*http2.GoAwayFrame](f)
	same(t, "GOAWAY", fmt.Sprint(goAway.LastStreamID, goAway.ErrCode), "1 NO_ERROR")
	must(t, <-closed)
}
