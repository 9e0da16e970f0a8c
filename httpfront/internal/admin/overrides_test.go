package admin_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/httpfront/internal/server"
	"weir/internal/records/override"
	"weir/limiter"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/testclock"
)

// startWithCustomers starts a node, and returns a function that calls /v1/overrides. In its answers, each
// hash is H.
func startWithCustomers(t *testing.T, tokens string) (*node, func(method, query, body string, headers ...string) string) {
	const rules = "version: 1\nbuckets: {monthly: {limit: 5, period: month, key: [params.org], flags: {PRO: 50}}, user: {limit: 2, window: 1s}}\n"
	n := start(t, setup{Rules: rules, Tokens: tokens, Change: func(c *cluster.Config) { c.Wall = testclock.New().Now }})
	return n, func(method, query, body string, headers ...string) string {
		t.Helper()
		r := n.SendAs(method, n.Admin+"/v1/overrides"+query, body, append(headers, "Content-Type", server.TypeJSON)...)
		if r.Status != 200 {
			p := fronttest.Parse[map[string]any](t, r.Body)
			field, _ := p["field"].(string)
			return fmt.Sprintf("%d %s: %s", r.Status, field, p["detail"])
		}
		return regexp.MustCompile(`"[0-9a-f]{16}"`).ReplaceAllString(strings.TrimSpace(r.Body), "H")
	}
}

func TestOverrideIsSetListedAndRemoved(t *testing.T) {
	n, call := startWithCustomers(t, "")
	const (
		launch = `{"params":{"org":"acme"},"name":"launch","extra":{"monthly":10000},"for":"3d","reason":"ticket 4711"}`
		listed = `{"params":{"org":"acme"},"name":"launch","extra":{"monthly":10000},"until":"2026-01-04T00:00:00Z","reason":"ticket 4711",` +
			`"by":"anna","at":"2026-01-01T00:00:00Z","subject_hash":H}`
		added = `{"added":1,"changed":0,"unchanged":0,"capacity":1048576,`
		none  = `{"overrides":[]}`
	)
	same(t, "dry run", call("POST", "?dry_run=true", launch), added+`"dry_run":true,"unreached":0,"overrides":[]}`)
	same(t, "set", call("POST", "?by=anna", launch), added+`"dry_run":false,"storage":"memory","unreached":0,"overrides":[`+listed+`]}`)
	same(t, "list", call("GET", "", ""), `{"overrides":[`+listed+`]}`)
	same(t, "by subject", call("GET", "?param=org=acme", ""), `{"overrides":[`+listed+`]}`)
	same(t, "another subject", call("GET", "?account=acme", ""), none)
	same(t, "another name", call("DELETE", "?param=org=acme", ""), `{"was_set":false,"storage":"memory","unreached":0,"overrides":[`+listed+`]}`)
	same(t, "remove", call("DELETE", "?param=org=acme&name=launch", ""), `{"was_set":true,"storage":"memory","unreached":0,"overrides":[]}`)

	call("POST", "?by=anna", launch)
	n.Limiter.SetPolicy(parsed(t, "version: 1\nbuckets: {daily: {limit: 5, period: day, key: [params.org]}}\n"))
	inert := strings.TrimSuffix(listed, `}`) + `,"inert":["extra.monthly: unknown bucket \"monthly\"; use daily"]}`
	n.Clock.Advance(72*time.Hour - 1)
	same(t, "inert", call("GET", "", ""), `{"overrides":[`+inert+`]}`)
	same(t, "what was listed can be set", call("POST", "", "["+strings.Replace(inert, "H", `""`, 1)+"]"),
		`{"added":0,"changed":0,"unchanged":1,"capacity":1048575,"dry_run":false,"storage":"memory","unreached":0}`)
	n.Clock.Advance(1)
	same(t, "ended", call("GET", "", ""), none)
}

func TestPagesOfOverridesKeepSubjectsTogether(t *testing.T) {
	_, call := startWithCustomers(t, "")
	call("POST", "", `[{"params":{"org":"b"},"name":"z","flags":[]},{"params":{"org":"b"},"name":"y","flags":[]},
		{"params":{"org":"c"},"flags":[]},{"params":{"org":"7"},"flags":[]},{"account":"1001","limits":{"user":0}}]`)
	for limit, want := range map[int]string{1: "1001/ | 7/ | b/z b/y | c/ |", 3: "1001/ 7/ | b/z b/y c/ |"} {
		var got []string
		for after, more := "", true; more; more = after != "" {
			page := fronttest.Parse[struct {
				Overrides []override.JSON `json:"overrides"`
				Next      string          `json:"next"`
			}](t, strings.ReplaceAll(call("GET", fmt.Sprintf("?limit=%d&after=%s", limit, after), ""), ":H", `:""`))
			for _, j := range page.Overrides {
				got = append(got, j.Account+j.Params["org"]+"/"+j.Name)
			}
			got, after = append(got, "|"), page.Next
		}
		same(t, fmt.Sprint("limit ", limit), strings.Join(got, " "), want)
	}
}

