package preview_test

import (
	"fmt"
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

// Each comparison of two routes allocates, so allocations count the work.
func TestPreviewOfMovedRoutesGrowsWithTheirNumberNotWithItsSquare(t *testing.T) {
	rules := func(route string, n int) string {
		text := "  all: {limit: 9, window: 1m}\nroutes:\n  '*': [all]\n"
		for i := range n {
			text += fmt.Sprintf("  GET "+route+": [all]\n", i)
		}
		return text
	}
	for before, after := range map[string]string{"/shop/old%d/:id": "/shop/new%d/:id", "/:org/things%d": "/:org/all/things%d/*"} {
		work := func(n int) (allocations float64) {
			limitertest.WithBuckets(t, rules(before, n), func(t *testing.T, s *limitertest.Nodes) {
				next := rules(after, n)
				allocations = testing.AllocsPerRun(1, func() { previewPolicy(s, next) })
			})
			return allocations
		}
		if growth := work(400) / work(100); growth > 6 {
			t.Errorf("%s: four times as many routes need %.0f times the work", after, growth)
		}
	}
}
