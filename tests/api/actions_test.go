package api

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

const soldLimits = `
version: 1
global: {limit: 50, window: 50s}
buckets:
  requests: {limit: 6, window: 1m, flags: {PLUS: 12, PREMIUM: 60, SUSPENDED: 0}}
  tokens: {limit: 100, window: 1h, counts: cost, flags: {PREMIUM: 600}}
  export: {limit: 0, window: 1m, flags: {PREMIUM: 2}}
  mail: {limit: 1, window: 1m, keyed_by: email}
routes:
  POST /chat: [requests, tokens]
  POST /export: [export]
  POST /mail: [requests, mail]
allowances:
  invite:
    account: {kind: quota, key: account, limit: 0, window: 1m}
`

// onOneAndThree runs a test of soldLimits on one node and on three.
func onOneAndThree(t *testing.T, test func(t *testing.T, c *nodetest.Cluster)) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			if nodes > 1 {
				effort.Long(t)
			}
			test(t, nodetest.Start(t, nodes, nodetest.ParsePolicy(t, soldLimits), testclock.New(), exact))
		})
	}
}

// outline returns a decision in short, with remaining/limit and any retry_after of each bucket.
func outline(d nodetest.Decision) string {
	text := "allowed"
	if !d.Allowed {
		text = fmt.Sprint(d.Reason, " ", d.Status)
	}
	for _, b := range d.Buckets {
		text += fmt.Sprintf(", %s %d/%d", b.Bucket, b.Remaining, b.Limit)
		if b.RetryAfter > 0 {
			text += fmt.Sprintf(" wait %v", b.RetryAfter)
		}
	}
	return text
}

// exchange is the members of a request, with the outline of its decision.
type exchange struct{ members, want string }

func converse(t *testing.T, c *nodetest.Cluster, exchanges ...exchange) {
	t.Helper()
	for _, e := range exchanges {
		same(t, e.members, outline(nodetest.Parse[nodetest.Decision](t, c.Decide("{"+e.members+"}"))), e.want)
	}
}

const annChats = `"route":"POST /chat","caller":{"account":"ann"}`

func TestDebtRefusesUntilItHasDrained(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		const yes, no = `{"allowed":true,"degraded":false,"checks":[{"allowed":true,`, `{"allowed":false,"reason":"bucket","degraded":false,"checks":[{"allowed":false,`
		for _, step := range []struct {
			after       time.Duration
			action      string
			cost, limit int
			want        string
		}{
			{0, "take", 40, 100, yes + `"limit":100,"remaining":60,"retry_after":0,"reset_after":1440`},
			{0, "refund", 10, 100, yes + `"limit":100,"remaining":70,"retry_after":0,"reset_after":1080`},
			{0, "charge", 220, 100, yes + `"limit":100,"remaining":0,"retry_after":5436,"reset_after":9000,"debt":150`},
			{0, "peek", 1, 100, no + `"limit":100,"remaining":0,"retry_after":5436,"reset_after":9000,"debt":150`},
			{0, "take", 1, 100, no + `"limit":100,"remaining":0,"retry_after":5436,"reset_after":9000,"debt":150`},
			{0, "take", 1, 600, no + `"limit":600,"remaining":0,"retry_after":5406,"reset_after":9000,"debt":900`},
			{0, "take", 0, 100, yes + `"limit":100,"remaining":0,"retry_after":0,"reset_after":9000,"debt":150`},
			{0, "take", 0, 0, no + `"limit":0,"remaining":0,"retry_after":3600,"reset_after":3600`},
			{0, "refund", 500, 0, yes + `"limit":0,"remaining":0,"retry_after":3600,"reset_after":3600`},
			{5436*time.Second - 1, "take", 1, 100, no + `"limit":100,"remaining":0,"retry_after":0.001,"reset_after":3564.001`},
			{1, "take", 1, 100, yes + `"limit":100,"remaining":0,"retry_after":0,"reset_after":3600`},
			{0, "take", 1, 100, no + `"limit":100,"remaining":0,"retry_after":36,"reset_after":3600`},
			{0, "charge", 1_000_000, 100, yes + `"limit":100,"remaining":0,"retry_after":36036,"reset_after":39600,"debt":1000`},
			{0, "refund", 500, 100, yes + `"limit":100,"remaining":0,"retry_after":18036,"reset_after":21600,"debt":500`},
			{0, "reset", 1, 100, yes + `"limit":100,"remaining":100,"retry_after":0,"reset_after":0`},
		} {
			c.Clock.Advance(step.after)
			body := fmt.Sprintf(`{"action":%q,"checks":[{"key":"k","limit":%d,"window":"1h","cost":%d}]}`, step.action, step.limit, step.cost)
			same(t, body, c.Check(body), step.want+`,"never":false}]}`)
		}
	})
}

