package admin_test

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/httpfront/adminapi"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/testclock"
)

const correctedRules = `version: 1
global: {limit: 50, window: 1h}
buckets:
  monthly: {limit: 5000, period: month, key: [params.org], counts: cost, report: true}
  plain:   {limit: 5000, period: month, key: [params.org], counts: cost}
  burst:   {limit: 2, window: 1h, key: [params.org]}
  api:     {limit: 100, window: 1h, key: [params.org], counts: cost, flags: {PRO: 1000, ALL: unlimited}}
  logins:  {limit: 1, fixed: 1h, key: [params.org], block_for: 2h}
  running: {limit: 3, hold: 1h, key: [params.org]}
  visits:  {limit: 9, window: 1h, key: [ip]}
  pages::org: {limit: 9, period: day, key: [params.org], report: true}
routes:
  GET /bills/:org: [monthly]
  # Each of these has a count of its own, and both counts have the same readable key.
  GET /orgs/:org: [pages::org]
  GET /home: [pages::org]
`

func startCorrecting(t *testing.T) team {
	stopWall := func(c *cluster.Config) { c.Wall = testclock.New().Now }
	return team{start(t, setup{Rules: correctedRules, Tokens: teamTokens, Change: stopWall})}
}

// spendIn sends a request of acme with further fields.
func (n team) spendIn(bucket, fields string) {
	n.T.Helper()
	if !strings.Contains(fields, `"caller"`) {
		fields += `,"caller":{"account":"1"}`
	}
	n.do("api", "api POST /v1/decide", `{"buckets":["`+bucket+`"],`+acme+fields+`}`)
}

// shown returns the fields that name acme's count as /v1/why shows it, and its use.
func (n team) shown(bucket string) (fields string, used int64) {
	n.T.Helper()
	l := fronttest.Parse[adminapi.Explanation](n.T, n.do("sam", "POST /v1/why", `{"limits":true,"bucket":"`+bucket+`",`+acme+`}`)).Limits[0]
	key, _ := json.Marshal(l.Key)
	return fmt.Sprintf(`"bucket":%q,"key":%s,"ends":%q`, l.Bucket, key, l.Ends.Format(time.RFC3339)), l.Used
}

// corrects checks the answer to a correction of the count that /v1/why shows.
func (n team) corrects(who, bucket, fields, want string) {
	n.T.Helper()
	count, _ := n.shown(bucket)
	same(n.T, fields, n.do(who, "POST /v1/correct?reason=why", `{`+count+`,`+fields+`}`), want)
}

func (n team) hasUsed(bucket string, want int64) {
	n.T.Helper()
	_, used := n.shown(bucket)
	same(n.T, "the use in "+bucket, used, want)
}

func TestACorrectionIgnoresTheGlobalLimit(t *testing.T) {
	for who, author := range map[string]string{"sam": "sam*", "anna": "Anna Miller*"} {
		n := startCorrecting(t)
		n.spendIn("monthly", `,"cost":4900`)
		n.corrects(who, "monthly", `"action":"peek"`, `{"before":4900,"after":4900}`)
		n.corrects(who, "monthly", `"action":"reset"`, `{"before":4900,"after":0}`)
		n.hasUsed("monthly", 0)
		n.corrects(who, "monthly", `"action":"reset"`, `{"before":0,"after":0}`)
		n.spendIn("burst", "")
		n.spendIn("burst", "")
		n.corrects(who, "burst", `"action":"refund","units":1`, `{"before":2,"after":1}`)
		n.hasUsed("burst", 1)
		n.hasHistory("param=org=acme", author+"|reset|monthly|4,900 of 5,000|0 of 5,000|why", author+"|refund|burst|2 of 2|1 of 2|why")
		const line = `msg="a count is corrected, as an operator asked" action=reset bucket=monthly customers=[`
		same(t, "lines about resets", strings.Count(n.Log.String(), line), 2)
		same(t, "the log has the param", strings.Contains(n.Log.String(), "acme"), false)
	}
}

func TestACorrectionReachesACountUnderABan(t *testing.T) {
	n := startCorrecting(t)
	n.spendIn("monthly", `,"cost":300`)
	n.spendIn("api", `,"cost":300,"caller":{"account":"1","flags":["PRO"]}`)
	n.do("anna", "POST /v1/overrides", `{`+acme+`,"limits":{"monthly":0,"api":0}}`)
	n.corrects("sam", "monthly", `"action":"refund","units":100`, `{"before":300,"after":200}`)
	n.hasUsed("monthly", 200)
	n.corrects("sam", "api", `"action":"refund","units":100,"flags":["PRO"]`, `{"before":300,"after":200}`)
	n.corrects("sam", "api", `"action":"reset"`, `{"before":20,"after":0,"share_of":100}`)
	n.hasHistory("param=org=acme", "Anna Miller*|set|||api banned, monthly banned|",
		"sam*|refund|monthly|300 used|200 used|why", "sam*|refund|api|300 of 1,000|200 of 1,000|why", "sam*|reset|api|20% used|0% used|why")
}

