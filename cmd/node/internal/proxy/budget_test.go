package proxy

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"weir/internal/testkit/nodetest"
)

func withBudget(bytes int64) func(*Config) { return func(c *Config) { c.Memory = 4 * bytes } }

func (s *site) awaitHeld(bytes int64) {
	s.t.Helper()
	nodetest.Eventually(s.t, fmt.Sprint("the connections hold ", bytes, " bytes"), func() bool { return s.listener.held.Load() == bytes })
}

var (
	cookies   = "Cookie: " + strings.Repeat("c", 16_000)
	webSocket = "Connection: Upgrade\r\nUpgrade: websocket"
)

// beginHead sends a head of that size in two lines, but not its end.
func (s *site) beginHead(size int) *wire {
	const start = "GET / HTTP/1.1\r\nHost: "
	return dial(s.t, s.address).send(start + strings.Repeat("x", size-len(start)))
}

func TestLongestUnfinishedHeadMakesRoomForAVisitor(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, ok), withBudget(100_000))
	shorter := s.beginHead(50_000)
	longest := s.beginHead(60_000)
	s.awaitHeld(110_000 + 2*lineMemory - 2*freeMemory)
	same(t, "a visitor with cookies", s.status("GET /", cookies), 200)
	awaitClosed(t, longest)
	same(t, "the shorter head", shorter.send("\r\n\r\n").status(), 200)
	s.awaitHeld(0)
	same(t, "warnings", strings.Count(s.logged.String(), "take too much memory"), 1)
}

func TestEachLineOfAHeadCounts(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, ok), withBudget(100_000))
	awaitClosed(t, dial(t, s.address).send("GET / HTTP/1.1\r\n"+strings.Repeat("a:\r\n", 600)))
	s.awaitConnections(0)
	s.awaitHeld(0)
}

func TestCookiesAndBodiesDoNotAddUpOnAConnection(t *testing.T) {
	t.Parallel()
	app := serve(t, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
	s := startSite(t, generous, app, withBudget(1<<20))
	c := dial(t, s.address)
	for range 200 {
		same(t, "status", c.send(head("POST /", cookies, "Content-Length: 50000")+strings.Repeat("\n", 50_000)).status(), 200)
	}
	s.awaitHeld(0)
}

func TestEveryConnectionCanBeAWebSocketWithCookies(t *testing.T) {
	t.Parallel()
	const connections = 20
	s := startSite(t, generous, serveRaw(t, echoSocket), withConnections(connections), withBudget(connections*16<<10))
	var sockets []*wire
	for range connections {
		c := s.open("GET /", webSocket, cookies)
		same(t, "status", c.response().StatusCode, 101)
		sockets = append(sockets, c)
	}
	message := strings.Repeat("\n", 50_000)
	for _, c := range sockets {
		n, _ := io.CopyN(io.Discard, c.send(message).in, int64(len(message)))
		same(t, "echo", n, int64(len(message)))
	}
	same(t, "they hold their heads", s.listener.held.Load(), connections*8462)
	for _, c := range sockets {
		c.Close()
	}
	s.awaitHeld(0)
}

func withOneUpload(patience time.Duration) func(*Config) {
	return func(c *Config) {
		c.Memory = memoryPerUpload
		c.turnTime = patience
	}
}

func TestUploadThatGetsNoTurnGets503(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, refunding("5xx"), app.url, withOneUpload(time.Millisecond))
	s.uploads <- struct{}{} // as a stalled one does
	same(t, "status", s.open("POST /", "Content-Length: 4097").send("a").status(), 503)
	same(t, "outcomes", s.outcomes(), "failed 1")
	same(t, "the log", s.remedies(), "look for a flood, or add memory")
	nodetest.Eventually(t, "the refund", func() bool { return s.remaining() == 10 })
	same(t, "turns", len(s.uploads), 1)
}

