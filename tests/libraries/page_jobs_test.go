package libraries

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

const deskLimits = `version: 1
credentials: [api_key]
buckets:
  api:     {limit: 100, window: 1h, key: [account], flags: {PRO: 1000}}
  monthly: {limit: 5000, period: month, key: [params.org], counts: cost, report: true}
  tokens:  {limit: 200, period: day, key: [params.team], counts: cost, flags: {PRO: 2000}}
  logins:  {limit: 1, fixed: 1h, key: [params.user], block_for: 2h}`

// desk is one node with tokens, whose page a browser shows. Its clock is stopped, and begins on Thursday, 1 January 2026.
type desk struct {
	*browser
	nodes  *nodetest.Cluster
	client *fleet // without nodes of its own
}

func newDesk(t *testing.T) *desk {
	t.Helper()
	needs(t, "chromium")
	t.Parallel()
	files := nodetest.NewCredentials(t)
	files.Write("tokens", []byte("admin "+nodetest.AdminToken+"\nsupport "+supportToken+" anna\n"))
	d := &desk{client: newFleet(t, 0)}
	d.client.Token = nodetest.AdminToken
	d.nodes = nodetest.Start(t, 1, nodetest.ParsePolicy(t, deskLimits), testclock.New(), func(c *daemon.Config) {
		c.Credentials.Tokens = files.Path("tokens")
	})
	d.browser = newBrowser(t)
	d.size(1040, 900)
	return d
}

// open logs in with a token.
func (d *desk) open(token, fragment string) {
	d.t.Helper()
	d.do(chromedp.Navigate("http://" + d.nodes.Nodes[0].Self().Admin + "/" + fragment))
	d.focuses("#token")
	d.press(token + "\r")
}

func (d *desk) post(path, body string) string {
	d.t.Helper()
	status, text := nodetest.ReadAnswer(d.client.Send("POST", d.nodes.Nodes[0].Self().Admin+path, strings.NewReader(body)))
	if status != 200 {
		d.t.Fatal(status, text)
	}
	return text
}

