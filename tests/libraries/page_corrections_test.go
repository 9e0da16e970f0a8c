package libraries

import (
	"fmt"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	"github.com/chromedp/chromedp"
)

// correctedBuckets has a bucket of each kind. The third request in logins starts a penalty.
const correctedBuckets = `version: 1
buckets:
  rate:     {limit: 4, window: 1h, key: [params.org]}
  plans:    {limit: 1000, window: 1h, key: [params.org], counts: cost, flags: {PRO: 10000}}
  reported: {limit: 5000, period: month, key: [params.org], counts: cost, flags: {PRO: 50000}, report: true}
  plain:    {limit: 5000, period: month, key: [params.org], counts: cost}
  fixed:    {limit: 5000, fixed: 1h, key: [params.org], counts: cost}
  rolling:  {limit: 5000, rolling: 1h, key: [params.org], counts: cost}
  slots:    {limit: 9, hold: 1h, key: [params.org]}
  logins:   {limit: 2, fixed: 1h, key: [params.org], block_for: 2h}
`

// correctedCount is a count that a customer's requests fill, and what the page should find in it.
type correctedCount struct {
	bucket   string
	fields   string // of each request
	requests int
	plan     string // the answer to the page's question, if it asks
	refund   string // the units; "1" for a bucket that refunds one request, and "" for one without refunds
	used     string
	rest     string // after the refund
}

var correctedCounts = []correctedCount{
	{bucket: "rate", requests: 4, refund: "1", used: "4", rest: "3"},
	{bucket: "plans", fields: `,"cost":4900`, requests: 1, plan: "flag PRO", refund: "100", used: "4,900", rest: "4,800"},
	{bucket: "reported", fields: `,"cost":4900,"billing_day":15`, requests: 1, refund: "100", used: "4,900", rest: "4,800"},
	{bucket: "plain", fields: `,"cost":300,"billing_day":15`, requests: 1, refund: "100", used: "300", rest: "200"},
	{bucket: "fixed", fields: `,"cost":300`, requests: 1, refund: "100", used: "300", rest: "200"},
	{bucket: "rolling", fields: `,"cost":300`, requests: 1, refund: "100", used: "300", rest: "200"},
	{bucket: "slots", requests: 2, used: "2", rest: "2"},
	{bucket: "logins", requests: 3, refund: "1", used: "2", rest: "1"},
}

// correctedCase is one organisation, all of whose counts a person corrects.
type correctedCase struct {
	namespace string // the default one has a global limit, and shop has none
	isBanned  bool
}

