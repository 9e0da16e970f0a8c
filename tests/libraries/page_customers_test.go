package libraries

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/sheet"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"

	devtools "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const customerLimits = `
version: 1
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], counts: cost, flags: {PRO: 50_000}, report: true}
  burst:   {limit: 60, window: 1m, key: [params.org]}
routes:
  "*": [monthly, burst]
`

// shop is a cluster of three nodes with customers, of which a browser shows the page. Its clock is stopped, and begins on
// Thursday, 1 January 2026.
type shop struct {
	*browser
	nodes     *nodetest.Cluster
	client    *fleet // without nodes of its own
	downloads string
}

func newShop(t *testing.T, change ...func(*daemon.Config)) *shop {
	t.Helper()
	s := &shop{client: newFleet(t, 0), downloads: t.TempDir()}
	s.nodes = nodetest.Start(t, 3, nodetest.ParsePolicy(t, customerLimits), testclock.New(), change...)
	s.browser = newBrowser(t)
	s.size(1040, 760)
	params := devtools.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: s.downloads, BrowserContextID: chromedp.FromContext(s.ctx).BrowserContextID}
	if _, err := chromedp.Call(s.ctx, devtools.SetDownloadBehavior, params); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *shop) open(fragment string) {
	s.t.Helper()
	s.do(chromedp.Navigate("http://" + s.nodes.Nodes[0].Self().Admin + "/" + fragment))
}

// post sends a body to the admin port of the second node, whose page the browser does not show.
func (s *shop) post(path, body string) string {
	s.t.Helper()
	status, text := nodetest.ReadAnswer(s.client.Send("POST", s.nodes.Nodes[1].Self().Admin+path, strings.NewReader(body)))
	if status != 200 {
		s.t.Fatal(status, text)
	}
	return text
}

// spend reports whether an organisation is allowed so many units.
func (s *shop) spend(org string, cost int) bool {
	s.t.Helper()
	name, _ := json.Marshal(org)
	answer := s.post("/v1/decide", fmt.Sprintf(`{"route":"POST /chat","params":{"org":%s},"cost":%d,"caller":{"account":"1001"}}`, name, cost))
	return nodetest.Parse[nodetest.Decision](s.t, answer).Allowed
}

// varying matches the random part of an override's name, and times of day.
var varying = regexp.MustCompile(`(-|since |at )([0-9a-f]{6}\b|\d\d:\d\d(:\d\d)?( UTC)?)`)

// slowDisk follows a change if a disk of a busy machine has taken over five seconds.
const slowDisk = " The change is on one disk only, because no second one could be reached."

// shows waits until the visible elements of a selector have these texts, with bars between them. On a busy machine a node
// may be too late with its refusals, so shows then refreshes the view.
func (b *browser) shows(selector string, want ...string) {
	b.t.Helper()
	soon(b, selector, func(selector string) string {
		text := seen[string](b, fmt.Sprintf(`if (document.querySelector("#doubts")?.textContent.includes("refusals may be missing")) {
				document.querySelector("#doubts").replaceChildren();
				document.querySelector("#customer-refresh").click();
			}
			[...document.querySelectorAll(%q)].filter((node) => node.checkVisibility() && node.textContent)
			.map((node) => node.textContent).join("|")`, selector))
		text = strings.Replace(text, slowDisk, "", 1)
		return varying.ReplaceAllString(strings.ReplaceAll(text, "\u00a0", " "), "${1}N")
	}, selector, strings.Join(want, "|"))
}

// focuses waits until an element has the focus.
func (b *browser) focuses(selector string) {
	b.t.Helper()
	soon(b, "the focus is on "+selector, func(selector string) string {
		return fmt.Sprint(seen[bool](b, fmt.Sprintf("document.activeElement?.matches(%q) ?? false", selector)))
	}, selector, "true")
}

// downloaded waits for a file, and returns it without its byte order mark.
func (s *shop) downloaded(name string) string {
	s.t.Helper()
	var data []byte
	nodetest.Eventually(s.t, "the browser saves "+name, func() bool {
		data, _ = os.ReadFile(filepath.Join(s.downloads, name))
		return len(data) > 0
	})
	return strings.TrimPrefix(string(data), "\ufeff")
}

const (
	firstBar = "#bars li:first-child :is(.name, .count, .source, .doubt, .returns)"
	march    = "Sun, Mar 1, 2026, 00:00 UTC"
)

// An engineer on call does the five tasks with the keyboard, in a window as wide as a phone, on nodes with tokens and disks.
func TestStatusPageDoesTheTasksOfADay(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	files, started := nodetest.NewCredentials(t), 0
	s := newShop(t, func(c *daemon.Config) {
		started++
		c.Name, c.Cluster, c.FailAfter = fmt.Sprint("weir-", started), "production", 5*time.Second
		c.Credentials.Secret, c.Credentials.Tokens = files.Path("secret"), files.Path("tokens")
		c.Snapshot = filepath.Join(t.TempDir(), "state")
	})
	s.client.Token = nodetest.AdminToken
	s.spend("globex", 1234)
	s.nodes.Clock.Advance(35 * 24 * time.Hour) // Thursday, 5 February
	s.post("/v1/overrides?by=billing", `{"params":{"org":"acme"},"flags":["PRO"],"reason":"contract 17"}`)
	for org, cost := range map[string]int{"acme": 50_000, "globex": 4600, "initech": 4100, "acme-labs": 900} {
		s.spend(org, cost)
	}
	same(t, "acme is allowed", fmt.Sprint(s.spend("acme", 1)), "false")
	s.size(375, 760)
	s.open("")
	s.focuses("#token")
	s.press(nodetest.AdminToken + "\r")

	// Who is above 80 %?
	s.shows("#quota-list tbody th", "org=acme", "org=globex", "org=initech", "org=acme-labs")
	s.tabTo("above")
	s.press("80 %\r")
	s.shows("#quota-list tbody :is(th, td)",
		"org=acme", "monthly", "50,000 of 50,000", "100 %", march,
		"org=globex", "monthly", "4,600 of 5,000", "92 %", march,
		"org=initech", "monthly", "4,100 of 5,000", "82 %", march)
	s.shows("#quota-count", "3 quotas at 80 % or more, read at N.")

	// Export this month, and the last one.
	s.enter("above", "")
	s.tabTo("download")
	s.press("\r")
	const february = ",2026-02-01T00:00:00Z,2026-03-01T00:00:00Z\n"
	same(t, "this month", s.downloaded("usage.csv"), "bucket,params.org,used,limit,starts,ends\nmonthly,acme,50000,50000"+february+
		"monthly,globex,4600,5000"+february+"monthly,initech,4100,5000"+february+"monthly,acme-labs,900,5000"+february)
	s.enter("above", "")
	s.tabTo("period")
	s.press("P")
	s.shows("#quota-list tbody :is(th, td)", "org=globex", "monthly", "1,234 of 5,000", "24 %", "Sun, Feb 1, 2026, 00:00 UTC")

	// Why is acme refused?
	s.enter("search", "acm")
	s.shows("#found a", "org=acme", "org=acme-labs", "org=acm", "account acm", "check acm")
	s.focuses("#found li:first-child a")
	s.press(kb.ArrowDown + kb.ArrowUp + "\r")
	s.shows("#reason", "Refused: monthly is used up, 50,000 of 50,000. It returns on "+march+".")
	same(t, "URL", seen[string](s.browser, "location.hash"), "#params.org=acme")
	s.shows(firstBar, "monthly", "50,000 of 50,000 (100 %)", "50,000 from the plan PRO, set by the override without a name.", "Returns on "+march+".")
	s.shows("#bars li:last-child .count", "1 % of 60 per minute")
	s.shows("#refusals tbody :is(th, td:nth-child(2))", "monthly (org=acme)", "1")

	// Give acme 10,000 more until Monday.
	const monday = "Mon, Feb 9, 2026, 00:00 UTC"
	s.tabTo("amount")
	s.press("10,000\t\tMonday\tticket 4711\tanna")
	s.shows("#until-hint", monday)
	s.press("\r")
	s.shows("#saved", "org=acme has 10,000 more in monthly, until "+monday+". The limit in monthly goes from 50,000 to 60,000.")
	s.shows(firstBar, "monthly", "50,000 of 60,000 (83 %)",
		"50,000 from the plan PRO, set by the override without a name; 10,000 more from the override extra-N, until "+monday+".", "Returns on "+march+".")
	s.shows("#overrides :is(b, p)", "The plan PRO", "No end", "contract 17 · by billing (unverified) · without a name",
		"10,000 more in monthly", "Until "+monday, "ticket 4711 · by anna (unverified) · named extra-N")
	s.shows("#reason", "Not limited now. Last refused at N by monthly (org=acme) (POST /chat as session, 1 time since N).")
	same(t, "acme is allowed", fmt.Sprint(s.spend("acme", 1)), "true")

	// A node is down. The fault comes first, also in a customer's view.
	if err := s.nodes.Nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	s.legible("a customer is shown")
	s.shows("main > :first-child li:first-child", "weir-3 does not answer, so its replicas decide. Restart it or replace it.")
	s.shows("#customer-title", "org=acme")
	for _, complaint := range s.complaints() {
		if !strings.Contains(complaint, "status of 401") {
			t.Error(complaint)
		}
	}
}

func TestStatusPageChangesCustomers(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t)
	s.keepsNamesAsText()
	s.checksAndRemovesOverrides()
	s.blocks()
	s.admitsDoubts()
	s.showsEffects()
	s.readsAmountsAndEnds()
	for _, complaint := range s.complaints() {
		if !strings.Contains(complaint, "status of 400") {
			t.Error(complaint)
		}
	}
}

func (s *shop) keepsNamesAsText() {
	long := strings.Repeat("W", 256)
	names := []string{
		`<img src=x onerror="alert(1)">`, "a\u202eb", long, "=1+1", "a&b=c#d%20+", "@x", "007", "1e5", "'12", "'s", "Total", " x", "a;=1", "a,\"b\"\n", "4/1", "12",
	}
	for i, name := range names {
		s.spend(name, 100-i)
	}
	s.open("")
	s.shows("#quota-list tbody tr:nth-child(-n+4) th", "org="+names[0], `org=a\u202eb`, "org="+long, "org==1+1")
	s.shows("#quota-count", "The fullest 10 of 16 quotas, read at N.")
	s.click("#download")
	rows, err := csv.NewReader(strings.NewReader(s.downloaded("usage.csv"))).ReadAll()
	if err != nil || len(rows) != 1+len(names) {
		s.t.Fatal(rows, err)
	}
	escape := strings.NewReplacer("\u202e", `\u202e`, "\n", `\u000a`)
	for i, name := range names {
		same(s.t, "a name in the file", rows[1+i][1], sheet.Text(escape.Replace(name)))
	}
	s.click("#more")
	s.shows("#quota-count", "16 quotas, read at N.")
	s.legible("hostile names are listed")

	s.click("#quota-list tr:nth-child(5) a")
	s.shows("#customer-title, #bars li:first-child .count", "org="+names[4], "96 of 5,000 (1 %)")
	s.enter("search", "=1+1")
	s.shows("#customer-title", "org==1+1")
	s.enter("search", "<img")
	s.focuses("#found a")
	s.press("\r")
	s.shows("#customer-title", "org="+names[0])
	s.enter("search", "WWW")
	s.focuses("#found a")
	s.press("\r")
	s.shows("#bars li:first-child .count", "98 of 5,000 (1 %)")
	s.choose("bucket", "monthly")
	s.enter("amount", "1")
	s.shows("#overrides b", "1 more in monthly")
	s.size(375, 760)
	same(s.t, "does not fit", strings.Join(seen[[]string](s.browser, beyond), "\n"), "")
	s.size(1040, 760)
}

// choose selects an option by typing the start of its text.
func (b *browser) choose(id, text string) {
	b.t.Helper()
	seen[bool](b, fmt.Sprintf("document.getElementById(%q).focus(), true", id))
	b.press(text)
}

func (s *shop) checksAndRemovesOverrides() {
	const memory = " The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot."
	s.enter("search", "ogr=new")
	s.shows("#reason", `No answer: params.ogr: no limit counts by params.ogr; use org`)
	s.enter("search", "org=new")
	s.shows("#reason, #doubts p", "org=new"+unknown)
	s.choose("bucket", "monthly")
	s.enter("amount", "10.000")
	s.shows("#amount-error", "Write a whole number, such as 10,000.")
	s.choose("kind", "P")
	s.enter("plan", "pro")
	s.shows("#change .error", `No bucket with params.org in its key has the plan "pro"; did you mean "PRO"?`)
	s.focuses("#plan[aria-invalid]")
	s.enter("plan", "PRO")
	s.shows("#saved", "org=new has the plan PRO, with no end. The limit in monthly goes from 5,000 to 50,000."+memory)
	s.choose("kind", "Bi")
	s.enter("day", "15")
	s.shows("#saved", "org=new has billing day 15, with no end. No limit changes. In monthly, billing day 15 applies at once."+memory)
	s.choose("kind", "O")
	s.enter("amount", "0")
	s.shows("#sure-question", "Give org=new a ban in monthly? This locks out 1 customer.")
	s.click("#sure-yes")
	s.shows("#reason", "Refused: monthly has the limit 0, which is a ban.")
	s.click(`#overrides [aria-label="Remove: A ban in monthly"]`)
	s.shows("#sure-question", "Remove a ban in monthly for org=new?")
	s.click("#sure-yes")
	s.shows("#saved", "Removed a ban in monthly for org=new. The limit in monthly goes from 0 to 50,000."+memory)
	s.shows(firstBar, "monthly", "0 of 50,000 (0 %)", "50,000 from the plan PRO, set by the override plan-N.", "Returns on Thu, Jan 15, 2026, 00:00 UTC.")
}

