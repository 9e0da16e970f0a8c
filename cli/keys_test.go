package cli

import (
	"regexp"
	"strings"
	"testing"

	"weir/httpfront/activity"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const teamLimits = `
version: 1
credentials: [api_key]
buckets:
  team:    {limit: 1, window: 1h, key: [params.org]}
  address: {limit: 1, window: 1h, key: [ip64]}
  all:     {limit: 1, window: 1h, key: []}
  prompt:  {limit: 100, period: month, key: [params.org, params.model], counts: costs.prompt}
  running: {limit: 1, hold: 2m, key: [params.org]}
routes:
  POST /chat: [running, prompt]
  "*": [team]
`

// operator starts two nodes. Its function runs a command, checks the exit status and the first line, and
// returns the output. One node decides, and the other one explains.
func operator(t *testing.T) (*nodetest.Cluster, func(args string, status int, first string) string) {
	c := nodetest.Start(t, 2, nodetest.ParsePolicy(t, teamLimits), testclock.New())
	return c, func(args string, status int, first string) string {
		t.Helper()
		at := " --admin " + c.Nodes[1].Self().Admin
		if strings.HasPrefix(args, "decide") {
			at = " --http " + c.Nodes[0].Self().HTTP
		}
		got, out, errors := command(strings.Fields(args + at)...)
		if line, _, _ := strings.Cut(out, "\n"); got != status || line != first {
			t.Errorf("%s: exit status %d, %s%s\nwant %d, %s", args, got, out, errors, status, first)
		}
		return out
	}
}

func TestOperatorFindsAndResetsSharedBuckets(t *testing.T) {
	t.Parallel()
	c, run := operator(t)
	exhaust := func(args, bucket string) {
		t.Helper()
		run("decide "+args, exitOK, "allowed")
		run("decide "+args, exitFailed, "refused by bucket "+bucket+", free again in 1h")
	}
	exhaust("--path /users/anna?token=secret --param org=a&b --param other=secret", "team")
	exhaust("--bucket team --param org=ann@example.com", "team")
	exhaust("--bucket all", "all")
	const team = " is limited now: refused by bucket team, free again in 1h"
	run("why --param org=a&b", exitFailed, "org=a&b"+team)
	run("why --param org=a&b --param model=large", exitFailed, "model=large, org=a&b"+team)
	run("why --param org=b", exitFailed, "org=b may be limited now: unless its requests bring a higher limit, they are refused by bucket all, free again in 1h; no route lists it, so only requests that name it are refused")
	run("why --param org=ann@example.com", exitFailed, "org=ann@example.com is limited now: refused by bucket team, free again in 1h")
	run("why --bucket all", exitFailed, "Bucket all is limited now: refused by bucket all, free again in 1h")
	for _, bad := range []string{"", "--bucket al", "--bucket all --account 7", "--bucket all --key k"} {
		run("why "+bad, exitUsage, "")
	}

	c.Clock.Advance(activity.Step)
	const title = "Most refusals since 2026-01-01 00:00:00 UTC, on all nodes"
	same(t, "top", run("top", exitOK, title), title+`

BUCKET  REFUSED
team          2
all           1

PARAMS   REFUSED
org=a&b        1

Who requests them: weir why --param NAME=VALUE

FALLS TO "*"  REQUESTS
GET /users/*         2
`)
	run("decide --action reset --bucket team --param org=a&b", exitOK, "org=a&b: reset done, which erased 1 in team")
	run("decide --action reset --bucket all", exitOK, "All callers: reset done, which erased 1 in all")
	run("why --param org=a&b", exitOK, "org=a&b is not limited now. It was last refused at 00:00:00 UTC by bucket team (org=a&b)")

	exhaust("--bucket address --account 7 --ip 2001:db8::1", "address")
	run("why --ip 2001:db8::2", exitFailed, "Address 2001:db8::2 is limited now: refused by bucket address, free again in 1h")

	run("block --account 7 --for 1h", exitOK, "Account 7 is blocked until 01:00:05 UTC")
	run("decide --bucket all --account 7 --credential api_key", exitFailed, "refused by the block of an operator; weir why shows whose, why and until when")
	run("block --account 8 --credential api_key --for 1h --by anna", exitOK, "Account 8 (api_key) is blocked until 01:00:05 UTC")
	run("why --account 8", exitFailed, "Account 8 (api_key) is blocked by anna (unverified) until 01:00:05 UTC")
	run("unblock --account 8", exitOK, "Account 8 is no longer blocked")

	for range 2 {
		checks := limiter.Checks{Limits: []policy.Limit{{Key: "secret", Limit: 1, Window: "1h", Cost: 1}}}
		if err := c.Nodes[0].Limiter().Check(t.Context(), &checks); err != nil {
			t.Fatal(err)
		}
	}
	run("why --key secret", exitFailed, "Key secret is limited now: refused by the limit in the request, free again in 1h")
}

func TestOperatorSettlesPeriodsAndReleasesSlots(t *testing.T) {
	t.Parallel()
	_, run := operator(t)
	const chat = "decide --method post --path /chat --param org=acme --param model=large --billing-day 2 "
	const done, busy = "model=large, org=acme: ", ", with too many requests in progress"
	taken := run(chat+"--costs prompt=60", exitOK, "allowed")
	hold, reserved := regexp.MustCompile(`--hold \S+`).FindString(taken), regexp.MustCompile(`--reserved-at \S+`).FindString(taken)
	same(t, "reservation", reserved, "--reserved-at 2026-01-01T00:00:00Z")
	same(t, "used", regexp.MustCompile(`prompt: \d+ used`).FindString(taken), "prompt: 60 used")
	run(chat, exitFailed, "refused by bucket running"+busy)
	run("why --param org=acme", exitFailed, "org=acme is limited now: refused by bucket running (org=acme)"+busy)
	run(chat+"--action renew "+hold, exitOK, done+"renewed the slots of this hold")
	run(chat+"--action release "+hold, exitOK, done+"released the slots of this hold")
	run(chat+"--action renew "+hold, exitFailed, "too late: the hold has no slot any more")
	charged := run(chat+"--action charge --costs prompt=45 "+reserved, exitOK, done+"charged 45 of the cost prompt; 105 of 100 used in prompt")
	same(t, "debt", regexp.MustCompile(`prompt: .*`).FindString(charged), "prompt: in debt by about 5, free again in 1d")
	run(chat, exitFailed, "refused by bucket prompt, free again in 1d")
	run("why --param model=large", exitFailed, "model=large is limited now: refused by bucket prompt (org=acme, model=large), free again in 1d")
}