func TestUploadsBeyondTheirBoundWaitUntilABodyEnds(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, generous, app.url, withOneUpload(forever))
	first := s.open("POST /", "Content-Length: 2").send("a")
	<-app.began
	same(t, "turns of the first", len(s.uploads), 1)
	second := s.open("POST /", "Content-Length: 4097").send(strings.Repeat("a", 4097))
	s.awaitRequests(2)
	third := s.open("GET /")
	<-app.began
	same(t, "further requests at the application", len(app.began), 0)
	first.send("b")
	<-app.began
	for range 3 {
		app.finish <- response(200)
	}
	same(t, "statuses", fmt.Sprint(first.status(), second.status(), third.status()), "200 200 200")
	s.awaitRequests(0)
	same(t, "turns", len(s.uploads), 0)
}

func TestSmallBodyNeedsNoTurnOnceItIsComplete(t *testing.T) {
	t.Parallel()
	bodies := make(chan string, 2)
	app := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			bodies <- string(body)
		}
	})
	s := startSite(t, generous, app, withOneUpload(time.Millisecond))
	s.uploads <- struct{}{} // as a stalled one does
	slow := s.open("POST /", "Content-Length: 2").send("a")
	gone := s.open("POST /", "Content-Length: 2").send("x")
	s.awaitRequests(2)
	form := strings.Repeat("f", 4096)
	same(t, "a form", s.open("POST /", "Content-Length: 4096").send(form).status(), 200)
	same(t, "its body", <-bodies, form)
	gone.Close()
	same(t, "a slow form", slow.send("b").status(), 200)
	same(t, "its body", <-bodies, "ab")
	s.awaitRequests(0)
	same(t, "further bodies", len(bodies), 0)
	same(t, "turns", len(s.uploads), 1)
}

// startCalls begins so many calls that stall, on one connection.
func (s *site) startCalls(n uint32) *framer {
	s.stallUploads(nil)
	f := dialHTTP2(s.t, s.address)
	for i := range n {
		f.post(2*i+1, "/stalled", "", 0, false)
	}
	s.awaitRequests(int64(n))
	return f
}

func TestUnfinishedHeadIsClosedBeforeALargerChannel(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, ok), withBudget(10*streamMemory+30_000))
	channel := s.startCalls(10)
	awaitClosed(t, s.beginHead(60_000))
	channel.sync()
}

// A proxy in front puts the requests of all visitors on one connection.
func TestLongHeadCountsOnlyForItsOwnCall(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, ok), withBudget(11*streamMemory+100_000))
	channel := s.startCalls(10)
	channel.post(21, "/", strings.Repeat("~", 16_000), 0, true)
	same(t, "status", awaitFrame[*http2.MetaHeadersFrame](channel).PseudoValue("status"), "200")
	channel.sync()
}

func TestHeadsOfUnreadRefusalsCount(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serveH2C(t, ok), withBudget(11*streamMemory+150_000))
	same(t, "the only POST", s.status("POST /"), 200)
	f := dialHTTP2(t, s.address)
	must(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
	for i := range uint32(10) {
		f.post(2*i+1, "/", strings.Repeat("~", 15_000), 0, true)
		same(t, "status", awaitFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"), "429")
	}
	f.post(21, "/", strings.Repeat("~", 15_000), 0, true)
	awaitClosed(t, f.wire)
}

func TestWindowThatIsGivenBackTwiceIsNoCredit(t *testing.T) {
	var h holdings
	var sent bytes.Buffer
	for range 2 {
		must(t, http2.NewFramer(&sent, nil).WriteWindowUpdate(0, 1<<20))
	}
	h.sent(sent.Bytes())
	same(t, "unread bytes", h.unread, 0)
}

func TestBodiesGetSmallBuffersWhateverFramesTheApplicationAllows(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	same(t, "a request that gets the application's settings", s.status("GET /"), 200)
	var longest atomic.Int64
	body := readerFunc(func(p []byte) (int, error) {
		longest.Store(int64(len(p)))
		return 0, io.EOF
	})
	r, _ := http.NewRequest("POST", "http://"+s.config.To.Host, body)
	status, _ := nodetest.ReadAnswer(s.upstream.RoundTrip(r))
	same(t, "status", status, 200)
	same(t, "the buffer", longest.Load(), 16<<10)
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestStalledUploadsOfHTTP2CloseOnlyTheirConnection(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, ok), withBudget(1_850_000))
	s.stallUploads(nil)
	modest, greedy := dialHTTP2(t, s.address), dialHTTP2(t, s.address)
	for id := uint32(1); id <= 5; id += 2 {
		greedy.post(id, "/stalled", "", streamWindow, false)
	}
	greedy.sync()
	modest.post(1, "/stalled", "", 32<<10, false)
	modest.sync()
	s.awaitConnections(2)
	modest.post(3, "/stalled", "", 0, false)
	awaitClosed(t, greedy.wire)
	must(t, modest.WriteRSTStream(1, http2.ErrCodeCancel))
	must(t, modest.WriteRSTStream(3, http2.ErrCodeCancel))
	modest.sync()
	s.awaitHeld(0)
}

