package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func startOne(t *testing.T, rules string) withCustomers {
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
}

func TestChangeThatAMemberHasMissedExitsWith1(t *testing.T) {
	t.Parallel()
	for args, answer := range map[string]string{"purge": `"counters":0`, "dismiss": `"partitions":0`, "forget two": `"member":"two"`} {
		for unreached := range 2 {
			node := fakeNode(t, func(string) (int, string) {
				return http.StatusOK, fmt.Sprintf(`{%s,"unreached":%d}`, answer, unreached)
			})
			status, _, _ := command(append(strings.Fields(args), "--admin", node)...)
			same(t, "the status of "+args, fmt.Sprint(status), fmt.Sprint(unreached))
		}
	}
}

func TestListOfOverridesPrintsTheWarningsOfTheNode(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(string) (int, string) { return http.StatusOK, `{"overrides":[],"warnings":["n2 did not answer"]}` })
	for _, format := range []string{"--csv", "--json", "--spreadsheet=false"} {
		status, _, stderr := command("override", "list", format, "--admin", node)
		same(t, format, fmt.Sprint(status, " ", stderr), "0 weir: warning: n2 did not answer\n")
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
	same(t, "the list", c.run("usage"), "0 No count is listed for the running period\n")

	if err := c.Nodes[0].Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	c = startStored(t, oneQuota, dir, c.Clock)
	same(t, "after a restart", c.run("policy preview", lower), unchecked)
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

func TestOverrideSaysThatItCannotSeeTheRunningPeriods(t *testing.T) {
	t.Parallel()
	const day, topUp = "override set --param org=acme --billing-day 15", "override set --param org=globex --extra seats=5 --until period-end"
	c := startOne(t, fmt.Sprintf(seatRules, ""))
	same(t, "a billing day", linesWith(c.run(day), "In seats"), "In seats, billing day 15 applies when a running period ends. "+
		"weir cannot see the running periods; one that begins now ends at 2026-01-15 00:00 UTC\n")
	same(t, "a top-up", linesWith(c.run(topUp), "warning"), "warning: weir cannot see the running periods in seats, "+
		"so period-end means 2026-02-01 00:00 UTC; one that began under another billing day or zone ends at another time\n")
	c = startOne(t, fmt.Sprintf(seatRules, ", report: true"))
	same(t, "a billing day with report", linesWith(c.run(day), "In seats"),
		"In seats, billing day 15 applies at once; the period ends at 2026-01-15 00:00 UTC\n")
	same(t, "a top-up with report", linesWith(c.run(topUp), "warning"), "")
}

func TestTopSaysWhoseRefusalsMayBeMissing(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, func(string) (int, string) {
		return http.StatusOK, `{"seconds":600,"callers":[],"buckets":[],"missing":["n2"]}`
	})
	expect(t, exitOK, "No request was refused in the last 10m, not counting the last 5 seconds or /v1/check\n"+
		"Requests to n2 may be missing: no answer\n", "", "top", "--admin", node)
}
