package cli

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"weir/cli/internal/ask"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const reportedRules = `
version: 1
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], flags: {PRO: 50000}, report: true}
  team:    {limit: 10, period: month, key: [params.team]}
  user:    {limit: 2, period: day, flags: {PRO: 4}}
`

func startReporting(t *testing.T) withCustomers {
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, reportedRules), testclock.New())}
}

// spend counts units in the bucket monthly, as an API server does that sends these further fields.
func (c withCustomers) spend(org string, units int, fields string) {
	request := `{"buckets":["monthly"],"params":{"org":"` + org + `"}` + fields
	c.Decide(request + "}")
	c.Decide(fmt.Sprintf(`%s,"action":"charge","cost":%d}`, request, units-1))
}

// firstLine returns the exit status and the first line of a command.
func (c withCustomers) firstLine(args string) string {
	line, _, _ := strings.Cut(c.run(args), "\n")
	return line
}

// fakeNode returns the address of a server that answers each request body with a status and a body.
func fakeNode(t *testing.T, answer func(request string) (int, string)) string {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		status, body := answer(string(request))
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(node.Close)
	return node.URL
}

func TestUsageListsTheFullestFirst(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.spend("own", 6000, `,"limits":{"monthly":20000}`)
	c.spend("acme", 4999, `,"billing_day":15`)
	c.spend(`=1+1\u001b`, 2, "")
	same(t, "table", c.run("usage"), `0 BUCKET   CUSTOMER         USED   LIMIT  FULL  FROM                  UNTIL
monthly  org=acme        4,999   5,000   99%  2025-12-15 00:00 UTC  2026-01-15 00:00 UTC
monthly  org=own         6,000  20,000   30%  2026-01-01 00:00 UTC  2026-02-01 00:00 UTC
monthly  org==1+1\u001b      2   5,000    0%  2026-01-01 00:00 UTC  2026-02-01 00:00 UTC
`)
	const (
		head = "0 bucket,params.org,used,limit,starts,ends\n"
		acme = "monthly,acme,4999,5000,2025-12-15T00:00:00Z,2026-01-15T00:00:00Z\n"
		own  = "monthly,own,6000,20000,2026-01-01T00:00:00Z,2026-02-01T00:00:00Z\n"
	)
	for args, want := range map[string]string{
		"--csv":                     head + acme + own + `monthly,'=1+1\u001b,2,5000,2026-01-01T00:00:00Z,2026-02-01T00:00:00Z` + "\n",
		"monthly --above 80% --csv": head + acme,
		"--param org=own --csv":     head + own,
		"--above 100":               "0 No count is listed for the running period at or above 100%\n",
		"--previous":                "0 No count is listed for the previous period\n",
		"--previous --json":         `0 {"usage":[],"total":0,"parts":["org"],"incomplete":[]}` + "\n",
		"monthly --previous --csv":  head,
		"--above 100 --csv":         head,
		"--above 0.8":               `2 weir: --above: write a percentage such as 80%, not "0.8"` + "\n",
		"--csv --json":              "2 weir: --csv contradicts --json; give only one of them\n",
		"team":                      `2 weir: NODE: HTTP 400: bucket: the bucket "team" is not reported; that needs a period and report: true` + "\n",
	} {
		same(t, args, c.run("usage "+args), want)
	}
	c.Clock.Advance(20 * 24 * time.Hour)
	same(t, "previous", c.run("usage --previous --csv"), head+acme)
}

func TestUsageJoinsPagesAndSaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	const row = `{"bucket":"b","used":1,"limit":2,"starts":"2026-01-01T00:00:00Z","ends":"2026-01-02T00:00:00Z","key":`
	pages := make(chan string, 2)
	pages <- `{"usage":[` + row + `{"account":"007"}}],"next":"2","parts":["account","org"],"incomplete":["a node did not answer"]}`
	pages <- `{"usage":[` + row + `{"org":"a,b"}}],"incomplete":["a node did not answer"]}`
	node := fakeNode(t, func(string) (int, string) { return http.StatusOK, <-pages })
	expect(t, exitFailed, `bucket,account,params.org,used,limit,starts,ends
b,'007,,1,2,2026-01-01T00:00:00Z,2026-01-02T00:00:00Z
b,,"a,b",1,2,2026-01-01T00:00:00Z,2026-01-02T00:00:00Z
`, "weir: the list is incomplete: a node did not answer\n", "usage", "--csv", "--admin", node)
}

