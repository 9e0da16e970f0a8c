package api

import (
	"fmt"
	"testing"

	"weir/tests/kit/nodetest"
)

// The manual and the warning of weir policy check describe both cases.
func TestUnlistedRoutesCountApartButUnlistedPathsTogether(t *testing.T) {
	t.Parallel()
	c := oneBy(t, "version: 1\nbuckets: {b: {limit: 1, window: 1h, key: [caller, route]}}\nroutes: {'*': [b]}")
	allows := func(fields string) bool {
		return nodetest.Parse[nodetest.Decision](t, c.Decide(`{"caller":{"account":"ann"},`+fields+`}`)).Allowed
	}
	same(t, "routes", fmt.Sprint(allows(`"route":"GET /a"`), allows(`"route":"GET /b"`), allows(`"route":"GET /a"`)), "true true false")
	same(t, "paths", fmt.Sprint(allows(`"method":"GET","path":"/a"`), allows(`"method":"GET","path":"/b"`)), "true false")
}
