package server

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/socket"
	"weir/tests/kit/apitest"
)

// tooMany checks that a connection was refused.
func tooMany(t *testing.T, what string, r apitest.Reply) {
	t.Helper()
	same(t, what, r.Status, 503)
	same(t, what, r.Body, `{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"too many connections"}`)
	same(t, what, r.Header.Get("Content-Type"), "application/problem+json")
	same(t, what, strings.Join(r.Header["Retry-After"], "|"), "1")
}

func TestLimitsConnections(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 2)
		ask := func(what string, c *apitest.Conn, headers string, closes bool) {
			t.Helper()
			c.Send("GET /healthz HTTP/1.1\r\nHost: x\r\n" + headers + "\r\n")
			r := c.Receive()
			same(t, what, r.Status, 200)
			same(t, what, r.Closes, closes)
		}
		refused := func(what string) {
			t.Helper()
			c := n.dial(n.api)
			r := c.Receive() // without having asked
			tooMany(t, what, r)
			if !r.Closes || !c.Ended() {
				t.Errorf("%s: the connection goes on", what)
			}
		}
		first, second := n.dial(n.api), n.dial(n.api)
		ask("the first", first, "", false)
		ask("the second", second, "", false)
		for range 3 {
			refused("the third")
		}
		ask("the first, still", first, "", false)
		ask("the second, still", second, "", false)

		// One ends: there is capacity for one, and no more.
		ask("the first, at last", first, "Connection: close\r\n", true)
		if !first.Ended() {
			t.Fatal("the first goes on")
		}
		fourth := n.dial(n.api)
		ask("the fourth", fourth, "", false)
		refused("the fifth")
		ask("the second, still", second, "", false)

		// The admin listener has a bound of its own.
		for range 5 {
			ask("admin", n.dial(n.admin), "", false)
		}
		same(t, "refused", n.answered("none", 503), 4)
		same(t, "served", n.answered("/healthz", 200), 12)
	})
}

// Connections within the limit are all served, however quickly they follow each other.
func TestServesConnectionsInQuickSuccession(t *testing.T) {
	n := start(t, loopback{t}, 2)
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for range 200 {
				conn, err := net.Dial("tcp", n.api)
				if err != nil {
					t.Error(err)
					return
				}
				c := apitest.NewConn(t, conn)
				c.Send("GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
				answer, err := io.ReadAll(c.Reader) // to the end of the connection
				if err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 200 OK\r\n") {
					t.Errorf("%q %v", answer, err)
				}
				c.Close()
			}
		})
	}
	clients.Wait()
}

func TestLimitsAdminConnections(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 0)
		maxAdminConnections := min(maxAdminConnections, socket.MaxFiles()/16)
		held := make([]*apitest.Conn, maxAdminConnections)
		for i := range held {
			held[i] = n.dial(n.admin)
		}
		synctest.Wait()
		same(t, "open", n.connections(OnAdmin), maxAdminConnections)
		tooMany(t, "one too many", n.dial(n.admin).Receive())
		held[7].Send("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
		same(t, "one within the limit", held[7].Receive().Status, 200)
		for _, c := range held[:10] {
			c.Close()
		}
		synctest.Wait()
		same(t, "open after some have left", n.connections(OnAdmin), maxAdminConnections-10)
		same(t, "one more", n.send("GET", n.admin+"/healthz", "").Status, 200)
	})
}

// A host with most of the connections loses idle ones to other hosts, until all have the
// same number.
func TestSharesConnectionsBetweenHosts(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 3)
		alive := func(what string, c *apitest.Conn) {
			t.Helper()
			c.Send("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
			same(t, what, c.Receive().Status, 200)
		}
		from := func(address string) *apitest.Conn { return n.dialFrom(address, n.api) }
		first := []*apitest.Conn{from("192.0.2.1:1"), from("192.0.2.1:2"), from("192.0.2.1:3")}
		for _, f := range slices.Backward(first) {
			alive("the first host", f)
			time.Sleep(sweepInterval + time.Millisecond) // so that the last one has waited the longest
		}
		second := from("[2001:db8::2]:1")
		alive("a second host", second)
		if !first[2].Ended() {
			t.Error("the connection that has waited the longest goes on")
		}
		third := from("192.0.2.3:1")
		alive("a third host", third)
		if !first[1].Ended() {
			t.Error("the next one goes on")
		}
		// Each host has one connection now.
		tooMany(t, "a fourth host", from("192.0.2.4:1").Receive())
		tooMany(t, "the first host, again", from("192.0.2.1:4").Receive())
		tooMany(t, "the second host's network", from("[2001:db8::3]:1").Receive())
		alive("the first host, still", first[0])
		alive("the second host, still", second)
		alive("the third host, still", third)
	})
}

// flaky is a listener without file descriptors for a while.
type flaky struct {
	net.Listener
	fails atomic.Int64
}

func (l *flaky) Accept() (net.Conn, error) {
	if l.fails.Add(-1) >= 0 {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return l.Listener.Accept()
}

func TestAcceptSurvivesLackOfFileDescriptors(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		l := &flaky{Listener: lan.Listen("n1:1")}
		l.fails.Store(3)
		limited := newLimitedListener(l, 10, timeouts{}, slog.New(slog.DiscardHandler), nil)
		dialed, err := lan.Dialer(caller)(t.Context(), "n1:1")
		if err != nil {
			t.Fatal(err)
		}
		defer dialed.Close()
		began := time.Now()
		c, err := limited.Accept()
		if err != nil {
			t.Fatal(err)
		}
		same(t, "accepted after", time.Since(began), (5+10+20)*time.Millisecond)
		c.Close()
		l.fails.Store(1 << 40)
		var accepting sync.WaitGroup
		accepting.Go(func() {
			if _, err := limited.Accept(); err == nil {
				t.Error("a closed listener accepts")
			}
		})
		time.Sleep(time.Minute)
		limited.Close()
		accepting.Wait()
	})
}

func TestRefusedConnectionIsLoggedAndCounted(t *testing.T) {
	virtually(t, func(t *testing.T, lan network) {
		n := start(t, lan, 1)
		refusals := func() (counts []uint64) {
			n.server.VisitAnswers(func(endpoint string, status int, count uint64) {
				if endpoint == "none" && status == 503 {
					counts = append(counts, count)
				}
			})
			return counts
		}
		n.dial(n.api)
		synctest.Wait()
		same(t, "before", fmt.Sprint(refusals(), strings.Count(n.log.String(), "level=WARN")), "[] 0")
		tooMany(t, "the second", n.dial(n.api).Receive())
		same(t, "after", fmt.Sprint(refusals(), strings.Count(n.log.String(), `level=WARN msg="too many connections`)), "[1] 1")
	})
}
