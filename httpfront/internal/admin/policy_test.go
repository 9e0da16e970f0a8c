package admin_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/apitest"
)

// The endpoint returns the text of the policy, with an ETag. An invalid policy changes nothing;
// all places show the reason.
func TestPolicyEndpoints(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	r := n.Send("GET", n.Admin+"/v1/policy", "")
	same(t, "status", r.Status, 200)
	same(t, "policy", r.Body, oneBucket)
	same(t, "type", r.Header.Get("Content-Type"), "application/yaml")
	tag := `"` + n.Limiter.Policy().Hash() + `"`
	same(t, "tag", r.Header.Get("ETag"), tag)
	same(t, "unchanged", n.SendAs("GET", n.Admin+"/v1/policy", "", "If-None-Match", tag).Status, 304)

	reload := func() apitest.Reply {
		return n.SendAs("POST", n.Admin+"/v1/policy/reload", "", "Content-Type", "application/json")
	}
	same(t, "no file", reload().Status, 400)
	other := parsed(t, "version: 1\nbuckets: {a: {limit: 1, window: 1s}}\n")
	n.ReloadPolicy = func() ([]file.Problem, error) {
		n.Limiter.SetPolicy(other)
		return []file.Problem{{File: "p.yaml", Line: 3, Text: "hm"}}, nil
	}
	same(t, "reloaded", reload().Body, `{"policy":"`+other.Hash()+`","warnings":["p.yaml:3: hm"]}`)
	same(t, "the hash of another policy", n.SendAs("GET", n.Admin+"/v1/policy", "", "If-None-Match", tag).Status, 200)
	n.ReloadPolicy = func() ([]file.Problem, error) {
		n.Limiter.Engine().Reloads.Refused.Add(1)
		return nil, errors.New("p.yaml:2: no")
	}
	r = reload()
	same(t, "refused", r.Body, `{"type":"about:blank","title":"Bad Request","status":400,"detail":"p.yaml:2: no"}`)
	same(t, "counted", n.Scrape("weir_policy_reloads_total"), "weir_policy_reloads_total{outcome=\"applied\"} 1\nweir_policy_reloads_total{outcome=\"refused\"} 1\n")
	same(t, "in force", n.Limiter.Policy().Hash(), other.Hash())
}

// The routes show what a request can contain: a condition once, even if two buckets have it.
func TestRoutes(t *testing.T) {
	n := start(t, setup{Rules: `version: 1
buckets: {search: {limit: 2, window: 1s}, "text::shop": {limit: 1, window: 1s}, fuzzy: {limit: 1, window: 1s}, export: {limit: 1, window: 1m, counts: cost}}
routes:
  GET /shops/:shop/:page: [search, "text::shop?fulltext", "fuzzy?fulltext", "export?all"]
  GET /health: []
`})
	same(t, "routes", n.Send("GET", n.Admin+"/v1/routes", "").Body, `{"routes":[`+
		`{"route":"GET /shops/:shop/:page","params":["shop","page"],"buckets":["search","text::shop","fuzzy","export"],"when":["fulltext","all"]},`+
		`{"route":"GET /health","params":[],"buckets":[],"when":[]}],"buckets":[`+
		`{"bucket":"search","params":[],"window":1,"counts":"requests","limit":2},`+
		`{"bucket":"text::shop","params":["shop"],"window":1,"counts":"requests","limit":1},`+
		`{"bucket":"fuzzy","params":[],"window":1,"counts":"requests","limit":1},`+
		`{"bucket":"export","params":[],"window":60,"counts":"cost","limit":1}]}`+"\n")
}

// An inspection returns the answer that a request would get, and the places of its buckets.
func TestInspect(t *testing.T) {
	n := start(t, setup{Rules: oneBucket + `
allowances:
  try: {tries: {kind: bucket, key: account, limit: 1, window: 1h, code: TRIES}}
`})
	inspect := func(body string) apitest.Reply {
		return n.SendAs("POST", n.Admin+"/v1/inspect", body, "Content-Type", "application/json")
	}
	n.Decide(question)
	partition := func(body string) (number int) {
		answer := inspect(body).Body
		if _, err := fmt.Sscanf(answer[strings.LastIndex(answer, `"partition":`):], `"partition":%d,`, &number); err != nil {
			t.Fatalf("%v: %s", err, answer)
		}
		return number
	}
	var plan policy.Plan
	req := policy.Request{Route: "GET /plain", Caller: policy.Caller{Account: "1"}}
	err := n.Limiter.Policy().Plan(&plan, n.Keys, &req, policy.Arrival{Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // it takes nothing
		same(t, "a decision", inspect(question).Body, fmt.Sprintf(
			`{"decision":%s,"keys":[{"bucket":"plain","partition":%d,"owner":"n1","backup":""}],"caller_hash":"%016x"}`, n.Decide(peek(question)), partition(question), plan.Caller))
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

const sharedBuckets = `
version: 1
credentials: [api_key]
buckets:
  prompt:  {limit: 9, period: month, starts: 17, zone: Europe/Berlin, key: [params.org, ip64], optional: true, counts: costs.prompt}
  running: {limit: 2, hold: 2m, key: []}
routes: {"*": [prompt, running]}
`

func TestRoutesAndInspectDescribeKeysPeriodsAndSlots(t *testing.T) {
	n := start(t, setup{Rules: sharedBuckets})
	same(t, "routes", n.Send("GET", n.Admin+"/v1/routes", "").Body,
		`{"routes":[{"route":"*","params":[],"buckets":["prompt","running"],"when":[]}],"buckets":[`+
			`{"bucket":"prompt","params":[],"window":2678400,"counts":"costs.prompt","limit":9,"key":["params.org","ip64"],"optional":true,`+
			`"period":"month","zone":"Europe/Berlin","starts":"17"},`+
			`{"bucket":"running","params":[],"window":120,"counts":"requests","limit":2,"key":[],"hold":120}],"credentials":["api_key"]}`+"\n")
	_, place, _ := strings.Cut(post(n, "/v1/inspect", `{"route":"GET /a","action":"release","hold":"00"}`), `"backup":"",`)
	same(t, "inspected", place, `"key":[],"hold":120}]}`)
}

func TestRoutesShowTheirCosts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {a: {limit: 9, window: 1s}, b: {limit: 9, window: 1s}}\nroutes: {ANY /: [{b: 0}, {a: 2}]}"})
	routes, _, _ := strings.Cut(n.Send("GET", n.Admin+"/v1/routes", "").Body, "}],")
	same(t, "routes", routes, `{"routes":[{"route":"ANY /","params":[],"buckets":["b","a"],"when":[],"costs":{"a":2,"b":0}`)
}

func TestRoutesShowLimitsApartFromBursts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {api: {limit: 100, window: 1s, burst: 500}, closed: {limit: 0, window: 1s}}"})
	same(t, "routes", n.Send("GET", n.Admin+"/v1/routes", "").Body, `{"routes":[],"buckets":[`+
		`{"bucket":"api","params":[],"window":5,"counts":"requests","limit":100,"burst":500,"per":1},`+
		`{"bucket":"closed","params":[],"window":1,"counts":"requests","limit":0}]}`+"\n")
}
