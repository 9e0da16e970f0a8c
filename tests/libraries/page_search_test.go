package libraries

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/apikey"
	"weir/limiter/engine"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"

	"github.com/chromedp/chromedp/kb"
)

// recordURLs makes the page note the URL of each request, for [browser.exposes].
func (b *browser) recordURLs() {
	b.t.Helper()
	seen[bool](b, `window.urls = [], window.original = fetch, fetch = (url, options) => (urls.push(url), original(url, options)), true`)
}

// exposes reports whether a text is in the URL of a request, in the browser's history, or in a link.
func (b *browser) exposes(text string) bool {
	b.t.Helper()
	urls := seen[string](b, `JSON.stringify([urls, navigation.entries().map((entry) => entry.url), [...document.links].map((a) => a.href)])`)
	return strings.Contains(urls, text)
}

func TestSearchLetsNoKeyReachAURL(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets:
  calls: {limit: 3, window: 1h, key: [params.key]}
  user:  {limit: 9, window: 1h}
  team:  {limit: 9, period: month, key: [params.org], report: true}
routes: {"*": [calls, user, team]}`
	s := newShop(t, func(c *daemon.Config) { c.Policy = nodetest.ParsePolicy(t, rules) })
	s.post("/v1/overrides", `{"params":{"org":"acme"},"limits":{"team":20}}`)
	s.post("/v1/decide", `{"buckets":["calls"],"params":{"key":"id-7"},"caller":{"account":"1"}}`) // as middleware may send it
	s.open("")
	s.shows("#first-busy a", "Nobody stands out")
	s.recordURLs()

	// The node cannot tell these keys from an account that it has not seen.
	const question = "Is this an API key? If not, write account=…, org=… or check=…."
	for _, key := range []string{"sk-SECRET", "SECRET=1"} {
		s.enter("search", key)
		s.shows("#found a, #found-note", question, "key="+apikey.Hash(key))
		s.focuses("#found a")
		same(t, "a URL has "+key, fmt.Sprint(s.exposes("SECRET")), "false")
	}
	// The key would otherwise be a part of another value.
	for _, text := range []string{"account=1001, key=sk-SECRET", "org=acme key=sk-SECRET", "org=acme&api_key=sk-SECRET"} {
		s.click("#search")
		s.press(kb.Escape)
		s.shows("#found a, #found-note", "")
		s.enter("search", text)
		s.shows("#found a, #found-note, #customer-title", "Write the key after &key=, as in org=acme&key=….")
	}
	hash := apikey.Hash("sk-SECRET")
	for _, row := range [][2]string{
		{"Bearer sk-SECRET", "key=" + hash},
		{"acme", "org=acme"},
		{"key=sk-SECRET", "key=" + hash},
		{"key=id-7", "key=id-7"},
		{"account=1001", "account 1001"},
		{"weir-key:" + hash, "key=" + hash},
		{"account=1001&key=sk-SECRET", "account 1001, key=" + hash},
		{"check=upload", "check upload"},
		{"203.0.113.7", "address 203.0.113.7"},
	} {
		s.enter("search", row[0])
		s.shows("#customer-title", row[1])
	}
	same(t, "a URL has the key", fmt.Sprint(s.exposes("SECRET")), "false")
}

func TestSearchFindsACustomerThatOnlyARefusalNames(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, "version: 1\nbuckets: {burst: {limit: 1, window: 1h, key: [params.org]}}\nroutes: {'*': [burst]}")
	})
	// Another node than that of the page refuses the second request.
	s.post("/v1/decide", nodetest.Array(2, `{"route":"GET /","params":{"org":"Acme Labs"},"caller":{"account":"1001"}}`))
	s.open("")
	s.shows("#first-busy a", "Nobody stands out")
	// A busy node may be too late for one search. The next one begins only after the answer, because typing discards a running search.
	s.set("search", "acme")
	nodetest.Eventually(t, "the search finds it", func() bool {
		found := seen[string](s.browser, `document.querySelector("#found a")?.textContent ?? ""`)
		if found == "org=acme" {
			seen[bool](s.browser, `document.querySelector("#found").replaceChildren(), true`)
			s.set("search", "acme")
		}
		return found == "org=Acme Labs"
	})
}

func TestProxyThatReadsNoAccountsOffersNone(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = `version: 1
buckets: {site: {limit: 9, window: 1h, key: [params.org]}, visitor: {limit: 9, window: 1h}}
routes: {"*": [site, visitor]}`
	s := newShop(t, func(c *daemon.Config) {
		c.Policy = nodetest.ParsePolicy(t, rules)
		c.Proxy = new(engine.Proxy)
	})
	s.open("")
	s.shows("#first-busy a", "Nobody stands out")
	s.set("search", "acme")
	s.shows("#found a", "org=acme")
	s.click("#found a")
	s.shows("#doubts p", "Not examined: visitor.")
}
