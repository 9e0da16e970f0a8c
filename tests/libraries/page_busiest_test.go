package libraries

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestStatusPageShowsWhoIsBehindTheTraffic(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, "version: 1\nbuckets: {trial: {limit: 1, window: 1h, enforce: false}}")
		c.ShowAccounts = true
	})
	s.post("/v1/decide", nodetest.Array(256, `{"buckets":["trial"],"caller":{"account":"<b>","ip":"203.0.113.7"}}`))
	s.post("/v1/block", `{"caller":{"ip":"203.0.113.0/24"},"for":"1h"}`)
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("")
	s.shows("#top-shadowed tbody th", "account <b>")
	s.shows("#busy-callers tbody th", "account <b>")
	s.shows("#blocks tbody th", "network 203.0.113.0/24")
	s.size(390, 800)
	s.shows("#top-shadowed tbody td", "255")
	s.click("#busy-networks a")
	s.shows("#overrides b", "Network 203.0.113.0/24 is blocked")
}

func TestStatusPageNamesNobodyWhomChanceHasPicked(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, "version: 1\nbuckets: {user: {limit: 100, window: 1h}}")
	})
	var round []string
	for account := range 89 {
		round = append(round, `{"buckets":["user"],"caller":{"account":"`+strconv.Itoa(account)+`"}}`)
	}
	for range 26 {
		s.post("/v1/decide", "["+strings.Join(round, ",")+"]")
	}
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("")
	s.shows("#harm", "Refused in the last minute: 0 of 2,314 requests (0.0 %).")
	s.shows("#first-busy :is(a, p)", "Nobody stands out")

	for range 12 {
		s.nodes.Check(nodetest.Array(256, `{"checks":[{"key":"k","limit":1,"window":"1h"}]}`))
	}
	s.nodes.Clock.Advance(5 * time.Second)
	s.shows("#first-busy :is(a, p)", "Nobody stands out", "Most calls are checks or the like, which this does not examine.")
}

func TestStatusPageAnswersOnItsFirstScreen(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, `
version: 1
buckets: {register: {limit: 5, window: 1h}, search: {limit: 6, window: 1h}}
routes: {POST /register: [register], GET /search: [search]}`)
	})
	s.open("")
	s.shows("#glance a", "None", "None", "Nobody stands out")
	s.post("/v1/decide", nodetest.Array(256, `{"route":"GET /search","caller":{"account":"1001","ip":"203.0.113.7"}}`))
	s.post("/v1/decide", nodetest.Array(6, `{"route":"POST /register","caller":{"ip":"198.51.100.4"}}`))
	s.nodes.Clock.Advance(5 * time.Second)
	s.shows("#first-bucket :is(a, p)", "search", "250 refusals\nDefault limit: 6 per hour")
	s.shows("#first-caller p", "250 refusals\nGET /search from 203.0.113.7")
	s.shows("#top-callers tr + tr > *", "address 198.51.100.4", "POST /register", "1")
	s.shows("#hashes code", "--show-accounts")
	s.shows("#when", "of the whole cluster: now, and over the last 15 s")
	for width, height := range map[int64]int64{1440: 900, 390: 664} {
		s.size(width, height)
		fits := seen[bool](s.browser, `document.querySelector("#glance").getBoundingClientRect().bottom + scrollY <= innerHeight`)
		same(t, "the answers are on the first screen", strconv.FormatBool(fits), "true")
	}
	s.click("#first-caller a")
	s.shows("#refusals tbody th", "search")

	chosen := func(string) string { return seen[string](s.browser, `document.querySelector("#bucket").value`) }
	s.open("?a#account=1001")
	soon(s.browser, "the form has the bucket that refuses", chosen, "", "search")
	s.open("?b#account=1002")
	s.shows("#add", "Add the override")
	s.enter("amount", "1")
	s.shows("#bucket-error", "Choose a bucket.")
}

func TestStatusPageKeepsItsFirstScreenTrue(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	// flooded returns a page that was open before a caller sent 256 requests.
	flooded := func(t *testing.T, caller string) *shop {
		s := newShop(t, func(c *daemon.Config) {
			c.Policy = nodetest.ParsePolicy(t, "version: 1\nbuckets: {search: {limit: 6, window: 1h}}\nroutes: {GET /search: [search]}")
			c.ShowAccounts = true
		})
		s.open("")
		s.shows("#harm", "No request was decided in the last minute, not counting the last 5 seconds.")
		seen[bool](s.browser, `(performance.now = () => 0, true)`) // so that no interval passes
		s.post("/v1/decide", nodetest.Array(256, `{"route":"GET /search","caller":`+caller+`}`))
		s.nodes.Clock.Advance(5 * time.Second)
		s.shows("#first-bucket p", "250 refusals\nDefault limit: 6 per hour")
		return s
	}
	t.Run("the first lines agree with the lists", func(t *testing.T) {
		t.Parallel()
		s := flooded(t, `{"ip":"203.0.113.7"}`)
		s.shows("#harm", "Refused in the last minute: 250 of 256 requests (97.7 %).")
	})
	t.Run("a network claims nothing about its accounts", func(t *testing.T) {
		t.Parallel()
		s := flooded(t, `{"account":"1001","ip":"203.0.113.7"}`)
		s.click("#busy-networks a")
		s.shows("#reason", "weir remembers no recent refusal of a caller without an account. Accounts in this network were not examined.")
	})
	t.Run("a long name leaves space for the rest", func(t *testing.T) {
		t.Parallel()
		s := flooded(t, `{"account":"`+strings.Repeat("W", 250)+`"}`)
		s.size(390, 664)
		fits := seen[bool](s.browser, `document.querySelector("#glance").getBoundingClientRect().bottom + scrollY <= innerHeight`)
		same(t, "the answers are on the first screen", strconv.FormatBool(fits), "true")
	})
}
