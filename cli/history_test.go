package cli

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	rootLine    = "admin   a-token-without-a-name\n"
	annaLine    = "admin   the-token-of-anna-miller Anna Miller\n"
	supportLine = "support the-token-of-sam-in-support sam\n"
)

func TestHistoryListsWhoChangedWhat(t *testing.T) {
	t.Parallel()
	nodeFile, supportFile := writeTemp(t, supportLine+annaLine+rootLine), writeTemp(t, supportLine)
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, reportedRules), testclock.New(), func(c *daemon.Config) {
		c.Credentials.Tokens = nodeFile
	})}
	run := func(tokens, args string) string {
		status, stdout, stderr := command(append(strings.Fields(args), "--admin", c.Nodes[0].Self().Admin, "--token-file", tokens)...)
		if status == exitUsage {
			return regexp.MustCompile(`http://[0-9.]+:[0-9]+`).ReplaceAllString(stderr, "NODE")
		}
		return stdout
	}
	same(t, "at first", run(supportFile, "history --param org=acme"), "The history has no change to org=acme\n")
	customers := writeTemp(t, "params.org,flags,reason\nacme,PRO,contract\x1b17\n")
	run(nodeFile, "override import --by billing "+customers)
	run(nodeFile, "decide --action charge --cost 900 --bucket monthly --param org=acme --by bob")
	run(supportFile, "decide --action refund --cost 400 --bucket monthly --param org=acme --by bob --reason outage")
	run(supportFile, "override set --param org=acme --name trial --billing-day 2")
	run(writeTemp(t, annaLine), "override remove --param org=acme --name trial --reason mistake")
	same(t, "of a param", run(supportFile, "history --param org=acme"), `2026-01-01 00:00:00 UTC  remove trial  by Anna Miller
  reason: mistake
  before: billing day 2
  after:  none

2026-01-01 00:00:00 UTC  set trial  by sam
  before: none
  after:  billing day 2

2026-01-01 00:00:00 UTC  refund 400 in monthly  by sam
  reason: outage
  before: 900 of 50,000
  after:  500 of 50,000

2026-01-01 00:00:00 UTC  charge 900 in monthly  by bob (unverified)
  before: 0 of 50,000
  after:  900 of 50,000

2026-01-01 00:00:00 UTC  import  by billing (unverified)
  reason: contract\u001b17
  before: none
  after:  plan PRO
`)
	run(supportFile, "block --account 7 --for 1h --reason spam")
	run(supportFile, "unblock --account 7 --credential bot --reason ours")
	same(t, "of an account", run(supportFile, "history --account 7"), `2026-01-01 00:00:00 UTC  unblock bot  by sam
  reason: ours
  before: blocked, until 2026-01-01 01:00 UTC
  after:  none

2026-01-01 00:00:00 UTC  block session, bot, bearer, admin_api_key  by sam
  reason: spam
  before: none
  after:  blocked, until 2026-01-01 01:00 UTC
`)
	same(t, "an import by support", run(supportFile, "override import "+customers),
		"weir: NODE: HTTP 403: the role support works on one customer at a time; send one override, not a list\n")
	same(t, "no customer", run(supportFile, "history"),
		"weir: name the customer with one of --account ID, --param NAME=VALUE and --key-stdin\n")
}

// refusingAddress returns an address of loopback on which nothing listens. A free port of 127.0.0.1 could go to
// another test at any moment.
func refusingAddress(t *testing.T) string { return nodetest.NewLoopback(t).At(1, 7945) }

func TestCommandsUseTheFirstOfSeveralNodesThatIsReady(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	node := func(ready int, answer string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" {
				w.WriteHeader(ready)
				return
			}
			asked.Add(1)
			if answer == "" {
				panic(http.ErrAbortHandler)
			}
			w.Write([]byte(`{"policy":"` + answer + `"}`))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	dead, joining, ready, dying := refusingAddress(t), node(503, "joining"), node(200, "ready"), node(200, "")
	const reloaded = "The node uses its policy file now: policy "
	expect(t, exitOK, reloaded+"ready\n", "", "reload", "--admin", dead+","+joining+", "+ready+","+dying)
	expect(t, exitOK, reloaded+"joining\n", "", "reload", "--admin", dead+","+joining)
	refused := "http://" + dead + ": connection refused, so no node listens there"
	expect(t, exitUsage, "", "weir: no node answers: "+refused+"; "+refused+"\n", "reload", "--admin", dead+","+dead)
	expect(t, exitUsage, "", `weir: "two" is neither a URL nor host:port`+"\n", "reload", "--admin", ready+",two")
	asked.Store(0)
	if status, _, _ := command("reload", "--admin", dying+","+ready); status != exitUsage || asked.Load() != 1 {
		t.Errorf("a change without an answer exits with %d, and is sent %d times; want 2 and once", status, asked.Load())
	}
}

func TestUsageShowsThePlanOnRequest(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.run("override set --param org=billed --flag PRO --limit monthly=10")
	c.run("override set --param org=ended --flag PRO --until 2026-02-01")
	c.spend("billed", 5, "")
	c.spend("ended", 4000, "")
	c.spend("asked", 3000, `,"caller":{"flags":["OTHER","PRO"]}`)
	c.spend("upgraded", 2, "")
	const january = ",2026-01-01T00:00:00Z,2026-02-01T00:00:00Z,"
	const want = "0 bucket,params.org,used,limit,starts,ends,plan\nmonthly,billed,5,10" + january + "PRO\nmonthly,ended,4000,50000" + january +
		"PRO\nmonthly,asked,3000,50000" + january + "PRO\nmonthly,upgraded,2,5000" + january + "\n"
	same(t, "running", c.run("usage --csv --plan"), want)
	same(t, "table", c.run("usage --plan --above 50%"), `0 BUCKET   CUSTOMER    USED  LIMIT  FULL  FROM                  UNTIL                 PLAN
monthly  org=billed     5     10   50%  2026-01-01 00:00 UTC  2026-02-01 00:00 UTC  PRO
`)
	c.Clock.Advance(32 * 24 * time.Hour)
	c.run("override set --param org=upgraded --flag PRO")
	same(t, "previous", c.run("usage --csv --plan --previous"), want)
}
