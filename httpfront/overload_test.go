package httpfront

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/cluster/txn"
	"weir/internal/admission"
	"weir/internal/socket"
	"weir/internal/timing"
	"weir/leaky"
	"weir/tests/kit/apitest"
	"weir/tests/kit/fronttest"
)

const queuedRules = `version: 1
buckets: {plain: {limit: 9, period: day}}
routes: {GET /plain: [plain]}
allowances: {greet: {account: {kind: bucket, limit: 9, window: 1h, key: account}}}
`

// occupied starts a node whose calls wait until the test finishes the ticket.
func occupied(w *world) (*node, *admission.Ticket) {
	q := admission.NewSized(1, func() bool { return false })
	running := q.Join(admission.Call{})
	return w.Together(setup{Rules: queuedRules, ForwardAuth: true, Queue: q}, "n1")[0], &running
}

// begin sends a call on a new connection.
func begin(w *world, host, path, body string) *apitest.Conn {
	conn, err := w.Net.Dialer(host)(w.T.Context(), "n1:8080")
	if err != nil {
		w.T.Fatal(err)
	}
	c := apitest.NewConn(w.T, conn)
	const proxy = "X-Forwarded-Method: GET\r\nX-Forwarded-Uri: /plain\r\nX-Forwarded-For: 192.0.2.1\r\n"
	c.Send(fmt.Sprintf("POST %s HTTP/1.1\r\nHost: n1\r\n%sContent-Length: %d\r\n\r\n%s", path, proxy, len(body), body))
	synctest.Wait()
	return c
}

var remainingUnits = regexp.MustCompile(`"remaining":(\d+)`)

func TestDropsOnlyStaleTakesWhoseCallersHaveLeft(t *testing.T) {
	const (
		take   = `{"route":"GET /plain","caller":{"ip":"192.0.2.1"}}`
		check  = `{"checks":[{"key":"k","limit":9,"window":"1h"}]}`
		charge = `{"action":"charge","checks":[{"key":"k","limit":9,"window":"1h","cost":3}]}`
		greet  = `{"subject":{"account":"1"}}`
	)
	for _, c := range []struct {
		path, body, nextPath, next string
		wait                       time.Duration
		stays                      bool
		want                       string // dropped takes, and what the next one leaves
	}{
		{"/v1/decide", take, "/v1/decide", take, timing.Stale, false, "1 8"},
		{"/v1/decide", take, "/v1/decide", take, timing.Stale - 1, false, "0 7"},
		{"/v1/decide", take, "/v1/decide", take, time.Second, true, "0 7"},
		{"/v1/decide", `[` + take + `,{"action":"charge","cost":3,"buckets":["plain"],"caller":{"ip":"192.0.2.1"}}]`, "/v1/decide", take, time.Second, false, "1 5"},
		{"/v1/check", "[" + check + "," + charge + "]", "/v1/check", check, time.Second, false, "1 5"},
		{"/v1/allowances/greet", greet, "/v1/allowances/greet", greet, time.Second, false, "1 8"},
		{"/v1/forward-auth", "", "/v1/decide", take, time.Second, false, "1 8"},
	} {
		virtually(t, func(t *testing.T, w *world) {
			n, running := occupied(w)
			if conn := begin(w, caller, c.path, c.body); !c.stays {
				conn.Close()
			}
			time.Sleep(c.wait)
			running.Finish()
			next := begin(w, caller, c.nextPath, c.next).Receive().Body
			same(t, c.path+" "+c.body, fmt.Sprint(n.Front.(*Front).config.Queue.Dropped.Load(), " ", remainingUnits.FindStringSubmatch(next)[1]), c.want)
		})
	}
}

// The release has overtaken a renewal, which waited at a node that stood still.
func TestAbandonedRenewalOfALeaseOccupiesNoSlot(t *testing.T) {
	for path, request := range map[string]string{
		"/v1/decide": `{"buckets":["slots"],"caller":{"ip":"192.0.2.1"}`,
		"/v1/check":  `{"checks":[{"key":"k","limit":9,"hold":"1h"}]`,
	} {
		virtually(t, func(t *testing.T, w *world) {
			q := admission.NewSized(1, func() bool { return false })
			n := w.Together(setup{Rules: "version: 1\nbuckets: {slots: {limit: 9, hold: 1h}}", Queue: q}, "n1")[0]
			taken := n.SendAs("POST", n.API+path, request+"}", "Content-Type", "application/json", "Weir-Renews", "true")
			held := request + `,"hold":"` + fronttest.Parse[map[string]any](t, taken.Body)["hold"].(string) + `"`
			begin(w, caller, path, held+`,"action":"release"}`).Receive()
			running := q.Join(admission.Call{})
			begin(w, caller, path, held+`,"action":"renew"}`).Close()
			time.Sleep(time.Second)
			running.Finish()
			synctest.Wait()
			peek := begin(w, caller, path, request+`,"action":"peek"}`).Receive().Body
			same(t, "free slots at "+path, remainingUnits.FindStringSubmatch(peek)[1], "9")
		})
	}
}

