package memory

// A node whose honest clients keep thousands of connections.

import (
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// decisions returns a call with so many requests, which is a list unless it has one.
func decisions(n int) string {
	const request = `{"method":"GET","path":"/","caller":{"account":"a"}}`
	body := request
	if n > 1 {
		body = "[" + strings.Repeat(request+",", n-1) + request + "]"
	}
	return "POST /v1/decide HTTP/1.1\r\nHost: weir\r\nContent-Type: application/json\r\n" +
		fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body)
}

// keep opens so many connections to the first node, and makes a call on each.
func (c *cluster) keep(connections int, call string) []net.Conn {
	c.t.Helper()
	kept := gather(c.t, c.net.At(1, 8080), connections, func(conn net.Conn) bool { return status(conn, call) == http.StatusOK })
	same(c.t, "kept connections", kept.served, connections)
	return kept.conns
}

var collectionsLine = regexp.MustCompile(`(?m)^go_gc_duration_seconds_count (\d+)`)

// collectionsFor makes 10,000 calls in five seconds or more, and returns how often the node collects garbage meanwhile.
func (c *cluster) collectionsFor(call string) int {
	total := func() int {
		n, err := strconv.Atoi(collectionsLine.FindStringSubmatch(c.admin("/metrics"))[1])
		must(c.t, err)
		return n
	}
	before := total()
	for range 100 {
		visit(c.t, c.net, c.net.At(1, 8080), call, 100)
		time.Sleep(50 * time.Millisecond)
	}
	return total() - before
}

func TestHonestIdleConnectionsOfANode(t *testing.T) {
	for _, row := range []struct {
		mib, connections int
		fit              bool // within Go's limit; otherwise the node need only survive
	}{{256, 5000, true}, {1024, 16_000, true}, {256, 8000, false}} {
		t.Run(fmt.Sprint(row.connections, ",", row.mib), func(t *testing.T) {
			c := newCluster(t, 1, row.mib).start()
			alone := c.collectionsFor(decisions(1))
			c.keep(row.connections, decisions(1))
			beside := c.collectionsFor(decisions(1))
			t.Logf("%d collections alone, and %d beside idle connections", alone, beside)
			if row.fit && beside > alone+2 { // one may be under way, and Go starts one every two minutes
				t.Error("the idle connections cause collections")
			}
		})
	}
}

// Each call touches the buffers of its connection, and reading the metrics makes garbage.
func TestHonestConnectionsThatCallInTurn(t *testing.T) {
	for _, row := range []struct{ mib, counts, connections, requests int }{
		{256, 300_000, 6500, 50},
		{512, 600_000, 14_500, 1},
	} {
		t.Run(fmt.Sprint(row.connections, ",", row.mib), func(t *testing.T) {
			c := newCluster(t, 1, row.mib).start()
			send(t, c.addresses(), short, row.counts, login)
			kept := c.keep(row.connections, decisions(1))
			call := decisions(row.requests)
			for i := range 4 * len(kept) {
				conn := kept[i%len(kept)]
				conn.SetDeadline(time.Now().Add(time.Minute))
				if got := status(conn, call); got != http.StatusOK {
					t.Fatalf("call %d got %d", i, got)
				}
				if i%100 == 0 {
					c.admin("/metrics")
				}
			}
		})
	}
}
