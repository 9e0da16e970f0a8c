package admin_test

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/httpfront/activity"
	"weir/httpfront/internal/server"
	"weir/internal/records"
	"weir/internal/records/history"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/testclock"
)

const (
	// The tokens by their names in the file. Each is its name, padded.
	teamTokens = `
admin   root------------
admin   anna------------ Anna Miller
support sam------------- sam
decide  api------------- api-server
`
	customerRules = `version: 1
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], counts: cost, flags: {PRO: 50_000}, report: true}
  models:  {limit: 100, period: day, key: [params.org, params.model], counts: cost, report: true}
  secret:  {limit: 100, window: 1h, key: [params.org, params.key], counts: cost}
  fixed:   {limit: 100, fixed: 1h, key: [params.org], counts: cost}
  rolling: {limit: 100, rolling: 1h, key: [params.org], counts: cost}
  running: {limit: 3, hold: 1h, key: [params.org]}
  user:    {limit: 5, window: 1h}
  all:     {limit: 9, window: 1h, key: []}
routes:
  GET /orgs/:org: [monthly, fixed]
  GET /both/:org: [fixed, user]
  GET /hourly/:org: [fixed, rolling]
allowances:
  greet: {r: {kind: bucket, key: account, limit: 9, window: 9s}}
`
	acme = `"params":{"org":"acme"}`
)

// team is a node whose operators have tokens.
type team struct{ *node }

func startTeam(t *testing.T) team {
	return team{start(t, setup{Rules: customerRules, Tokens: teamTokens, Change: func(c *cluster.Config) { c.Wall = testclock.New().Now }})}
}

// call sends a request such as "POST /v1/why" to the admin port, or with the prefix "api " to the other one.
func (n team) call(who, request, body string) (int, string) {
	n.T.Helper()
	address := n.Admin
	if rest, ok := strings.CutPrefix(request, "api "); ok {
		address, request = n.API, rest
	}
	method, target, _ := strings.Cut(request, " ")
	r := n.SendAs(method, address+target, body, "Content-Type", server.TypeJSON, "Authorization", "Bearer "+(who + "----------------")[:16])
	return r.Status, strings.TrimSpace(r.Body)
}

func (n team) do(who, request, body string) string {
	n.T.Helper()
	status, answer := n.call(who, request, body)
	if status != 200 {
		n.T.Fatalf("%s %s: %s", request, body, answer)
	}
	return answer
}

// hasHistory checks the changes of a customer, the oldest first. A verified author has a star.
func (n team) hasHistory(query string, want ...string) {
	n.T.Helper()
	var got []string
	for _, c := range slices.Backward(fronttest.Parse[struct{ Changes []history.Change }](n.T, n.do("sam", "GET /v1/history?"+query, "")).Changes) {
		if c.Verified {
			c.By += "*"
		}
		if c.Units > 0 {
			c.Action += fmt.Sprint(" ", c.Units)
		}
		got = append(got, strings.Join([]string{c.By, c.Action, c.Name, c.Before, c.After, c.Reason}, "|"))
	}
	same(n.T, "the history of "+query, strings.Join(got, "\n"), strings.Join(want, "\n"))
}

func TestHistoryHasOverridesAndImports(t *testing.T) {
	n := startTeam(t)
	same(t, "none", n.do("sam", "GET /v1/history?param=org=acme", ""), `{"changes":[]}`)
	n.do("root", "POST /v1/overrides?by=billing", `{`+acme+`,"flags":["PRO"],"reason":"contract 17"}`)
	same(t, "the first", n.do("sam", "GET /v1/history?param=org=acme", ""),
		`{"changes":[{"at":"2026-01-01T00:00:00Z","action":"set","after":"plan PRO","by":"billing","reason":"contract 17"}]}`)
	n.do("anna", "POST /v1/overrides?dry_run=true", `{`+acme+`,"flags":["PRO"],"billing_day":2}`)
	n.do("anna", "POST /v1/overrides", `[{`+acme+`,"flags":["PRO"],"reason":"contract 17"},{"params":{"org":"globex"},"flags":[]}]`)
	n.do("anna", "POST /v1/overrides", `[{`+acme+`,"flags":[]}]`)
	n.do("sam", "POST /v1/overrides", `{`+acme+`,"name":"trial","limits":{"monthly":7},"for":"3d"}`)
	n.do("sam", "DELETE /v1/overrides?param=org=acme&name=trial&reason=too+low", "")
	n.do("sam", "DELETE /v1/overrides?param=org=acme&name=trial", "")
	n.do("sam", "POST /v1/block", `{`+acme+`,"for":"1h","reason":"spam"}`)
	n.do("sam", "POST /v1/unblock?reason=sorry", `{`+acme+`}`)
	n.hasHistory("param=org=acme",
		"billing|set|||plan PRO|contract 17",
		"Anna Miller*|import||plan PRO|no plan|",
		"sam*|set|trial||monthly = 7, until 2026-01-04 00:00 UTC|",
		"sam*|remove|trial|monthly = 7, until 2026-01-04 00:00 UTC||too low",
		"sam*|block|||blocked, until 2026-01-01 01:00 UTC|spam",
		"sam*|unblock||blocked, until 2026-01-01 01:00 UTC||sorry")
	n.hasHistory("param=org=globex", "Anna Miller*|import|||no plan|")
	n.hasHistory("account=acme")
	same(t, "overrides", n.Cluster.Records().Size(records.Overrides).Records, 2)
}

