package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const (
	whyOrg     = "why --param org=a"
	requestOrg = `{"method":"GET","path":"/a","caller":{"account":"k"}}`
)

func withBucketM(bucket, listed string) string {
	return "version: 1\nbuckets: {m: {" + bucket + "}}\nroutes: {\"GET /:org\": [" + listed + "]}"
}

func TestWhyKnowsTheCostOfARoute(t *testing.T) {
	t.Parallel()
	const bucket = "limit: 15, period: month, key: [params.org], report: true"
	c := startThree(t, withBucketM(bucket, "{m: 10}"))
	c.expectVerdict(whyOrg, "0 org=a"+unknown, requestOrg, true)
	c.expectVerdict(whyOrg, "1 org=a is limited now: refused by bucket m, with 5 left; GET /:org costs 10", requestOrg, false)
	c.run("override set --param org=b --limit m=5")
	c.expectVerdict("why --param org=b", "0 org=b is not limited now\nm has 5 left; GET /:org costs 10, which is above its limit",
		strings.Replace(requestOrg, "/a", "/b", 1), false)
}

func TestWhyTellsAPaidFeatureFromABan(t *testing.T) {
	t.Parallel()
	c := startThree(t, withBucketM("limit: 0, window: 1h, flags: {PRO: 10}, key: [account]", "m"))
	c.expectVerdict("why --account k", "0 Account k"+unknown+"\nm needs PRO", requestOrg, false)
	c.expectVerdict("why --account k", "1 Account k is limited now: refused by bucket m, which needs PRO", requestOrg, false)
	c.run("override set --account b --limit m=0")
	same(t, "a ban", c.firstLine("why --account b"), "1 Account b is limited now: refused by bucket m, whose limit is 0")
}

func TestWhyFindsALockout(t *testing.T) {
	t.Parallel()
	c := startThree(t, "version: 1\n"+
		"allowances: {log_in: {tries: {kind: lockout, key: account, limit: 2, window: 15m, cleared_by_succeed: false}}}")
	const free = "0 Account k is not limited now, and weir remembers no recent refusal\n"
	const uncounted = "0 Account k" + unknown + "\n"
	for _, want := range []string{uncounted, free} {
		same(t, "before", c.run("why --account k"), want)
		c.Allowance("log_in", `{"action":"fail","subject":{"account":"k"}}`)
	}
	same(t, "locked", c.firstLine("why --account k"), "1 Account k is limited now: refused by rule log_in/tries, locked out until 2026-01-01 00:15:00 UTC")
	c.Clock.Advance(15 * time.Minute)
	same(t, "after", c.run("why --account k"), uncounted)
}

func TestWhySaysThatNoRouteListsABucket(t *testing.T) {
	t.Parallel()
	const bucket = "limit: 1, period: month, key: [params.org], report: true"
	c := startThree(t, withBucketM(bucket, "m"))
	c.DecideMany(2, requestOrg)
	c.edit(withBucketM(bucket, ""))
	c.expectVerdict(whyOrg, "1 org=a may be limited now: refused by bucket m, with 1 of 1 used, until 2026-02-01 00:00 UTC; "+
		"no route lists it, so only requests that name it are refused", requestOrg, true)
}

func TestWhyTakesAnAccountWithParams(t *testing.T) {
	t.Parallel()
	c := startThree(t, withBucketM("limit: 1, window: 1h, key: [params.org, caller]", "m"))
	c.DecideMany(2, requestOrg)
	same(t, "both", c.firstLine(whyOrg+" --account k"), "1 Account k with org=a is limited now: refused by bucket m (credential=session), free again in 1h")
	same(t, "another account", c.firstLine(whyOrg+" --account j"), "0 Account j with org=a"+unknown)
	same(t, "another value", c.firstLine("why --param org=b --account k"), "0 Account k with org=b"+unknown)
}

func TestWhyKnowsTheEndOfAnOverride(t *testing.T) {
	t.Parallel()
	c := startThree(t, withBucketM("limit: 15, period: month, key: [params.org], report: true", "m"))
	c.Decide(requestOrg)
	c.run("override set --param org=a --limit m=1 --for 5s")
	c.expectVerdict(whyOrg, "1 org=a is limited now: refused by bucket m, under an override, free again in 5s", requestOrg, false)
}

