package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const soldLimits = `
version: 1
buckets:
  trial:  {limit: 0, window: 1h, enforce: false}
  chats:  {limit: 10, window: 1h}
  tokens: {limit: 100, window: 1h, counts: cost, flags: {PREMIUM: 600}}
`

func TestDecideShowsRefundsAndResets(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, soldLimits), testclock.New())
	const head = "BUCKET  ALLOWED  LIMIT  REMAINING  RETRY AFTER  RESET AFTER\n"
	for _, step := range []struct {
		args           string
		status         int
		first, buckets string // the first line, and the text below the head of the table
	}{
		{"--bucket tokens --cost 30", exitOK, "allowed",
			"tokens  yes        100         70           0s          18m\n"},
		{"--bucket tokens --action peek --cost 101", exitFailed, "refused by bucket tokens, and waiting does not help",
			"tokens  no         100         70        never          18m\n\ntokens: the cost is above the limit, so it never fits\n"},
		{"--bucket tokens --action charge --cost 220 --no-flags", exitOK, "Account 1001 (session): charged 220; 250 of 100 used in tokens",
			"tokens  no         100          0   1h 30m 36s       2h 30m\n\ntokens: in debt by about 150, free again in 1h 30m 36s\n"},
		{"--bucket tokens --action peek --flag PREMIUM", exitFailed, "refused by bucket tokens, free again in 1h 30m 6s",
			"tokens  no         600          0    1h 30m 6s       2h 30m\n\ntokens: in debt by about 900, free again in 1h 30m 6s\n"},
		{"--bucket tokens --action peek --limit tokens=0", exitFailed, "refused by bucket tokens, and waiting does not help",
			"tokens  no           0          0        never            -\n\ntokens: the limit 0 is a ban; only another limit lifts it\n"},
		{"--bucket tokens --action refund --cost 5 --limit tokens=0", exitFailed, "nothing changed: a refund does not affect a bucket with the limit 0",
			"tokens  no           0          0        never            -\n\ntokens: the limit 0 is a ban; only another limit lifts it\n"},
		{"--bucket tokens --action refund", exitFailed, "nothing changed: no bucket counts this as a request. Buckets that count cost need --cost", ""},
		{"--bucket chats --action refund --cost 0", exitFailed, "nothing changed: no bucket counts the cost of this request. Leave out --cost to refund one request", ""},
		{"--bucket tokens --action reset --credential bot", exitOK, "nothing changed: Account 1001 (bot) has no count in these buckets",
			"tokens  yes        100        100           0s           0s\n"},
		{"--bucket tokens --action refund --cost 150 --no-flags", exitOK, "Account 1001 (session): refunded 150; 100 of 100 used in tokens",
			"tokens  no         100          0          36s           1h\n"},
		{"--bucket chats --bucket tokens --mode all", exitFailed, "refused by bucket tokens, free again in 36s",
			"chats   yes         10         10           0s           0s\ntokens  no         100          0          36s           1h\n"},
		{"--bucket trial --bucket tokens --action peek", exitFailed, "refused by bucket tokens, free again in 36s",
			"trial   no           0          0        never            -\ntokens  no         100          0          36s           1h\n\ntrial: not enforced, so it refuses nothing\n"},
		{"--bucket tokens --action reset", exitOK, "Account 1001 (session): reset done, which erased 100 in tokens",
			"tokens  yes        100        100           0s           0s\n"},
		{"--bucket tokens --action charge --cost 30 --no-flags", exitOK, "Account 1001 (session): charged 30; 30 of 100 used in tokens",
			"tokens  yes        100         70           0s          18m\n"},
		{"--bucket tokens --action refund --cost 2,000 --no-flags", exitOK, "Account 1001 (session): refunded all that was used: 30 in tokens",
			"tokens  yes        100        100           0s           0s\n"},
	} {
		status, out, errors := command(strings.Fields("decide --account 1001 --http " + c.Nodes[0].Self().HTTP + " " + step.args)...)
		if status != step.status {
			t.Errorf("%s: exit status %d, want %d: %s", step.args, status, step.status, errors)
		}
		first, _, _ := strings.Cut(out, "\n")
		_, buckets, _ := strings.Cut(out, head)
		same(t, step.args, first, step.first)
		same(t, step.args, buckets, step.buckets)
	}
}

func TestDecideGuessesNoPlan(t *testing.T) {
	t.Parallel()
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, soldLimits), testclock.New())}
	const ofAnn = "decide --bucket tokens --account ann "
	c.run(ofAnn + "--cost 300 --flag PREMIUM")
	for _, action := range []string{"refund", "charge"} {
		status, _, errors := command(strings.Fields(ofAnn + "--cost 60 --action " + action + " --http " + c.Nodes[0].Self().HTTP)...)
		same(t, "the status of a "+action, fmt.Sprint(status), fmt.Sprint(exitUsage))
		_, advice, _ := strings.Cut(errors, "which weir does not know; ")
		same(t, "the advice", advice, "give the flags or the limit that its requests bring, with --flag, --no-flags or --limit\n")
	}
	const refund, done = ofAnn + "--action refund ", "0 Account ann (session): refunded "
	same(t, "with a plan", c.firstLine(refund+"--cost 60 --flag PREMIUM"), done+"60; 240 of 600 used in tokens")
	same(t, "with a limit", c.firstLine(refund+"--cost 60 --limit tokens=600"), done+"60; 180 of 600 used in tokens")
	same(t, "without a plan", c.firstLine(refund+"--cost 10 --no-flags"), done+"10; 20 of 100 used in tokens")
	c.run("override set --account ann --flag PREMIUM")
	same(t, "with an override", c.firstLine(refund+"--cost 60"), done+"60; 60 of 600 used in tokens")
}

