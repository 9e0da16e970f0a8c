package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// published is a node with the policy of a public API. Its clock begins at midnight UTC.
type published struct{ *nodetest.Cluster }

func startPublished(t *testing.T, api string) published {
	t.Parallel()
	rules := nodetest.ParsePolicy(t, nodetest.ReadFile(t, "testdata/published/"+api+".yaml"))
	return published{nodetest.Start(t, 1, rules, testclock.New())}
}

// expect sends a request n times, and compares how many were allowed and the last answer.
func (p published) expect(n int, line, fields, want string) {
	p.T.Helper()
	method, path, _ := strings.Cut(line, " ")
	var answers []struct {
		Allowed     bool
		Status      int
		Delay       float64
		Headers     map[string]string
		Body, Error json.RawMessage
	}
	text := p.Decide(nodetest.Array(n, fmt.Sprintf(`{"method":%q,"path":%q,%s}`, method, path, fields)))
	if err := json.Unmarshal([]byte(text), &answers); err != nil {
		p.T.Fatal(err)
	}
	allowed, last := 0, answers[n-1]
	for _, a := range answers {
		if a.Allowed {
			allowed++
		}
	}
	got := fmt.Sprintf("%d allowed; %d", allowed, cmp.Or(last.Status, http.StatusOK))
	if last.Delay > 0 {
		got += fmt.Sprint(" delay=", last.Delay)
	}
	for _, name := range slices.Sorted(maps.Keys(last.Headers)) {
		got += " " + name + "=" + last.Headers[name]
	}
	if got = strings.TrimSpace(fmt.Sprintf("%s %s%s", got, string(last.Body), string(last.Error))); got != want {
		p.T.Errorf("%s, %s:\n got %s\nwant %s", line, fields, got, want)
	}
}

func (p published) override(body string) {
	p.T.Helper()
	status, answer := nodetest.ReadAnswer(p.HTTP.Post("http://"+p.Nodes[0].Self().Admin+"/v1/overrides", "application/json", strings.NewReader(body)))
	if status != http.StatusOK {
		p.T.Fatal(status, answer)
	}
}

// onPlan returns the field caller of a request.
func onPlan(account, flag string) string {
	return fmt.Sprintf(`"caller":{"account":%q,"application":"app","ip":"192.0.2.1","flags":[%q]}`, account, flag)
}

func TestLimitsOfHubSpot(t *testing.T) {
	p := startPublished(t, "hubspot")
	const daily, interval = "X-HubSpot-RateLimit-Daily-Remaining=", "X-HubSpot-RateLimit-Interval-Milliseconds=10000 X-HubSpot-RateLimit-Max="
	ann := onPlan("ann", "FREE")
	p.expect(100, "GET /crm/deals", ann, "100 allowed; 200 "+daily+"249900 "+interval+"100")
	p.expect(6, "POST /crm/deals/search", ann, "5 allowed; 429 Retry-After=1 "+daily+`249895 {"errorType":"RATE_LIMIT","policyName":"SECONDLY"}`)
	p.Clock.Advance(9900 * time.Millisecond)
	p.expect(1, "PATCH /crm/deals/7", ann, "0 allowed; 429 Retry-After=1 "+daily+"249895 "+interval+`100 {"errorType":"RATE_LIMIT","policyName":"TEN_SECONDLY_ROLLING"}`)
	p.expect(1, "GET /crm/deals", onPlan("bob", "OAUTH"), "1 allowed; 200 "+interval+"100")

	p.override(`[{"account":"cy","zone":"Asia/Tokyo"},{"account":"cy","name":"1","extra":{"DAILY":1000000}},{"account":"cy","name":"2","extra":{"DAILY":1000000}}]`)
	p.expect(2, "GET /crm/deals", onPlan("cy", "PRO"), "2 allowed; 200 "+daily+"2624998 "+interval+"190")
	p.Clock.Advance(15 * time.Hour) // past midnight in Tokyo
	p.expect(1, "GET /crm/deals", onPlan("cy", "PRO"), "1 allowed; 200 "+daily+"2624999 "+interval+"190")
	p.expect(1, "GET /crm/deals", ann, "1 allowed; 200 "+daily+"249894 "+interval+"100")
}

func TestLimitsOfSalesforce(t *testing.T) {
	p := startPublished(t, "salesforce")
	acme := onPlan("acme", "")
	p.override(`{"account":"acme","name":"licences","extra":{"api":15000}}`)
	p.expect(3, "GET /data/query", acme, "3 allowed; 200 Sforce-Limit-Info=api-usage=3/115000")
	p.Clock.Advance(23 * time.Hour)
	p.expect(1, "GET /data/query", acme, "1 allowed; 200 Sforce-Limit-Info=api-usage=4/115000")
	p.Clock.Advance(3 * time.Hour)
	p.expect(1, "GET /data/query", acme, "1 allowed; 200 Sforce-Limit-Info=api-usage=2/115000")

	p.override(`{"account":"trial","limits":{"batches":2}}`) // 15,000 would take long
	p.expect(1, "POST /async/job/1/batch", onPlan("trial", ""), "1 allowed; 200 Sforce-Limit-Info=api-usage=1/100000")
	p.expect(2, "PUT /data/jobs/ingest/2/batches", onPlan("trial", ""),
		`1 allowed; 403 Retry-After=86400 Sforce-Limit-Info=api-usage=2/100000 [{"errorCode":"REQUEST_LIMIT_EXCEEDED"}]`)
}