func (s *shop) blocks() {
	const end = " until Thu, Jan 1, 2026, 02:00 UTC"
	s.choose("kind", "Bl")
	s.enter("note", "abuse")
	s.shows("#until-error", "A block needs an end within 30 days, such as 1h.")
	s.press("2h\t\tanna\r")
	s.shows("#sure-question", "Block org=new"+end+"? This locks out 1 customer.")
	s.press("\t\r")
	s.shows("#reason", "Blocked by anna (unverified)"+end+": abuse.")
	same(s.t, "a blocked customer is allowed", fmt.Sprint(s.spend("new", 1)), "false")
	s.click("#back")
	s.shows("#blocks tbody th", "org=new")
	s.click("#blocks a")
	s.click(`#overrides [aria-label="Unblock: Blocked"]`)
	s.click("#sure-yes")
	s.shows("#overrides li:first-child button", "Remove…")
	same(s.t, "it is allowed again", fmt.Sprint(s.spend("new", 1)), "true")

	blockAndUnblock := func(title string) {
		s.t.Helper()
		s.shows("#customer-title, #add", title, "Block…")
		s.enter("until", "2h")
		s.click("#sure-yes")
		s.shows("#reason", "Blocked by anna (unverified)"+end+".")
		s.click("#overrides button")
		s.click("#sure-yes")
		s.shows("#no-overrides", "None.")
	}
	s.enter("search", "203.0.113.7")
	blockAndUnblock("address 203.0.113.7")
	s.enter("search", "1001")
	s.focuses("#found a")
	s.press(kb.ArrowDown + "\r")
	blockAndUnblock("account 1001")
}

