package cli

import (
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestWhySaysThatRequestsWaitForASlot(t *testing.T) {
	t.Parallel()
	const rules = `version: 1
buckets:
  exports: {limit: 1, hold: 5m, wait: 30s, key: [params.org]}
  hourly:  {limit: 1, window: 1h, key: [params.org]}`
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), testclock.New())
	run := func(args string) string {
		_, out, errors := command(append(strings.Fields(args), "--admin", c.Nodes[0].Self().Admin)...)
		first, _, _ := strings.Cut(out+errors, "\n")
		return first
	}
	const (
		limited = "org=acme is limited now: "
		waits   = "wait up to 30s for a slot of bucket exports"
	)
	run("decide --bucket exports --param org=acme")
	same(t, "with an assumed limit", run("why --param org=acme"),
		"org=acme may be limited now: unless its requests bring a higher limit, they "+waits)
	run("override set --param org=acme --limit exports=1 --limit hourly=1")
	same(t, "with a known limit", run("why --param org=acme"), limited+"its requests "+waits)
	run("decide --bucket hourly --param org=acme")
	same(t, "beside a refusal", run("why --param org=acme"),
		limited+"refused by bucket hourly, free again in 1h; by bucket exports, unless a slot is free within 30s")

	run("override set --param org=banned --limit exports=0")
	same(t, "under a ban", run("why --param org=banned"), "org=banned is limited now: refused by bucket exports, whose limit is 0")
}
