package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/limiter"
)

// changesInLog returns the attributes of the lines about operators' changes.
func (n team) changesInLog() string {
	var changes []string
	for line := range strings.Lines(n.Log.String()) {
		if _, attributes, ok := strings.Cut(line, `msg="counts are changed, as an operator asked" `); ok {
			changes = append(changes, attributes)
		}
	}
	return strings.Join(changes, "")
}

func TestEveryFormOfAResetIsLoggedAlike(t *testing.T) {
	const (
		byRoute   = `{"action":"reset","route":"GET /hourly/:org",` + acme + `}`
		check     = `{"action":"reset","checks":[{"key":"k","limit":1,"window":"1h"}]}`
		operation = `{"action":"reset","subject":{"account":"7"}}`
	)
	for _, c := range []struct{ request, usual, other string }{
		{"POST /v1/decide", byRoute, `{"action":"reset","method":"GET","path":"/hourly/acme"}`},
		{"api POST /v1/check?by=anna", check, "[" + check + `,{"action":"reset"}]`},
		{"api POST /v1/allowances/greet?by=anna", operation, "[" + operation + `,{"action":"reset"}]`},
	} {
		n := startTeam(t)
		n.do("anna", c.request, c.usual)
		usual := n.changesInLog()
		same(t, "lines", strings.Count(usual, "\n"), 1)
		n.do("anna", c.request, c.other)
		same(t, c.other, n.changesInLog(), usual+usual)
	}
}

func TestAnAPIServersResetOfAReportedQuotaIsLoggedButNotInTheHistory(t *testing.T) {
	n := startTeam(t)
	for _, fields := range []string{
		`"buckets":["monthly"],"cost":9`, `"buckets":["monthly"],"cost":1,"action":"refund"`,
		`"buckets":["fixed"],"action":"reset"`, `"buckets":["fixed","monthly"],"action":"reset"`,
	} {
		n.do("api", "api POST /v1/decide", `{`+acme+`,`+fields+`}`)
	}
	const message = `msg="an API server has reset a reported quota" `
	same(t, "lines", strings.Count(n.Log.String(), message), 1)
	_, line, _ := strings.Cut(n.Log.String(), message)
	line, _, _ = strings.Cut(line, "\n")
	hash := n.Limiter.CustomerService().SubjectHash(limiter.Subject{Param: "org", Value: "acme"})
	same(t, "the line", line, fmt.Sprintf("bucket=monthly customers=[%016x] by=api-server verified=true", hash))
	n.hasHistory("param=org=acme")
}

func TestSupportResetsNoPathThatNamesTwoCustomers(t *testing.T) {
	const rules = `version: 1
buckets:
  hourly: {limit: 50, period: hour, key: [params.org]}
  pages: {limit: 50, period: hour, key: [params.org, route]}
routes:
  GET /orgs/:org/search: [hourly, pages]
  GET /orgs/:org/:page: [pages]
  ANY /files/:org/*: [pages]
  "*": []
`
	n := team{start(t, setup{Rules: rules, Tokens: teamTokens})}
	const ofA = `,"params":{"org":"a"}`
	for fields, want := range map[string]int{
		`"/orgs/a/search"`:                       200,
		`"/orgs/a/search.json"`:                  200,
		`"/orgs/a/search;/../../a/search"`:       200,
		`"/orgs/a/search;/../../b/search"` + ofA: 200, // the param replaces that of both readings
		`"/files/a/x/y"`:                         200,
		`"/orgs/a/search;/../../b/search"`:       403,
		`"/orgs/a/search;/../../../files/b/x"`:   403,
	} {
		status, answer := n.call("sam", "POST /v1/decide", `{"action":"reset","method":"GET","path":`+fields+"}")
		same(t, fields+" "+answer, status, want)
	}
}

func TestSupportRefundsByAPathWithALongSegment(t *testing.T) {
	const rules = `version: 1
buckets: {pages: {limit: 50, period: hour, key: [params.org]}}
routes:
  GET /orgs/:org/:page: [pages]
  "*": []
`
	n := team{start(t, setup{Rules: rules, Tokens: teamTokens})}
	long := strings.Repeat("x", 300)
	for path, want := range map[string]int{
		"/orgs/a/" + long:                              200,
		"/orgs/" + long + "/p":                         200,
		"/orgs/" + long + "a/p;/../../" + long + "b/p": 403,
	} {
		status, answer := n.call("sam", "POST /v1/decide", `{"action":"refund","method":"GET","path":"`+path+`"}`)
		same(t, strings.ReplaceAll(path, long, "LONG")+" "+answer, status, want)
	}
}