func TestNameOfTokenIsTheAuthor(t *testing.T) {
	n := startTeam(t)
	for _, answer := range []string{
		n.do("anna", "POST /v1/overrides?by=bob", `{`+acme+`,"flags":[],"by":"bob"}`),
		n.do("anna", "POST /v1/block?by=bob", `{`+acme+`,"for":"1h","by":"bob"}`),
		n.do("anna", "POST /v1/block?by=bob", `{"caller":{"ip":"192.0.2.1"},"for":"1h","by":"bob"}`),
	} {
		same(t, answer, strings.Contains(answer, `"by":"Anna Miller"`) && !strings.Contains(answer, "bob"), true)
	}
	n.do("anna", "POST /v1/dismiss?by=bob", `{}`)
	same(t, "the log names bob", strings.Contains(n.Log.String(), "bob"), false)
	n.do("root", "POST /v1/overrides?by=sam", `{"account":"7","limits":{"user":1}}`)
	n.hasHistory("account=7", "sam|set|||user = 1|")
}

func TestHistoryHasCorrectionsOfOperatorsOnly(t *testing.T) {
	n := startTeam(t)
	const params = `"params":{"org":"acme","model":"large","key":"hunter2"}`
	var want []string
	for _, b := range []struct{ bucket, name, limit string }{
		{"monthly", "monthly", "5,000"}, {"models", "models (model=large)", "100"}, {"secret", "secret", "100"}, {"fixed", "fixed", "100"}, {"rolling", "rolling", "100"},
	} {
		request := `{"buckets":["` + b.bucket + `"],` + params
		n.do("api", "api POST /v1/decide", request+`,"cost":60}`)
		n.do("api", "api POST /v1/decide", request+`,"cost":10,"action":"refund"}`)
		n.do("sam", "POST /v1/decide?reason=outage", request+`,"cost":20,"action":"refund"}`)
		n.do("root", "api POST /v1/decide?by=bob", "["+request+`,"cost":5,"action":"charge"},`+request+`,"action":"reset"}]`)
		n.do("sam", "POST /v1/decide", request+`,"action":"reset"}`) // of nothing
		want = append(want,
			fmt.Sprintf("sam*|refund 20|%s|50 of %s|30 of %[2]s|outage", b.name, b.limit),
			fmt.Sprintf("bob|charge 5|%s|30 of %s|35 of %[2]s|", b.name, b.limit),
			fmt.Sprintf("bob|reset|%s|35 of %s|0 of %[2]s|", b.name, b.limit))
	}
	n.do("api", "api POST /v1/decide", `{"buckets":["running"],`+acme+`}`)
	n.do("sam", "POST /v1/decide", `{"buckets":["running"],`+acme+`,"action":"reset"}`)
	n.hasHistory("param=org=acme", append(want, "sam*|reset|running|1 of 3|0 of 3|")...)
	same(t, "the log has the amount", strings.Contains(n.Log.String(), `counts="[monthly: from 35 of 5,000 to 0 of 5,000]" by=bob`), true)
	for e := range n.Cluster.Records().Entries() {
		same(t, "a record has the secret", strings.Contains(string(e), "hunter2"), false)
	}

	n.do("api", "api POST /v1/decide", `{"method":"GET","path":"/orgs/globex","cost":70}`)
	n.Clock.Advance(32 * 24 * time.Hour)
	n.do("sam", "POST /v1/decide", `{"method":"GET","path":"/orgs/globex","cost":30,"action":"refund","reserved_at":"2026-01-01T00:00:00Z"}`)
	n.hasHistory("param=org=globex", "sam*|refund 30|monthly|70 in the period until 2026-02-01 00:00 UTC|40 in the period until 2026-02-01 00:00 UTC|")

	n.do("api", "api POST /v1/allowances/greet", `{"action":"reset","subject":{"account":"7"}}`)
	n.do("anna", "api POST /v1/allowances/greet?by=anna", `{"action":"reset","subject":{"account":"7"}}`)
	n.hasHistory("account=7", "Anna Miller*|reset|operation greet|||")
}