func TestWhyClaimsNothingOfABucketThatNeedsTheAccount(t *testing.T) {
	t.Parallel()
	c := startThree(t, withBucketM("limit: 15, period: month, key: [params.org]}, user: {limit: 1, window: 1h", "m, user"))
	c.Decide(requestOrg)
	c.Decide(requestOrg)
	first, _, _ := strings.Cut(c.run(whyOrg+" --bucket user"), "\n")
	same(t, "why", first, "0 Bucket user for org=a was not examined")
}

func TestWhyIsBriefForAHealthyCustomer(t *testing.T) {
	t.Parallel()
	c := startThree(t, withBucketM("limit: 15, period: month, key: [params.org]}, user: {limit: 5, window: 1h", "m, user"))
	c.Decide(requestOrg)
	same(t, "why", c.run(whyOrg), `0 No limit of org=a refuses now, and weir remembers no recent refusal
This holds unless your API sends a plan or a limit with the request
Not examined: user
user needs the account: add --account ID

BUCKET  USED  LIMIT  ALL BACK BY           LIMIT FROM
m          1     15  2026-02-01 00:00 UTC  policy
`)
}

func TestWhyShowsSupportNoReset(t *testing.T) {
	t.Parallel()
	tokens := writeTemp(t, supportLine+rootLine)
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, bruteForce), testclock.New(), func(c *daemon.Config) {
		c.Credentials.Tokens = tokens
	})}
	for range 3 {
		c.run("decide --action charge --bucket bad_logins --ip 203.0.113.7 --token-file", writeTemp(t, rootLine))
	}
	same(t, "remedy", find(`to lift.*`, c.run(whyAddress+" --token-file", writeTemp(t, supportLine))), "to lift that, ask an admin")
}

func TestWhyShowsSupportTheResetOfACustomer(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  posts:  {limit: 1, fixed: 1h, key: [account], block_for: 2h}
  logins: {limit: 1, fixed: 1h, key: [account, ip], block_for: 2h}`
	tokens := writeTemp(t, supportLine+rootLine)
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New(), func(c *daemon.Config) {
		c.Credentials.Tokens = tokens
	})}
	for range 2 {
		c.run("decide --bucket posts --account 1 --token-file", writeTemp(t, rootLine))
		c.run("decide --bucket logins --account 2 --ip 203.0.113.7 --token-file", writeTemp(t, rootLine))
	}
	remedy := func(account string) string {
		return find(`to lift.*--account \d`, c.run("why --account "+account+" --token-file", writeTemp(t, supportLine)))
	}
	same(t, "of a limit", remedy("1"), "to lift that: weir decide --action reset --bucket posts --account 1")
	same(t, "of a refusal", remedy("2"), "to lift that, add what its key lacks to: weir decide --action reset --bucket logins --account 2")
}

func TestWhyShowsTheBlockOfAnApplication(t *testing.T) {
	t.Parallel()
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, bruteForce), testclock.New())}
	c.run("block --account 1 --application shop --for 2h --by anna")
	const byAnna = " is blocked by anna (unverified) until "
	same(t, "alone", find(`Account.*until \S+`, c.run("why --account 1")), "Account 1 (bearer shop)"+byAnna+"02:00:00")
	c.run("block --account 1 --for 1h --by anna")
	same(t, "with its account", find(`Account.*until \S+`, c.run("why --account 1")), "Account 1"+byAnna+"01:00:00")
	same(t, "its own block", find(`Account 1 \(.*until \S+`, c.run("why --account 1")), "Account 1 (bearer shop)"+byAnna+"02:00:00")
}

func TestWhyShowsEachBlockOfAnAccount(t *testing.T) {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\ncredentials: [api_key]\nbuckets: {user: {limit: 5, window: 1m}}")
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, rules, testclock.New())}
	blocks := func() string {
		return fmt.Sprint(regexp.MustCompile(`Account 1.* is blocked|until \S+`).FindAllString(c.run("why --account 1"), -1))
	}
	c.run("block --account 1 --for 1h")
	c.run("block --account 1 --credential bot --for 5h")
	same(t, "one outlasts the others", blocks(), "[Account 1 is blocked until 01:00:00 Account 1 (bot) is blocked until 05:00:00]")
	c.run("unblock --account 1 --credential api_key")
	c.run("unblock --account 1 --credential bot")
	c.run("block --account 1 --credential bot --for 1h")
	same(t, "a declared credential is free", blocks()[:12], "[Account 1 (")
}