func TestLimitsOfTwilio(t *testing.T) {
	p := startPublished(t, "twilio")
	ann := onPlan("ann", "")
	p.expect(3, "POST /Senders/1/Messages", ann+`,"can_wait":true,"cost":10`, "3 allowed; 200 delay=20")
	p.expect(1, "POST /Senders/2/Messages", ann+`,"can_wait":true`, "1 allowed; 200")
	p.override(`{"account":"bob","limits":{"messages":2}}`) // 2,000 would take long
	p.expect(3, "POST /Messages", onPlan("bob", ""), `2 allowed; 429 Retry-After=1 {"code":63017}`)
	p.expect(101, "GET /Calls", ann, `100 allowed; 429 Retry-After=1 {"code":20429}`)
	p.expect(6, "POST /Verifications/555", ann, `5 allowed; 429 Retry-After=600 {"code":60203}`)
	p.expect(1, "POST /Verifications/555", ann+`,"action":"reset"`, "1 allowed; 200") // a code was checked
	p.expect(5, "POST /Verifications/555", ann, "5 allowed; 200")
	p.Clock.Advance(10 * time.Minute)
	p.expect(5, "POST /Verifications/555", ann, "5 allowed; 200")
}

func TestLimitsOfX(t *testing.T) {
	p := startPublished(t, "x")
	state := func(limit, remaining, reset int) string {
		return fmt.Sprintf("x-rate-limit-limit=%d x-rate-limit-remaining=%d x-rate-limit-reset=%d", limit, remaining, testclock.Epoch+reset)
	}
	const refusal = ` {"errors":[{"code":88}]}`
	p.Clock.Advance(100 * time.Second)
	p.expect(2, "GET /2/tweets/7", onPlan("ann", "FREE"), "1 allowed; 429 Retry-After=900 "+state(1, 0, 1000)+refusal)
	p.expect(1, "GET /2/tweets", onPlan("ann", "FREE"), "1 allowed; 200 "+state(1, 0, 1000))
	p.expect(1, "GET /2/tweets", onPlan("bob", "PRO"), "1 allowed; 200 "+state(900, 899, 1000))
	p.expect(18, "POST /2/tweets", onPlan("ann", "FREE"), "17 allowed; 429 Retry-After=5083 "+state(17, 0, 86500)+refusal)
	p.expect(101, "POST /2/tweets", onPlan("bob", "PRO"), "100 allowed; 429 Retry-After=9 "+state(100, 0, 1000)+refusal)
	p.expect(1, "GET /2/tweets/search/recent", onPlan("ann", "FREE"), "1 allowed; 200 "+state(300, 299, 1000))
	p.expect(1, "GET /2/tweets/search/recent", onPlan("app", "APP_ONLY"), "1 allowed; 200 "+state(450, 449, 1000))
}

func TestLimitsOfBinance(t *testing.T) {
	p := startPublished(t, "binance")
	ann := onPlan("ann", "")
	p.Clock.Advance(3 * time.Second)
	p.expect(101, "POST /api/v3/order", ann, `100 allowed; 429 Retry-After=7 X-MBX-ORDER-COUNT-10S=100 X-MBX-USED-WEIGHT-1M=101 {"code":-1015}`)
	p.Decide(`{"buckets":["orders","daily"],"action":"refund",` + ann + "}") // an order was filled
	p.expect(1, "POST /api/v3/order", ann, "1 allowed; 200 X-MBX-ORDER-COUNT-10S=100 X-MBX-ORDER-COUNT-1D=100 X-MBX-USED-WEIGHT-1M=102")
	p.expect(24, "GET /api/v3/depth", ann, `23 allowed; 429 Retry-After=57 X-MBX-USED-WEIGHT-1M=5852 {"code":-1003}`)
	same(t, "raw requests", p.DecideMany(1, `{"buckets":["raw"],"action":"peek",`+ann+"}")[0].Buckets[0].Used, 126)
}

func TestLimitsOfDockerHub(t *testing.T) {
	p := startPublished(t, "docker")
	const manifest, anonymous = " /v2/alpine/manifests/latest", `"caller":{"ip":"2001:db8::1"}`
	const spent = "ratelimit-limit=10;w=3600 ratelimit-remaining=0;w=3600"
	p.expect(3, "HEAD"+manifest, anonymous, "3 allowed; 200 ratelimit-limit=10;w=3600 ratelimit-remaining=10;w=3600")
	p.expect(10, "GET"+manifest, anonymous, "10 allowed; 200 "+spent)
	p.expect(1, "GET"+manifest, `"caller":{"ip":"2001:db8::2"}`,
		"0 allowed; 429 Content-Type=text/plain; charset=utf-8 Retry-After=3600 "+spent+` "You have reached your pull rate limit."`)
	p.expect(1, "HEAD"+manifest, anonymous, "1 allowed; 200 "+spent)
	p.expect(1, "GET"+manifest, onPlan("ann", "FREE"), "1 allowed; 200 ratelimit-limit=100;w=3600 ratelimit-remaining=99;w=3600")

	team := onPlan("bob", "TEAM") + `,"params":{"owner":"acme"}`
	p.Decide(`{"buckets":["monthly"],"action":"charge","cost":99880,` + team + "}")
	p.expect(121, "GET"+manifest, team,
		`120 allowed; 429 Content-Type=text/plain; charset=utf-8 Retry-After=2678400 "You have reached your pull rate limit."`)
}

func TestRefusedRequestsSpendNoQuotaInTheExampleOfGitHub(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, nodetest.ReadFile(t, "../../examples/github.yaml")), testclock.New())
	decisions := c.DecideMany(200, `{"method":"POST","path":"/repos/a/b/issues","caller":{"account":"1"}}`)
	same(t, "the 81st is allowed", decisions[80].Allowed, false)
	same(t, "used", decisions[199].Headers["x-ratelimit-used"], "80")
}