// The cases share one node and one browser. Each has an organisation of its own.
func TestThePageCorrectsTheCountThatItShows(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	files := nodetest.NewCredentials(t)
	files.Write("tokens", []byte("admin "+nodetest.AdminToken+"\nsupport "+supportToken+" anna\n"))
	loaded, err := file.NewFolder(map[string][]byte{
		"default": []byte(correctedBuckets + "global: {limit: 50, window: 1h}\n"),
		"shop":    []byte(correctedBuckets),
	}).Parse(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	d := &desk{client: newFleet(t, 0)}
	d.client.Token = nodetest.AdminToken
	d.nodes = nodetest.Start(t, 1, loaded.Policy, testclock.New(), func(c *daemon.Config) { c.Credentials.Tokens = files.Path("tokens") })
	d.browser = newBrowser(t)
	d.size(1040, 900)
	for role, token := range []string{supportToken, nodetest.AdminToken} {
		d.open(token, fmt.Sprintf("?role=%d", role))
		d.shows("#find label", "Find a customer")
		for i, c := range []correctedCase{{"", false}, {"shop", false}, {[]string{"", "shop"}[role], true}} {
			d.correctAll(fmt.Sprintf("org-%d-%d", role, i), c)
		}
		seen[bool](d.browser, "sessionStorage.clear(), true")
	}
}

func (d *desk) correctAll(org string, c correctedCase) {
	d.t.Helper()
	path, prefix := "/v1/decide", ""
	if c.namespace != "" {
		path, prefix = "/ns/"+c.namespace+path, c.namespace+"/"
	}
	request := func(count correctedCount) string {
		return fmt.Sprintf(`{"buckets":[%q],"params":{"org":%q},"caller":{"account":%[2]q,"flags":["PRO"]}%s`, count.bucket, org, count.fields)
	}
	var bans []string
	for _, count := range correctedCounts {
		for range count.requests {
			d.post(path, request(count)+"}")
		}
		bans = append(bans, fmt.Sprintf(`"%s%s":0`, prefix, count.bucket))
	}
	if c.isBanned {
		d.post("/v1/overrides", fmt.Sprintf(`{"params":{"org":%q},"limits":{%s}}`, org, strings.Join(bans, ",")))
	}
	d.enter("search", "org="+org)
	d.shows("#customer-title", "org="+org)
	for _, count := range correctedCounts {
		d.refundAndReset(prefix+count.bucket, "org="+org, count)
	}
	if c.isBanned {
		status, _ := nodetest.ReadAnswer(d.client.Send("DELETE", d.nodes.Nodes[0].Self().Admin+"/v1/overrides?param=org="+org, nil))
		same(d.t, "the end of the ban", fmt.Sprint(status), "200")
	}
	for _, count := range correctedCounts {
		results := nodetest.Parse[nodetest.Decision](d.t, d.post(path, request(count)+`,"action":"peek"}`)).Buckets
		last := results[len(results)-1]
		same(d.t, org+" in "+count.bucket, fmt.Sprint(last.Allowed, last.Limit > 0, last.Limit-last.Remaining), "true true 0")
	}
}

func (d *desk) refundAndReset(bucket, customer string, count correctedCount) {
	d.t.Helper()
	where := " in " + bucket + " for " + customer
	openDialog := func() {
		d.t.Helper()
		nodetest.Eventually(d.t, "the page shows "+bucket, func() bool {
			return seen[bool](d.browser, fmt.Sprintf(`[...document.querySelectorAll("#bars li")]
				.find((bar) => bar.checkVisibility() && bar.querySelector(".name").textContent === %q)?.querySelector("button").click(),
				document.querySelector("#refund").open`, bucket))
		})
		d.set("refund-reason", "ticket 7")
		if count.plan != "" {
			d.set("refund-plan", count.plan)
		}
	}
	press := func(id string) { seen[bool](d.browser, fmt.Sprintf("document.getElementById(%q).click(), true", id)) }
	if count.refund != "" {
		openDialog()
		d.set("refund-amount", count.refund)
		press("refund-do")
		d.shows("#saved", "The use"+where+" went from "+count.used+" to "+count.rest+".")
	}
	question, outcome := "?", "."
	if count.bucket == "logins" {
		question, outcome = ", and lift its block?", ", and its block has ended."
	}
	openDialog()
	press("refund-reset")
	d.shows("#sure-question", "Erase "+count.rest+" used"+where+question)
	press("sure-yes")
	d.shows("#saved", "The use"+where+" went from "+count.rest+" to 0"+outcome)
}

func TestTryingARequestOffersOnlyAResetThatTheNodeAccepts(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  burst:   {limit: 5, window: 1h, key: [params.org]}
  monthly: {limit: 50, period: month, key: [params.org]}
routes:
  GET /orgs/:org: [burst, monthly]`), testclock.New())
	c.DecideMany(2, `{"route":"GET /orgs/:org","params":{"org":"acme"}}`)
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/#try"))
	nodetest.Eventually(t, "the form has a route", func() bool { return seen[bool](b, `Boolean(document.querySelector("#param-org"))`) })
	b.set("account", "7")
	b.enter("param-org", "acme")
	b.shows("#asked tbody th", "burst", "monthly")
	b.shows("#reset, #reset-note", "To reset, enter one bucket.")

	// A ban ignores a refund.
	b.enter("limit-burst", "0")
	b.shows("#asked tbody td:nth-child(2)", "0 of 0", "48 of 50")
	b.click("#refund-request")
	b.click("#confirm")
	b.shows("#changed", "Refunded one request in monthly for account 7 (session), org acme.")

	b.enter("route", "monthly")
	b.shows("#asked tbody th", "monthly")
	b.shows("#reset, #reset-note", "Reset…")
}
