package cli

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/node/daemon"
	"weir/policy"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestTopShowsAddressesBesideHashes(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  pages: {limit: 1, window: 1h}
  trial: {limit: 1, window: 1h, enforce: false}
routes: {GET /pages: [pages], GET /trial: [trial]}
`
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	c.DecideMany(9, `{"route": "GET /pages", "caller": {"ip": "192.0.2.1", "account": "ann"}}`)
	c.DecideMany(2, `{"route": "GET /pages", "caller": {"ip": "192.0.2.2", "account": "ann"}}`)
	c.DecideMany(5, `{"route": "GET /pages", "caller": {"ip": "192.0.2.1"}}`)
	c.DecideMany(4, `{"route": "GET /pages", "caller": {"ip": "2001:db8::1"}}`)
	c.DecideMany(3, `{"route": "GET /pages", "caller": {"account": "bob"}}`)
	c.DecideMany(2, `{"route": "GET /trial", "caller": {"ip": "192.0.2.3"}}`)
	c.Clock.Advance(activity.Step)
	var callers string
	for _, row := range regexp.MustCompile(`(?m)^[0-9a-f]{16}(.*?) +(\d+)$`).FindAllStringSubmatch(c.run("top"), -1) {
		callers += "HASH" + row[1] + " " + row[2] + "\n"
	}
	same(t, "callers", callers, `HASH (from 192.0.2.1) 10
HASH (address 192.0.2.1) 4
HASH (address 2001:db8::1) 3
HASH 2
HASH (address 192.0.2.3) 1
`)
}

func TestTopShowsABlockedAddressThatOnlyTriesOperations(t *testing.T) {
	t.Parallel()
	const rules = "version: 1\n" +
		"allowances: {log_in: {failures: {kind: lockout, key: ip64, limit: 5, window: 15m, cleared_by_succeed: false}}}"
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
	c.run("block --ip 192.0.2.1 --for 1h")
	for range 3 {
		guess := &policy.OperationRequest{Subject: policy.Subject{IP: "192.0.2.1"}}
		if _, err := c.Nodes[0].Limiter().Operate(t.Context(), "log_in", guess); err != nil {
			t.Fatal(err)
		}
	}
	c.Clock.Advance(activity.Step)
	same(t, "the caller", strings.Join(strings.Fields(find(`\(address .*`, c.run("top"))), " "), "(address 192.0.2.1) 3")
}

func TestTopShowsHashesIfTheNodeExplainsNothing(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/top", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"seconds": 600, "callers": [{"caller_hash": "a70f4aa261fa813f", "refused": 2}]}`)
	})
	node := httptest.NewServer(mux)
	defer node.Close()
	expect(t, exitOK, `Most refusals in the last 10m, on all nodes

CALLER            REFUSED
a70f4aa261fa813f        2

What a caller requests: weir why --caller HASH
`, "", "top", "--admin", node.URL)
}

func TestTopSaysWhoseRefusalsMayBeMissing(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(string) (int, string) {
		return http.StatusOK, `{"seconds":600,"callers":[],"buckets":[],"missing":["n2"]}`
	})
	expect(t, exitOK, "No request was refused in the last 10m, not counting the last 5 seconds or /v1/check\n"+
		"Requests to n2 may be missing: no answer\n", "", "top", "--admin", node)
}

func TestTopShowsRefusals(t *testing.T) {
	t.Parallel()
	c, admin := start(t)
	expect(t, exitOK, "No request was refused since 2026-01-01 00:00:00 UTC, not counting the last 5 seconds or /v1/check\n", "", admin("top")...)
	c.DecideMany(61, guildEmojis)
	if status, _, says := command(admin("block", "--account", "1001", "--for", "1h")...); status != exitOK {
		t.Fatal(says)
	}
	c.Decide(guildEmojis)
	c.Clock.Advance(activity.Step)
	expect(t, exitOK, `Most refusals since 2026-01-01 00:00:00 UTC, on all nodes

BUCKET                       REFUSED
guild:emojis:list::guild_id        1

CALLER                                                       REFUSED
a70f4aa261fa813f (account 1001, blocked) (from 203.0.113.7)        2

What a caller requests: weir why --caller HASH
`, "", admin("top")...)
}

const incidentRules = `version: 1
buckets:
  user: {limit: 1000, window: 1h}
  trial: {limit: 1, window: 1h, enforce: false}
  once: {limit: 1, window: 1h}
routes: {"*": [user], GET /trial: [trial], "GET /once/:id": [once], GET /health: []}
`

func TestOperatorSolvesIncidents(t *testing.T) {
	t.Parallel()
	log := new(nodetest.Output)
	c := withCustomers{t, nodetest.Start(t, 2, nodetest.ParsePolicy(t, incidentRules), testclock.New(), func(c *daemon.Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
		c.ForwardTimeout = time.Minute
		c.ShowAccounts = true
	}), log}
	c.findsTheBusiest()
	c.blocksNetworks()
	c.namesAccounts()
	for _, command := range []string{"usage usr", "why --bucket usr"} {
		_, said, _ := strings.Cut(c.run(command), "bucket: ")
		same(t, command, said, `unknown bucket "usr"; did you mean "user"?`+"\n")
	}
	for flags, want := range map[string]string{
		"--path /api/once/7": "Route: GET /once/:id\n",
		"--path /onse/7":     "Route: \"*\", since no other matches\n",
		"--route other":      "Route: \"*\", since no other matches\n",
		"--bucket user":      "",
	} {
		same(t, flags, linesWith(c.run("decide --action peek --account 1 "+flags), "Route"), want)
	}
	for range 2 { // the second reload changes nothing
		c.edit(incidentRules + "mode: all")
		c.Clock.Advance(time.Minute)
		same(t, "status", linesWith(c.run("status"), "The policy"), "The policy last changed at 2026-01-01 00:00:10 UTC\n")
	}
	_, metrics := nodetest.Get(t, "http://"+c.Nodes[0].Self().Admin+"/metrics")
	same(t, "private data", regexp.MustCompile(`zoe|203\.0\.113`).FindString(log.String()+metrics), "")
}

