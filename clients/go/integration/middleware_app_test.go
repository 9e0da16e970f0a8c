package integration_test

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/apitest"
)

// application has the handlers of the middleware scenarios, behind Limit on a real server.
type application struct {
	address string
	log     apitest.Log
	runs    atomic.Int64
	begun   chan *http.Request // by handlers that a start step calls
	finish  chan struct{}
}

// startApplication starts an application whose callers are unique to the address ip. Unless
// byPath is set, Limit can see the patterns of its mux.
func startApplication(t *testing.T, s middlewareScenario, node, ip string, byPath bool) *application {
	a := &application{begun: make(chan *http.Request, 16), finish: make(chan struct{}, 1)}
	config := weir.Config{Nodes: []string{node}, WhenAway: weir.Closed, Timeout: time.Minute, Log: slog.New(slog.NewTextHandler(&a.log, nil))}
	if s.SlowReleases {
		config.Nodes[0] = delayReleases(t, node)
	}
	if s.Unavailable != "" {
		gone := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		t.Cleanup(gone.Close)
		config.Nodes[0], config.WhenAway = gone.URL, map[string]weir.WhenAway{"open": weir.Open, "closed": weir.Closed}[s.Unavailable]
	}
	limits, err := weir.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(limits.Close)
	api := a.routes()
	if byPath {
		api = http.HandlerFunc(api.ServeHTTP)
	}
	api = limits.Limit(api, weir.Options{Caller: func(r *http.Request) weir.Caller {
		if key := r.Header.Get("X-API-Key"); key != "" {
			return weir.Caller{IP: ip, Account: ip + key}
		}
		return weir.Caller{IP: ip}
	}, OnNotice: func(*http.Request, weir.Decision) { panic("the hook has failed") }})
	api = withRecovery(api)
	if s.Prefix != "" {
		api = http.StripPrefix(s.Prefix, api)
	}
	if s.CORS {
		api = withCORS(api)
	}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(a.finish) })
	a.address = server.Listener.Addr().String()
	return a
}

var download = sync.OnceValue(func() []byte { return make([]byte, 32<<20) })

func (a *application) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, handler http.HandlerFunc) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			a.runs.Add(1)
			handler(w, r)
		})
	}
	ok := func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }
	for _, pattern := range []string{"GET /quick", "GET /noticed", "GET /items/{id}", "POST /login", "POST /paid", "/any/"} {
		handle(pattern, ok)
	}
	handle("GET /empty", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	// net/http answers a panic by closing the connection.
	handle("GET /broken", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "", http.StatusInternalServerError) })
	handle("GET /slow", func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		<-a.finish
		ok(w, r)
	})
	handle("GET /stream", func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		io.WriteString(w, "a")
		w.(http.Flusher).Flush()
		<-a.finish
		io.WriteString(w, "b")
	})
	handle("GET /download", func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		http.ServeContent(w, r, "file.bin", time.Time{}, bytes.NewReader(download()))
	})
	handle("GET /generated", func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		for chunk := range slices.Chunk(download(), 64<<10) {
			if _, err := w.Write(chunk); err != nil {
				return
			}
		}
	})
	handle(upload, func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		if _, err := io.ReadAll(r.Body); err != nil {
			panic(err)
		}
		ok(w, r)
	})
	handle("GET /socket", func(w http.ResponseWriter, r *http.Request) {
		a.begun <- r
		conn, _, err := w.(http.Hijacker).Hijack()
		if err != nil {
			panic(err)
		}
		go func() { // outlives the handler
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			io.Copy(io.Discard, conn)
		}()
	})
	return mux
}

// withRecovery answers a panic with a 500, as frameworks do.
func withRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				http.Error(w, "", http.StatusInternalServerError)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// withCORS does what the usual middleware for CORS does.
func withCORS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "https://app.example")
		if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
			next.ServeHTTP(w, r)
		}
	})
}

// delayReleases returns the address of a proxy for the node that is slow to pass releases on.
func delayReleases(t *testing.T, node string) string {
	target, _ := url.Parse(node)
	transport := new(http.Transport)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
		body, _ := io.ReadAll(r.In.Body)
		if strings.Contains(string(body), `"release"`) {
			time.Sleep(50 * time.Millisecond)
		}
		r.Out.Body = io.NopCloser(bytes.NewReader(body))
		r.SetURL(target)
	}})
	t.Cleanup(transport.CloseIdleConnections)
	t.Cleanup(proxy.Close)
	return proxy.URL
}
