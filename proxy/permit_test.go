package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"testing"
)

// statusOfPath answers /404 with 404.
func statusOfPath(w http.ResponseWriter, r *http.Request) {
	status, _ := strconv.Atoi(path.Base(r.URL.Path))
	w.WriteHeader(status)
}

// A workshop is an application whose requests work until the test ends them. It ignores bodies and disconnects.
type workshop struct {
	url    string
	began  chan *wire
	finish chan string // the response; "" closes the connection
}

func startWorkshop(t *testing.T) *workshop {
	w := &workshop{began: make(chan *wire, 10), finish: make(chan string)}
	w.url = serveRaw(t, func(c *wire) {
		if _, err := http.ReadRequest(c.in); err == nil {
			w.began <- c
			c.send(<-w.finish)
		}
	})
	t.Cleanup(func() { close(w.finish) })
	return w
}

func response(status int) string {
	return fmt.Sprintf("HTTP/1.1 %d Status\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", status)
}

// leave closes a visitor's connection, and waits until the proxy has noticed.
func (s *site) leave(c *wire) {
	ctx, _ := s.contexts.Load(c.LocalAddr().String())
	c.Close()
	<-ctx.(context.Context).Done()
}

func TestListedStatusesAreRefunded(t *testing.T) {
	t.Parallel()
	s := startSite(t, refunding("401, 5xx"), serve(t, statusOfPath))
	for _, c := range []struct{ status, remaining int }{{200, 9}, {401, 9}, {404, 8}, {503, 8}} {
		same(t, "status", s.status(fmt.Sprint("GET /", c.status)), c.status)
		same(t, fmt.Sprint("remaining after ", c.status), s.remaining(), c.remaining)
	}
}

func TestDenialThatRefundsHasNoneOfWeirsHeaders(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {all: {limit: 9, period: month, refund_on: [401, 5xx]}}, routes: {"*": [all]},
  response: {headers: always}}`
	s := startSite(t, policy, serve(t, statusOfPath))
	for status, want := range map[int]string{200: "9", 401: "", 404: "9", 503: "9"} {
		resp, _ := s.open(fmt.Sprint("GET /", status)).answer()
		same(t, fmt.Sprint("the limit in a ", status), resp.Header.Get("X-Ratelimit-Limit"), want)
	}
}

func TestApplicationRefundsWithAHeader(t *testing.T) {
	t.Parallel()
	s := startSite(t, refunding("handler"), serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Date"] = nil
		switch r.URL.Path {
		case "/header":
			w.Header().Add("Weir-Refund", "other")
			w.Header().Add("Weir-Refund", "more, all")
		case "/trailer":
			http.NewResponseController(w).Flush()
			w.Header().Set(http.TrailerPrefix+"Weir-Refund", "all")
		case "/echo":
			w.Header()["Weir-Refund"] = r.Header["Weir-Refund"]
		}
	}))
	for _, c := range []struct {
		path      string
		remaining int
	}{{"/header", 10}, {"/trailer", 10}, {"/echo", 9}} {
		resp, _ := s.open("GET "+c.path, "Weir-Refund: all").answer()
		same(t, c.path, fmt.Sprint(resp.Header["Weir-Refund"], resp.Trailer, s.remaining()), fmt.Sprint("[] map[] ", c.remaining))
	}
}

func TestSlotsLastUntilTheApplicationAnswersAVisitorWhoHasLeft(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url)
	for range 2 {
		c := s.open("GET /")
		<-app.began
		s.leave(c)
	}
	for range 8 {
		same(t, "a further request", s.status("GET /"), 429)
	}
	app.finish <- response(200)
	app.finish <- response(200)
	s.awaitRequests(0)
	same(t, "free slots", s.remaining(), 2)
}

func TestSlotsLastWhileTheApplicationIgnoresABrokenBody(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, twoSlots, app.url)
	for range 2 {
		c := s.open("POST /", "Content-Length: 100").send("a part")
		upstream := <-app.began
		c.Close()
		rest, err := io.ReadAll(upstream.in)
		same(t, "the application's connection", fmt.Sprint(string(rest), err), "a part<nil>")
	}
	for range 4 {
		same(t, "a further request", s.status("GET /"), 429)
	}
	app.finish <- response(200)
	app.finish <- ""
	s.awaitRequests(0)
	same(t, "free slots", s.remaining(), 2)
}

func TestOnlyADenialIsRefundedAfterTheVisitorHasLeft(t *testing.T) {
	t.Parallel()
	app := startWorkshop(t)
	s := startSite(t, refunding("2xx, 401, 5xx"), app.url)
	for _, c := range []struct {
		response  string
		remaining int
	}{{response(401), 10}, {response(200), 9}, {response(500), 8}, {"", 7}} {
		visitor := s.open("POST /")
		<-app.began
		s.leave(visitor)
		app.finish <- c.response
		s.awaitRequests(0)
		same(t, "remaining after "+c.response, s.remaining(), c.remaining)
	}
	same(t, "outcomes", s.outcomes(), "abandoned 1, served 3")
}

func TestApplicationLearnsOfALeavingVisitorUnlessARefundIsLeft(t *testing.T) {
	t.Parallel()
	for _, statuses := range []string{"5xx", "500, 503", "handler"} {
		app := startWorkshop(t)
		s := startSite(t, refunding(statuses), app.url)
		outlasts := make(chan bool, 1)
		s.reverse.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
			outlasts <- visitOf(r).answered != nil // or the test would pass after refundPatience
			return s.upstream.RoundTrip(r)
		})
		visitor := s.open("POST /")
		upstream := <-app.began
		if <-outlasts {
			t.Fatalf("%s: the request outlasts its visitor", statuses)
		}
		s.leave(visitor)
		awaitClosed(t, upstream)
		s.awaitRequests(0)
		same(t, statuses, fmt.Sprint(s.outcomes(), ", remaining ", s.remaining()), "abandoned 1, remaining 9")
	}
}

func TestBrokenBodyIsACounted400(t *testing.T) {
	t.Parallel()
	s := startSite(t, refunding("4xx, 5xx"), serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.ReadAll(r.Body)
		statusOfPath(w, r)
	}))
	send := func(path string) int {
		return s.open("POST "+path, "Transfer-Encoding: chunked").send("1\r\na\r\nbroken\r\n").status()
	}
	for _, path := range []string{"/200", "/400", "/500"} {
		same(t, path, send(path), 400)
	}
	same(t, "a stranger", send("/401"), 401)
	same(t, "remaining", s.remaining(), 7)
}

func TestRequestWaitsForItsTurn(t *testing.T) {
	t.Parallel()
	s := startSite(t, `{version: 1, buckets: {all: {limit: 1, window: 1h, wait: 1h}}, routes: {"*": [all]}}`, serve(t, ok))
	same(t, "first", s.status("GET /"), 200)
	s.awaitRequests(0)
	waiting := s.open("GET /")
	s.awaitRequests(1)
	waiting.Close()
	s.awaitRequests(0)
	same(t, "outcomes", s.outcomes(), "abandoned 1, served 1")
}