func TestSettlingIsNoSecondRequest(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		steps := []exchange{
			{annChats + `,"cost":40`, "allowed, global 49/50, requests 5/6, tokens 60/100"},
			{annChats + `,"action":"refund","cost":10`, "allowed, tokens 70/100"},
			{annChats + `,"action":"charge","cost":0`, "allowed, tokens 70/100"},
			{annChats + `,"action":"charge","cost":220`, "allowed, tokens 0/100 wait 5436"},
			{annChats + `,"action":"peek"`, "bucket 429, global 49/50, requests 5/6, tokens 0/100 wait 5436"},
			{annChats + `,"cost":0`, "allowed, global 48/50, requests 4/6, tokens 0/100"},
			{annChats + `,"action":"refund"`, "allowed, global 49/50, requests 5/6"},
			{annChats + `,"action":"charge"`, "allowed, global 48/50, requests 4/6"},
			{annChats + `,"action":"charge","limits":{"requests":1}`, "allowed, global 47/50, requests 0/1 wait 60"}, // no debt
			{`"route":"POST /chat","caller":{"ip":"192.0.2.1"},"action":"peek"`, "allowed, global 50/50, requests 6/6, tokens 100/100"},
			{`"buckets":["tokens"],"caller":{"account":"ann"},"action":"reset"`, "allowed, global 50/50, tokens 100/100"},
			{annChats, "bucket 429, global 49/50, requests 0/6 wait 10"},
			{annChats + `,"action":"reset"`, "allowed, global 50/50, requests 6/6, tokens 100/100"},
		}
		converse(t, c, steps...)
		var array []string
		for _, step := range steps {
			array = append(array, "{"+step.members+"}")
		}
		for i, d := range nodetest.Parse[[]nodetest.Decision](t, c.Decide("["+strings.Join(array, ",")+"]")) {
			same(t, "in an array: "+array[i], outline(d), steps[i].want)
		}
	})
}

func TestOwnLimitsBeatFlagsAndHighestFlagCounts(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		with := func(flags string) string {
			return `"route":"POST /chat","action":"peek","caller":{"account":"ann","flags":[` + flags + `]}`
		}
		converse(t, c,
			exchange{annChats + `,"cost":50`, "allowed, global 49/50, requests 5/6, tokens 50/100"},
			exchange{with(`"PLUS"`), "allowed, global 49/50, requests 10/12, tokens 50/100"},
			exchange{with(`"PLUS","PREMIUM","SUSPENDED"`), "allowed, global 49/50, requests 50/60, tokens 300/600"},
			exchange{with(`"SUSPENDED"`), "bucket 429, global 49/50, requests 0/0 wait 60, tokens 50/100"},
			exchange{with(`"PREMIUM"`) + `,"limits":{"tokens":10,"global":100,"export":0}`, "allowed, global 98/100, requests 50/60, tokens 5/10"},
			exchange{with(`"PREMIUM"`) + `,"limits":{"tokens":null}`, "allowed, global 49/50, requests 50/60, tokens 300/600"},
		)
	})
}

func TestBanRefusesAndLeavesTheBucketAlone(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		same(t, "in the policy", c.Decide(`{"route":"POST /export","caller":{"account":"bob"}}`),
			`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"60","X-RateLimit-Scope":"user","X-RateLimit-Limit":"0","X-RateLimit-Remaining":"0",`+
				`"X-RateLimit-Reset":"1767225660","X-RateLimit-Reset-After":"60","X-RateLimit-Bucket":"d46aee08cc49f6d1"},`+
				`"body":{"code":"RATE_LIMITED","message":"You are doing that too often. Please wait a moment and try again.","global":false,"retry_after":60},`+
				`"effects":[],"degraded":false,"buckets":[{"bucket":"global","allowed":true,"limit":50,"remaining":49,"retry_after":0,"reset_after":1},`+
				`{"bucket":"export","allowed":false,"limit":0,"remaining":0,"retry_after":60,"reset_after":60}]}`)
		const banned = annChats + `,"limits":{"tokens":0}`
		converse(t, c,
			exchange{`"route":"POST /export","caller":{"account":"bob","flags":["PREMIUM"]}`, "allowed, global 48/50, export 1/2"},
			exchange{annChats + `,"cost":40`, "allowed, global 49/50, requests 5/6, tokens 60/100"},
			exchange{banned + `,"cost":0`, "bucket 429, global 48/50, requests 4/6, tokens 0/0 wait 3600"},
			exchange{banned + `,"cost":9,"action":"charge"`, "allowed, tokens 0/0 wait 3600"},
			exchange{banned + `,"cost":5,"action":"refund"`, "allowed, tokens 0/0 wait 3600"},
			exchange{annChats, "allowed, global 47/50, requests 3/6, tokens 59/100"},
		)
		for range 9 { // no node may shorten the wait, as it does in cached refusals
			converse(t, c, exchange{annChats + `,"limits":{"global":0}`, "global 429, global 0/0 wait 50"})
		}
		invited := nodetest.Parse[nodetest.Decision](t, c.Allowance("invite", `{"subject":{"account":"ann"}}`))
		same(t, "an operation", outline(invited), "bucket 429, invite/account 0/0 wait 60")
	})
}