func TestACorrectionFindsThePeriodOfABillingDay(t *testing.T) {
	n := startCorrecting(t)
	n.spendIn("plain", `,"cost":70,"billing_day":15`)
	n.spendIn("plain", `,"cost":5,"billing_day":20`)
	ofTheFifteenth, _ := n.shown("plain")
	n.corrects("sam", "plain", `"action":"reset"`, `{"before":70,"after":0}`)
	status, _ := n.call("sam", "POST /v1/correct", `{"action":"reset",`+ofTheFifteenth+`}`)
	same(t, "the status of a repetition", status, 409)
	n.hasUsed("plain", 5)
}

func TestOnlyAResetEndsAPenalty(t *testing.T) {
	n := startCorrecting(t)
	n.spendIn("logins", "")
	n.spendIn("logins", "")
	n.corrects("sam", "logins", `"action":"refund","units":1`, `{"before":1,"after":0,"penalized":true}`)
	n.corrects("sam", "logins", `"action":"reset"`, `{"before":0,"after":0,"penalized":true}`)
	n.corrects("sam", "logins", `"action":"peek"`, `{"before":0,"after":0}`)
	n.hasHistory("param=org=acme", "sam*|refund|logins|1 of 1|0 of 1|why", "sam*|reset|logins|0 of 1 and a block|0 of 1|why")
}

func TestOnlyAnAdminCorrectsACountWithoutACustomer(t *testing.T) {
	n := startCorrecting(t)
	n.spendIn("visits", `,"caller":{"ip":"192.0.2.7"}`)
	const reset = `{"action":"reset","bucket":"visits","key":{},"ip":"192.0.2.7"}`
	status, _ := n.call("sam", "POST /v1/correct", reset)
	same(t, "support", status, 403)
	status, _ = n.call("sam", "POST /v1/correct", strings.Replace(reset, "{}", `{"org":"acme"}`, 1))
	same(t, "support that adds a customer", status, 409)
	same(t, "admin", n.do("anna", "POST /v1/correct", reset), `{"before":1,"after":0}`)
}

func TestACorrectionGuessesNothing(t *testing.T) {
	n := startCorrecting(t)
	n.spendIn("api", `,"cost":300,"caller":{"account":"1","flags":["PRO"]}`)
	n.do("api", "api POST /v1/decide", `{"route":"GET /orgs/:org","caller":{"account":"1"},`+acme+`}`)
	n.do("api", "api POST /v1/decide", `{"route":"GET /home","caller":{"account":"1"},`+acme+`}`)
	pages, _ := n.shown("pages::org")
	const key = `"key":{"org":"acme"},`
	for fields, want := range map[string]string{
		key + `"action":"refund","bucket":"api","units":1`:                        "400 flags",
		key + `"action":"refund","bucket":"api","units":1,"flags":["ALL"]`:        "400 flags",
		key + `"action":"refund","bucket":"api","units":1,"limit":-1`:             "400 limit",
		key + `"action":"refund","bucket":"burst"`:                                "400 units",
		key + `"action":"refund","bucket":"burst","units":0`:                      "400 units",
		key + `"action":"reset","bucket":"burst","units":1`:                       "400 units",
		key + `"action":"refund","bucket":"running","units":1`:                    "400 action",
		key + `"action":"charge","bucket":"burst"`:                                "400 action",
		key + `"action":"reset","bucket":"bust"`:                                  "400 bucket",
		key + `"action":"reset","bucket":"burst","ip":"here"`:                     "400 ip",
		key + `"action":"reset","bucket":"monthly"`:                               "400 ends",
		key + `"action":"reset","bucket":"monthly","ends":"2001-01-01T00:00:00Z"`: "409 ",
		`"key":{"team":"acme"},"action":"reset","bucket":"burst"`:                 "409 ",
		pages + `,"action":"reset"`:                                               "409 ",
	} {
		status, body := n.call("sam", "POST /v1/correct", "{"+fields+"}")
		field, _ := fronttest.Parse[map[string]any](t, body)["field"].(string)
		same(t, fields, fmt.Sprint(status, " ", field), want)
	}
	n.hasUsed("api", 30)
	n.hasHistory("param=org=acme")
}

// The key of such a count has only the beginning of the value, and a hash. As a value, that text leads to another count.
func TestACorrectionRefusesAShortenedName(t *testing.T) {
	n := startCorrecting(t)
	n.do("api", "api POST /v1/decide", `{"method":"GET","path":"/bills/`+strings.Repeat("x", 300)+`","caller":{"account":"1"}}`)
	shown := fronttest.Parse[adminapi.UsagePage](t, n.do("sam", "GET /v1/usage?bucket=monthly", "")).Usage[0]
	reset := fmt.Sprintf(`{"action":"reset","bucket":"monthly","key":{"org":%q},"ends":%q}`, shown.Key["org"], shown.Ends.Format(time.RFC3339))
	status, body := n.call("sam", "POST /v1/correct", reset)
	same(t, "the status", status, 400)
	same(t, "the answer names the remedy", strings.Contains(body, "weir decide --path"), true)
}