func TestDecideExplainsDegradedAnswers(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"allowed":true,"headers":{},"degraded":true,"buckets":[]}`)
	}))
	defer node.Close()
	expect(t, exitFailed, "degraded: the refund may not have reached every bucket. Check with --action peek before you repeat it\n", "",
		"decide", "--http", node.URL, "--action", "refund")
	expect(t, exitOK, "allowed, degraded\nA node did not answer or was full, so counts may be wrong or missing; see weir status\n", "",
		"decide", "--http", node.URL, "--action", "peek")
}

func TestDecideShowsDelayAndText(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets: {sms: {limit: 1, window: 10s, wait: 15s, key: [], refusal: {body: "Wait.\n\"Please.\"\n"}}}`), testclock.New())
	for _, want := range []string{"allowed\n", "allowed after a delay of 10s\n", "\n\nWait.\n\"Please.\"\n"} {
		if _, out, _ := command("decide", "--http", c.Next(), "--bucket", "sms", "--can-wait"); !strings.Contains(out, want) {
			t.Errorf("got %q, want it to contain %q", out, want)
		}
	}
}

func TestDecideReadsSeparatorsOfThousands(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  tokens: {limit: 100, window: 30d, counts: cost, key: []}
  prompt: {limit: 9000, window: 9d, counts: costs.prompt, key: []}`), testclock.New())
	decide := "decide --http " + c.Next() + " --bucket tokens --bucket prompt "
	_, out, _ := command(strings.Fields(decide + "--cost 1,000 --costs prompt=2,500 --limit tokens=30,000")...)
	_, table, _ := strings.Cut(out, "RESET AFTER\n")
	same(t, "buckets", table, `tokens  yes      30,000     29,000           0s           1d
prompt  yes       9,000      6,500           0s       2d 12h
`)
	expect(t, exitUsage, "", `weir: --cost: "1.000" may have a fraction or a separator of thousands; write 1000 if that is meant`+"\n",
		strings.Fields(decide+"--cost 1.000")...)
}

func TestDecideNamesTheQuotaThatAcceptsACost(t *testing.T) {
	t.Parallel()
	c := withCustomers{T: t, Cluster: nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  user:    {limit: 20, window: 1s}
  slots:   {limit: 2, hold: 1m}
  hourly:  {limit: 100, fixed: 1h, key: [params.org]}
  daily:   {limit: 100, period: day, key: [params.org]}
  monthly: {limit: 1000, period: month, key: [params.org], report: true}
routes:
  GET /orgs/:org/search: [user, monthly]
  GET /orgs/:org/export: [daily, monthly]
  GET /orgs/:org/events: [hourly]
  GET /me: [user]`), testclock.New())}
	c.run("decide --account ann --path /orgs/acme/search")
	const nothing = "1 nothing changed: no bucket counts the cost of this request. "
	for _, action := range []string{"charge", "refund"} {
		quota := func(flags string) string {
			return "To " + action + " 50 in a quota, give " + flags +
				" and the params of its key, without a route, a path or another bucket. "
		}
		for request, want := range map[string]string{
			"--path /orgs/acme/search":                        quota("--bucket monthly"),
			"--bucket user --bucket monthly --param org=acme": quota("--bucket monthly"),
			"--path /orgs/acme/export":                        quota("--bucket daily or --bucket monthly"),
			"--path /orgs/acme/events":                        quota("--bucket hourly"),
			"--path /me":                                      "",
			"--bucket slots":                                  "",
		} {
			got := c.firstLine("decide --account ann --cost 50 --action " + action + " " + request)
			same(t, action+" "+request, got, nothing+want+"Leave out --cost to "+action+" one request")
		}
	}
	const advised = "decide --cost 50 --bucket monthly --param org=acme --action "
	same(t, "charge", c.firstLine(advised+"charge"), "0 org=acme: charged 50; 51 of 1,000 used in monthly")
	same(t, "refund", c.firstLine(advised+"refund"), "0 org=acme: refunded 50; 1 of 1,000 used in monthly")
}

func TestDecideNamesTheFlagOfAMissingField(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, `version: 1
buckets:
  org:     {limit: 9, window: 1h, key: [params.org]}
  account: {limit: 9, window: 1h, key: [account]}
  ip:      {limit: 9, window: 1h, key: [ip64]}
  email:   {limit: 9, window: 1h, key: [email]}`), testclock.New())
	for bucket, want := range map[string]string{"org": "--param org=VALUE", "account": "--account", "ip": "--ip", "email": "--email"} {
		_, _, says := command("decide", "--action", "reset", "--bucket", bucket, "--http", c.Nodes[0].Self().HTTP)
		_, flag, _ := strings.Cut(says, "; add ")
		same(t, bucket, flag, want+"\n")
	}
}
