package cli

import (
	"strings"
	"testing"

	"weir/tests/kit/testclock"
)

func TestPreviewSaysFromWhenANewlyReportedBucketCanBeChecked(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startStored(t, strings.Replace(oneQuota, ", report: true", "", 1), dir, testclock.New())
	c.spend("acme", 40_000, "")
	c.on("01-20")
	c.edit(oneQuota)
	lower := writeTemp(t, strings.Replace(oneQuota, "50000", "30000", 1))
	const unchecked = "1 No customer that weir could check would be locked out\n\n" +
		"Not checked: monthly: the limit goes from 50,000 to 30,000, " +
		"and customers without a request since report was added are not listed; " +
		"it can be checked from 2026-02-20 03:00 UTC\n"
	same(t, "after the edit", c.run("policy preview", lower), unchecked)

	if err := c.Nodes[0].Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	c = startStored(t, oneQuota, dir, c.Clock)
	same(t, "after a restart", c.run("policy preview", lower), unchecked)
	same(t, "the list", c.firstLine("usage"), "1 No count is listed for the running period")
	c.on("02-21")
	same(t, "after that date", c.firstLine("policy preview "+lower), "0 No customer would be locked out")
}

func TestPreviewListsCustomersWhoseNamesOnlyKeepABillingDay(t *testing.T) {
	t.Parallel()
	c := startOne(t, strings.Replace(oneQuota, ", report: true", "", 1))
	c.run("override set --param org=acme --billing-day 15")
	c.spend("acme", 40_000, "")
	c.run("why --param org=acme") // which writes the name
	c.edit(oneQuota)
	output := c.run("policy preview", writeTemp(t, strings.Replace(oneQuota, "50000", "30000", 1)))
	same(t, "the preview", linesWith(output, "locked out"), "1 At least 1 customer would be locked out\n"+
		"org=acme  monthly  40,000  50,000  30,000  locked out\n")
	same(t, "its usage", c.run("usage --csv --param org=acme"), "0 bucket,params.org,used,limit,starts,ends\n"+
		"monthly,acme,40000,50000,2025-12-15T00:00:00Z,2026-01-15T00:00:00Z\n")
}

func TestPreviewListsABanInABucketWithTwoParts(t *testing.T) {
	t.Parallel()
	const rules = "version: 1\nbuckets: {seats: {limit: 0, period: month, key: [params.org, params.team], flags: {PRO: 10}, report: true}}\n"
	c := startOne(t, rules)
	c.run("override set --param org=acme --flag PRO")
	output := c.run("policy preview", writeTemp(t, strings.Replace(rules, "PRO", "TEAM", 1)))
	same(t, "the preview", linesWith(output, "locked out"), "1 At least 1 customer would be locked out\n"+
		"org=acme  seats      0      10      0  locked out\n")
}

const seatRules = "version: 1\nbuckets: {seats: {limit: 2, period: month, key: [params.org, caller]%s}}\n"

func TestPreviewSaysThatARouteLeavesAReportedQuota(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  monthly: {limit: 50, period: month, counts: cost, key: [params.org], report: true}
  burst: {limit: 9, window: 1s, key: [params.org]}
routes:
  GET /orgs/:org/*: [burst, monthly]
  "*": []
`
	const harmless, lacks = "0 No customer would be locked out\n", ", so weir usage will lack its requests\n"
	const leaves = ": it no longer counts in monthly" + lacks
	c := startOne(t, rules)
	edit := func(old, new string) string {
		return c.run("policy preview", writeTemp(t, strings.Replace(rules, old, new, 1)))
	}
	same(t, "off its route", edit(", monthly]", "]"), harmless+"\nwarning: GET /orgs/:org/*"+leaves)
	same(t, "for free", edit("monthly]", "{monthly: 0}]"), harmless+"\nwarning: GET /orgs/:org/*: its cost in monthly falls to 0"+lacks)
	same(t, "a new route", edit("routes:", "routes:\n  GET /orgs/:org/a: [burst]"), harmless+"\nwarning: GET /orgs/:org/a"+leaves)
	same(t, "a new free route", edit("routes:", "routes:\n  GET /orgs/:org/a: []"), harmless+"\nwarning: GET /orgs/:org/a"+leaves)
	same(t, "no route", linesWith(edit("  GET /orgs/:org/*: [burst, monthly]\n", ""), "warning"), "warning: GET /orgs/:org/*"+leaves)
	same(t, "a bucket without report", edit("burst, ", ""), harmless)
	same(t, "a free route elsewhere", edit("routes:", "routes:\n  GET /health: []"), harmless)
}