func (d *desk) spend(org string, cost int) {
	d.t.Helper()
	d.post("/v1/decide", fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":%q},"cost":%d}`, org, cost))
}

// admitted returns those credentials of account 1001 that pass. An application follows its credential.
func (d *desk) admitted() string {
	d.t.Helper()
	var passing []string
	for _, as := range []string{"session", "bot", "api_key", "bearer ci", "bearer shop"} {
		credential, application, _ := strings.Cut(as, " ")
		caller := fmt.Sprintf(`{"account":"1001","credential":%q,"application":%q}`, credential, application)
		if nodetest.Parse[nodetest.Decision](d.t, d.post("/v1/decide", `{"action":"peek","buckets":["api"],"caller":`+caller+`}`)).Allowed {
			passing = append(passing, as)
		}
	}
	return strings.Join(passing, ", ")
}

// set gives a field a value, as if a person had typed or chosen it.
func (b *browser) set(id, value string) {
	b.t.Helper()
	seen[bool](b, fmt.Sprintf(`document.getElementById(%q).value = %q,
		document.getElementById(%[1]q).dispatchEvent(new Event("input", {bubbles: true}))`, id, value))
}

// agrees answers a question with yes.
func (b *browser) agrees(question string) {
	b.t.Helper()
	b.shows("#sure-question", question)
	b.click("#sure-yes")
}

const (
	inAnHour = " until Thu, Jan 1, 2026, 01:00 UTC"
	unknown  = " has no count, override or recent refusal that weir can find."
	inMemory = " The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot."
)

func TestSupportBlocksAWholeAccountByDefault(t *testing.T) {
	d := newDesk(t)
	d.post("/v1/decide", `{"buckets":["api"],"caller":{"account":"1001","credential":"bot"}}`)
	d.open(supportToken, "#account=1001")
	d.shows("#bars .name", "api")
	d.set("kind", "block")
	d.enter("until", "1h")
	d.agrees("Block account 1001" + inAnHour + "?")
	d.shows("#reason, #saved, #overrides b", "Blocked by anna"+inAnHour+".", "Blocked account 1001"+inAnHour+".", "Blocked")
	same(t, "admitted", d.admitted(), "")
	d.click("#overrides button")
	d.agrees("Unblock account 1001?")
	d.shows("#no-overrides", "None.")
	same(t, "admitted afterwards", d.admitted(), "session, bot, api_key, bearer ci, bearer shop")
}

func TestSupportLiftsTheBlockOfAnApplication(t *testing.T) {
	d := newDesk(t)
	d.post("/v1/block", `{"caller":{"account":"1001","credential":"bearer","application":"shop"},"for":"1h"}`)
	d.open(supportToken, "#account=1001")
	d.shows("#overrides b", "Blocked as bearer shop")
	d.set("kind", "block")
	d.set("as", "bearer")
	d.set("app", "ci")
	d.enter("until", "2h")
	d.agrees("Block account 1001 as bearer ci until Thu, Jan 1, 2026, 02:00 UTC?")
	d.shows("#overrides b", "Blocked as bearer ci", "Blocked as bearer shop")
	d.shows("#reason", "Blocked as bearer ci by anna until Thu, Jan 1, 2026, 02:00 UTC. 1 more block is below.")
	same(t, "admitted", d.admitted(), "session, bot, api_key")
	d.click(`#overrides [aria-label="Unblock: Blocked as bearer shop"]`)
	d.agrees("Unblock account 1001 as bearer shop?")
	d.shows("#overrides b", "Blocked as bearer ci")
	same(t, "admitted afterwards", d.admitted(), "session, bot, api_key, bearer shop")

	d.click("#overrides button")
	d.post("/v1/unblock", `{"caller":{"account":"1001","credential":"bearer","application":"ci"}}`)
	d.agrees("Unblock account 1001 as bearer ci?")
	d.shows("#saved", "Nothing changed: this block had ended already.")
}

func TestSupportIsAskedForAPlanThatWeirCannotKnow(t *testing.T) {
	d := newDesk(t)
	const pro = `{"buckets":["api"],"caller":{"account":"1001","flags":["PRO"]}`
	left := func() string {
		return fmt.Sprint(nodetest.Parse[nodetest.Decision](t, d.post("/v1/decide", pro+`,"action":"peek"}`)).Buckets[0].Remaining)
	}
	d.post("/v1/decide", nodetest.Array(50, pro+"}"))
	d.open(supportToken, "#account=1001")
	d.click("#bars button")
	d.enter("refund-reason", "outage")
	d.shows("#refund .error", "weir cannot know this, and it decides how much a request is worth.")
	d.set("refund-plan", "flag PRO")
	d.enter("refund-reason", "outage")
	d.shows("#saved", "The use in api for account=1001 went from 50 to 49.")
	same(t, "left", left(), "951")

	d.click("#bars button")
	d.set("refund-plan", "own")
	d.set("refund-limit", "1,000")
	d.enter("refund-reason", "again")
	d.shows("#history tbody td:nth-child(n+4)", "49 of 1,000", "48 of 1,000", "again", "50 of 1,000", "49 of 1,000", "outage")

	d.enter("amount", "500")
	d.shows("#saved", "account 1001 has 500 more in api, with no end."+inMemory)

	// The plan of an override is known.
	d.post("/v1/overrides", `{"account":"2002","flags":["PRO"]}`)
	d.post("/v1/decide", nodetest.Array(2, `{"buckets":["api"],"caller":{"account":"2002"}}`))
	d.enter("search", "account=2002")
	d.shows("#customer-title, #overrides b", "account 2002", "The plan PRO")
	d.click("#bars button")
	d.enter("refund-reason", "outage")
	d.shows("#history tbody tr:first-child td:nth-child(n+4)", "2 of 1,000", "1 of 1,000", "outage")
}

func TestSupportRefundsOnlyWhatWasUsed(t *testing.T) {
	d := newDesk(t)
	d.post("/v1/decide", `{"buckets":["tokens"],"params":{"team":"red"},"caller":{"flags":["PRO"]},"cost":103}`)
	d.open(supportToken, "#params.team=red")
	refund := func(amount string) {
		t.Helper()
		d.click("#bars button")
		d.set("refund-amount", amount)
		d.enter("refund-reason", "outage")
	}
	refund("1")
	d.shows("#saved, #bars .count", "The use in tokens for team=red went from 103 to 102.", "102 of 200 (51 %)")
	refund("500")
	d.agrees("Refund all 102 used in tokens for team=red?")
	d.shows("#saved, #bars .count", "The use in tokens for team=red went from 102 to 0.", "0 of 200 (0 %)")
	refund("500")
	d.shows("#saved", "Nothing changed: team=red has used nothing in tokens.")
	d.shows("#history tbody td:nth-child(n+3):nth-child(-n+5)",
		"refund tokens", "102 used", "0 used", "refund tokens", "103 used", "102 used")
}

func TestRefundAsksAgainIfTheCountHasGrown(t *testing.T) {
	d := newDesk(t)
	const spend = `{"buckets":["tokens"],"params":{"team":"red"},"caller":{"flags":["PRO"]},"cost":50}`
	d.post("/v1/decide", spend)
	d.open(supportToken, "#params.team=red")
	d.click("#bars button")
	d.set("refund-amount", "500")
	d.enter("refund-reason", "outage")
	d.shows("#sure-question", "Refund all 50 used in tokens for team=red?")
	d.post("/v1/decide", spend)
	d.agrees("Refund all 50 used in tokens for team=red?")
	d.agrees("Refund all 100 used in tokens for team=red?")
	d.shows("#saved", "The use in tokens for team=red went from 100 to 0.")
}

func TestSupportRefundsABlockedCustomerButReadsNoOthersCount(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 10)
	d.post("/v1/block", `{"params":{"org":"acme"},"for":"1h"}`)
	d.post("/v1/decide", nodetest.Array(3, `{"buckets":["api"],"caller":{"account":"1001"}}`))
	d.post("/v1/block", `{"caller":{"account":"1001"},"for":"1h"}`)
	d.client.Token = supportToken
	const account = `"caller":{"account":"1001"},"params":{"org":"acme"}}`
	counts := d.post("/v1/counts", `{"action":"refund","buckets":["api"],`+account)
	same(t, "of an account", counts, `{"counts":[{"bucket":"api","used":3}]}`+"\n")
	both := strings.NewReader(`{"action":"reset","buckets":["api","monthly"],` + account)
	status, _ := nodetest.ReadAnswer(d.client.Send("POST", d.nodes.Nodes[0].Self().Admin+"/v1/counts", both))
	same(t, "of two customers", fmt.Sprint(status), "403")

	d.open(supportToken, "#params.org=acme")
	d.click("#bars button")
	d.set("refund-amount", "4")
	d.enter("refund-reason", "outage")
	d.shows("#saved", "The use in monthly for org=acme went from 10 to 6.")
}