func TestTakeIsStaleAtOnceAfterAPauseOfTheNode(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, running := occupied(w)
		n.Cluster.Close() // it stops ticking, as in a pause
		time.Sleep(time.Second)
		begin(w, caller, "/v1/forward-auth", "").Close()
		running.Finish()
		synctest.Wait()
		same(t, "dropped takes", n.Front.(*Front).config.Queue.Dropped.Load(), 1)
	})
}

func TestFullQueueAnswers503AndTheNodeStaysReady(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, running := occupied(w)
		long := `{"route":"GET /plain","caller":{"account":"1"}}` + strings.Repeat(" ", 4_000_000)
		var last *apitest.Conn
		for range 8 {
			last = begin(w, caller, "/v1/decide", long)
		}
		same(t, "the ninth", begin(w, caller, "/v1/decide", long).Receive().Body,
			`{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"too many connections"}`)
		same(t, "readiness", apitest.Send(t, n.Client, "GET", n.API+"/readyz", "").Body, "ready\n")
		same(t, "ping", begin(w, caller, "/v1/ping", "").Receive().Body, "{\"patience\":1}\n")
		running.Finish()
		same(t, "left", remainingUnits.FindStringSubmatch(last.Receive().Body)[1], "1")
	})
}

func TestPingVouchesForAnIdleCluster(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.Pair(queuedRules)
		time.Sleep(2 * time.Second)
		for range 10 {
			time.Sleep(70 * time.Millisecond)
			same(t, "ping", begin(w, caller, "/v1/ping", "").Receive().Body, "{\"patience\":0.75}\n")
		}
	})
}

func TestHeartbeatsOfANodeWithAQueueDoubleThePatienceOfItsPeer(t *testing.T) {
	for queued, want := range map[bool]time.Duration{false: 150 * time.Millisecond, true: 300 * time.Millisecond} {
		virtually(t, func(t *testing.T, w *world) {
			q := admission.NewSized(1, func() bool { return false })
			running := q.Join(admission.Call{})
			defer running.Finish()
			peer := w.Together(setup{Rules: queuedRules, Queue: q, Change: func(c *cluster.Config) {
				if c.RPC.Self.Name == "n1" {
					c.Overloaded = func() bool { return q.Overloaded(timing.OverloadedFor) }
				}
			}}, "n1", "n2")[1]
			if queued {
				begin(w, caller, "/v1/decide", "[]")
			}
			time.Sleep(timing.LongWait + 3*timing.Beat)
			w.Net.Isolate("n1")
			defer w.Net.Reconnect("n1")
			rule, _ := leaky.NewRule(leaky.Bucket, 1, time.Hour)
			var checks [][]leaky.Check
			for partition := range uint32(20) { // of both nodes
				checks = append(checks, []leaky.Check{{Partition: partition, Fingerprint: 7, Rule: rule, Cost: 1}})
			}
			began := time.Now()
			take := txn.Round{Action: leaky.Take, OnUnreachable: txn.Allow}
			peer.Cluster.NewStore().Decide(t.Context(), checks, take)
			same(t, "the peer's wait, in whole beats", time.Since(began).Round(timing.Beat), want)
		})
	}
}

func TestPingDoesNotVouchForASilentMember(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.Pair(queuedRules)
		same(t, "in calm", begin(w, caller, "/v1/ping", "").Receive().Body, "{\"patience\":0.75}\n")
		w.Net.Isolate("n2")
		defer w.Net.Reconnect("n2")
		time.Sleep(150 * time.Millisecond)
		same(t, "while n2 hangs", begin(w, caller, "/v1/ping", "").Receive().Body, "{\"patience\":0}\n")
	})
}

func TestBusyConnectionMakesRoomAfterItsAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		const take = `{"route":"GET /plain","caller":{"account":"1"}}`
		q := admission.NewSized(1, func() bool { return false })
		running := q.Join(admission.Call{})
		w.Together(setup{Rules: queuedRules, Queue: q, Connections: 16}, "n1")
		var conns []*apitest.Conn
		for range 16 {
			conns = append(conns, begin(w, caller, "/v1/decide", take))
		}
		conns = append(conns, begin(w, "bystander", "/v1/decide", take))
		running.Finish()
		closed := 0
		for _, c := range conns {
			same(t, "status", c.Receive().Status, 200)
			synctest.Wait()
			if socket.Closed(c.Conn) {
				closed++
			}
		}
		same(t, "closed connections", closed, 1)
	})
}
