package weir

import (
	"errors"
	"net/http"
	"testing"
)

// tests/gateways has the tests with real nodes.

func TestAddressesMustShareTheirNamespace(t *testing.T) {
	for _, c := range []struct {
		first, second string
		isValid       bool
	}{
		{"http://a/ns/shop", "http://b/ns/shop/", true},
		{"http://front/a/ns/shop", "http://front/b/ns/shop", true},
		{"http://front/a", "http://front/b", true},
		{"http://a", "http://b/ns/shop", false},
		{"http://a/ns/blog", "http://b/ns/shop", false},
	} {
		_, err := New(Config{Nodes: []string{c.first, c.second}, WhenAway: Open})
		same(t, c.first+" beside "+c.second, err == nil, c.isValid)
	}
}

func TestVerifyNamesTheRemedyForANamespace(t *testing.T) {
	const problem = "application/problem+json"
	simulate(t, func(t *testing.T, w *world) {
		w.serve("wrong", respond(400, problem, `{"title":"Bad Request","field":"namespace","detail":"unknown"}`))
		w.serve("other", respond(404, problem, `{"title":"Not Found"}`))
		w.serve("lacking", respond(503, problem, `{"field":"namespace","detail":"no valid file"}`))
		for node, want := range map[string]string{
			"wrong":   "the set-up is wrong: weir: Bad Request: namespace: unknown; " + remedyNamespace,
			"other":   "the set-up is wrong: weir: Not Found; " + remedyAddress,
			"lacking": "no node answers: http://lacking:8080/ns/shop answered with HTTP 503: no valid file",
		} {
			address := "http://" + node + ":8080/ns/shop"
			err := w.client(Config{Nodes: []string{address}}).Verify(t.Context())
			same(t, "error", err.Error(), "weir: "+address+": "+want)
			same(t, "ErrSetup", errors.Is(err, ErrSetup), node != "lacking")
		}
	})
}

func TestWrongNamespaceSplitsNoBatch(t *testing.T) {
	same(t, "namespace", blamesOneRequest(&Problem{Status: http.StatusBadRequest, Field: "namespace"}), false)
	same(t, "route", blamesOneRequest(&Problem{Status: http.StatusBadRequest, Field: "route"}), true)
}
