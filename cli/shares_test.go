package cli

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func startPlans(t *testing.T) withCustomers {
	const rules = `
version: 1
buckets:
  burst:   {limit: 10, window: 1h, key: [params.team]}
  monthly: {limit: 10, period: month, key: [params.org], flags: {ENT: unlimited}, report: true}
`
	return withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())}
}

// A window keeps its spent share under a new limit, so it cannot say how many units were used.
func TestWhyShowsTheShareOfAWindow(t *testing.T) {
	t.Parallel()
	c := startPlans(t)
	const request = `{"buckets":["burst"],"params":{"team":"a"}}`
	c.DecideMany(10, request)
	c.run("override set --param team=a --extra burst=5 --by anna")
	text, _, _ := strings.Cut(c.run("why --param team=a"), "assumed: ")
	same(t, "why", text, `1 team=a may be limited now: unless its requests bring a higher limit, they are refused by bucket burst, free again in 4m
Not examined: monthly

BUCKET  USED  LIMIT  ALL BACK BY              LIMIT FROM
burst   100%     15  2026-01-01 01:00:00 UTC  10 from policy (assumed) + 5 from override
%: a window keeps its used share when its limit changes, so further units come at the new pace, not at once
`)
	allowed := func() string {
		return strconv.FormatBool(nodetest.Parse[nodetest.Decision](t, c.Decide(request)).Allowed)
	}
	c.Clock.Advance(4*time.Minute - time.Millisecond)
	same(t, "a moment earlier", allowed(), "false")
	c.Clock.Advance(time.Millisecond)
	same(t, "after that wait", allowed(), "true")
}

func TestCommandsShowAnUnlimitedPlan(t *testing.T) {
	t.Parallel()
	c := startPlans(t)
	c.DecideMany(10, `{"buckets":["monthly"],"params":{"org":"acme"}}`)
	c.DecideMany(30, `{"buckets":["monthly"],"params":{"org":"acme"},"caller":{"flags":["ENT"]}}`)
	c.Nodes[0].Cluster().FlushNotes(t.Context()) // lists wait for the new plan, but a peek does not
	for command, want := range map[string]string{
		"usage":                "monthly  org=acme    40  unlimited     -  2026-01-01",
		"usage --csv":          "monthly,acme,40,50000000000,2026-01-01",
		"why --param org=acme": "monthly    40  unlimited  2026-02-01 00:00 UTC  plan ENT\n",
		"decide --action peek --bucket monthly --param org=acme": "monthly: the plan is unlimited; it has used 40\n",
	} {
		if got := c.run(command); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", command, want, got)
		}
	}
}
