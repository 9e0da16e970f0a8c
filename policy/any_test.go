package policy_test

import (
	"strings"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

const anyMethod = `version: 1
routes:
  ANY /help/*: []
  GET /help/*: []
  ANY /help/faq: []
  PUT /help/faq: []
  HEAD /help/status: []
  ANY /shops/{id}: []
  DELETE /shops/:shop: []
`

func routeFor(t *testing.T, source string, request policy.Request) string {
	t.Helper()
	p, _, err := file.Parse("p.yaml", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	var plan policy.Plan
	if err := p.Plan(&plan, policy.NewKeys([16]byte{}, 1), &request, direct); err != nil {
		return "error"
	}
	return plan.Route
}

func TestPathDecidesBeforeMethod(t *testing.T) {
	for line, want := range map[string]string{
		"GET /help/a":       "GET /help/*",
		"HEAD /help/a":      "GET /help/*",
		"PUT /help/a":       "ANY /help/*",
		"PURGE /v1/help/a":  "ANY /help/*",
		"GET /help/faq":     "ANY /help/faq",
		"HEAD /help/faq":    "ANY /help/faq",
		"PUT /help/faq":     "PUT /help/faq",
		"HEAD /help/status": "HEAD /help/status",
		"DELETE /shops/1":   "DELETE /shops/:shop",
		"POST /shops/1":     "ANY /shops/:id",
		"POST /other":       "error",
	} {
		method, path, _ := strings.Cut(line, " ")
		if got := routeFor(t, anyMethod, policy.Request{Method: method, Path: path}); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestNamedRouteFindsThatOfAnyMethod(t *testing.T) {
	for name, want := range map[string][2]string{ // without and with "*"
		"POST /help/*":      {"ANY /help/*", "ANY /help/*"},
		"ANY /help/*":       {"ANY /help/*", "ANY /help/*"},
		"HEAD /help/*":      {"GET /help/*", "GET /help/*"},
		"CONNECT /help/*":   {"GET /help/*", "GET /help/*"},
		"CONNECT /help/faq": {"ANY /help/faq", "ANY /help/faq"},
		"POST /shops/{id}":  {"ANY /shops/:id", "ANY /shops/:id"},
		"DELETE /shops/:id": {"error", "DELETE /shops/:shop"},
		"POST /help/:page":  {"error", "ANY /help/*"},
	} {
		request := policy.Request{Route: name}
		if got := [2]string{routeFor(t, anyMethod, request), routeFor(t, anyMethod+`  "*": []`, request)}; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
