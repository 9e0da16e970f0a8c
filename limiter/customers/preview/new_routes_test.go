package preview_test

import (
	"strings"
	"testing"

	"weir/tests/kit/limitertest"
)

func TestPreviewComparesANewRouteWithThoseThatHadItsRequests(t *testing.T) {
	const rules = `  all: {limit: 9, window: 1m}
  m: {limit: 9, window: 1m, key: [params.org]}
routes:
  "*": [all]
  GET /health: []
  GET /:lang/help/index: []
  PUT /orgs/:org/*: [m]
  `
	const wasFree = "its requests now need a caller for all, unless that is optional; it now counts in all"
	const needsOrg = "its requests now need params.org for m, unless that is optional"
	limitertest.WithBuckets(t, rules, func(t *testing.T, s *limitertest.Nodes) {
		for route, want := range map[string]string{
			"GET /users: [all]":         "",
			"GET /:page: [all]":         "", // /health keeps its requests
			"PUT /orgs/:org/name: [m]":  "",
			"GET /users: [{all: 2}]":    "its cost in all rises from 1 to 2",
			"GET /users: [m]":           needsOrg + "; it now counts in m",
			"PUT /orgs/:id/name: [m]":   needsOrg,
			"PUT /orgs/:id/x/:org: [m]": "m now gets params.org from elsewhere",
			"HEAD /:page: [all]":        wasFree,
			"GET /api/health: [all]":    wasFree,
			"GET /en/*: [all]":          wasFree,
			"GET /help/index: [all]":    wasFree, // for /api/help/index
		} {
			name, _, _ := strings.Cut(route, "[")
			lines := strings.Join(previewPolicy(s, rules+route).Unchecked, "; ")
			same(t, route, strings.ReplaceAll(lines, name, ""), want)
		}
	})
}
