package libraries

import (
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestStatusPageShowsWhomShadowModeWouldRefuse(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = "version: 1\nbuckets: {trial: {limit: 1, window: 1h, key: [params.org], enforce: false}}"
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", nodetest.Array(4, `{"buckets":["trial"],"params":{"org":"<b>"}}`))
	s.post("/v1/decide", `{"buckets":["trial"]}`)
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("")
	s.shows("#top-skipped tbody tr > :first-child", "trial needs params.org")
	s.shows("#top-shadowed tbody tr > :last-child", "3")
	s.click("#top-shadowed a")
	s.shows("#would-refuse tbody tr > :first-child", "trial (org=<b>)")
	s.shows("#would-refuse tbody tr > :last-child", "3")
}
