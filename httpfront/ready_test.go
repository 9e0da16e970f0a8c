package httpfront

import (
	"strings"
	"testing"

	"weir/tests/kit/apitest"
)

func unready(detail string) string {
	return `{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"` + detail + `"}`
}

// checkUnready checks for a 503 with Retry-After that does not look like a decision.
func checkUnready(t *testing.T, what string, r apitest.Reply, detail string) {
	t.Helper()
	same(t, what, r.Status, 503)
	same(t, what, r.Body, unready(detail))
	same(t, what, r.Header.Get("Content-Type"), "application/problem+json")
	same(t, what, strings.Join(r.Header["Retry-After"], "|"), "1")
}

func TestBeforeReady(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, NotReady: true})
	for _, address := range []string{n.API, n.Admin} {
		checkUnready(t, "readyz", n.Send("GET", address+"/readyz", ""), "joining")
		checkUnready(t, "healthcheck", n.Send("GET", address+"/healthcheck", ""), "joining")
		r := n.Send("GET", address+"/healthz", "")
		same(t, "healthz", r.Status, 200)
		same(t, "healthz", r.Body, "ok\n")
		same(t, "healthz", r.Closes, false)
	}
	for _, body := range []string{question, "[" + question + "]", strings.TrimSuffix(question, "}") + `,"action":"peek"}`, "", "x"} {
		checkUnready(t, body, n.Send("POST", n.API+"/v1/decide", body), "this node is not ready to decide")
	}

	n.Front.SetReady()
	for _, address := range []string{n.API, n.Admin} {
		r := n.Send("GET", address+"/readyz", "")
		same(t, "readyz", r.Status, 200)
		same(t, "readyz", r.Body, "ready\n")
		same(t, "readyz", r.Header.Get("Retry-After"), "")
	}
	// The requests before took nothing.
	same(t, "decided", n.Decide(question),
		`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5}]}`)
}

func TestDraining(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	// Open connections end after their next answer, new ones after the first.
	before := map[string]*apitest.Conn{}
	for _, address := range []string{n.API, n.Admin} {
		before[address] = n.Dial(address)
		before[address].Send("GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n")
		r := before[address].Receive()
		same(t, "before", r.Status, 200)
		same(t, "before", r.Closes, false)
	}
	n.Front.Drain()
	n.Front.SetReady() // has no effect any more
	for address, c := range before {
		for _, c := range []*apitest.Conn{c, n.Dial(address)} {
			c.Send("GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n")
			r := c.Receive()
			checkUnready(t, "readyz", r, "draining")
			if !r.Closes || !c.Ended() {
				t.Error("the connection goes on")
			}
		}
		r := n.Send("GET", address+"/healthz", "")
		same(t, "healthz", r.Status, 200)
		same(t, "healthz", r.Closes, true)
	}
	r := n.Send("POST", n.API+"/v1/decide", question)
	same(t, "decided", r.Status, 200)
	same(t, "decided", r.Closes, true)
	same(t, "decided", r.Body,
		`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"plain","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":5}]}`)
	for path, status := range map[string]int{"/metrics": 200, "/v1/cluster": 200, "/debug/pprof/": 200, "/nope": 404} {
		r := n.Send("GET", n.Admin+path, "")
		same(t, path, r.Status, status)
		same(t, path, r.Closes, true)
	}
}

// A node that stops before it is ready decides nothing: it does not know the owners yet.
func TestDrainingBeforeReady(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, NotReady: true})
	n.Front.Drain()
	r := n.Send("POST", n.API+"/v1/decide", question)
	checkUnready(t, "decide", r, "this node is not ready to decide")
	same(t, "decide", r.Closes, true)
	checkUnready(t, "readyz", n.Send("GET", n.API+"/readyz", ""), "draining")
}
