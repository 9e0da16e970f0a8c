package httpfront

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/apitest"
)

func parsed(t *testing.T, text string) *policy.Policy {
	t.Helper()
	p, _, err := file.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A new policy decides at once. Spent units stay spent, and no counter goes backwards.
func TestNewPolicyKeepsCounts(t *testing.T) {
	with := func(limit int, window string) string {
		return fmt.Sprintf("version: 1\nbuckets: {list: {limit: %d, window: %s}, other: {limit: 1, window: 1s}}\nroutes: {GET /list: [list]}\n", limit, window)
	}
	n := start(t, setup{rules: with(60, "10s")})
	ask := func(what string, limit, remaining int, reset string) {
		t.Helper()
		same(t, what, n.decide(peek(`{"route":"GET /list","caller":{"account":"1"}}`)),
			fmt.Sprintf(`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"list","allowed":true,"limit":%d,"remaining":%d,"retry_after":0,"reset_after":%s}]}`, limit, remaining, reset))
	}
	for range 30 {
		n.decide(`{"route":"GET /list","caller":{"account":"1"}}`)
	}
	ask("half used", 60, 30, "5")
	n.limiter.SetPolicy(parsed(t, with(6, "10s")))
	ask("a tenth of the limit", 6, 3, "5")
	n.limiter.SetPolicy(parsed(t, with(6, "1m")))
	ask("six times the window", 6, 3, "30")
	n.limiter.SetPolicy(parsed(t, with(60, "10s")))
	ask("as it was", 60, 30, "5")
	same(t, "counted", n.scrape("weir_decisions_total{", "weir_policy_reloads_total"), `weir_decisions_total{bucket="list",outcome="allowed"} 30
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
	n := start(t, setup{rules: with("limit: 10, window: 1h")})
	const ask = `{"route":"GET /list","caller":{"account":"1"}}`
	for range 10 {
		n.decide(ask)
	}
	for _, c := range []struct {
		rule  string
		waits float64 // seconds at most
	}{
		{"limit: 11, window: 1h", 327.273}, {"limit: 5, window: 1h", 720}, {"limit: 10, window: 1h", 360},
		{"limit: 10, window: 1m", 6}, {"limit: 10, window: 10h", 3600}, {"limit: 1, window: 1m", 60},
	} {
		n.limiter.SetPolicy(parsed(t, with(c.rule)))
		var got struct {
			Allowed bool
			Buckets []struct {
				RetryAfter float64 `json:"retry_after"`
			}
		}
		if err := json.Unmarshal([]byte(n.decide(ask)), &got); err != nil {
			t.Fatal(err)
		}
		if got.Allowed || got.Buckets[0].RetryAfter <= 0 || got.Buckets[0].RetryAfter > c.waits {
			t.Errorf("%s: %+v, want a refusal for at most %g s", c.rule, got, c.waits)
		}
	}
}

// A bucket that is not enforced counts and shows its result, but refuses nothing.
func TestShadowRefusesNothing(t *testing.T) {
	n := start(t, setup{rules: `
version: 1
buckets: {shadow: {limit: 1, window: 10s, enforce: false}, held: {limit: 2, window: 10s}}
routes: {GET /: [shadow, held]}
`})
	const ask = `{"route":"GET /","caller":{"account":"1","bot":true}}`
	const held = `"headers":{"X-RateLimit-Limit":"2","X-RateLimit-Remaining":"%[1]d","X-RateLimit-Reset":"%[3]d","X-RateLimit-Reset-After":"%[2]d","X-RateLimit-Bucket":"c20dea4d876b5b8f"}`
	second := n.front.config.Now().Unix()
	for i, shadow := range []string{
		`{"bucket":"shadow","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10,"enforced":false}`,
		`{"bucket":"shadow","allowed":false,"limit":1,"remaining":0,"retry_after":10,"reset_after":10,"enforced":false}`,
	} {
		same(t, "asked", n.decide(ask), fmt.Sprintf(`{"allowed":true,`+held+`,"effects":[],"degraded":false,"buckets":[`+shadow+
			`,{"bucket":"held","allowed":true,"limit":2,"remaining":%[1]d,"retry_after":0,"reset_after":%[2]d}]}`, 1-i, 5*(i+1), second+int64(5*(i+1))))
	}
	if got := n.decide(ask); !strings.HasPrefix(got, `{"allowed":false,"reason":"bucket","status":429,`) {
		t.Errorf("the enforced bucket refuses nothing: %s", got)
	}
	same(t, "counted", n.scrape("weir_decisions_total{"), `weir_decisions_total{bucket="held",outcome="allowed"} 2
weir_decisions_total{bucket="held",outcome="refused"} 1
weir_decisions_total{bucket="shadow",outcome="allowed"} 1
weir_decisions_total{bucket="shadow",outcome="refused"} 0
weir_decisions_total{bucket="shadow",outcome="shadow_refused"} 2
`)
}

// The endpoint returns the text of the policy, with an ETag. An invalid policy changes nothing;
// all places show the reason.
func TestPolicyEndpoints(t *testing.T) {
	n := start(t, setup{rules: oneBucket})
	r := n.send("GET", n.admin+"/v1/policy", "")
	same(t, "status", r.Status, 200)
	same(t, "policy", r.Body, oneBucket)
	same(t, "type", r.Header.Get("Content-Type"), "application/yaml")
	tag := `"` + n.limiter.Policy().Hash() + `"`
	same(t, "tag", r.Header.Get("ETag"), tag)
	same(t, "unchanged", n.sendAs("GET", n.admin+"/v1/policy", "", "If-None-Match", tag).Status, 304)

	reload := func() apitest.Reply {
		return n.sendAs("POST", n.admin+"/v1/policy/reload", "", "Content-Type", "application/json")
	}
	same(t, "no file", reload().Status, 400)
	other := parsed(t, "version: 1\nbuckets: {a: {limit: 1, window: 1s}}\n")
	n.front.admin.ReloadPolicy = func() ([]file.Problem, error) {
		n.limiter.SetPolicy(other)
		return []file.Problem{{File: "p.yaml", Line: 3, Text: "hm"}}, nil
	}
	same(t, "reloaded", reload().Body, `{"policy":"`+other.Hash()+`","warnings":["p.yaml:3: hm"]}`)
	same(t, "the hash of another policy", n.sendAs("GET", n.admin+"/v1/policy", "", "If-None-Match", tag).Status, 200)
	n.front.admin.ReloadPolicy = func() ([]file.Problem, error) {
		n.limiter.Reloads().Refused.Add(1)
		return nil, errors.New("p.yaml:2: no")
	}
	r = reload()
	same(t, "refused", r.Body, `{"type":"about:blank","title":"Bad Request","status":400,"detail":"p.yaml:2: no"}`)
	same(t, "counted", n.scrape("weir_policy_reloads_total"), "weir_policy_reloads_total{outcome=\"applied\"} 1\nweir_policy_reloads_total{outcome=\"refused\"} 1\n")
	same(t, "in force", n.limiter.Policy().Hash(), other.Hash())
}

// The routes show what a request can contain: a condition once, even if two buckets have it.
func TestRoutes(t *testing.T) {
	n := start(t, setup{rules: `version: 1
buckets: {search: {limit: 2, window: 1s}, "text::shop": {limit: 1, window: 1s}, fuzzy: {limit: 1, window: 1s}, export: {limit: 1, window: 1m, counts: cost}}
routes:
  GET /shops/:shop/:page: [search, "text::shop?fulltext", "fuzzy?fulltext", "export?all"]
  GET /health: []
`})
	same(t, "routes", n.send("GET", n.admin+"/v1/routes", "").Body, `{"routes":[`+
		`{"route":"GET /shops/:shop/:page","params":["shop","page"],"buckets":["search","text::shop","fuzzy","export"],"when":["fulltext","all"]},`+
		`{"route":"GET /health","params":[],"buckets":[],"when":[]}],"buckets":[`+
		`{"bucket":"search","params":[],"window":1,"counts":"requests","limit":2},`+
		`{"bucket":"text::shop","params":["shop"],"window":1,"counts":"requests","limit":1},`+
		`{"bucket":"fuzzy","params":[],"window":1,"counts":"requests","limit":1},`+
		`{"bucket":"export","params":[],"window":60,"counts":"cost","limit":1}]}`+"\n")
}

// An inspection returns the answer that a request would get, and the places of its buckets.
func TestInspect(t *testing.T) {
	n := start(t, setup{rules: oneBucket + `
allowances:
  try: {tries: {kind: bucket, key: account, limit: 1, window: 1h, code: TRIES}}
`})
	inspect := func(body string) apitest.Reply {
		return n.sendAs("POST", n.admin+"/v1/inspect", body, "Content-Type", "application/json")
	}
	n.decide(question)
	partition := func(body string) (number int) {
		answer := inspect(body).Body
		if _, err := fmt.Sscanf(answer[strings.LastIndex(answer, `"partition":`):], `"partition":%d,`, &number); err != nil {
			t.Fatalf("%v: %s", err, answer)
		}
		return number
	}
	var plan policy.Plan
	req := policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "1"}}
	err := n.limiter.Policy().Plan(&plan, n.keys, &req, policy.Arrival{Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // it takes nothing
		same(t, "a decision", inspect(question).Body, fmt.Sprintf(
			`{"decision":%s,"keys":[{"bucket":"plain","partition":%d,"owner":"n1","backup":""}],"caller_hash":"%016x"}`, n.decide(peek(question)), partition(question), plan.Caller))
	}
	const try = `{"operation":"try","subject":{"account":"1"}}`
	for range 2 {
		same(t, "an operation", inspect(try).Body, fmt.Sprintf(
			`{"decision":{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"try/tries","allowed":true,"limit":1,"remaining":1,"retry_after":0,"reset_after":0}]},"keys":[{"bucket":"try/tries","partition":%d,"owner":"n1","backup":""}]}`, partition(try)))
	}
	for body, want := range map[string]string{
		`[` + question + `]`:                    `"detail":"a JSON object is wanted, not an array"}`,
		`{"route":"GET /nowhere"}`:              `"field":"route"}`,
		`{"operation":"nothing"}`:               `"field":"operation"}`,
		`{"operation":1}`:                       `"field":"operation"}`,
		`{"operation":"try","subject":{"x":1}}`: `"field":"subject.x"}`,
		``:                                      `"detail":"malformed JSON at byte 0: unexpected end"}`,
	} {
		r := inspect(body)
		if r.Status != 400 || len(r.Body) < len(want) || r.Body[len(r.Body)-len(want):] != want {
			t.Errorf("%s: HTTP %d %s, want %s", body, r.Status, r.Body, want)
		}
	}
}
