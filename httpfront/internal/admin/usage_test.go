package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/httpfront/internal/server"
	"weir/limiter"
	"weir/tests/kit/effort"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/testclock"
)

// startWithUsage starts a node on which the organisations a to e have used 10 to 50 of 50. It returns functions
// that charge one, and that call the admin port.
func startWithUsage(t *testing.T) (charge func(org string, cost int), call func(method, path, body string) string) {
	const rules = "version: 1\nbuckets: {monthly: {limit: 50, period: month, key: [params.org], report: true}}\n"
	n := start(t, setup{Rules: rules, Change: func(c *cluster.Config) { c.Wall = testclock.New().Now }})
	charge = func(org string, cost int) {
		body := fmt.Sprintf(`{"buckets":["monthly"],"params":{"org":%q},"action":"charge","cost":%d}`, org, cost)
		same(t, "status", n.SendAs("POST", n.API+"/v1/decide", body, "Content-Type", server.TypeJSON).Status, 200)
	}
	for i, org := range "abcde" {
		charge(string(org), 10*(i+1))
	}
	return charge, func(method, path, body string) string {
		t.Helper()
		r := n.SendAs(method, n.Admin+path, body, "Content-Type", server.TypeJSON)
		if r.Status != 200 {
			p := fronttest.Parse[map[string]any](t, r.Body)
			return fmt.Sprintf("%d %s: %s", r.Status, p["field"], p["detail"])
		}
		return strings.TrimSpace(r.Body)
	}
}

func TestUsageAnswers(t *testing.T) {
	_, call := startWithUsage(t)
	const (
		january = `"limit":50,"starts":"2026-01-01T00:00:00Z","ends":"2026-02-01T00:00:00Z"`
		e       = `{"bucket":"monthly","key":{"org":"e"},"used":50,` + january
	)
	for path, want := range map[string]string{
		"/v1/usage?bucket=monthly&above=80.5%25": `{"usage":[` + e + `}],"total":1,"incomplete":[]}`,
		"/v1/usage?param=org=e":                  `{"usage":[` + e + `}],"total":1,"incomplete":[]}`,
		"/v1/usage?previous=true":                `{"usage":[],"total":0,"parts":["org"],"incomplete":[]}`,
		"/v1/usage?bucket=month":                 `400 bucket: unknown bucket "month"; use monthly`,
		"/v1/usage?account=1":                    "400 account: no reported bucket counts by account; use params.org",
		"/v1/usage?above=NaN":                    "400 above: write a percentage, such as 80",
		"/v1/usage?after=x":                      "400 after: give the field next of the previous page",
		"/v1/customers?search=E":                 `{"customers":[{"params":{"org":"e"}}],"accounts":false,"params":["org"]}`,
	} {
		same(t, path, call("GET", path, ""), want)
	}
	limits := `"limits":[` + e +
		`,"kind":"period","remaining":0,"retry_after":2678400,"enforced":true,"source":{"from":"policy","base":50,"extras":[]},"assumed":false,"unread":false}]`
	same(t, "why, without a refusal", call("POST", "/v1/why", `{"params":{"org":"e"}}`),
		`{"verdict":{"state":"limited",`+limits+`,"refusals":[]},"not_examined":[],"blocks":[],"refusals":[],"missing":[],`+limits+`}`)
	same(t, "why, with an unknown param", call("POST", "/v1/why", `{"params":{"orgs":"e"}}`), `400 params.orgs: no limit counts by params.orgs; did you mean "org"?`)
}

func TestPagesOfUsageShowOneMoment(t *testing.T) {
	for _, kept := range []bool{true, false} {
		charge, call := startWithUsage(t)
		var got []string
		for after, more := "", true; more; more = after != "" {
			page := fronttest.Parse[struct {
				Usage []limiter.Usage `json:"usage"`
				Next  string          `json:"next"`
				Total int             `json:"total"`
				Parts []string        `json:"parts"`
				Why   []string        `json:"incomplete"`
			}](t, call("GET", "/v1/usage?limit=2&after="+after, ""))
			for _, u := range page.Usage {
				got = append(got, fmt.Sprint(u.Key["org"], u.Used))
			}
			if after = page.Next; kept {
				charge("a", 100)
			} else if _, position, ok := strings.Cut(after, "-"); ok {
				after = "0-" + position // as if another node had answered
			}
		}
		same(t, "rows", strings.Join(got, " "), "e50 d40 c30 b20 a10")
	}
}

func TestPagesBeyondTheFirstThousandSkipAndRepeatNobody(t *testing.T) {
	effort.Long(t)
	charge, call := startWithUsage(t)
	const customers = 1010
	for i := 5; i < customers; i++ {
		charge(fmt.Sprint(i), 1+i%5)
	}
	seen := make(map[string]bool)
	for after, more := "", true; more; more = after != "" {
		page := fronttest.Parse[struct {
			Usage []limiter.Usage `json:"usage"`
			Next  string          `json:"next"`
			Total int             `json:"total"`
			Parts []string        `json:"parts"`
			Why   []string        `json:"incomplete"`
		}](t, call("GET", "/v1/usage?limit=1&after="+after, ""))
		org := page.Usage[0].Key["org"]
		same(t, "total", page.Total, customers)
		same(t, org+" was listed before", seen[org], false)
		seen[org] = true
		if after = page.Next; len(seen) == 1 {
			same(t, "first row and parts", fmt.Sprint(org, page.Parts), "e[org]")
			for i := 5; i < customers; i += 5 { // the emptiest become the fullest
				charge(fmt.Sprint(i), 100)
			}
		}
	}
	same(t, "customers", len(seen), customers)
}

// pageOfOne returns the account of a page with one row, its cursor, and why the list is incomplete.
func pageOfOne(n *node, after string) (account, next, incomplete string) {
	var page struct {
		Usage      []struct{ Key map[string]string }
		Next       string
		Incomplete []string
	}
	same(n.T, "the answer", json.Unmarshal([]byte(n.Send("GET", n.Admin+"/v1/usage?limit=1&after="+after, "").Body), &page), nil)
	return page.Usage[0].Key["account"], page.Next, strings.Join(page.Incomplete, "|")
}

func chargeAccount(n *node, account string, cost int) {
	n.Decide(fmt.Sprintf(`{"buckets":["monthly"],"caller":{"account":%q},"action":"charge","cost":%d}`, account, cost))
}

func TestListThatIsReadAnewSaysWhetherCustomersHaveMoved(t *testing.T) {
	const moved = "customers have moved since an earlier page, so some may be missing or repeated; " +
		"try again, and read all pages from one node, less than two minutes apart, and at most four lists at once"
	losses := map[string]func(n, other *node) *node{
		"a pause": func(n, _ *node) *node {
			time.Sleep(3 * time.Minute)
			return n
		},
		"four further lists": func(n, _ *node) *node {
			for range 4 {
				pageOfOne(n, "")
			}
			return n
		},
		"another node": func(_, other *node) *node { return other },
	}
	for cause, loseList := range losses {
		virtually(t, func(t *testing.T, w *world) {
			n1, n2 := w.Pair(reported)
			for i, account := range []string{"d", "c", "b", "a"} {
				chargeAccount(n1, account, 10*(i+1))
			}
			_, next, _ := pageOfOne(n1, "")
			n := loseList(n1, n2)
			account, next, incomplete := pageOfOne(n, next)
			same(t, cause+", without traffic", account+incomplete, "b")
			chargeAccount(n1, "d", 25)
			account, _, incomplete = pageOfOne(loseList(n, n1), next)
			same(t, cause+", after d has passed the cursor", account+" "+incomplete, "c "+moved)
		})
	}
}