func TestBusiestSaysThatMostCallsAreChecks(t *testing.T) {
	t.Parallel()
	c := withCustomers{t, nodetest.Start(t, 1, nodetest.ParsePolicy(t, incidentRules), testclock.New()), new(nodetest.Output)}
	c.DecideMany(128, `{"route":"GET /a","caller":{"account":"1"}}`)
	c.Clock.Advance(5 * time.Second)
	same(t, "without checks", linesWith(c.run("top --busiest"), "Most calls"), "")
	for range 4 {
		c.Check(nodetest.Array(250, `{"checks":[{"key":"k","limit":1,"window":"1h"}]}`))
	}
	c.Clock.Advance(5 * time.Second)
	same(t, "with checks", c.run("top --busiest"), `0 Most requests since 2026-01-01 00:00:00 UTC, on all nodes, estimated from a sample of 1 in 64
Most calls are checks or the like, which this list does not examine: about 1,000 of 1,128. weir top --help says what it leaves out

No caller stands out among the other calls
`)
}

// squeezed replaces hashes, and the padding of tables.
func squeezed(text string) string {
	text = regexp.MustCompile(`[0-9a-f]{16}`).ReplaceAllString(text, "HASH")
	return regexp.MustCompile(` +`).ReplaceAllString(text, " ")
}

func (c withCustomers) findsTheBusiest() {
	c.DecideMany(576, `{"route":"GET /a","caller":{"ip":"203.0.113.7"}}`)
	c.DecideMany(384, `{"route":"GET /a","caller":{"ip":"203.0.113.8","account":"zoe\u001b"}}`) // at the other node
	c.Clock.Advance(5 * time.Second)
	same(c.T, "the busiest", squeezed(c.run("top --busiest")), `0 Most requests since 2026-01-01 00:00:00 UTC, on all nodes, estimated from a sample of 1 in 64

NETWORK REQUESTS SHARE WITHOUT ACCOUNT
203.0.113.0/24 960 100.0% 576

To refuse those without an account: weir block --ip NETWORK --for 1h

CALLER REQUESTS SHARE
HASH (address 203.0.113.7) 576 60.0%
HASH (account zoe\u001b) 384 40.0%
`)
}

func (c withCustomers) blocksNetworks() {
	passes := func(route, caller string, want bool) {
		for range c.Nodes {
			answer := c.Decide(`{"route":"GET ` + route + `","caller":{` + caller + `}}`)
			same(c.T, caller, fmt.Sprint(strings.HasPrefix(answer, `{"allowed":true`)), fmt.Sprint(want))
		}
	}
	for _, network := range []string{"203.0.113.0/24", "2001:db8:1::/48"} {
		same(c.T, "block", c.firstLine("block --by anna --for 1h --ip "+network), "0 Network "+network+" is blocked until 01:00:05 UTC")
	}
	for ip, want := range map[string]bool{"203.0.113.255": false, "[::ffff:203.0.113.9]:80": false, "2001:db8:1:ff::1": false, "203.0.112.255": true, "2001:db8:2::1": true} {
		passes("/a", `"ip":"`+ip+`"`, want)
	}
	passes("/a", `"ip":"203.0.113.7","account":"1"`, true)
	passes("/health", `"ip":"203.0.113.7"`, true)
	const by = " by anna (unverified) until 01:00:05 UTC"
	same(c.T, "address", c.firstLine("why --ip 203.0.113.1"), "1 Address 203.0.113.1 (without an account) is blocked with its network 203.0.113.0/24"+by)
	same(c.T, "network", c.firstLine("why --ip 203.0.113.0/24"), "1 Network 203.0.113.0/24 (without an account) is blocked"+by)
	same(c.T, "unblock one", c.firstLine("unblock --ip 203.0.113.1"),
		"0 Address 203.0.113.1 was not blocked itself, but its network is; to lift that: weir unblock --ip 203.0.113.0/24 --admin "+c.Nodes[0].Self().Admin)
	same(c.T, "unblock all", c.firstLine("unblock --ip 203.0.113.0/24"), "0 Network 203.0.113.0/24 is no longer blocked")
	passes("/a", `"ip":"203.0.113.255"`, true)
}

func (c withCustomers) namesAccounts() {
	c.DecideMany(3, `{"route":"GET /trial","caller":{"account":"zoe1"}}`)
	c.DecideMany(4, `{"route":"GET /once/:id","caller":{"account":"zoe2"}}`)
	c.Clock.Advance(5 * time.Second)
	top := c.run("top")
	same(c.T, "top", squeezed(linesWith(top, "zoe")), "HASH (account zoe2) 3\nHASH (account zoe1) 2\n")
	same(c.T, "bucket", squeezed(linesWith(c.run("why --bucket trial"), "zoe")), "00:00:05 2 HASH - trial GET /trial zoe1\n")
	hash, _, _ := strings.Cut(linesWith(top, "zoe1"), " ")
	same(c.T, "hash", squeezed(c.firstLine("why --caller "+hash)), "0 Caller HASH (account zoe1) is not limited now")
}
