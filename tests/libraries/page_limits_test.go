package libraries

import (
	"fmt"
	"strings"
	"testing"

	"weir/httpfront/activity"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	"github.com/chromedp/chromedp"
)

const soldLimits = `
version: 1
buckets:
  chats: {limit: 10, window: 1h}
  "tokens::model": {limit: 100, window: 1h, counts: cost}
routes:
  POST /chat/:model: [chats, "tokens::model"]
`

// enter replaces the text of a field, and presses Enter.
func (b *browser) enter(id, text string) {
	b.t.Helper()
	seen[bool](b, fmt.Sprintf("document.getElementById(%q).select(), true", id))
	b.press("\b" + text + "\r")
}

// click activates a visible button.
func (b *browser) click(selector string) { b.t.Helper(); b.do(chromedp.Click(chromedp.CSS(selector))) }

// showsLeft waits until the page shows, for each bucket, what is left and the wait; then the notes.
func (b *browser) showsLeft(want string) {
	b.t.Helper()
	soon(b, "what is left", func(selector string) string {
		if seen[bool](b, `document.querySelector("#parts").hidden`) {
			return ""
		}
		var cells []string
		for line := range strings.Lines(b.table(selector)) {
			cells = append(cells, strings.Split(line, "|")[1:3]...)
		}
		return strings.ReplaceAll(strings.Join(cells, "|"), "\u00a0", " ") + "|" + b.text("#notes")
	}, "#asked tbody", want)
}

func TestStatusPageEscapesControlCharacters(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const rules = "version: 1\nbuckets: {tokens: {limit: 1, window: 1h, key: [params.model]}}\nroutes: {POST /chat: [tokens]}"
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
	c.DecideMany(2, `{"route":"POST /chat","params":{"model":"a\u202eb\u2066\u0085"},"caller":{"account":"1001"}}`)
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/"))
	soon(b, "the page is ready", b.text, "#verdict", "One member, and it is well.")
	b.shows("#unreported, #quotas", "To list the fullest quotas here, add report: true to a bucket with a period.")
	b.enter("search", "1001")
	b.focuses("#found a")
	b.click(`#found [href="#account=1001"]`)
	b.shows("#refusals tbody th", `tokens (model=a\u202eb\u2066\u0085)`)
}

func TestStatusPageShowsRefundsAndResets(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, soldLimits), testclock.New())
	const chat = `{"route":"POST /chat/:model","params":{"model":"large"},"caller":{"account":"1001"},`
	c.DecideMany(3, chat+`"cost":10}`)
	c.Decide(chat + `"action":"charge","cost":220}`)
	b := newBrowser(t)
	b.size(1280, 680)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/#try"))
	soon(b, "the page is ready", b.text, "#verdict", "One member, and it is well.")

	b.enter("param-model", "large")
	b.showsLeft("7 of 10|now|0 of 100|90.6 min|tokens::model: in debt by about 150.")
	b.click("#reset")
	same(t, "question", b.text("#proposal"), "Reset the count in chats and tokens::model for account 1001 (session), model large?")
	b.legible("it asks before a reset")
	b.press("\r") // cancels

	b.enter("cost", "101")
	b.showsLeft("7 of 10|now|0 of 100|never|tokens::model: the cost is above the limit, so it never fits.")
	b.click("#refund-request") // without the cost in the form
	b.click("#confirm")
	b.showsLeft("8 of 10|now|0 of 100|never|tokens::model: the cost is above the limit, so it never fits.")

	b.enter("limit-tokens::model", "0")
	b.showsLeft("8 of 10|now|0 of 0|never|tokens::model: the limit 0 is a ban; only another limit lifts it.")
	b.enter("limit-tokens::model", "600")
	b.showsLeft("8 of 10|now|0 of 600|100.1 min|tokens::model: in debt by about 900.")
	b.enter("units", "1100")
	b.click("#confirm")
	b.showsLeft("8 of 10|now|200 of 600|now|")
	same(t, "outcome", b.text("#changed"), "Refunded 1,100 in tokens::model for account 1001 (session), model large.")

	b.enter("route", "chats")
	b.showsLeft("8 of 10|now|")
	b.click("#reset")
	b.click("#confirm")
	b.showsLeft("10 of 10|now|")
	b.reportsFailedRefunds()

	b.click("#account")
	b.press("2")
	if !seen[bool](b, `document.querySelector("#changes").hidden`) {
		t.Error("the buttons stay after the form has changed")
	}
	b.managesOrganisation()
	same(t, "complaints of the browser", strings.Join(b.complaints(), "\n"), "")
}

