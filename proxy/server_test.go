package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

func withConnections(n int) func(*Config) { return func(c *Config) { c.MaxConnections = n } }

func TestSilentConnectionsMakeRoom(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"nothing":        "",
		"half a head":    "GET / HTTP/1.1\r\nHo",
		"idle":           head("GET /"),
		"a refused body": head("POST /", "Content-Length: 10"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startSite(t, refusesPOST, serve(t, ok), withConnections(4))
			same(t, "the only POST", s.status("POST /"), 200)
			for range 12 {
				dial(t, s.address).send(text)
			}
			same(t, "a visitor", s.status("GET /"), 200)
		})
	}
}

func TestRoomIsMadeAtTheCostOfTheGreediestHost(t *testing.T) {
	t.Parallel()
	hosts := nodetest.NewLoopback(t)
	app := startWorkshop(t)
	s := startSite(t, generous, app.url, withConnections(5))
	bystander := dialFrom(t, hosts.Host(1), s.address)
	working := dialFrom(t, hosts.Host(2), s.address).send(head("GET /"))
	<-app.began
	var silent []*wire
	for range 9 {
		silent = append(silent, dialFrom(t, hosts.Host(2), s.address))
	}
	for _, c := range silent[:6] {
		awaitClosed(t, c)
	}
	app.finish <- response(200)
	same(t, "the request under way", working.status(), 200)
	bystander.send(head("GET /"))
	app.finish <- response(200)
	same(t, "the bystander", bystander.status(), 200)
}

const refusesPOST = `{version: 1, buckets: {none: {limit: 1, window: 1h}}, routes: {POST /: [none], "*": []}}`

func TestRefusalWaitsForNoBodyAndFreesItsConnection(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serve(t, ok), withConnections(1), behindProxy)
	same(t, "the only POST", s.status("POST /"), 200)
	same(t, "a stalled one", s.open("POST /", "Content-Length: 100").send("x").status(), 429)
	same(t, "the next visitor", s.status("GET /"), 200)
}

// nginx takes a reset for a failure, and asks its backup server.
func TestPeerThatStillSendsGetsNoReset(t *testing.T) {
	t.Parallel()
	s := startSite(t, refusesPOST, serve(t, ok), behindProxy, func(c *Config) { c.lingerTime = time.Hour })
	same(t, "the only POST", s.status("POST /"), 200)
	for header, want := range map[string]int{"Connection: close": 429, "Accept: */*": 429, "Invalid: \x01": 400} {
		c := s.open("POST /", header, "Content-Length: 20000000")
		_, err := io.CopyN(c, zeros{}, 20_000_000)
		must(t, err)
		same(t, header, c.status(), want)
	}
}

func TestConcurrentVisitorsGetExactlyTheLimit(t *testing.T) {
	t.Parallel()
	var served atomic.Int32
	app := serve(t, func(http.ResponseWriter, *http.Request) { served.Add(1) })
	s := startSite(t, strings.Replace(generous, "1000", "100", 1), app, withConnections(400), behindProxy)
	var visitors []*wire
	for range 120 { // within the smallest queue of a system
		visitors = append(visitors, s.open("GET /").send(head("GET /")).send(head("GET /")))
	}
	statuses := map[int]int{}
	for _, c := range visitors {
		for range 3 {
			statuses[c.status()]++
		}
	}
	same(t, "statuses", fmt.Sprint(statuses, served.Load()), "map[200:100 429:260] 100")
}