// admitsDoubts changes the node's answers into those that a healthy cluster does not give.
func (s *shop) admitsDoubts() {
	answer := func(path, change string) {
		seen[bool](s.browser, `window.original ??= fetch, fetch = async (path, options) => {
			const response = await original(path, options);
			if (!path.startsWith("`+path+`")) return response;
			const answer = await response.json();
			`+change+`;
			return Response.json(answer);
		}, true`)
	}
	answer("v1/why", `answer.incomplete = ["the cluster lost counts"]`)
	s.enter("search", "org=12")
	s.shows("#reason, #doubts p, #bars li:first-child .count",
		"Not limited now, as far as weir knows.", "Counts may be too low: the cluster lost counts.",
		"Not examined, apart from recent refusals: plans or limits that requests bring.", "at least 85 of 5,000 (1 %)")
	answer("v1/why", `answer.limits[0].unread = true, answer.verdict.state = "unsure"`)
	s.click("#customer-refresh")
	s.shows("#reason, #bars li:first-child .count", "Unknown: a count could not be read.", "unknown, of 5,000")

	answer("v1/overrides?effect", `throw new TypeError()`)
	s.choose("bucket", "monthly")
	s.enter("amount", "7")
	s.shows("#saved", "No clear answer. The change may have been made; look at this view before you repeat it.")
	answer("v1/usage", `answer.incomplete = ["a node did not answer"]`)
	s.choose("add", "\r") // the same override again. The view is reloading, which can move the button from under a click
	s.shows("#saved:not(.broken) ~ * #overrides b", "7 more in monthly")

	s.click("#back")
	s.shows("#quota-warning", "This list is incomplete: a node did not answer.")
	s.click("#download")
	s.shows("#downloaded", "usage-incomplete.csv has 17 quotas. It is incomplete: a node did not answer.")
	s.downloaded("usage-incomplete.csv")
}

