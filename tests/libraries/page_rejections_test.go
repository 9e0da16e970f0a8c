package libraries

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestStatusPageNamesABucketThatRejectsItsRequests(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = "version: 1\nbuckets: {user: {limit: 9, window: 1m, key: [email]}}\nroutes: {'*': [user]}"
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", nodetest.Array(20, `{"method":"GET","path":"/","caller":{"account":"1"}}`))
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("")
	s.shows("#verdict li", "Your API fails: nearly all requests of the bucket user are invalid, and 20 in the last minute lacked email. "+
		"Send that field, or correct the bucket's key in the policy.")
	s.shows("#top-rejected tbody tr > *", "user needs email", "20")
}

func TestStatusPageSaysThatALimitOfEachCallerNeedsTheAccount(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  user:    {limit: 1, window: 1m}
  monthly: {limit: 50, period: month, key: [params.org], report: true}
routes: {"GET /:org": [user, monthly]}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", nodetest.Array(5, `{"method":"GET","path":"/acme","caller":{"account":"1"}}`))
	s.open("#params.org=acme")
	s.shows("#reason", "No limit of org=acme refuses now, and weir remembers no recent refusal.")
	s.shows("#doubts p", "Not examined: user.", "user needs the account: search for that.")
}

func TestStatusPageBeginsWithAFullNode(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = "version: 1\nbuckets: {b: {limit: 9, window: 1h, key: [params.id]}}"
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, rules)
		c.MaxBuckets = 100
	})
	for id := range 600 {
		s.nodes.Decide(fmt.Sprintf(`{"buckets":["b"],"params":{"id":"%d"}}`, id))
	}
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("")
	matches := func(pattern string) func(string) string {
		return func(selector string) string {
			return fmt.Sprint(regexp.MustCompile(pattern).MatchString(s.text(selector)))
		}
	}
	soon(s.browser, "the headline", matches(`^\S+ is full, `), "#verdict", "true")
	soon(s.browser, "the cause", matches(`may be wrong: .* capacity for new counts`), "#verdict", "true")
}

func TestStatusPageSaysThatRequestsWaitForASlot(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets: {exports: {limit: 2, hold: 5m, wait: 30s, key: [params.org]}}
routes: {"POST /:org": [exports]}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", nodetest.Array(2, `{"method":"POST","path":"/acme"}`))
	s.post("/v1/overrides", `{"params":{"org":"acme"},"limits":{"exports":2}}`) // so that weir knows the limit
	s.open("#params.org=acme")
	s.shows("#reason", "Waiting: exports has 2 of 2 requests in progress. Further ones wait up to 30 s for a slot.")
}