func TestSupportResetsTheCountOfThisMoment(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 10)
	d.open(supportToken, "#params.org=acme")
	d.click("#bars button")
	d.spend("acme", 5)
	d.set("refund-reason", "a loop")
	d.click("#refund-reset")
	d.shows("#sure-question", "Erase 15 used in monthly for org=acme?")
}

func TestBackCancelsAQuestion(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 10)
	d.open(supportToken, "#params.org=acme")
	d.shows("#bars .count", "10 of 5,000 (0 %)")
	d.enter("search", "team=red")
	d.shows("#bars .name", "tokens")
	d.set("kind", "limit")
	d.enter("amount", "0")
	d.focuses("#sure-no")
	seen[bool](d.browser, "history.back(), true")
	d.shows("#customer-title, #sure-question", "org=acme")
}

func TestSearchTakesAValueAsItIsTyped(t *testing.T) {
	d := newDesk(t)
	d.spend("AT", 1)
	d.spend("AT&T", 2)
	d.open(supportToken, "")
	d.shows("#quota-list tbody th", "org=AT&T", "org=AT")
	d.enter("search", "org=AT&T")
	d.shows("#customer-title, #bars .count", "org=AT&T", "2 of 5,000 (0 %)")
	d.enter("search", "org=100%25+1&team=R&D")
	d.shows("#customer-title", "org=100%25+1, team=R&D")
}

