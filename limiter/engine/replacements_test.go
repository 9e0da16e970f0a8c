package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/limitertest"
)

const reportedQuota = "monthly: {limit: 100, period: month, key: [params.org], report: true}"

// editInTurn loads a policy with one bucket on the nodes, one after another.
func editInTurn(n *limitertest.Nodes, bucket string) {
	for _, l := range n.Limiters {
		n.Clock.Advance(time.Second)
		l.SetPolicy(limitertest.Parse(n.T, "version: 1\nbuckets:\n  "+bucket))
		time.Sleep(time.Second)
	}
}

// reportOf returns what the nodes report, which must be the same at all of them.
func reportOf(n *limitertest.Nodes) (report string) {
	n.T.Helper()
	for i, l := range n.Limiters {
		var lines []string
		for _, q := range l.Engine().ReplacedQuotas() {
			line := fmt.Sprintf("%s by %s until %s", q.Old, q.By.Name, q.CountsEnd.UTC().Format("01-02"))
			if q.IsChangedBack {
				line += ", changed back"
			}
			lines = append(lines, line)
		}
		if i > 0 {
			same(n.T, "another node", strings.Join(lines, "; "), report)
		}
		report = strings.Join(lines, "; ")
	}
	return report
}

func dismiss(n *limitertest.Nodes) string {
	return fmt.Sprint(n.Next().Engine().DismissReplacements(n.T.Context()))
}

func TestOnlyAnEditThatLeavesALongOrReportedQuotaBehindIsReported(t *testing.T) {
	const old = `"monthly" (period: month, key: [params.org]) by `
	for _, c := range []struct{ before, after, want string }{
		{reportedQuota, "montly: {limit: 100, period: month, key: [params.org]}", old + "montly until 02-01"},
		{reportedQuota, "monthly: {limit: 100, period: month, key: [account]}", old + "monthly until 02-01"},
		{reportedQuota, "monthly: {limit: 100, period: week, key: [params.org]}", old + "monthly until 02-01"},
		{reportedQuota, "monthly: {limit: 100, window: 30d, key: [params.org]}", old + "monthly until 02-01"},
		{reportedQuota, "plan: {limit: 100, rolling: 30d, key: [params.org]}", old + "plan until 02-01"},
		{
			"monthly: {limit: 100, rolling: 30d, key: [params.org]}", "monthly: {limit: 100, rolling: 20d, key: [params.org]}",
			`"monthly" (rolling: 720h, key: [params.org]) by monthly until 02-09`,
		},
		{
			"monthly: {limit: 100, fixed: 2d, key: [params.org]}", "trial: {limit: 100, fixed: 2d, key: [params.org]}",
			`"monthly" (fixed: 48h, key: [params.org]) by trial until 01-12`,
		},
		{
			"monthly: {limit: 100, period: hour, key: [params.org]}", "hourly: {limit: 100, period: hour, key: [params.org], report: true}",
			`"monthly" (period: hour, key: [params.org]) by hourly until 01-10`,
		},

		{reportedQuota, "exports: {limit: 100, period: week, key: [params.team], report: true}", ""},
		{reportedQuota, "monthly: {limit: 5, period: month, zone: Asia/Tokyo, key: [params.org]}", ""},
		{reportedQuota, "other: {limit: 100, window: 1m}", ""},
		{reportedQuota, "other: {limit: 100, rolling: 1m, key: [params.org]}", ""},
		{reportedQuota, "monthly: {limit: 100, period: month, key: [account], enforce: false}", ""},
		{"monthly: {limit: 100, fixed: 2d, key: [params.org]}", "monthly: {limit: 100, fixed: 3d, key: [params.org]}", ""},
		{"monthly: {limit: 100, period: hour, key: [params.org]}", "hourly: {limit: 100, period: hour, key: [params.org]}", ""},
	} {
		limitertest.WithBuckets(t, "  "+c.before, func(t *testing.T, n *limitertest.Nodes) {
			n.On("01-10")
			n.Ask("monthly", "acme", "")
			editInTurn(n, c.after)
			same(t, c.after, reportOf(n), c.want)
		})
	}
}

func TestQuotaWithoutCountsMayBeRenamed(t *testing.T) {
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		editInTurn(n, strings.Replace(reportedQuota, "monthly", "plan", 1))
		same(t, "the report", reportOf(n), "")
	})
}

func TestChangingBackEndsTheFault(t *testing.T) {
	named := func(name string) string { return strings.Replace(reportedQuota, "monthly", name, 1) }
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		n.Take(3, "monthly", "acme", "")
		for _, name := range []string{"montly", "monthy", "montly"} {
			editInTurn(n, named(name))
			n.Ask(name, "acme", "")
			same(t, "the report names the first quota", reportOf(n), `"monthly" (period: month, key: [params.org]) by `+name+" until 02-01")
		}
		editInTurn(n, reportedQuota)
		same(t, "changed back", reportOf(n), `"montly" (period: month, key: [params.org]) by monthly until 02-01, changed back`)
		same(t, "the count", n.Ask("monthly", "acme", ""), "4/100 until 02-01 00:00")
		same(t, "dismissed", dismiss(n), "1 <nil>")
		same(t, "afterwards", reportOf(n), "")
		editInTurn(n, named("montly"))
		same(t, "the same mistake again", reportOf(n), `"monthly" (period: month, key: [params.org]) by montly until 02-01`)
	})
}

func TestDismissalCoversOnlyEarlierEdits(t *testing.T) {
	const first = `"monthly" (period: month, key: [params.org]) by plan until 02-01`
	plan := strings.Replace(reportedQuota, "monthly", "plan", 1)
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		n.Ask("monthly", "acme", "")
		editInTurn(n, plan)
		same(t, "dismissed", dismiss(n), "1 <nil>")
		same(t, "afterwards", reportOf(n), "")

		n.Ask("plan", "acme", "")
		editInTurn(n, reportedQuota)
		same(t, "the way back is an edit of its own", reportOf(n), `"plan" (period: month, key: [params.org]) by monthly until 02-01`)
		same(t, "dismissed", dismiss(n), "1 <nil>")
		editInTurn(n, plan)
		same(t, "the first edit again", reportOf(n), first)
	})
}

func TestReportLastsUntilTheLastBillingDay(t *testing.T) {
	limitertest.WithBuckets(t, "  "+reportedQuota, func(t *testing.T, n *limitertest.Nodes) {
		n.On("01-25")
		n.Ask("monthly", "acme", `"billing_day":20`)
		time.Sleep(time.Second)
		editInTurn(n, "plan: {limit: 100, period: month, key: [params.org]}")
		same(t, "the report", reportOf(n), `"monthly" (period: month, key: [params.org]) by plan until 02-20`)
		n.On("02-21")
		same(t, "afterwards", reportOf(n), "")
	})
}