func (s *shop) readsAmountsAndEnds() {
	seen[bool](s.browser, `import("./values.js").then((module) => window.values = module), true`)
	soon(s.browser, "the module is loaded", func(string) string { return seen[string](s.browser, "typeof window.values") }, "", "object")
	read := func(expression string) string {
		return seen[string](s.browser, `(() => { try { return String(`+expression+`) } catch (error) { return error.message } })()`)
	}
	const noAmount = "Write a whole number, such as 10,000."
	for text, want := range map[string]string{
		"10_000": "10000", " 1 000 000 ": "1000000", "1,5": noAmount, "-1": noAmount, "1e4": noAmount, "99999999999999999": "This number is too large.",
	} {
		same(s.t, text, read(fmt.Sprintf("values.parseAmount({value: %q})", text)), want)
	}
	const noEnd = "Write a day such as Monday or 2027-01-04, or a duration such as 3d."
	for text, want := range map[string]string{
		"until Monday": "2026-01-05T00:00", "thu": "2026-01-08T00:00", "tomorrow": "2026-01-02T00:00", "for 3 days": "2026-01-04T01:00",
		"2026-03-01 09:30": "2026-03-01T09:30", "2026-01-01": "This is in the past.", "2026-02-30": noEnd, "1/4/2027": noEnd, "1 month": noEnd,
	} {
		same(s.t, text, read(fmt.Sprintf("new Date(1000 * values.parseEnd({value: %q}, %d)).toJSON().slice(0, 16)", text, testclock.Epoch+3600)), want)
	}
}

func TestStatusPageDownloadsAnEmptyListWithItsColumns(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t)
	s.open("")
	s.shows("#quota-count", "0 quotas, read at N.")
	s.click("#download")
	same(t, "the file", s.downloaded("usage.csv"), "bucket,params.org,used,limit,starts,ends\n")
}
