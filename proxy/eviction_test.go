package proxy

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/net/http2"

	"weir/tests/kit/nodetest"
)

// withLongSilence lets only [site.letTimePassUntil] make a connection silent.
func withLongSilence(c *Config) { c.silence = forever }

func withPatience(c *Config) { c.patience = forever }

// backdate moves the last request of each connection far into the past.
func (s *site) backdate() {
	for _, c := range s.listener.all() {
		c.quietSince.Store(-int64(forever))
	}
}

// letTimePassUntil makes the only connection silent. It does so again and again, because the server may begin a further read.
func (s *site) letTimePassUntil(done func(*conn) bool) {
	c := s.listener.all()[0]
	nodetest.Eventually(s.t, "the silence has its effect", func() bool {
		since := c.waitingSince.Load()
		if done(c) {
			return true
		}
		c.quietSince.Store(-int64(forever))
		if since != 0 {
			c.waitingSince.CompareAndSwap(since, -int64(forever))
		}
		return false
	})
}

func (s *site) hasClosed(c *conn) bool { return !slices.Contains(s.listener.all(), c) }

func TestBalancersConnectionInUseMakesRoomWithItsNextResponse(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, discard), withConnections(1), behindProxy, withLongSilence, withPatience)
	post := head("POST /", "Content-Length: 1") + "x"
	first := dial(t, s.address).send(post)
	same(t, "the first POST", first.status(), 200)
	s.letTimePassUntil(func(c *conn) bool { return c.isSilentFor(forever) })
	second := dial(t, s.address).send(post)
	nodetest.Eventually(t, "the proxy wants room", s.listener.wantsEviction.Load)
	resp, _ := first.send(post).answer()
	same(t, "its next POST, and Connection: close", fmt.Sprint(resp.StatusCode, resp.Close), "200 true")
	first.Close()
	same(t, "the POST that has waited", second.status(), 200)
}

func TestBalancersConnectionIsClosedOnlyWhenSilent(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serve(t, ok), withConnections(1), behindProxy, withLongSilence)
	first := s.open("GET /")
	same(t, "the first", first.status(), 200)
	s.awaitRequests(0)
	s.backdate()
	same(t, "would close", s.listener.findSilent(), nil)
	second := s.open("GET /")
	s.letTimePassUntil(s.hasClosed)
	same(t, "the second", second.status(), 200)
	awaitClosed(t, first)
}

func TestBalancersConnectionOutOfUseIsClosedAtOnce(t *testing.T) {
	t.Parallel()
	withShorterSilence := func(c *Config) { c.silence = forever / outOfUse }
	s := startSite(t, generous, serve(t, ok), withConnections(1), behindProxy, withPatience, withShorterSilence)
	first := s.open("GET /")
	same(t, "the first", first.status(), 200)
	second := s.open("GET /")
	s.letTimePassUntil(s.hasClosed)
	same(t, "the second", second.status(), 200)
	awaitClosed(t, first)
}

func TestResponseOfHTTP2InTheSystemsBufferMakesNoRoom(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells what it has not sent")
	}
	t.Parallel()
	l := listen(t)
	visitor := dial(t, l.Addr().String())
	accepted, err := l.Accept()
	must(t, err)
	defer accepted.Close()
	c := &conn{Conn: accepted}
	c.state.Store(int32(http.StateIdle))
	c.quietSince.Store(-int64(forever))
	c.waitingSince.Store(-int64(forever))
	full := &listener{conns: map[*conn]struct{}{c: {}}, byHost: map[string]int{"": 1}}
	wouldClose := func() string { return fmt.Sprint(full.findQuiet() == c, full.findSilent() == c) }
	same(t, "before", wouldClose(), "true true")
	go io.CopyN(accepted, zeros{}, 64<<20)
	nodetest.Eventually(t, "the response is kept", func() bool { return wouldClose() == "false false" })
	_, err = io.CopyN(io.Discard, visitor, 64<<20)
	must(t, err)
	nodetest.Eventually(t, "the response has arrived", func() bool { return wouldClose() == "true true" })
}

func TestBalancersRequestsMakeNoRoom(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, generous, app.url, withConnections(1), behindProxy, withLongSilence)
	c := s.open("GET /")
	<-app.began
	s.letTimePassUntil(func(c *conn) bool { return c.isSilentFor(forever) })
	same(t, "would close", s.listener.findSilent(), nil)
	app.finish <- response(200)
	same(t, "status", c.status(), 200)
}

func TestBalancerOfHTTP2GetsGoAwayAndLosesNoCall(t *testing.T) {
	t.Parallel()
	for _, obeys := range []bool{true, false} {
		s := startSite(t, generous, serveH2C(t, discard), withConnections(1), behindProxy, withLongSilence)
		f := dialHTTP2(t, s.address)
		further := s.open("GET /")
		s.letTimePassUntil(func(c *conn) bool { return c.hasGoAway.Load() })
		goAway := awaitFrame[*http2.GoAwayFrame](f)
		same(t, "GOAWAY", fmt.Sprint(goAway.LastStreamID, goAway.ErrCode), "2147483647 NO_ERROR")
		f.post(1, "/", "application/grpc", 1, true)
		same(t, "a call that crosses it", f.statuses(1), "map[200:1]")
		if !obeys {
			s.letTimePassUntil(func(c *conn) bool { return c.isClosing.Load() })
			awaitClosed(t, f.wire)
		}
		f.wire.Close()
		same(t, "the further connection", further.status(), 200)
	}
}

// The server sends the end of a response after the handler has returned.
func TestUnreadEndOfAResponseMakesRoomOnlyIfItIsARefusal(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serveH2C(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "a") }))
	for _, want := range []string{"map[200:1] false", "map[429:1] true"} {
		f := dialHTTP2(t, s.address)
		must(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
		f.post(1, "/", "", 1, true)
		statuses := f.statuses(1)
		s.awaitRequests(0)
		s.backdate()
		same(t, "status, and whether it would be closed", fmt.Sprint(statuses, " ", s.listener.findQuiet() != nil), want)
	}
}
