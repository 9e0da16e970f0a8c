package libraries

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	"github.com/chromedp/chromedp"
)

// company has a status page for applications whose routes and buckets have the same names.
type company struct {
	*browser
	nodes *nodetest.Cluster
}

// newCompany starts a node on which acme has searched four times in the shop, which has refused one search, and twice in the blog.
func newCompany(t *testing.T) *company {
	t.Helper()
	needs(t, "chromium")
	t.Parallel()
	const application = "version: 1\nshared_buckets: [monthly]\nbuckets: {user: {limit: %d, window: 1h}}\n" +
		"routes: {GET /search: [user, monthly], \"*\": [user]}\n"
	loaded, err := file.NewFolder(map[string][]byte{
		"default": []byte("version: 1\nbuckets: {monthly: {limit: 5000, period: month, key: [account], report: true}}\n"),
		"shop":    fmt.Appendf(nil, application, 3),
		"blog":    fmt.Appendf(nil, application+"global: {limit: 50, window: 1h, effect: none}\n", 100),
		"wiki":    []byte("version: 2\n"),
	}).Parse(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &company{newBrowser(t), nodetest.Start(t, 1, loaded.Policy, testclock.New())}
	for _, namespace := range strings.Fields("shop shop shop shop blog blog") {
		c.decide("/ns/"+namespace, `"route":"GET /search"`)
	}
	c.size(1280, 900)
	return c
}

func (c *company) open(fragment string) {
	c.t.Helper()
	c.do(chromedp.Navigate("http://" + c.nodes.Nodes[0].Self().Admin + "/" + fragment))
}

func (c *company) decide(prefix, fields string) nodetest.Decision {
	c.t.Helper()
	request := `{"caller":{"account":"acme"},` + fields + `}`
	status, answer := c.nodes.Post(prefix+"/v1/decide", "application/json", request)
	if status != 200 {
		c.t.Fatal(status, answer)
	}
	return nodetest.Parse[nodetest.Decision](c.t, answer)
}

// hasLeft checks what acme has left in shop/user, blog/user and monthly, as the node sees it.
func (c *company) hasLeft(want string) {
	c.t.Helper()
	var left []string
	for _, bucket := range []string{"shop/user", "blog/user", "monthly"} {
		buckets := c.decide("", fmt.Sprintf(`"action":"peek","buckets":[%q]`, bucket)).Buckets
		left = append(left, fmt.Sprint(buckets[len(buckets)-1].Remaining))
	}
	same(c.t, "what is left", strings.Join(left, " "), want)
}

// correct opens the dialog of a limit in the customer's view.
func (c *company) correct(bucket string) {
	c.t.Helper()
	seen[bool](c.browser, fmt.Sprintf(`[...document.querySelectorAll("#bars li")]
		.find((bar) => bar.querySelector(".name").textContent.startsWith(%q)).querySelector("button").click(), true`, bucket))
	c.set("refund-reason", "ticket 7")
}

func TestStatusPageListsAndTriesNamespaces(t *testing.T) {
	c := newCompany(t)
	c.open("#try")
	soon(c.browser, "the namespaces", c.table, "#namespace-list tbody", "default|in force|0|1|–\n"+
		"blog|in force|2|1|monthly\n"+
		"shop|in force|2|1|monthly\n"+
		"wiki|unavailable: this node has no valid file|–|–|–")
	same(t, "the choice", seen[string](c.browser, `[...document.querySelector("#namespace").options].map((o) => o.text).join("|")`),
		"default|blog|shop|wiki (unavailable)")
	c.enter("account", "acme")
	c.shows("#asked tbody :is(th, td:nth-child(2))", "blog/global|48 of 50|blog/user|98 of 100|monthly|4,995 of 5,000")

	c.set("namespace", "shop")
	c.shows("#changes button") // the table is about the blog
	c.enter("account", "acme")
	c.shows("#asked tbody :is(th, td:nth-child(2))", "shop/user|0 of 3|monthly|4,995 of 5,000")
	c.shows("#reset, #reset-note", "To reset, enter one bucket. For the shared monthly, also choose the namespace default.")
	c.legible("it has namespaces")
	c.click("#refund-request")
	c.click("#confirm")
	c.shows("#changed", "Refunded one request in shop/user and monthly for account acme (session).")
	c.hasLeft("1 98 4996")

	c.enter("limit-shop/user", "30")
	c.shows("#asked tbody :is(th, td:nth-child(2))", "shop/user|10 of 30|monthly|4,996 of 5,000")
	c.set("limit-shop/user", "")
	for _, name := range []string{"user", "shop/user"} {
		c.enter("route", "GET /search")
		c.shows("#asked tbody th", "shop/user|monthly")
		c.enter("route", name)
		c.shows("#asked tbody th", "shop/user")
	}
	c.click("#reset")
	c.click("#confirm")
	c.shows("#changed", "Reset the count in shop/user for account acme (session).")
	c.hasLeft("3 98 4996")

	c.set("namespace", "")
	c.enter("route", "monthly")
	c.shows("#asked tbody th", "monthly")
	c.click("#reset")
	c.click("#confirm")
	c.shows("#changed", "Reset the count in monthly for account acme (session).")
	c.hasLeft("3 98 5000")
	same(t, "complaints of the browser", strings.Join(c.complaints(), "\n"), "")

	c.set("namespace", "wiki")
	c.enter("route", "GET /search")
	c.shows("#outcome", "No answer: namespace: this node has no valid file for the namespace wiki; see weir status")
}

func TestStatusPageCorrectsTheCountOfOneNamespace(t *testing.T) {
	c := newCompany(t)
	c.open("")
	c.shows("#namespaces-title", "Namespaces")
	c.enter("search", "user")
	c.shows(`#found [href^="#bucket"]`, "bucket blog/user|bucket shop/user")
	c.click(`#found [href="#bucket=shop%2Fuser"]`)
	c.shows("#refusals tbody :is(th, td:nth-child(5))", "shop/user|shop: GET /search")

	c.open("#account=acme")
	c.shows("#bars li:has(button:not([hidden])) .name", "shop/user (credential=session)|blog/user (credential=session)|monthly")
	c.correct("shop/user")
	c.click("#refund-do")
	c.shows("#saved", "The use in shop/user for account=acme, credential=session went from 3 to 2.")
	c.hasLeft("1 98 4995")

	c.decide("/ns/blog", `"buckets":["monthly"]`) // so that blog/global differs from blog/user
	c.correct("blog/user")
	c.click("#refund-reset")
	c.agrees("Erase 2 used in blog/user for account=acme, credential=session?")
	c.shows("#saved", "The use in blog/user for account=acme, credential=session went from 2 to 0.")
	c.hasLeft("1 100 4994")

	c.correct("monthly")
	c.set("refund-amount", "2")
	c.click("#refund-do")
	c.shows("#saved", "The use in monthly for account=acme went from 6 to 4.")
	c.hasLeft("1 100 4996")
	c.correct("monthly")
	c.click("#refund-reset")
	c.agrees("Erase 4 used in monthly for account=acme?")
	c.shows("#saved", "The use in monthly for account=acme went from 4 to 0.")
	c.hasLeft("1 100 5000")

	c.set("kind", "limit")
	c.set("bucket", "shop/user")
	c.enter("amount", "30")
	c.agrees("Give account acme a limit of 30 in shop/user? This may lock out customers whom weir cannot count.") // those of the wiki
	c.shows("#overrides b", "A limit of 30 in shop/user")
	c.hasLeft("10 100 5000")
	same(t, "complaints of the browser", strings.Join(c.complaints(), "\n"), "")
}

func TestStatusPageOfOneFileHasNoNamespaces(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, soldLimits), testclock.New())
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/#try"))
	b.shows(`#members-title, #namespaces-title, [for="namespace"], [for="route"]`, "Members|Route or bucket")
}
