package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// bruteForce is the recipe of that name, with a lower limit.
const bruteForce = `
version: 1
buckets:
  bad_logins: {limit: 2, rolling: 1h, key: [ip64], scope: shared, block_for: [15m, 1h]}
routes:
  POST /login: [{bad_logins: 0}]
`

const (
	login         = `{"route":"POST /login","caller":{"ip":"203.0.113.7"}}`
	wrongPassword = `{"buckets":["bad_logins"],"action":"charge","caller":{"ip":"203.0.113.7"}}`
	onlyBrought   = "\nThis holds unless your API sends a plan or a limit with the request"
	whyAddress    = "why --ip 203.0.113.7"
)

func startThree(t *testing.T, rules string) withCustomers {
	return withCustomers{T: t, Cluster: nodetest.Start(t, 3, nodetest.ParsePolicy(t, rules), testclock.New())}
}

func (c withCustomers) edit(rules string) {
	for _, n := range c.Nodes {
		n.Limiter().SetPolicy(nodetest.ParsePolicy(c.T, rules))
	}
}

// expectVerdict compares the status and the first paragraph of a command, and whether the next request passes.
func (c withCustomers) expectVerdict(command, want, request string, passes bool) {
	c.Helper()
	got, _, _ := strings.Cut(c.run(command), "\n\n")
	same(c.T, command, strings.ReplaceAll(strings.TrimSpace(got), c.Nodes[0].Self().Admin, "NODE"), want)
	same(c.T, "the request passes", fmt.Sprint(nodetest.Parse[nodetest.Decision](c.T, c.Decide(request)).Allowed), fmt.Sprint(passes))
}

const liftAddress = "bad_logins blocks it until 2026-01-01 00:15 UTC; to lift that: weir decide --action reset --bucket bad_logins --ip 203.0.113.7 --admin NODE"

func TestWhyFindsABlockThatHasRefusedNothingYet(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	const free = "0 Address 203.0.113.7 (without an account) is not limited now" + onlyBrought
	c.DecideMany(2, wrongPassword)
	c.expectVerdict(whyAddress, free, login, true) // the bucket is full, but logins cost nothing
	c.Decide(wrongPassword)
	c.expectVerdict(whyAddress, "1 Address 203.0.113.7 (without an account) is limited now: refused by bucket bad_logins, "+
		"which blocks it for exceeding the limit, free again in 15m\n"+liftAddress, login, false)
	c.Clock.Advance(15 * time.Minute)
	c.expectVerdict(whyAddress, free, login, true)
}

func TestUnblockNamesTheCommandThatEndsABlockOfABucket(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	c.DecideMany(3, wrongPassword)
	const unblock, exception = "unblock --ip 203.0.113.7", "This does not cover requests from there with an account"
	c.expectVerdict(unblock, "0 Address 203.0.113.7 was not blocked by an operator\n"+liftAddress+"\n"+exception, login, false)
	c.run("block --ip 203.0.113.7 --for 1h")
	c.expectVerdict(unblock, "0 Address 203.0.113.7 is no longer blocked by an operator\n"+liftAddress+"\n"+exception, login, false)

	reset := regexp.MustCompile(`weir (decide .*)`).FindStringSubmatch(c.run(unblock))[1]
	status, _, stderr := command(strings.Fields(reset)...)
	same(t, reset, fmt.Sprint(status, stderr), "0")
	c.expectVerdict(unblock, "0 Address 203.0.113.7 was not blocked\n"+exception, login, true)
}

func TestWhyNamesTheResetForEachKey(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const request = `{"buckets":["b"],"params":{"org":"a b","route":"x"},"caller":{"account":"ann","credential":"bearer","application":"7","ip":"192.0.2.1"}}`
	for _, tt := range []struct{ key, why, reset string }{
		{"account", "--account=ann", "--account ann"},
		{"caller", "--account=ann", "--account ann --credential bearer --application 7 --ip 192.0.2.1"},
		{"params.org", "--param=org=a b", "--param 'org=a b'"},
		{"params.route", "--param=route=x", "--param route=x"},
		{"caller, params.org", "--bucket=b", "--param 'org=a b' --account ID --credential bearer --application 7 --ip 192.0.2.1"},
		{"params.org, ip", "--account=ann", "--param 'org=a b' --account ann --credential bearer --application 7 --ip 192.0.2.1"},
	} {
		c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t,
			"version: 1\nbuckets: {b: {limit: 1, window: 1h, block_for: 1d, key: ["+tt.key+"]}}"), testclock.New())}
		c.DecideMany(2, request)
		same(t, tt.key, find(`weir decide .* --admin`, c.run("why", tt.why)), "weir decide --action reset --bucket b "+tt.reset+" --admin")
	}
}

