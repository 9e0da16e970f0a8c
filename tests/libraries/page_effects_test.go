package libraries

import (
	"fmt"
	"testing"
	"time"

	"weir/limiter"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	"github.com/chromedp/chromedp"
)

// after returns the ID of the element that follows another.
func (b *browser) after(selector string) string {
	b.t.Helper()
	return seen[string](b, `document.querySelector("`+selector+`").nextElementSibling.id`)
}

// showsEffects is a part of TestStatusPageChangesCustomers, whose 17 customers have quotas left.
func (s *shop) showsEffects() {
	const (
		memory   = " The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot."
		february = "Sun, Feb 1, 2026, 00:00 UTC"
	)
	s.nodes.Clock.Advance(time.Minute)
	nodetest.Get(s.t, "http://"+s.nodes.Nodes[1].Self().Admin+"/v1/activity") // its node begins a new step
	s.spend("full", 5000)
	s.spend("full", 1)
	s.nodes.Clock.Advance(5 * time.Second)
	s.open("?again") // a new page, without the changed answers of earlier parts
	s.shows("#harm", "Refused in the last minute: 1 of 2 requests (50.0 %).\nKeys with an exhausted quota: 1 of 18.")

	s.enter("search", "org=full")
	s.shows("#until-hint", "The end of the running period; or write Monday, 3d, 2027-01-04 or never")
	s.enter("amount", "100")
	s.shows("#saved", "org=full has 100 more in monthly, until "+february+". The limit in monthly goes from 5,000 to 5,100."+memory)
	s.click("#overrides button")
	s.click("#sure-yes")
	s.shows("#saved", "Removed 100 more in monthly for org=full. The limit in monthly goes from 5,100 to 5,000. "+
		"This locks out 1 customer."+memory)
	s.shows("#no-overrides", "None.") // otherwise Tab may stop at a button that is about to go
	s.tabTo("amount")
	s.press("5\t\tnever\r")
	s.shows("#saved", "org=full has 5 more in monthly in each period, with no end. The limit in monthly goes from 5,000 to 5,005. "+
		"The extra in monthly is granted again in each period, next at 2026-02-01 00:00 UTC; for a single top-up, end it at period-end."+memory)

	s.post("/v1/overrides", `[{"params":{"org":"full"},"name":"grace","flags":["PRO"]},{"params":{"org":"full"},"name":"plan","flags":[]}]`)
	s.click("#customer-refresh")
	s.shows("#overrides .refusal", `Overruled: flags, by the override "plan"`)
}