const teamLimits = `
version: 1
credentials: [api_key]
buckets:
  team:    {limit: 2, window: 1h, key: [params.org]}
  prompt:  {limit: 1000, period: month, key: [params.org], counts: costs.prompt}
  running: {limit: 5, hold: 2m, key: [params.org]}
routes:
  POST /chat: [team, prompt, running]
  "*": [team]
`

// managesOrganisation finds an organisation among the keys refused most, and changes each kind of bucket.
func (b *browser) managesOrganisation() {
	t := b.t
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, teamLimits), testclock.New())
	const org = `"params":{"org":"<b>a+b & c"}}`
	const chat = `{"route":"POST /chat","costs":{"prompt":300},"billing_day":17,` + org
	_, hold, _ := strings.Cut(c.Decide(chat), `"hold":"`)
	hold, _, _ = strings.Cut(hold, `"`)
	c.DecideMany(9, `{"method":"GET","path":"/users/anna",`+org)
	c.Clock.Advance(activity.Step)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].Self().Admin + "/"))
	soon(b, "unlisted routes", b.table, "#top-unlisted tbody", "GET /users/*|9")
	same(t, "scales", seen[string](b, `["allowed", "refused"].map((id) => document.getElementById(id + "-chart").parentElement.dataset.top).join()`), "0.5\u00a0/s,2\u00a0/s")
	same(t, "declared credential", b.text("#credential :last-child"), "api_key")

	b.click("#top-keys a")
	b.click("#refusals a")
	b.showsLeft("0 of 2|29.9 min|")
	b.click("#reset")
	same(t, "question", b.text("#proposal"), "Reset the count in team for org <b>a+b & c? Several callers share team.")
	b.click("#confirm")
	b.showsLeft("2 of 2|now|")
	soon(b, "the explanation follows", b.text, "#refusals td:nth-child(4)", "now")

	left := func(want string) {
		t.Helper()
		soon(b, "what is left", func(string) string {
			return seen[string](b, `[...document.querySelectorAll("#parts:not([hidden]) #asked th + td")].map((cell) => cell.textContent).join("|")`)
		}, "", want)
	}
	b.enter("route", "POST /chat")
	left("2 of 2|1,000 of 1,000|4 of 5")
	b.enter("billing-day", "17")
	left("2 of 2|700 of 1,000|4 of 5")
	period, _, _ := strings.Cut(b.first("#notes"), " at ")
	same(t, "notes", period+"|"+b.text("#notes :last-child"), "prompt: 300 used. The period (month, UTC) ends|running: 1 in progress.")
	b.legible("an organisation is shown")
	b.enter("units", "100")
	b.click("#confirm")
	left("2 of 2|800 of 1,000|4 of 5")
	b.enter("hold", hold)
	b.click("#confirm")
	left("2 of 2|800 of 1,000|5 of 5")
	b.click("#slots [value=Renew]")
	b.click("#confirm")
	soon(b, "a late renewal", b.text, "#changed", "Too late: the hold has no slot any more.")

	seen[bool](b, `document.querySelector("#body").value = '{"checks":[{"key":"k","limit":3,"window":"1m"}]}', true`)
	b.click("#ask > button")
	left("3 of 3")
}

// reportsFailedRefunds replaces the answers of /v1/decide with those that a healthy node does not give.
func (b *browser) reportsFailedRefunds() {
	b.t.Helper()
	const unsure = ": the refund may not have reached every bucket. Check what is left before you repeat it."
	for answer, want := range map[string]string{
		`Response.json({allowed: true, buckets: []})`:                 "Nothing changed: the refund touched no bucket.",
		`Response.json({allowed: true, buckets: [], degraded: true})`: "Degraded" + unsure,
		`Promise.reject(new TypeError())`:                             "No answer" + unsure,
	} {
		seen[bool](b, `window.original ??= fetch, fetch = (path, options) => path.startsWith("v1/decide") ? `+answer+` : original(path, options), true`)
		b.click("#refund-request")
		b.click("#confirm")
		soon(b, answer, b.text, "#changed", want)
		b.showsLeft("10 of 10|now|")
	}
}
