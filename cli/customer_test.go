package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	assumedFigures = "assumed: these figures hold unless your API sends a plan or a limit with the request"
	assumedNote    = assumedFigures + ". If a bucket with a period has report: true, weir remembers what your API sends\n"
)

const repeatFields = "The API server's billing day or limit may select another answer; repeat them with --billing-day, --flag and --limit\n"

func TestResetSaysThatItHasEndedABlock(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {tries: {limit: 1, period: minute, key: [params.org], block_for: 1h, scope: shared}}")
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, rules, testclock.New())}
	const decide = "decide --bucket tries --param org=acme"
	c.run(decide)
	c.run(decide)
	c.Clock.Advance(5 * time.Minute)
	same(t, "reset", c.firstLine(decide+" --action reset"), "0 org=acme: reset done, which ended a block")
	same(t, "afterwards", c.firstLine(decide), "0 allowed")
}

func TestDecideKnowsLimitAndBillingDay(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.spend("own", 6000, `,"limits":{"monthly":20000}`)
	c.spend("day", 4500, `,"billing_day":15`)
	c.run("decide --bucket monthly --param org=own --flag PRO") // an operator's flag is not remembered
	same(t, "own limit", c.run("decide --bucket monthly --param org=own --json"),
		`0 {"allowed":true,"headers":{},"effects":[],"degraded":false,"reserved_at":"2026-01-01T00:00:00Z","buckets":[`+
			`{"bucket":"monthly","allowed":true,"limit":20000,"remaining":13998,"retry_after":0,"reset_after":2678400,"used":6002}]}`+"\n")
	const reset = "decide --action reset --bucket monthly --param org=day"
	same(t, "reset", c.firstLine(reset), "0 org=day: reset done, which erased 4,500 in monthly")
	same(t, "again", c.firstLine(reset), "0 nothing changed: org=day has no count in these buckets")

	const team = "decide --bucket team --param team=a --action "
	c.run(team + "charge --cost 7 --billing-day 15")
	for _, action := range []string{"reset", "refund"} {
		text, _, _ := strings.Cut(c.run(team+action), "\nBUCKET")
		same(t, action, text, "1 nothing changed: team=a has no count in these buckets\nNot reported: team. "+repeatFields)
	}
	same(t, "with the day", c.firstLine(team+"reset --billing-day 15"), "0 team=a: reset done, which erased 7 in team")
}

func TestWhyShowsWhereALimitComesFrom(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	c.spend("acme", 5000, `,"billing_day":15`)
	same(t, "spent without a refusal", c.run("why --param org=acme"), `1 org=acme is limited now: refused by bucket monthly, with 5,000 of 5,000 used, until 2026-01-15 00:00 UTC

BUCKET    USED  LIMIT  ALL BACK BY           LIMIT FROM
monthly  5,000  5,000  2026-01-15 00:00 UTC  policy
`)
	const ann = `{"buckets":["monthly"],"params":{"org":"acme"},"caller":{"account":"ann"}}`
	c.Decide(ann)
	same(t, "a member", c.firstLine("why --account ann"), "1 Account ann is limited now: refused by bucket monthly (org=acme), free again in 14d")
	c.run("override set --param org=acme --name launch --extra monthly=10,000 --for 3d --by anna")
	const lifted = " is not limited now. It was last refused at 00:00:00 UTC by bucket monthly (org=acme)"
	same(t, "a member after an extra", c.firstLine("why --account ann"), "0 Account ann"+lifted)
	same(t, "after an extra", c.run("why --param org=acme"), "0 org=acme"+lifted+`
Not examined: team and user
user needs the account: add --account ID

BUCKET    USED   LIMIT  ALL BACK BY           LIMIT FROM
monthly  5,000  15,000  2026-01-15 00:00 UTC  5,000 from policy + 10,000 from override "launch" until 2026-01-04 00:00 UTC

CUSTOMER  NAME    CHANGES         UNTIL                 BY                 SET                   REASON
org=acme  launch  monthly +10000  2026-01-04 00:00 UTC  anna (unverified)  2026-01-01 00:00 UTC

LAST      TIMES  CREDENTIAL  ADDRESS  BUCKET              ROUTE
00:00:00      1  session     -        monthly (org=acme)  -
`)

	c.run("block --param org=acme --for 1h --by anna --reason spam")
	c.Decide(ann)
	same(t, "blocked", c.firstLine("why --param org=acme"), `1 org=acme is blocked by anna (unverified) until 2026-01-01 01:00:00 UTC, reason "spam"`)
	same(t, "a blocked member", c.firstLine("why --account ann"), "1 Account ann is limited now: refused by the block of an operator, free again in 1h")
	c.run("unblock --param org=acme")
	same(t, "unblocked", c.firstLine("why --account ann")[:32], "0 Account ann is not limited now")

	c.spend("flag", 2, `,"caller":{"flags":["PRO"]}`)
	c.spend("own", 2, `,"limits":{"monthly":7}`)
	c.run("override set --param org=plan --flag PRO")
	c.run("override set --param org=set --name deal --limit monthly=9")
	for org, want := range map[string]string{"flag": "plan PRO", "own": "request", "plan": "plan PRO, set by override", "set": `override "deal"`} {
		_, source, _ := strings.Cut(strings.Split(c.run("why --param org="+org), "\n")[5], "UTC  ")
		same(t, org, source, want)
	}
	same(t, "unknown", c.run("why --param og=acme"), `2 weir: NODE: HTTP 400: params.og: no limit counts by params.og; use org or team`+"\n")
}

