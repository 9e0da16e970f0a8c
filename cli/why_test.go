package cli

import (
	"fmt"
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
	unknown       = " has no count, override or recent refusal that weir can find"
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
	c.expectVerdict("why --ip 2001:db8::2", "0 Address 2001:db8::2 (without an account)"+unknown,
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
	c.expectVerdict("why --account ann", "0 Account ann"+unknown+unexamined, request, true)
	c.expectVerdict("why --account bob", "1 Account bob may be limited now: unless its requests bring a higher limit, they are refused "+
		"by bucket everyone, free again in 1h"+unexamined, request, false)
}

func TestWhyExplainsRefusals(t *testing.T) {
	t.Parallel()
	c, admin := start(t)
	why := admin("why", "--account", "1001")
	const unexamined = "Not examined, apart from recent refusals: bearer tokens of applications, oauth_dev:clients:update::client_id, oauth_dev:clients:rotate_secret::client_id, " +
		"oauth_dev:clients:delete::client_id, oauth_dev:teams:delete::team_id and "
	expect(t, exitOK, "Account 1001"+unknown+"\n"+unexamined+"134 more\n", "", why...)
	c.DecideMany(62, guildEmojis)
	expect(t, exitFailed, `Account 1001 is limited now: refused by bucket guild:emojis:list::guild_id, free again in 1s

BUCKET                   USED  LIMIT  ALL BACK BY              LIMIT FROM
global (credential=bot)    6%     50  2026-01-01 00:00:01 UTC  policy (assumed)
`+assumedFigures+`

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)
	c.Clock.Advance(time.Minute)
	expect(t, exitOK, `Account 1001 is not limited now. It was last refused at 00:00:00 UTC by bucket guild:emojis:list::guild_id
`+unexamined+`134 more

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)

	block := admin("block", "--account", "1001", "--credential", "bot", "--for", "1h", "--reason", "ticket 4711", "--by", "anna")
	if status, _, says := command(block...); status != exitOK {
		t.Fatal(says)
	}
	c.Decide(guildEmojis)
	expect(t, exitFailed, `Account 1001 (bot) is blocked by anna (unverified) until 01:01:00 UTC, reason "ticket 4711"
Only a block of an address covers limits inside handlers

BLOCKED  UNTIL         BY                 REASON
bot      01:01:00 UTC  anna (unverified)  ticket 4711

LAST      TIMES  CREDENTIAL  ADDRESS      BUCKET                       ROUTE
00:01:00      1  bot         203.0.113.7  (blocked)                    GET /guilds/:guild_id/emojis
00:00:00      2  bot         203.0.113.7  guild:emojis:list::guild_id  GET /guilds/:guild_id/emojis
`, "", why...)
}
