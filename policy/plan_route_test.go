package policy_test

import (
	"fmt"
	"testing"

	"weir/policy"
)

func TestUnlistedNameFindsTheRouteOfItsPath(t *testing.T) {
	p := mustParse(t, `version: 1
routes: {POST /chat: [], GET /export/all: [], "GET /orgs/:org": [], "*": []}`)
	for _, c := range []struct{ name, x, want, org string }{
		{"GET /export/:x", "all", "GET /export/all", ""},
		{"GET /export/:x", "one", "*", ""},
		{"POST /api/{x}/chat", "v2", "POST /chat", ""},
		{"GET /orgs/:x", ":x", "GET /orgs/:org", ":x"},
		{"GET /orgs/:absent", "1", "GET /orgs/:org", ""},
		{"GET orgs/<int:x>/", "1", "GET /orgs/:org", "1"},
		{" POST  /chat\n", "1", "POST /chat", ""},
		{"/chat", "1", `route: "/chat" has no method; write it as in "POST /chat"`, ""},
		{"/other", "1", "*", ""},
		{"createChat", "1", "*", ""},
	} {
		var plan policy.Plan
		req := policy.Request{Route: c.name, Params: map[string]string{"x": c.x}, Caller: policy.Caller{Account: "ann"}}
		err := p.Plan(&plan, testKeys, &req, direct)
		got := plan.Route
		if err != nil {
			got = fmt.Sprint(err)
		} else if plan.Unlisted {
			got = "*"
		}
		if got != c.want || plan.Params["org"] != c.org {
			t.Errorf("%q: got %s, %v", c, got, plan.Params)
		}
	}
}