func TestSearchSaysThatItHasMore(t *testing.T) {
	d := newDesk(t)
	for i := range 15 {
		d.spend(fmt.Sprintf("shop-%d%d", i/8, i%8), 1)
	}
	d.open(supportToken, "")
	d.shows("#quota-count", "The fullest 10 of 15 quotas, read at N.")
	d.set("search", "shop")
	d.shows("#found-note", "More than 8 customers match. Type more of the name.")
	d.set("search", "shop-0")
	d.shows("#found-note, #found li:nth-child(8) a", "org=shop-07")
}

func TestSearchIgnoresCaseAndAccents(t *testing.T) {
	d := newDesk(t)
	d.spend("ΟΔΟΣ", 2)
	d.spend("Cafe\u0301 Noir", 1)
	d.open(supportToken, "")
	d.shows("#quota-count", "2 quotas, read at N.")
	d.set("search", "οδος")
	d.shows("#found li:first-child a", "org=ΟΔΟΣ")
	d.set("search", "caf\u00e9")
	d.shows("#found li:first-child a", "org=Cafe\u0301 Noir")
}

func TestStatusPageListsNamesAsTheyAreWritten(t *testing.T) {
	d := newDesk(t)
	const flowers, sons = "ООО Торговый дом Ромашка", "Müller+Söhne & Co 100%"
	for _, org := range []string{flowers, flowers, sons} {
		d.spend(org, 5001)
	}
	d.nodes.Clock.Advance(activity.Step)
	d.open(nodetest.AdminToken, "")
	d.shows("#first-caller a, #top-keys tbody th", "org="+flowers, "org="+flowers, "org="+sons)
	d.click("#top-keys tr:last-child a")
	d.shows("#refusals tbody th", "monthly (org="+sons+")")
}

func TestStatusPageCallsAMistypedTokenUnknown(t *testing.T) {
	d := newDesk(t)
	d.do(chromedp.Navigate("http://" + d.nodes.Nodes[0].Self().Admin + "/"))
	for _, token := range []string{"“" + supportToken + "”", "sеcret", "a\x01b", strings.Repeat("long", 20_000)} {
		d.focuses("#token")
		seen[string](d.browser, `document.querySelector("#login-note").textContent = ""`)
		d.set("token", token)
		d.press("\r")
		d.shows("#login-note", "No: unknown token; it is not in the tokens file of this node.")
	}
	d.press(supportToken + "\r")
	d.shows("#quota-count", "0 quotas, read at N.")
}

func TestStatusPageSaysWhichTimeItsListsCover(t *testing.T) {
	d := newDesk(t)
	d.nodes.Clock.Advance(time.Minute)
	d.open(nodetest.AdminToken, "")
	d.shows("#first-bucket h2", "Bucket that refuses most since N")
	d.nodes.Clock.Advance(9 * time.Minute)
	d.shows("#first-bucket h2", "Bucket that refuses most in 10 minutes")
}

