package httpfront

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// A new policy decides at once. Spent units stay spent, and no counter goes backwards.
func TestNewPolicyKeepsCounts(t *testing.T) {
	with := func(limit int, window string) string {
		return fmt.Sprintf("version: 1\nbuckets: {list: {limit: %d, window: %s}, other: {limit: 1, window: 1s}}\nroutes: {GET /list: [list]}\n", limit, window)
	}
	n := start(t, setup{Rules: with(60, "10s")})
	ask := func(what string, limit, remaining int, reset string) {
		t.Helper()
		same(t, what, n.Decide(peek(`{"route":"GET /list","caller":{"account":"1"}}`)),
			fmt.Sprintf(`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"list","allowed":true,"limit":%d,"remaining":%d,"retry_after":0,"reset_after":%s}]}`, limit, remaining, reset))
	}
	for range 30 {
		n.Decide(`{"route":"GET /list","caller":{"account":"1"}}`)
	}
	ask("half used", 60, 30, "5")
	n.Limiter.SetPolicy(parsed(t, with(6, "10s")))
	ask("a tenth of the limit", 6, 3, "5")
	n.Limiter.SetPolicy(parsed(t, with(6, "1m")))
	ask("six times the window", 6, 3, "30")
	n.Limiter.SetPolicy(parsed(t, with(60, "10s")))
	ask("as it was", 60, 30, "5")
	same(t, "counted", n.Scrape("weir_decisions_total{", "weir_policy_reloads_total"), `weir_decisions_total{bucket="list",outcome="allowed"} 30
weir_decisions_total{bucket="list",outcome="refused"} 0
weir_decisions_total{bucket="other",outcome="allowed"} 0
weir_decisions_total{bucket="other",outcome="refused"} 0
weir_policy_reloads_total{outcome="applied"} 3
weir_policy_reloads_total{outcome="refused"} 0
`)
}

// A changed limit or window never admits an exhausted caller at once. A shorter window shortens
// the wait.
func TestExhaustedBucketStaysExhausted(t *testing.T) {
	with := func(rule string) string {
		return "version: 1\nbuckets: {list: {" + rule + "}}\nroutes: {GET /list: [list]}\n"
	}
	n := start(t, setup{Rules: with("limit: 10, window: 1h")})
	const ask = `{"route":"GET /list","caller":{"account":"1"}}`
	for range 10 {
		n.Decide(ask)
	}
	for _, c := range []struct {
		rule  string
		waits float64 // seconds at most
	}{
		{"limit: 11, window: 1h", 327.273}, {"limit: 5, window: 1h", 720}, {"limit: 10, window: 1h", 360},
		{"limit: 10, window: 1m", 6}, {"limit: 10, window: 10h", 3600}, {"limit: 1, window: 1m", 60},
	} {
		n.Limiter.SetPolicy(parsed(t, with(c.rule)))
		var got struct {
			Allowed bool
			Buckets []struct {
				RetryAfter float64 `json:"retry_after"`
			}
		}
		if err := json.Unmarshal([]byte(n.Decide(ask)), &got); err != nil {
			t.Fatal(err)
		}
		if got.Allowed || got.Buckets[0].RetryAfter <= 0 || got.Buckets[0].RetryAfter > c.waits {
			t.Errorf("%s: %+v, want a refusal for at most %g s", c.rule, got, c.waits)
		}
	}
}

// A bucket that is not enforced counts and shows its result, but refuses nothing.
func TestShadowRefusesNothing(t *testing.T) {
	n := start(t, setup{Rules: `
version: 1
buckets: {shadow: {limit: 1, window: 10s, enforce: false}, held: {limit: 2, window: 10s}}
routes: {GET /: [shadow, held]}
`})
	const ask = `{"route":"GET /","caller":{"account":"1","bot":true}}`
	const held = `"headers":{"X-RateLimit-Limit":"2","X-RateLimit-Remaining":"%[1]d","X-RateLimit-Reset":"%[3]d","X-RateLimit-Reset-After":"%[2]d","X-RateLimit-Bucket":"c20dea4d876b5b8f"}`
	second := n.Front.(*Front).config.Now().Unix()
	for i, shadow := range []string{
		`{"bucket":"shadow","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10,"enforced":false}`,
		`{"bucket":"shadow","allowed":false,"limit":1,"remaining":0,"retry_after":10,"reset_after":10,"enforced":false}`,
	} {
		same(t, "asked", n.Decide(ask), fmt.Sprintf(`{"allowed":true,`+held+`,"effects":[],"degraded":false,"buckets":[`+shadow+
			`,{"bucket":"held","allowed":true,"limit":2,"remaining":%[1]d,"retry_after":0,"reset_after":%[2]d}]}`, 1-i, 5*(i+1), second+int64(5*(i+1))))
	}
	if got := n.Decide(ask); !strings.HasPrefix(got, `{"allowed":false,"reason":"bucket","status":429,`) {
		t.Errorf("the enforced bucket refuses nothing: %s", got)
	}
	same(t, "counted", n.Scrape("weir_decisions_total{"), `weir_decisions_total{bucket="held",outcome="allowed"} 2
weir_decisions_total{bucket="held",outcome="refused"} 1
weir_decisions_total{bucket="shadow",outcome="allowed"} 1
weir_decisions_total{bucket="shadow",outcome="refused"} 0
weir_decisions_total{bucket="shadow",outcome="shadow_refused"} 2
`)
}

// Header, body and bucket of one refusal show one and the same number.
func TestOneNumberForADelay(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {odd: {limit: 7, window: 10s, scope: shared}}\nroutes: {GET /odd: [odd]}\n"})
	const request = `{"route":"GET /odd","caller":{"account":"1"}}`
	n.Decide("[" + request + "," + request + "," + request + "," + request + "," + request + "," + request + "," + request + "]")
	n.Clock.Advance(1)
	same(t, "a nanosecond later", n.Decide(request),
		`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"2","X-RateLimit-Scope":"shared","X-RateLimit-Limit":"7","X-RateLimit-Remaining":"0",`+
			`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"990cb8ebd0afb715"},`+
			`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":1.429},"effects":[],"degraded":false,`+
			`"buckets":[{"bucket":"odd","allowed":false,"limit":7,"remaining":0,"retry_after":1.429,"reset_after":10}]}`)
	n.Clock.Advance(1_428_571_426)
	if a := n.Decide(request); !strings.HasPrefix(a, `{"allowed":false,`) {
		t.Errorf("a nanosecond early: %s", a)
	}
	n.Clock.Advance(1)
	if a := n.Decide(request); !strings.HasPrefix(a, `{"allowed":true,`) {
		t.Errorf("after the exact delay: %s", a)
	}
}