func TestInvalidCallsChangeNoOverride(t *testing.T) {
	_, call := startWithCustomers(t, "")
	const good = `{"params":{"org":"a"},"flags":["PRO"]}`
	for _, tt := range [][4]string{
		{"POST", "", `[` + good + `,{"account":"1","limits":{"usr":1}}]`, `400 [1].limits.usr: unknown bucket "usr"; did you mean "user"?`},
		{"POST", "", `[` + good + `,{"acount":"1"}]`, "400 [1].acount: unknown member"},
		{"POST", "", `[` + good + `,null]`, "400 [1].params: give either an account, or params with one entry"},
		{"POST", "", `[` + good + `,`, "400 : malformed JSON at byte 40: unexpected end"},
		{"POST", "", `[` + strings.Repeat("{},", override.MaxList) + good + `]`, "413 : more than 10000 overrides; send several lists"},
		{"POST", "", `{"params":{"org":"a","team":"b"}}`, "400 params: give either an account, or params with one entry"},
		{"POST", "", `{"account":"1","billing_day":0}`, "400 billing_day: 0 is not between 1 and 31"},
		{"POST", "", `{"account":"1","until":"monday"}`, `400 until: "monday" is no time of RFC 3339, such as 2027-01-04T00:00:00Z`},
		{"POST", "", `{"account":"1","for":"3"}`, `400 for: "3" is no duration between 1ms and 366d, such as 3d or 12h`},
		{"POST", "", `{"account":"1","for":"3d","until":"2027-01-04T00:00:00Z"}`, "400 for: give until or for, not both"},
		{"POST", "?dryrun=true", good, `400 : unknown query parameter "dryrun"; use dry_run, effect, by`},
		{"POST", "?dry_run", good, "400 dry_run: an empty value"},
		{"POST", "?dry_run=1", good, "400 dry_run: write true or false"},
		{"GET", "?param=org", "", "400 param: write a name and a value, as in org=acme"},
		{"GET", "?limit=10001", "", "400 limit: write a number from 1 to 10000"},
		{"GET", "?after=acme", "", "400 after: give the field next of the previous page"},
		{"DELETE", "?account=1", `{"name":"x"}`, "400 : name the override in the query, as in ?param=org=acme&name=launch, and send no body"},
		{"DELETE", "?account=1&account=2", "", "400 account: given twice"},
	} {
		same(t, fmt.Sprintf("%.80q", tt[:3]), call(tt[0], tt[1], tt[2]), tt[3])
	}
	same(t, "list", call("GET", "", ""), `{"overrides":[]}`)
}

func TestRoleOverridesAllowsNothingElse(t *testing.T) {
	const token = "overrides-token-of-a-test"
	n, call := startWithCustomers(t, someTokens+"\noverrides "+token)
	same(t, "its own", call("GET", "", "", "Authorization", "Bearer "+token), `{"overrides":[]}`)
	same(t, "another role", call("GET", "", "", "Authorization", "Bearer "+decideToken), "403 : this needs a token with the role overrides, support or admin")
	same(t, "another endpoint", n.SendAs("GET", n.Admin+"/v1/blocks", "", "Authorization", "Bearer "+token).Status, 403)
}

func TestBlockOfParamIsAnOverrideAndABlock(t *testing.T) {
	n, call := startWithCustomers(t, "")
	hash := fmt.Sprintf("%016x", n.Limiter.CustomerService().SubjectHash(limiter.Subject{Param: "org", Value: "acme"}))
	block := `{"caller_hash":"` + hash + `","retry_after":3600,"ends_at":"2026-01-01T01:00:00Z","reason":"","by":"anna","params":{"org":"acme"}`
	for _, ref := range []string{`{"params":{"org":"acme"}}`, `{"caller_hash":"` + hash + `"}`} {
		same(t, "block", post(n, "/v1/block", `{"params":{"org":"acme"},"for":"1h","by":"anna"}`), "200 "+block+`,"storage":"memory","unreached":0}`)
		same(t, "blocks", n.Send("GET", n.Admin+"/v1/blocks", "").Body, `{"blocks":[`+block+"}]}\n")
		same(t, "metric", n.Scrape("weir_blocks "), "weir_blocks 1\n")
		same(t, "overrides", call("GET", "", ""),
			`{"overrides":[{"params":{"org":"acme"},"name":"block","blocked":true,"until":"2026-01-01T01:00:00Z","by":"anna","at":"2026-01-01T00:00:00Z","subject_hash":H}]}`)
		same(t, ref, post(n, "/v1/unblock", ref), `200 {"caller_hash":"`+hash+`","was_blocked":true,"storage":"memory","unreached":0}`)
		same(t, "no blocks", n.Send("GET", n.Admin+"/v1/blocks", "").Body, `{"blocks":[]}`+"\n")
	}
}