func TestWhyKnowsWhatAnEditHasFreed(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const free = "0 Address 203.0.113.7 (without an account) is not limited now. It was last refused at 00:00:00 UTC by bucket bad_logins"
	for name, edited := range map[string]string{
		"exempt":          strings.Replace(bruteForce, "scope:", "exempt: [203.0.113.0/24], scope:", 1),
		"exempt from all": bruteForce + "client_ip: {exempt: [203.0.113.7/32]}",
		"another key":     strings.Replace(bruteForce, "ip64", "subnet", 1),
		"shadow mode":     strings.Replace(bruteForce, "scope:", "enforce: false, scope:", 1),
		"no limits":       bruteForce + "switches: {disable_rate_limits: true}",
	} {
		t.Run(name, func(t *testing.T) {
			c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, bruteForce), testclock.New())}
			c.DecideMany(3, wrongPassword)
			c.Decide(login)
			c.edit(edited)
			c.expectVerdict(whyAddress, free, login, true)
		})
	}
}

func TestWhyBlamesNoAddressForItsNeighbour(t *testing.T) {
	t.Parallel()
	c := startThree(t, "version: 1\nbuckets: {b: {limit: 1, window: 1h, key: [ip]}}")
	const request = `{"buckets":["b"],"caller":{"ip":"2001:db8::1"}}`
	c.DecideMany(2, request)
	c.expectVerdict("why --ip 2001:db8::1", "1 Address 2001:db8::1 (without an account) is limited now: refused by bucket b, free again in 1h", request, false)
	c.expectVerdict("why --ip 2001:db8::2", "0 Address 2001:db8::2 (without an account) is not limited now, and was not refused in the last ten minutes",
		strings.Replace(request, "::1", "::2", 1), true)
}

const penaltiesUnchecked = "Not checked: blocks that the block_for of a bucket has started; weir decide --action peek shows them\n"

func TestWhyUsesThePlanOfARefusal(t *testing.T) {
	t.Parallel()
	c := startThree(t, "version: 1\nbuckets: {monthly: {limit: 10, period: month, key: [params.org], flags: {PRO: 20}}}")
	const request = `{"buckets":["monthly"],"params":{"org":"acme"},"caller":{"flags":["PRO"]}}`
	c.DecideMany(21, request)
	c.expectVerdict("why --param org=acme", "1 org=acme is limited now: refused by bucket monthly (org=acme), free again in 31d", request, false)
	c.run("decide --action refund --cost 5 --bucket monthly --param org=acme --flag PRO")
	c.expectVerdict("why --param org=acme", "0 org=acme is not limited now. It was last refused at 00:00:00 UTC by bucket monthly (org=acme)"+onlyBrought, request, true)
}

func TestWhyTellsALargeRequestFromASpentLimit(t *testing.T) {
	t.Parallel()
	c := startThree(t, "version: 1\nbuckets: {tokens: {limit: 1000, period: day, counts: cost, key: [params.org]}}")
	request := func(cost int) string {
		return `{"buckets":["tokens"],"params":{"org":"acme"},"cost":` + strconv.Itoa(cost) + `}`
	}
	c.DecideMany(2, request(999))
	c.expectVerdict("why --param org=acme", "1 org=acme may be limited now: one unit passes, but requests like its last are refused "+
		"by bucket tokens (org=acme), at a cost of 999, free again in 1d", request(1), true)
	c.expectVerdict("why --param org=acme", "1 org=acme is limited now: refused by bucket tokens, with 1,000 of 1,000 used, until 2026-01-02 00:00 UTC", request(1), false)
}

func TestWhyNamesWhatItHasNotExamined(t *testing.T) {
	t.Parallel()
	c := startThree(t, `
version: 1
buckets:
  user:     {limit: 5, window: 1h}
  mails:    {limit: 1, window: 1h, key: [email]}
  tried:    {limit: 1, window: 1h, key: [email], enforce: false}
  org:      {limit: 1, window: 1h, key: [params.org]}
  everyone: {limit: 1, window: 1h, key: []}
allowances:
  log_in:
    address: {kind: bucket, key: email, limit: 5, window: 15m}
`)
	const request = `{"buckets":["user","everyone"],"caller":{"account":"ann"}}`
	const unexamined = "\nNot examined, apart from recent refusals: bearer tokens of applications, mails, org and log_in/address"
	c.expectVerdict("why --account ann", "0 Account ann is not limited now"+onlyBrought+unexamined, request, true)
	c.expectVerdict("why --account bob", "1 Account bob may be limited now: unless its requests bring a higher limit, they are refused "+
		"by bucket everyone, free again in 1h"+unexamined, request, false)
}

func TestBlocksThatBucketsStartAreCounted(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	for i := range 30 { // each node holds some
		c.DecideMany(5, strings.Replace(wrongPassword, ".7", "."+strconv.Itoa(i), 1))
	}
	c.Clock.Advance(15 * time.Minute)
	c.DecideMany(2, wrongPassword)
	var byBucket, others uint64
	for _, n := range c.Nodes {
		started := n.Cluster().Room().PenaltiesStarted("bad_logins")
		byBucket += started
		others += n.Cluster().Room().PenaltiesStarted("")
		line := fmt.Sprintf("weir_blocks_started_total{bucket=\"bad_logins\"} %d\n", started)
		_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
		same(t, "the metric", find(`weir_blocks_started_total{bucket="b.*\n`, metrics), line)
	}
	same(t, "blocks", fmt.Sprint(byBucket, others), "31 0")
}