func TestUsagePrintsEachPageBeforeItAsksForTheNext(t *testing.T) {
	t.Parallel()
	const (
		row   = `{"bucket":"b","used":1,"limit":2,"starts":"2026-01-01T00:00:00Z","ends":"2026-01-02T00:00:00Z","key":`
		first = `{"usage":[` + row + `{"org":"a"}}],"next":"2","parts":["account","org"],"incomplete":[]}`
		csv   = "bucket,account,params.org,used,limit,starts,ends\nb,,a,1,2,2026-01-01T00:00:00Z,2026-01-02T00:00:00Z\n"
	)
	serve := func(second string) string {
		pages := make(chan string, 2)
		pages <- first
		pages <- `{"usage":[` + row + second + `}],"incomplete":[]}`
		return fakeNode(t, func(string) (int, string) { return http.StatusOK, <-pages })
	}
	expect(t, exitOK, csv+"b,ann,,1,2,2026-01-01T00:00:00Z,2026-01-02T00:00:00Z\n", "", "usage", "--csv", "--admin", serve(`{"account":"ann"}`))
	expect(t, exitUsage, csv, "weir: a later page has a key that the columns lack; repeat the command\n", "usage", "--csv", "--admin", serve(`{"team":"x"}`))
	expect(t, exitOK, `BUCKET  CUSTOMER  USED  LIMIT  FULL  FROM                  UNTIL
b       org=a        1      2   50%  2026-01-01 00:00 UTC  2026-01-02 00:00 UTC
b       org=b        1      2   50%  2026-01-01 00:00 UTC  2026-01-02 00:00 UTC
`, "", "usage", "--admin", serve(`{"org":"b"}`))
}

// acme and globex have spent something before.
func TestPageOfUsageShowsWhatCommandsPrint(t *testing.T) {
	t.Parallel()
	block := func(name string) string { return nodetest.Block(t, "../docs/usage.md", name) }
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, block("limits.yaml")), testclock.New())}
	c.spend("acme", 4500, "")
	c.spend("globex", 4100, "")
	for _, step := range strings.Split(block("commands"), "$ weir ")[1:] {
		args, shown, _ := strings.Cut(step, "\n")
		same(t, args, c.run(args), "0 "+shown)
	}
}

func TestEmptyUsageHasTheColumnsOfItsRows(t *testing.T) {
	t.Parallel()
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  caller: {limit: 9, period: month, report: true}
  member: {limit: 9, period: month, report: true, key: [account, params.org]}
  app:    {limit: 9, period: month, report: true, key: [application, route]}
  clash:  {limit: 9, period: month, report: true, key: [params.account]}
  all:    {limit: 9, period: month, report: true, key: []}
  other:  {limit: 9, period: month, key: [params.team]}
routes:
  GET /a: [caller, member, app, clash, all, other]`), testclock.New())}
	c.Decide(`{"route":"GET /a","params":{"org":"acme","account":"7","team":"a"},"caller":{"account":"ann","application":"shop"}}`)
	for args, columns := range map[string]string{
		"caller":           "account,credential,",
		"member":           "account,params.org,",
		"app":              "application,route,",
		"clash":            "params.account,",
		"all":              "",
		"--param org=acme": "account,params.org,",
		"":                 "account,application,credential,params.org,params.account,route,",
	} {
		want := "0 bucket," + columns + "used,limit,starts,ends"
		same(t, args+" with rows", c.firstLine("usage --csv "+args), want)
		same(t, args+" without", c.run("usage --csv --previous "+args), want+"\n")
	}
}

func TestEmptyAccountListsAllCustomersWithAWarning(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.spend("acme", 2, "")
	c.run("override set --param org=acme --flag PRO")
	const warning = "weir: warning: --account is empty, so the list has all customers; leave the flag out if you mean that\n"
	for _, args := range []string{"usage --csv", "override list", "override list --csv"} {
		all := c.run(args)
		same(t, args+" without the flag", linesWith(all, "warning"), "")
		same(t, args, c.run(args, "--account", ""), all+warning)
		same(t, args+" with a param", c.run(args, "--account", "", "--param", "org=acme"), all)
	}
}

func TestUsageOfOneCustomerObeysItsTimeout(t *testing.T) {
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	admin := "http://" + hung.Addr().String()
	expect(t, exitUsage, "", "weir: "+admin+": no answer within 20ms\n", "usage", "--param", "org=a", "--timeout", "20ms", "--admin", admin)
}

func TestOnlyUsageHasALongerDefaultTimeout(t *testing.T) {
	t.Setenv("WEIR_TIMEOUT", "2s")
	parse := func(args ...string) any {
		command, _, err := parseFlags(args, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		return command
	}
	same(t, "with the variable", parse("usage", "--param", "org=a").(*ask.Usage).Timeout.String(), "2s")
	os.Unsetenv("WEIR_TIMEOUT")
	same(t, "usage", parse("usage", "--param", "org=a").(*ask.Usage).Timeout.String(), "1m0s")
	same(t, "status", parse("status").(*ask.Status).Timeout.String(), "5s")
}