// holdCalls returns a site whose calls for /held wait until the test closes the channel. They wait at the application,
// or else for their decision.
func holdCalls(t *testing.T, atApplication bool, stallTime time.Duration) (s *site, began, finish chan struct{}) {
	s = startSite(t, refunding("4xx"), serveH2C(t, ok), withBudget(8*streamMemory), func(c *Config) { c.stallTime = stallTime })
	began, finish = make(chan struct{}, 4), make(chan struct{})
	wait := func(r *http.Request, isHere bool) {
		if isHere && r.URL.Path == "/held" {
			began <- struct{}{}
			<-finish
		}
	}
	limited := s.limited
	s.limited = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wait(r, !atApplication)
		limited.ServeHTTP(w, r)
	})
	s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		wait(r, atApplication)
		return s.upstream.RoundTrip(r)
	})
	return s, began, finish
}

// abandonCalls begins three calls with bodies of that size, and closes their connection.
func (s *site) abandonCalls(began <-chan struct{}, size int) {
	f := dialHTTP2(s.t, s.address)
	for i := range uint32(3) {
		f.post(2*i+1, "/held", "", size, false)
		<-began
	}
	f.sync() // so the proxy has read the last body
	f.wire.Close()
	s.awaitConnections(0)
}

func (s *site) awaitNothingAbandoned() {
	s.t.Helper()
	nodetest.Eventually(s.t, "closed connections hold nothing", func() bool { return s.listener.abandoned.Load() == 0 })
}

func TestHTTP2PausesWhileAbandonedCallsAreUndecided(t *testing.T) {
	t.Parallel()
	s, began, finish := holdCalls(t, false, forever)
	s.abandonCalls(began, 0)
	same(t, "abandoned calls", s.listener.abandoned.Load()/streamMemory, 3)
	f := dialHTTP2(t, s.address)
	f.post(1, "/held", "", 0, false)
	<-began
	same(t, "the connection pauses", s.listener.all()[0].mustPause(), true)
	same(t, "a visitor of HTTP/1.1", s.status("GET /", cookies), 200)
	close(finish)
	f.sync()
	s.awaitNothingAbandoned()
}

func TestAbandonedCallsAtTheApplicationCountOnlyWithTheirUnreadBodies(t *testing.T) {
	t.Parallel()
	s, began, finish := holdCalls(t, true, forever)
	s.abandonCalls(began, 1000)
	same(t, "abandoned bytes", s.listener.abandoned.Load(), 3000)
	close(finish)
	s.awaitNothingAbandoned()
}

func TestUnreadBodiesCountOnlyWhileTheyMayStall(t *testing.T) {
	t.Parallel()
	s, began, finish := holdCalls(t, true, time.Millisecond)
	defer close(finish)
	s.abandonCalls(began, 1000)
	s.awaitNothingAbandoned()
	same(t, "requests", s.requests.Load(), 3)
}

