package clients

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// These are parts of TestSpringBoot, whose JVM they share. testdata/spring/Jobs.java has their handlers.

// testLostCallsCostNoSlot needs a filter that lists the proxy as three nodes.
func testLostCallsCostNoSlot(t *testing.T, weir *filterProxy, v *springVisitor) {
	var mu sync.Mutex
	var ids, tries []string // The tries have a number in place of each Weir-Call.
	weir.intercept(t, func(call filterCall, w http.ResponseWriter, r *http.Request, node http.Handler) {
		if call.Action != "" {
			node.ServeHTTP(w, r)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		id := r.Header.Get("Weir-Call")
		if id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
		tries = append(tries, fmt.Sprint(slices.Index(ids, id)+1, r.Header["Weir-Retry"], r.Header["Weir-Renews"]))
		switch len(tries) {
		case 1:
			http.Error(w, `{"detail":"this node is not ready to decide"}`, http.StatusServiceUnavailable)
		case 2:
			node.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusBadGateway)
		default:
			node.ServeHTTP(w, r)
		}
	})
	same(t, "after a lost answer", v.repeat("GET /slot", 2), "200 200")
	mu.Lock()
	same(t, "the tries", strings.Join(tries, ", "), "1 [] [], 1 [] [], 1 [true] [], 2 [] []")
	mu.Unlock()

	weir.intercept(t, func(call filterCall, w http.ResponseWriter, r *http.Request, node http.Handler) {
		if call == (filterCall{"", "/job/plain"}) {
			node.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		node.ServeHTTP(w, r)
	})
	v.user = "ann"
	v.repeat("GET /job/plain", 1)
	eventually(t, "a take without any answer is released", func() bool { return v.repeat("GET /slot", 1) == "200" })

	// A repetition reaches the node only after the response, which therefore cannot have waited for it.
	var releases atomic.Int64
	answered := make(chan struct{})
	weir.intercept(t, func(call filterCall, w http.ResponseWriter, r *http.Request, node http.Handler) {
		if call == (filterCall{"release", "/job/plain"}) {
			if releases.Add(1) == 1 {
				io.WriteString(w, `{"allowed":true,"degraded":true}`)
				return
			}
			<-answered
		}
		node.ServeHTTP(w, r)
	})
	same(t, "after a lost release", v.repeat("GET /job/plain", 1)+" "+v.repeat("GET /slot", 1), "200 429")
	close(answered)
	eventually(t, "a repetition frees the slot", func() bool { return v.repeat("GET /slot", 1) == "200" })
}

// testReleaseComesFirst delays each release, and sends the next request as soon as a response has ended.
// A filter that waits for its release passes on any machine. The delay only gives a wrong one the time to end its response.
func testReleaseComesFirst(t *testing.T, weir *filterProxy, visit func() *springVisitor) {
	for kind, status := range map[string]string{
		"plain": "200", "redirect": "302", "forward": "200", "callable": "200", "deferred": "200", "streaming": "200", "events": "200",
		"complete": "200", "complete-at-once": "200", "dispatch": "200",
	} {
		v := visit()
		ended := make(chan struct{})
		weir.intercept(t, func(call filterCall, w http.ResponseWriter, r *http.Request, node http.Handler) {
			defer node.ServeHTTP(w, r)
			if call.Action == "release" && call.Path == "/job/"+kind {
				select {
				case <-ended:
				case <-time.After(250 * time.Millisecond):
					return
				}
				<-t.Context().Done() // The response has overtaken its release, so the next request must find the slot occupied.
			}
		})
		first := v.repeat("GET /job/"+kind, 1)
		close(ended)
		same(t, kind, first+" "+v.repeat("GET /slot", 1), status+" 200")
	}
}

// testRedirectIsFinal checks that the filter, which postpones a redirect, lets nothing change it.
func testRedirectIsFinal(t *testing.T, v *springVisitor) {
	response := v.send(v.request("GET /job/redirect-and-write"))
	status, body := nodetest.ReadAnswer(response, nil)
	target := strings.TrimPrefix(response.Header.Get("Location"), "http://"+v.host)
	same(t, "the answer", fmt.Sprintf("%d %s %q", status, target, body), `302 /job/plain ""`)
}

// testFailedWriteEndsRenewals runs in Jetty, which tells no listener that a visitor has left.
func testFailedWriteEndsRenewals(t *testing.T, weir *filterProxy, visit func() *springVisitor) {
	// leave opens a stream, and closes it. It returns when a write has failed while a renewal was under way. The filter sends
	// the renewals of a slot in turn, so each one that arrives later has begun after the failure.
	var calls callCounts
	leave := func(v *springVisitor, stream string) {
		failed := make(chan struct{})
		defer close(failed)
		weir.intercept(t, func(call filterCall, w http.ResponseWriter, r *http.Request, node http.Handler) {
			defer node.ServeHTTP(w, r)
			calls.add(call)
			if call.Action == "renew" && call.Path == stream {
				<-failed
			}
		})
		response := v.send(v.request("GET " + stream))
		eventually(t, stream+" is renewed", func() bool { return calls.of("renew", stream) == 1 })
		response.Body.Close()
		eventually(t, "a write fails", func() bool { return v.text("GET /write/"+path.Base(stream)) == "failed" })
	}

	const stays, blocking = "/stream/events/stays", "/stream/blocking/blocking"
	abandoned := map[string]*springVisitor{"/stream/events/events": visit(), "/stream/writer/writer": visit()}
	v := visit()
	response := v.send(v.request("GET " + stays))
	defer response.Body.Close()
	for stream, visitor := range abandoned {
		leave(visitor, stream)
	}
	leave(visit(), blocking)
	for _, stream := range []string{stays, blocking} { // The end of a blocking handler is certain, so it keeps its slot.
		before := calls.of("renew", stream)
		eventually(t, stream+" is still renewed", func() bool { return calls.of("renew", stream) >= before+3 })
	}
	for stream := range abandoned {
		same(t, stream+": renewals and releases", fmt.Sprint(calls.of("renew", stream), calls.of("release", stream)), "1 0")
	}

	for _, stream := range []string{stays, blocking, "/stream/writer/writer", "/stream/events/events"} {
		same(t, stream, v.text("GET /end/"+path.Base(stream)), "ended")
		eventually(t, stream+" is released", func() bool { return calls.of("release", stream) == 1 })
	}
	io.Copy(io.Discard, response.Body)
	same(t, "the refund of a 200 that was delivered", v.repeat("GET /paid", 1), "200")
	same(t, "the refund of a 200 whose visitor has left", abandoned["/stream/writer/writer"].repeat("GET /paid", 1), "429")
}

// callCounts counts the filter's calls by their action and path.
type callCounts struct {
	mu     sync.Mutex
	counts map[filterCall]int
}

func (c *callCounts) add(call filterCall) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[filterCall]int{}
	}
	c.counts[call]++
}

func (c *callCounts) of(action, path string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[filterCall{action, path}]
}