func TestSupportIsToldThatAnOverrideWasGone(t *testing.T) {
	d := newDesk(t)
	d.post("/v1/overrides", `{"params":{"org":"acme"},"name":"gift","extra":{"monthly":5}}`)
	d.open(supportToken, "#params.org=acme")
	d.click("#overrides button")
	d.focuses("#sure-no")
	status, _ := nodetest.ReadAnswer(d.client.Send("DELETE", d.nodes.Nodes[0].Self().Admin+"/v1/overrides?param=org=acme&name=gift", nil))
	same(t, "status", fmt.Sprint(status), "200")
	d.click("#sure-yes")
	d.shows("#saved", "Nothing changed: this override was gone already.")
}

// penalized opens the view of a user whom a fixed bucket blocks.
func (d *desk) penalized() {
	d.t.Helper()
	d.post("/v1/decide", nodetest.Array(2, `{"buckets":["logins"],"params":{"user":"bob"}}`))
	d.open(supportToken, "#params.user=bob")
	d.shows("#reason", "Refused: logins blocks it until Thu, Jan 1, 2026, 02:00 UTC, for exceeding the limit.")
}

func TestSupportLiftsAPenalty(t *testing.T) {
	d := newDesk(t)
	d.penalized()
	d.shows("#doubts p:first-child", "To lift this block early, reset logins below.")
	d.click("#bars button")
	d.set("refund-reason", "it was him")
	d.click("#refund-reset")
	d.agrees("Erase 1 used in logins for user=bob, and lift its block?")
	d.shows("#reason", "Not limited now. Last refused at N by logins (user=bob) (1 time since N).")
}

func TestAFixedBucketReturnsAtOnce(t *testing.T) {
	d := newDesk(t)
	d.post("/v1/decide", `{"buckets":["logins"],"params":{"user":"bob"}}`)
	d.open(supportToken, "#params.user=bob")
	d.shows("#bars .returns", "Returns on Thu, Jan 1, 2026, 01:00 UTC.")
}

func TestStatusPageShowsAllTimesInUTC(t *testing.T) {
	d := newDesk(t)
	tokyo := emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"}
	if _, err := chromedp.Call(d.ctx, emulation.SetTimezoneOverride, tokyo); err != nil {
		t.Fatal(err)
	}
	d.penalized()
	same(t, "the last refusal", d.text("#refusals td:nth-child(3)"), "00:00:00\u00a0UTC")
	same(t, "times without a zone", seen[string](d.browser, `String(document.body.innerText.match(/\d\d:\d\d(?![:\d]|\sUTC)/g) ?? "")`), "")
}

func TestSupportGivesMoreToANameThatEndsInASpace(t *testing.T) {
	d := newDesk(t)
	d.spend("acme ", 10)
	d.open(supportToken, "#params.org=acme+")
	d.shows("#bars .count", "10 of 5,000 (0 %)")
	d.enter("amount", "100")
	d.shows("#customer-title, #bars .count, #history tbody td:nth-child(3)", `org="acme "`, "10 of 5,100 (0 %)", "set extra-N")
	d.click("#overrides button")
	d.click("#sure-yes")
	d.shows("#no-overrides", "None.")
}

func TestAFingerHitsTheLinksOnAPhone(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 10)
	d.size(375, 760)
	d.open(supportToken, "")
	const small = `[...document.querySelectorAll("a[href], button")]
		.filter((node) => node.checkVisibility() && node.getBoundingClientRect().height < 36).map((node) => node.textContent).join()`
	d.shows("#quota-list a", "org=acme")
	same(t, "small in the overview", seen[string](d.browser, small), "")
	d.click("#quota-list a")
	d.shows("#bars .name", "monthly")
	same(t, "small in a customer's view", seen[string](d.browser, small), "")
}

func TestStatusPageSaysThatItDoesNotKnowACustomer(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 1)
	d.open(supportToken, "#params.org=Acme")
	d.shows("#reason", "org=Acme"+unknown)
	d.enter("search", "org=acme")
	d.shows("#reason", "No limit of org=acme refuses now, and weir remembers no recent refusal.")
	d.shows("#find label", "Find a customer") // no bucket counts API keys
}