// The journal knows the flags of a refused request, which a bucket without report does not.
func TestWhyAppliesNewOverridesToRefusals(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	const why = "why --account ann@example.org"
	c.DecideMany(5, `{"buckets":["user"],"caller":{"account":"ann@example.org","flags":["PRO"]}}`)
	const limited = "1 Account ann@example.org is limited now: refused by bucket user, free again in 1d"
	same(t, "refused", c.firstLine(why), limited)
	c.run("override set --account ann@example.org --extra user=1 --until never")
	same(t, "an extra", c.firstLine(why), "0 Account ann@example.org is not limited now. It was last refused at 00:00:00 UTC by bucket user")
	c.run("override remove --account ann@example.org")
	same(t, "removed", c.firstLine(why), limited)
}

func TestWhySaysWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	c := startReporting(t)
	same(t, "unused", c.firstLine("why --param team=a"), "0 team=a"+unknown)
	c.Decide(`{"buckets":["team"],"params":{"team":"a"},"action":"charge","cost":10}`)
	same(t, "assumed", c.run("why --param team=a"), `1 team=a may be limited now: unless its requests bring a higher limit, they are refused by bucket team, with 10 of 10 used, until 2026-02-01 00:00 UTC
Not examined: monthly and user
user needs the account: add --account ID

BUCKET  USED  LIMIT  ALL BACK BY           LIMIT FROM
team      10     10  2026-02-01 00:00 UTC  policy (assumed)
`+assumedNote)
	node := fakeNode(t, func(string) (int, string) {
		return http.StatusOK, `{"verdict":{"state":"unsure"},"blocks":[],"refusals":[],"incomplete":["counts were lost"],` +
			`"limits":[{"bucket":"b","limit":5,"kind":"window","enforced":true,"unread":true,"source":{"from":"policy"}}]}`
	})
	expect(t, exitFailed, `org=a may be limited now: a count could not be read
Counts may be too low: counts were lost

BUCKET  USED  LIMIT  ALL BACK BY  LIMIT FROM
b          ?      5  -            policy
?: the node with this count did not answer, or is full; see weir status
`, "", "why", "--param", "org=a", "--admin", node)
}

func TestWhySaysHowManyLimitsItLeavesOut(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {tokens: {limit: 5, period: month, key: [params.org, params.model], report: true}}")
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, rules, testclock.New())}
	for org := range 203 {
		c.Decide(fmt.Sprintf(`{"buckets":["tokens"],"params":{"org":"%d","model":"m"}}`, org))
	}
	lines := strings.Split(strings.TrimSpace(c.run("why --param model=m")), "\n")
	same(t, "rows", fmt.Sprint(len(lines)-4), "200")
	same(t, "the last", lines[len(lines)-1], "Left out: 3 more limits; weir usage lists all that are reported")
}

func TestAssumedLimitsMentionReportOnlyWhereItHelps(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ fields, command, want string }{
		{"window: 1m", "why --ip 192.0.2.1", assumedFigures + "\n"},
		{"period: day", "why --ip 192.0.2.1", assumedFigures + "\n"}, // no address is reported
		{"fixed: 1h", "why --account ann", assumedFigures + "\n"},
		{"period: day", "why --account ann", assumedNote},
		{"window: 1m", "override set --account ann --extra user=1", assumedFigures + "\n"},
		{"period: day", "override set --account ann --extra user=1 --until never", assumedNote},
	} {
		rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {user: {limit: 3, "+tt.fields+"}}\nroutes: {'*': [user]}")
		c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, rules, testclock.New())}
		c.DecideMany(4, `{"method":"GET","path":"/","caller":{"ip":"192.0.2.1"}}`)
		c.DecideMany(4, `{"method":"GET","path":"/","caller":{"account":"ann"}}`)
		same(t, tt.fields+", "+tt.command, linesWith(c.run(tt.command), "assumed: "), tt.want)
	}
}