func TestBlocksNameTheirAccount(t *testing.T) {
	n := startTeam(t)
	hashes := make(map[string]string)
	listed := func() string {
		var all []string
		for _, b := range fronttest.Parse[map[string][]map[string]any](t, n.do("root", "GET /v1/blocks", ""))["blocks"] {
			name := strings.ReplaceAll(fmt.Sprintf("%v/%v/%v", b["account"], b["credential"], b["application"]), "<nil>", "")
			all, hashes[name] = append(all, name), b["caller_hash"].(string)
		}
		slices.Sort(all)
		return strings.Join(all, " ")
	}
	n.do("sam", "POST /v1/block", `{"caller":{"account":"7"},"for":"1h","reason":"spam"}`)
	n.do("sam", "POST /v1/block", `{"caller":{"account":"7","credential":"bearer","application":"app"},"for":"1h","reason":"spam"}`)
	n.do("root", "POST /v1/block", `{"caller":{"ip":"192.0.2.1"},"for":"1h"}`)
	same(t, "blocks", listed(), "// 7/bearer/app 7/session/")
	n.do("root", "GET /v1/top", "")
	n.do("api", "api POST /v1/decide", `{"buckets":["user"],"caller":{"account":"7"}}`)
	n.Clock.Advance(activity.Step)
	if top := n.do("root", "GET /v1/top", ""); !strings.Contains(top, `"refused":1,"account":"7"}`) {
		t.Errorf("the top does not name the account: %s", top)
	}
	byHash := `{"caller_hash":"` + hashes["7/session/"] + `"`
	n.do("sam", "POST /v1/unblock", byHash+`}`)
	n.hasHistory("account=7",
		"sam*|block|session, bearer app||blocked, until 2026-01-01 01:00 UTC|spam",
		"sam*|unblock|session|blocked, until 2026-01-01 01:00 UTC||")

	n.do("root", "POST /v1/block", byHash+`,"for":"1h"}`)
	same(t, "by the hash of an unknown account", listed(), "// // 7/bearer/app")
	n.do("root", "POST /v1/overrides", `{"account":"7","limits":{"user":1}}`)
	n.do("root", "POST /v1/block", byHash+`,"for":"1h"}`)
	same(t, "by the hash of a known one", listed(), "// 7/bearer/app 7/session/")
}

func TestSupportChangesOneCustomerAtATime(t *testing.T) {
	n := startTeam(t)
	const (
		monthly = `{"buckets":["monthly"],` + acme
		all     = `{"buckets":["all"],` + acme + `,"caller":{"account":"7"}`
		actions = "the role support may only peek, refund and reset, one request at a time"
		one     = "the role support works on one customer at a time; "
	)
	n.do("api", "api POST /v1/decide", "["+monthly+`,"cost":10},`+all+"}]")
	counts := func() string {
		return n.do("root", "POST /v1/decide", "["+monthly+`,"action":"peek"},`+all+`,"action":"peek"}]`)
	}
	before := counts()
	for _, test := range []struct{ request, body, want string }{
		{"api POST /v1/decide", monthly + `,"action":"reset"}`, "this needs a token with the role decide or admin; the role support works only on the admin port"},
		{"POST /v1/decide", monthly + `}`, actions},
		{"POST /v1/decide", monthly + `,"action":"take"}`, actions},
		{"POST /v1/decide", monthly + `,"action":"charge","cost":1}`, actions},
		{"POST /v1/decide", `{"buckets":["running"],` + acme + `,"action":"renew","hold":"x"}`, actions},
		{"POST /v1/decide", "[" + monthly + `,"action":"reset"},` + monthly + `,"action":"reset"}]`, actions},
		{"POST /v1/decide", all + `,"action":"reset"}`, history.ErrNoCustomer.Error()},
		{"POST /v1/decide", `{"buckets":["user"],"caller":{"ip":"192.0.2.1"},"action":"refund"}`, history.ErrNoCustomer.Error()},
		{"POST /v1/decide", `{"route":"GET /both/:org",` + acme + `,"caller":{"account":"7"},"action":"reset"}`, history.ErrNoCustomer.Error()},
		{"POST /v1/overrides", `[{` + acme + `,"flags":[]}]`, one + "send one override, not a list"},
		{"GET /v1/overrides", "", one + "name an account or a param"},
		{"POST /v1/block", `{"caller":{"ip":"192.0.2.1"},"for":"1h"}`, one + "name an account or a param"},
		{"POST /v1/block", `{"caller":{"ip":"192.0.2.0/24"},"for":"1h"}`, one + "name an account or a param"},
		{"POST /v1/unblock", `{"caller":{"ip":"192.0.2.0/24"}}`, one + "name an account or a param"},
		{"POST /v1/unblock", `{"caller_hash":"0123456789abcdef"}`, one + "name an account or a param"},
	} {
		status, answer := n.call("sam", test.request, test.body)
		same(t, test.body, fmt.Sprint(status, " ", fronttest.Parse[map[string]any](t, answer)["detail"]), "403 "+test.want)
	}
	status, _ := n.call("sam", "POST /v1/decide?reason="+strings.Repeat("x", 257), monthly+`,"action":"reset"}`)
	same(t, "too long a reason", status, 400)
	same(t, "counts", counts(), before)
	same(t, "blocks", n.do("root", "GET /v1/blocks", ""), `{"blocks":[]}`)
	n.hasHistory("param=org=acme")
	n.do("sam", "POST /v1/decide", monthly+`,"action":"peek"}`)
}