func TestStatusPageAsksBeforeItLocksCustomersOut(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  tokens: {limit: 10, period: month, key: [params.org, params.model], counts: cost, flags: {PRO: 50}, report: true}
  daily:  {limit: 10, period: day, key: [params.org, params.model], flags: {PRO: 50}}`
	const memory = " The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot."
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/overrides?by=ops-1", `{"params":{"model":"large"},"name":"launch","extra":{"tokens":10}}`)
	for _, org := range []string{"a", "b", "c"} {
		s.post("/v1/decide", `{"buckets":["tokens"],"params":{"org":"`+org+`","model":"large"},"cost":15}`)
	}
	s.post("/v1/block?by=ops-1", `{"caller":{"ip":"192.0.2.1"},"for":"1h","reason":"spam"}`)
	s.open("")
	s.shows("#blocks tbody .word", "ops-1 (unverified): spam")
	s.enter("search", "model=large")
	s.shows("#overrides .quiet", "by ops-1 (unverified) · named launch")
	declines := func(question string) {
		t.Helper()
		s.shows("#sure-question", question)
		s.click("#sure-no")
	}
	choose := func(id, value string) {
		seen[bool](s.browser, fmt.Sprintf(`document.getElementById(%q).value = %q, document.getElementById("change").dispatchEvent(new Event("input"))`, id, value))
	}

	s.click("#overrides button")
	declines("Remove 10 more in tokens in each period for model=large? This locks out 3 customers.")
	choose("kind", "block")
	choose("until", "1h")
	s.click("#add")
	declines("Block model=large until Thu, Jan 1, 2026, 01:00 UTC? This locks out at least 3 customers.")

	choose("kind", "plan")
	choose("plan", "PRO")
	choose("until", "period-end")
	s.click("#add")
	s.shows("#until-error", "The periods end at different times; instead of period-end, set until to one of these: "+
		"2026-02-01T00:00:00Z (tokens), 2026-01-02T00:00:00Z (daily).")
	choose("until", "2026-02-01T00:00:00Z")
	s.shows("#until-hint", "Sun, Feb 1, 2026, 00:00 UTC")

	choose("kind", "limit")
	choose("until", "")
	choose("amount", "1")
	choose("bucket", "daily")
	s.click("#add")
	declines("Give model=large a limit of 1 in daily? This may lock out customers whom weir cannot count.")
	choose("bucket", "tokens")
	s.click("#add")
	const question = "Give model=large a limit of 1 in tokens? This locks out 3 customers."
	declines(question)
	stored := s.nodes.Nodes[0].Limiter().Overrides(limiter.Subject{Param: "model", Value: "large"})
	same(t, "overrides", fmt.Sprint(len(stored)), "1")
	s.click("#add")
	s.shows("#sure-question", question)
	s.click("#sure-yes")
	s.shows("#saved", "model=large has a limit of 1 in tokens, with no end. The limit in tokens goes from 20 to 11. This locks out 3 customers."+memory)
}

func TestStatusPageNamesTheBucketThatAPlanDoesNotReach(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  monthly:  {limit: 10, period: month, key: [params.org], flags: {PRO: 50}, report: true}
  key_rate: {limit: 5, window: 1s, key: [account], flags: {PRO: 50}}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/decide", `{"buckets":["monthly"],"params":{"org":"acme"}}`)
	s.open("#params.org=acme")
	s.shows("#bars .count", "1 of 10 (10 %)")
	s.choose("kind", "P")
	s.enter("plan", "PRO")
	s.shows("#saved", "org=acme has the plan PRO, with no end. The limit in monthly goes from 10 to 50. "+
		"The plan does not apply in key_rate, whose key lacks params.org; send the plan with each request, or add params.org to the key. "+
		"The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot.")
}

func TestStatusPageShowsRatesAndAssumesOnce(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  posts:   {limit: 10, window: 1d, key: [params.org], flags: {PRO: {limit: 100, window: 15m}}}
  logins:  {limit: 5, fixed: 90s, key: [params.org]}
  monthly: {limit: 1000, period: month, key: [params.org]}`), testclock.New())
	c.Decide(`{"buckets":["posts","logins","monthly"],"params":{"org":"acme"}}`)
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/#params.org=acme"))
	const bars = "#bars :is(.count, .doubt), #assumed"
	b.shows(bars, "1 of 5 per 90 seconds (20 %)", "10 % of 10 per day", "1 of 1,000 (0 %)")
	b.shows("#doubts p", "Not examined, apart from recent refusals: plans or limits that requests bring.")
	c.DecideMany(4, `{"buckets":["logins"],"params":{"org":"acme"}}`)
	b.click("#customer-refresh")
	b.shows(bars, "probably 5 of 5 per 90 seconds (100 %)", "probably 10 % of 10 per day", "probably 1 of 1,000 (0 %)",
		"Why “probably”: requests may bring another plan or limit, or a billing day.")

	set := func(o limiter.Override) {
		o.Subject = limiter.Subject{Param: "org", Value: "beta"}
		if _, err := c.Nodes[0].Limiter().SetOverrides(t.Context(), "anna", o); err != nil {
			t.Fatal(err)
		}
	}
	set(limiter.Override{Flags: []string{"PRO"}})
	c.DecideMany(100, `{"buckets":["posts"],"params":{"org":"beta"}}`)
	b.enter("search", "org=beta")
	b.shows(bars, "100 % of 100 per 15 minutes", "0 of 5 per 90 seconds (0 %)", "probably 0 of 1,000 (0 %)",
		"Why “probably”: requests may bring a billing day.")
	set(limiter.Override{Flags: []string{"PRO"}, BillingDay: 15})
	b.click("#customer-refresh")
	b.shows(bars, "100 % of 100 per 15 minutes", "0 of 5 per 90 seconds (0 %)", "0 of 1,000 (0 %)")
	b.shows("#reason", "Refused, unless its requests bring a higher limit: posts is used up, 100 % of 100 per 15 minutes. The next request fits in 9 s.")
}
