package proxy

import (
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"
)

func TestHandshakeThatTheVisitorResetsLogsNothing(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url) // with slots, the request goes on to the hijack
	for range 3 {
		c := s.open("GET /", "Connection: Upgrade", "Upgrade: websocket")
		<-app.began
		c.SetLinger(0)
		s.leave(c)
		app.finish <- switching
		s.awaitRequests(0)
	}
	same(t, "the log", s.logged.String(), "")
	same(t, "free slots", s.remaining(), 2)
}

func TestErrorsOfTheProtocolDoNotFillTheLog(t *testing.T) {
	t.Parallel()
	s := startSite(t, generous, serveH2C(t, func(http.ResponseWriter, *http.Request) {}))
	for range 5 {
		f := dialHTTP2(t, s.address)
		must(t, f.WriteRSTStream(7, http2.ErrCodeCancel)) // of a stream that has not begun
		awaitFrame[*http2.GoAwayFrame](f)
	}
	same(t, "lines", strings.Count(s.logged.String(), "\n"), 1)
}
