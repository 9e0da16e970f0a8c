package weir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// replaceable starts a node, and returns a function that puts another server in its place.
func replaceable(t *testing.T) (*httptest.Server, func(http.HandlerFunc)) {
	var handler atomic.Value
	replace := func(h http.HandlerFunc) { handler.Store(h) }
	replace(allowAny.ServeHTTP)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler.Load().(http.HandlerFunc)(w, r) }))
	t.Cleanup(server.Close)
	return server, replace
}

func TestCallFollowsNodeThatHasMovedWhileDNSIsSlow(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		for _, action := range []Action{Take, Charge} {
			server, _ := replaceable(t)
			c, _ := byName(t, server, "weir.test", Config{Log: slog.New(slog.DiscardHandler)})
			c.dialer.dns.byHost["weir.test."] = &dnsEntry{
				addresses: []net.IPAddr{{IP: net.IPv4(127, 0, 0, 2)}}, expires: time.Now().Add(maxStale),
			}
			dialed, noteDial := context.WithCancel(t.Context())
			c.dialer.dns.find = func(context.Context, string) ([]net.IPAddr, error) {
				<-dialed.Done()
				time.Sleep(30 * time.Millisecond)
				return []net.IPAddr{{IP: net.IPv4(127, 0, 0, 1)}}, nil
			}
			c.dialer.ControlContext = func(ctx context.Context, _, address string, _ syscall.RawConn) error {
				if strings.HasPrefix(address, "127.0.0.1:") {
					return nil
				}
				noteDial()
				if hangs {
					<-ctx.Done()
					same(t, "the end of the first dial", ctx.Err(), context.Canceled)
				}
				return syscall.ECONNREFUSED
			}
			d, err := c.Decide(t.Context(), Request{Action: action})
			same(t, fmt.Sprint(action, ", hangs: ", hangs), fmt.Sprint(d.Degraded, err), "false <nil>")
		}
	}
}

func TestAddressOfMissingNameServesUntilAStrangerAnswers(t *testing.T) {
	for kind, stranger := range map[string]http.HandlerFunc{
		"200": func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") },
		"403": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(403) },
		"404": http.NotFound,
		"500": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) },
		"SSH": func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, "SSH-2.0\r\n")
			conn.Close()
		},
	} {
		for _, action := range []Action{Take, Charge} {
			server, replace := replaceable(t)
			c, dns := byName(t, server, "weir.test", Config{Log: slog.New(slog.DiscardHandler)})
			for range 3 {
				c.Close()
				_, err := c.Decide(t.Context(), Request{Action: action})
				same(t, "the node", err, nil)
				awaitLookups(c)
				dns.Set("weir.test")
			}
			replace(stranger)
			c.Decide(t.Context(), Request{Action: action})
			_, err := c.Decide(t.Context(), Request{Action: action})
			same(t, fmt.Sprint(action, " after ", kind, ": ", err), isNotFound(err) && neverProcessed(err), true)
		}
	}
}

func TestProxyWithoutNodesIsAnOutage(t *testing.T) {
	server, replace := replaceable(t)
	c, _ := byName(t, server, "weir.test", Config{Log: slog.New(slog.DiscardHandler)})
	result := func(_ Decision, err error) string {
		if p, ok := errors.AsType[*Problem](err); ok {
			return fmt.Sprint(p.Status)
		}
		return fmt.Sprint("away: ", errors.Is(err, ErrAway))
	}
	replace(http.NotFound)
	same(t, "before the first answer", result(c.Decide(t.Context(), request)), "404")
	replace(allowAny.ServeHTTP)
	same(t, "the node", result(c.Decide(t.Context(), request)), "away: false")
	replace(http.NotFound)
	same(t, "after it", result(c.Decide(t.Context(), request)), "away: true")
	same(t, "another path", result(c.Allowance(t.Context(), "login", AllowanceRequest{})), "404")
	replace(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(403) })
	same(t, "another status", result(c.Decide(t.Context(), request)), "403")
	replace(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(404)
		io.WriteString(w, `{"status": 404, "detail": "no such operation"}`)
	})
	same(t, "weir's own", result(c.Decide(t.Context(), request)), "404")
}

func TestCloseEndsLookupsThatNoCallNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := New(Config{Nodes: []string{"http://weir.test"}, WhenAway: Failing, Log: slog.New(slog.DiscardHandler)})
		var running atomic.Int32
		c.dialer.dns.find = func(ctx context.Context, _ string) ([]net.IPAddr, error) {
			running.Add(1)
			defer running.Add(-1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		expect := func(when string, want int32) {
			synctest.Wait()
			same(t, "look-ups "+when, running.Load(), want)
		}
		for _, action := range []Action{Take, Charge} {
			c.Decide(t.Context(), Request{Action: action})
			expect("after a call", 1)
			c.Close()
			expect("after Close", 0)
		}
		go c.Decide(t.Context(), request)
		synctest.Wait()
		c.Close()
		expect("during a call", 1)
		time.Sleep(2 * DefaultTimeout)
		expect("after that call", 0)
		time.Sleep(lookupTimeout)
	})
}