func TestCostAboveLimitAsksForOneWindow(t *testing.T) {
	t.Parallel()
	c := oneBy(t, soldLimits+"ratelimit_headers: draft-10\n")
	d := nodetest.Parse[nodetest.Decision](t, c.Decide(`{`+annChats+`,"cost":101}`))
	same(t, "decision", outline(d), "bucket 429, global 49/50, requests 5/6, tokens 100/100")
	same(t, "details", fmt.Sprintln(d.Buckets[2].Never, d.Body["retry_after"], d.Headers["Retry-After"], d.Headers["X-RateLimit-Remaining"], d.Headers["RateLimit"]),
		`true 3600 3600 0 "tokens";r=100;t=3600`+"\n")
}

func TestModeAllSpendsNothingIfRefused(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		const mail = `"route":"POST /mail","caller":{"account":"ann"},"mode":"all","email":`
		converse(t, c,
			exchange{annChats + `,"mode":"all","cost":70`, "allowed, global 49/50, requests 5/6, tokens 30/100"},
			exchange{annChats + `,"mode":"all","cost":70`, "bucket 429, global 49/50, requests 5/6, tokens 30/100 wait 1440"},
			exchange{annChats + `,"cost":70`, "bucket 429, global 48/50, requests 4/6, tokens 30/100 wait 1440"},
			exchange{mail + `"a@example.com"`, "allowed, global 47/50, requests 3/6, mail 0/1"},
			exchange{mail + `"a@example.com"`, "bucket 429, global 47/50, requests 3/6, mail 0/1 wait 60"},
			exchange{mail + `"b@example.com","limits":{"requests":0}`, "bucket 429, global 47/50, requests 0/0 wait 60"},
			exchange{mail + `"b@example.com"`, "allowed, global 46/50, requests 2/6, mail 0/1"},
			exchange{mail + `"b@example.com","action":"refund"`, "allowed, global 47/50, requests 3/6, mail 1/1"},
		)
	})
}

// Six calls reserve 20 of 100 at once. The five that are admitted use 130 each.
func TestParallelCallsReserveAndSettle(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *nodetest.Cluster) {
		parallel := func(n int, members string) string {
			var allowed atomic.Int64
			var calls sync.WaitGroup
			for range n {
				calls.Go(func() {
					if nodetest.Parse[nodetest.Decision](t, c.Decide("{"+annChats+members+"}")).Allowed {
						allowed.Add(1)
					}
				})
			}
			calls.Wait()
			return fmt.Sprint(allowed.Load())
		}
		same(t, "admitted", parallel(6, `,"cost":20,"mode":"all"`), "5")
		same(t, "charged", parallel(5, `,"cost":110,"action":"charge"`), "5")
		converse(t, c, exchange{annChats, "bucket 429, global 44/50, requests 0/6, tokens 0/100 wait 19836"}) // 551 units
	})
}

func TestBlockedCallerIsStillCharged(t *testing.T) {
	t.Parallel()
	c := oneBy(t, soldLimits)
	block := strings.NewReader(`{"caller":{"account":"ann"},"for":"1h"}`)
	if status, answer := nodetest.ReadAnswer(c.HTTP.Post("http://"+c.Nodes[0].Self().Admin+"/v1/block", "application/json", block)); status != http.StatusOK {
		t.Fatal(answer)
	}
	converse(t, c, exchange{annChats, "blocked 429"}, exchange{annChats + `,"action":"charge","cost":30`, "allowed, tokens 70/100"})
}

func TestWhyKnowsOwnLimitAndLatestCost(t *testing.T) {
	t.Parallel()
	c := oneBy(t, soldLimits)
	for _, cost := range []string{"10", "1", "2"} {
		c.Decide(`{` + annChats + `,"limits":{"tokens":10},"cost":` + cost + `}`)
	}
	_, answer := nodetest.ReadAnswer(c.HTTP.Post("http://"+c.Nodes[0].Self().Admin+"/v1/why", "application/json", strings.NewReader(`{"account":"ann"}`)))
	if !strings.Contains(answer, `"retry_after":720}`) {
		t.Errorf("two units of ten an hour drain in 720 s, but: %s", answer)
	}
}
