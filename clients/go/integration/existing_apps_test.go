package integration_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
)

const sitePolicy = `version: 1
buckets:
  user: {limit: 12, window: 1h}
  visitors: {limit: 100, window: 1h}
  plain: {limit: 1, window: 1h}
  own: {limit: 1, window: 1h, refusal: {headers: {cache-control: private}}}
routes: {GET /visitors: [visitors], GET /plain: [plain], GET /own: [own], "*": [user]}
`

var emptyPage = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func siteClient(t *testing.T) (_ *weir.Client, log *strings.Builder) {
	node, stop := startNode(sitePolicy)
	t.Cleanup(stop)
	log = new(strings.Builder)
	logger := slog.New(slog.NewTextHandler(log, nil))
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Failing, Timeout: time.Minute, Log: logger})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { limits.Close() })
	return limits, log
}

func TestLimitWarnsOnceOfWrongCounts(t *testing.T) {
	const twice, method = `remove one, or give their routes different buckets" bucket=user`, "method has changed after the limit"
	var limits *weir.Client
	type layer = func(http.Handler) http.Handler
	with := func(prepare func(*weir.Request)) layer {
		return func(next http.Handler) http.Handler {
			return limits.Limit(next, weir.Options{Prepare: func(_ *http.Request, r *weir.Request) bool {
				prepare(r)
				return true
			}})
		}
	}
	limit := with(func(*weir.Request) {})
	byAccount := with(func(r *weir.Request) { r.Caller.Account = "ann" })
	byName := with(func(r *weir.Request) { r.Route = "GET /visitors" })
	mux := func(next http.Handler) http.Handler {
		mux := http.NewServeMux()
		mux.Handle("POST /api/{id}", next)
		return mux
	}
	strip := func(next http.Handler) http.Handler { return http.StripPrefix("/api", next) }
	override := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Method = http.MethodDelete
			next.ServeHTTP(w, r)
		})
	}
	batch := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for range 3 {
				next.ServeHTTP(w, httptest.NewRequestWithContext(r.Context(), "POST", "/part", nil))
			}
		})
	}
	interceptor := func(http.Handler) http.Handler {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			limits.Acquire(r.Context(), weir.Request{Method: "POST", Path: r.URL.Path, Caller: weir.Caller{IP: "192.0.2.1"}})
		})
	}
	for name, c := range map[string]struct {
		layers  []layer
		served  int
		warning string
	}{
		"a mux and its route":      {[]layer{limit, mux, limit}, 6, twice},
		"a stripped prefix":        {[]layer{limit, strip, limit}, 6, twice},
		"an interceptor":           {[]layer{limit, interceptor}, 6, twice},
		"address and account":      {[]layer{limit, byAccount}, 12, ""},
		"different buckets":        {[]layer{byName, limit}, 12, ""},
		"a batch":                  {[]layer{limit, batch, limit}, 3, ""},
		"a late override":          {[]layer{limit, override}, 12, method},
		"an early override":        {[]layer{override, limit}, 12, ""},
		"an override between":      {[]layer{limit, override, byAccount}, 12, ""},
		"an override after a name": {[]layer{byName, override}, 20, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var log *strings.Builder
			limits, log = siteClient(t)
			var site http.Handler = emptyPage
			for _, layer := range slices.Backward(c.layers) {
				site = layer(site)
			}
			served := 0
			for range 20 {
				w := httptest.NewRecorder()
				site.ServeHTTP(w, httptest.NewRequest("POST", "/api/7", nil))
				if w.Code == http.StatusOK {
					served++
				}
			}
			if served != c.served {
				t.Errorf("served %d, want %d", served, c.served)
			}
			lines := min(len(c.warning), 1)
			if strings.Count(log.String(), "\n") != lines || !strings.Contains(log.String(), c.warning) {
				t.Errorf("logged %q, want %q", log, c.warning)
			}
		})
	}
}

func TestRefusalsAreNotCached(t *testing.T) {
	limits, _ := siteClient(t)
	for _, c := range []struct{ path, want string }{
		{"/plain", "200 [public]"},
		{"/plain", "429 [no-store]"},
		{"/own", "200 [public]"},
		{"/own", "429 [private]"},
		{"/rejected", "500 [no-store]"},
	} {
		w := httptest.NewRecorder()
		w.Header().Set("Cache-Control", "public")
		limits.Limit(emptyPage, weir.Options{Prepare: func(_ *http.Request, r *weir.Request) bool {
			if c.path == "/rejected" {
				r.Buckets = []string{"unknown"}
			}
			return true
		}}).ServeHTTP(w, httptest.NewRequest("GET", c.path, nil))
		if got := fmt.Sprint(w.Code, w.Header()["Cache-Control"]); got != c.want {
			t.Errorf("%s: got %s, want %s", c.path, got, c.want)
		}
	}
}
