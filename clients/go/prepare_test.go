package weir

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLimitUsesTheTargetThatPrepareSets(t *testing.T) {
	const params, rest = `"params":{"id":"7"},`, `"caller":{"ip":"192.0.2.1"},"can_wait":true}`
	simulate(t, func(t *testing.T, w *world) {
		var sent string
		w.ownHTTPClient = true
		w.serve("a", allowAll)
		c := w.client(Config{}, "a")
		c.http.Load().Transport = spy{c.http.Load().Transport, &sent}
		for _, test := range []struct {
			chosen                  Request
			withPattern, withoutOne string
		}{
			{Request{Path: "/b"}, `{"method":"POST","path":"/b",` + params, `{"method":"POST","path":"/b",`},
			{Request{Method: "PUT", Path: "/b"}, `{"method":"PUT","path":"/b",` + params, `{"method":"PUT","path":"/b",`},
			{Request{Method: "PUT"}, `{"route":"PUT /a/:id",` + params, `{"method":"PUT","path":"/a/7",`},
			{Request{Route: "GET /b"}, `{"route":"GET /b",` + params, `{"route":"GET /b",`},
			{Request{Buckets: []string{"b"}}, `{"buckets":["b"],` + params, `{"buckets":["b"],`},
		} {
			for handler, want := range map[http.Handler]string{mount("POST /a/{id}", noContent): test.withPattern, &plainHandler{}: test.withoutOne} {
				serve(c.Limit(handler, choosing(test.chosen)), httptest.NewRequest("POST", "/a/7", nil))
				same(t, "request", sent, want+rest)
			}
		}
	})
}

func TestLimitFailsIfPrepareSetsAMethodWithoutEffect(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		calls := w.serve("a", allowAll)
		c := w.client(Config{}, "a")
		for _, chosen := range []Request{{Method: "PUT", Route: "GET /b"}, {Method: "PUT", Buckets: []string{"b"}}} {
			response := serve(c.Limit(noContent, choosing(chosen)), httptest.NewRequest("POST", "/a/7", nil))
			status, _, _ := strings.Cut(response, "\n")
			same(t, "status", status, "500")
		}
		same(t, "calls", calls.Load(), 0)
	})
}

// choosing returns options whose Prepare sets those fields of a target that the given request has.
func choosing(chosen Request) Options {
	return Options{Prepare: func(_ *http.Request, request *Request) bool {
		request.Method = chosen.Method
		request.Path = chosen.Path
		request.Buckets = chosen.Buckets
		if chosen.Route != "" {
			request.Route = chosen.Route
		}
		return true
	}}
}

// plainHandler is no router.
type plainHandler struct{}

func (*plainHandler) ServeHTTP(http.ResponseWriter, *http.Request) {}