func TestRefusalOfHTTP2DropsItsUnreadBody(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serveH2C(t, ok))
	same(t, "the only POST", s.status("POST /"), 200)
	bodies := make(chan io.Reader, 1)
	limited := s.limited
	arrived := make(chan struct{})
	s.limited = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-arrived
		bodies <- r.Body
		limited.ServeHTTP(w, r)
	})
	f := dialHTTP2(t, s.address)
	f.post(1, "/", "", 1000, true)
	f.sync()
	close(arrived)
	same(t, "status", awaitFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"), "429")
	s.awaitRequests(0)
	kept, _ := io.Copy(io.Discard, <-bodies)
	same(t, "bytes that the request keeps", kept, 0)
}

func TestFinishedCallsOfHTTP2HoldNothing(t *testing.T) {
	t.Parallel()
	app := serveH2C(t, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
	s := startSite(t, generous, app, withBudget(1<<20))
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	for range 50 {
		r, _ := http.NewRequest("POST", "http://"+s.address, bytes.NewReader(make([]byte, 300_001)))
		r.Header.Set("Cookie", strings.Repeat("c", 16_000))
		status, _ := nodetest.ReadAnswer(transport.RoundTrip(r))
		same(t, "status", status, 200)
	}
	s.awaitHeld(0)
	s.awaitConnections(1)
}

// The server keeps such a stream after its handler has returned.
func TestRefusalsThatAVisitorDoesNotReadCount(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serveH2C(t, ok), withBudget(1<<20))
	same(t, "the only POST", s.status("POST /"), 200)
	f := dialHTTP2(t, s.address)
	must(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
	for i := range uint32(21) {
		f.post(2*i+1, "/", "", 1, true)
		same(t, "status", awaitFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"), "429")
	}
	f.post(43, "/", "", 0, false)
	awaitClosed(t, f.wire)
}

func TestUnfinishedHeadOfHTTP2Counts(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, ok), withBudget(streamMemory+20_000))
	var block bytes.Buffer
	hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: "a", Value: strings.Repeat("~", 30_000)})
	f := dialHTTP2(t, s.address)
	must(t, f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Next(10_000)}))
	s.awaitHeld(streamMemory + 20_000 - freeMemory)
	f.WriteContinuation(1, false, block.Next(10_000))
	awaitClosed(t, f.wire)
}

func TestHTTP2HasSmallFramesAndWindows(t *testing.T) {
	t.Parallel()
	settingOf := func(f *http2.Framer, id http2.SettingID) uint32 {
		frame, _ := f.ReadFrame()
		value, _ := frame.(*http2.SettingsFrame).Value(id)
		return value
	}
	window := make(chan uint32, 1)
	app := serveRaw(t, func(c *wire) {
		c.in.Discard(len(http2.ClientPreface))
		select {
		case window <- settingOf(http2.NewFramer(c, c.in), http2.SettingInitialWindowSize):
		default:
		}
	})
	s := startSite(t, generous, strings.Replace(app, "http", "h2c", 1))
	c := dial(t, s.address).send(http2.ClientPreface)
	same(t, "a visitor's frames", settingOf(http2.NewFramer(c, c.in), http2.SettingMaxFrameSize), 16<<10)
	s.open("GET /")
	same(t, "the window of a response", <-window, 64<<10)
}

func TestOnlyTheFirstWebSocketsGetLargeBuffers(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveRaw(t, echoSocket), func(c *Config) { c.Memory = 4 << 20 })
	nextSize := func() int {
		buffer := s.buffers.Get()
		defer s.buffers.Put(buffer)
		return len(buffer)
	}
	same(t, "before", nextSize(), 32<<10)
	c := s.open("GET /", webSocket)
	same(t, "status", c.response().StatusCode, 101)
	_, err := c.send("x").in.ReadByte()
	must(t, err)
	same(t, "beside a WebSocket", nextSize(), 4<<10)
	c.Close()
	nodetest.Eventually(t, "both buffers are back", func() bool { return s.buffers.largeLeft.Load() == 2 })
}
