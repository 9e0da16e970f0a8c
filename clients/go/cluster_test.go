package weir

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/fabric/lan"
)

// world is a simulated network with virtual time. A test adds nodes that behave as it needs,
// and clients.
type world struct {
	t      *testing.T
	net    *lan.Network
	dialed atomic.Int64 // connections of all clients
	log    bytes.Buffer
	away   atomic.Int64 // calls of OnAway

	peeks atomic.Int64     // of tests and Verify, at all nodes
	pings atomic.Int64     // at all nodes
	pong  http.HandlerFunc // answers them

	ownHTTPClient bool         // whether new clients get a Config.HTTPClient
	beforeDial    func() error // may be nil
}

// simulate runs a test in virtual time.
func simulate(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, &world{t: t, net: lan.New(), pong: hang}) })
}

// onConnection is the key of a counter in the context of each connection, for nodes that count
// its calls.
type onConnection struct{}

// serve starts a node and returns the number of calls that it receives, without pings and tests.
func (w *world) serve(name string, node http.HandlerFunc) (calls *atomic.Int64) {
	calls = new(atomic.Int64)
	var serving sync.WaitGroup
	server := &http.Server{ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0), Handler: http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		serving.Add(1)
		defer serving.Done()
		if r.URL.Path == "/v1/ping" {
			w.pings.Add(1)
			w.pong(rw, r)
			return
		}
		body, err := io.ReadAll(r.Body) // until then net/http does not notice that the client disconnects
		if err != nil {
			w.t.Error(err)
		}
		if string(body) == verifyBody {
			w.peeks.Add(1)
		} else {
			calls.Add(1)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		node(rw, r)
	})}
	listener := w.net.Listen(name + ":8080")
	server.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, onConnection{}, new(atomic.Int64))
	}
	serving.Go(func() { server.Serve(listener) })
	w.t.Cleanup(func() { server.Close(); serving.Wait() })
	return calls
}

// client returns a client of nodes with these names. They need not exist.
func (w *world) client(config Config, nodes ...string) *Client {
	w.t.Helper()
	for _, name := range nodes {
		config.Nodes = append(config.Nodes, "http://"+name+":8080")
	}
	dial := w.net.Dialer("api")
	dialContext := func(ctx context.Context, _, address string) (conn net.Conn, err error) {
		if w.beforeDial != nil {
			err = w.beforeDial()
		}
		if err == nil {
			conn, err = dial(ctx, address)
		}
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err} // as net.Dialer returns it
		}
		w.dialed.Add(1)
		return conn, nil
	}
	if w.ownHTTPClient {
		config.HTTPClient = newHTTPClient(new(dialer), nil)
	}
	config.OnAway = func(err error) {
		if !errors.Is(err, ErrAway) {
			w.t.Errorf("OnAway got %v", err)
		}
		w.away.Add(1)
	}
	config.Log = slog.New(slog.NewTextHandler(&w.log, nil))
	config.WhenAway = cmp.Or(config.WhenAway, Open)
	c, err := New(config)
	if err != nil {
		w.t.Fatal(err)
	}
	c.http.Load().Transport.(*http.Transport).DialContext = dialContext
	for _, n := range c.nodes.all {
		if host := strings.Split(n.url, "/")[2]; n.direct != nil {
			n.direct.dial = func(ctx context.Context) (net.Conn, error) { return dialContext(ctx, "tcp", host) }
		}
	}
	c.nodes.next = 0
	w.t.Cleanup(c.Close)
	return c
}

// logged returns the lines that the clients have logged since the last call, without their time.
func (w *world) logged() string {
	text := regexp.MustCompile(`(?m)^time=\S+ level=`).ReplaceAllString(w.log.String(), "")
	w.log.Reset()
	return text
}

// elapsed returns how long f takes.
func elapsed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

const (
	allowedJSON = `{"allowed":true,"headers":{"X-RateLimit-Limit":"2"},"effects":[],"degraded":false,"buckets":[{"bucket":"a","allowed":true,"limit":2,"remaining":1,"retry_after":0,"reset_after":0.167}]}`
	refusedJSON = `{"allowed":false,"status":429,"headers":{"Retry-After":"1"},"body":{"code" : "RATE_LIMITED","message":"<ü>","global":true,"retry_after":0.29},"effects":["revoke_session"],"degraded":false,"buckets":[{"bucket":"global","allowed":false,"limit":2,"remaining":0,"retry_after":0.29,"reset_after":1}]}`
)

// respond returns a node that sends the same response to every call.
func respond(status int, contentType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// allowAll is a node that allows every request.
func allowAll(w http.ResponseWriter, r *http.Request) {
	answerEach(func(string) string { return allowedJSON })(w, r)
}

// answerEach returns a node that calls answer for each request of a call.
func answerEach(answer func(request string) string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		text := ""
		var requests []json.RawMessage
		if json.Unmarshal(body, &requests) != nil {
			text = answer(string(body))
		} else {
			var all []string
			for _, r := range requests {
				all = append(all, answer(string(r)))
			}
			text = "[" + strings.Join(all, ",") + "]"
		}
		respond(http.StatusOK, "application/json", text)(w, r)
	}
}

// hang is a node that never answers.
func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

var request = Request{Route: "GET /a", Caller: Caller{IP: "192.0.2.1"}}