func TestSupportBlocksForAtMostThirtyDays(t *testing.T) {
	const rules = "version: 1\nbuckets: {monthly: {limit: 5, period: month, key: [params.org], flags: {PRO: 50}}}"
	n := team{start(t, setup{Rules: rules, Tokens: teamTokens, Change: func(c *cluster.Config) { c.Wall = testclock.New().Now }})}
	block := func(who, query, end string) string {
		status, answer := n.call(who, "POST /v1/overrides"+query, `{`+acme+`,"name":"block","blocked":true,`+end+`}`)
		fields := fronttest.Parse[map[string]any](t, answer)
		return fmt.Sprint(status, " ", fields["field"], " ", fields["detail"])
	}
	const (
		accepted = "200 <nil> <nil>"
		refused  = "400 until the role support blocks for at most 30 days; give an earlier end"
	)
	for _, end := range []string{`"until":"2099-01-01T00:00:00Z"`, `"until":"2026-01-31T00:00:01Z"`, `"for":"31d"`, `"until_period_end":true`} {
		for _, query := range []string{"", "?dry_run=true", "?effect=true"} {
			same(t, end+query, block("sam", query, end), refused)
		}
	}
	same(t, "blocks", n.do("root", "GET /v1/blocks", ""), `{"blocks":[]}`)
	same(t, "30 days", block("sam", "", `"for":"30d"`), accepted)
	n.do("sam", "POST /v1/block", `{`+acme+`,"for":"30d"}`)
	n.do("sam", "POST /v1/overrides", `{`+acme+`,"flags":["PRO"],"until":"2099-01-01T00:00:00Z"}`)
	same(t, "another role", block("root", "", `"until":"2099-01-01T00:00:00Z"`), accepted)
}

func TestAnswersSayWhetherAnAuthorIsVerified(t *testing.T) {
	n := startTeam(t)
	authors := regexp.MustCompile(`"by":"[^"]*"(,"verified":true)?`)
	const address, account = `"caller":{"ip":"192.0.2.1"}`, `"caller":{"account":"7"}`
	// The token root has no name, and claims those of others.
	for _, step := range []struct{ who, want string }{
		{"root", `"by":"sam"`}, {"anna", `"by":"Anna Miller","verified":true`}, {"root", `"by":"Anna Miller"`},
	} {
		by := "?by=" + url.QueryEscape(strings.Split(step.want, `"`)[3])
		answers := []string{
			n.do(step.who, "POST /v1/overrides"+by, `{"account":"7","limits":{"user":1},"verified":true,"reason":"`+step.who+`"}`),
			n.do(step.who, "POST /v1/block"+by, `{`+acme+`,"for":"1h","reason":"`+step.who+`"}`),
			n.do(step.who, "POST /v1/block"+by, `{`+address+`,"for":"1h"}`),
			n.do(step.who, "POST /v1/block"+by, `{`+account+`,"for":"1h"}`),
			n.do("root", "GET /v1/overrides", ""),
			n.do("root", "GET /v1/blocks", ""),
			n.do("root", "POST /v1/why", `{"ip":"192.0.2.1"}`),
			n.do("root", "POST /v1/why", `{"account":"7","limits":true}`),
		}
		got := authors.FindAllString(strings.Join(answers, ""), -1)
		same(t, step.who, fmt.Sprint(got), fmt.Sprint(slices.Repeat([]string{step.want}, 12)))
	}
	n.do("anna", "POST /v1/dismiss", `{}`)
	same(t, "the log", strings.Count(n.Log.String(), `by="Anna Miller" verified=true`), 3)
}
