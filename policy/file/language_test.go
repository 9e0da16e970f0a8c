package file_test

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/response"
	"weir/policy/file"
)

//go:embed testdata/pricing.yaml
var pricing string

func rendered(t response.Template) string {
	buckets := []response.Bucket{{Name: "all", Limit: 5, Remaining: 2}}
	text, _ := t.Render(nil, &response.Facts{Buckets: buckets, Main: &buckets[0], Status: 429, RetryAfter: 3 * time.Second, Message: `"no"`})
	return string(text)
}

func TestParseCompilesKeysPeriodsAndResponses(t *testing.T) {
	p, warnings := accepted(t, pricing)
	equal := func(want string, values ...any) {
		t.Helper()
		if got := strings.TrimSpace(fmt.Sprintln(values...)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	team, all, budget, running, format := p.Buckets[0], p.Buckets[1], p.Buckets[2], p.Buckets[3], p.Response
	equal("", warnings)
	equal("[api_key] 56 [10.0.0.0/8 ::1/128] false false", p.Credentials, p.ClientIP.IPv6Prefix, p.ExemptNetworks, p.RevokesSessions, p.BuiltIn)
	equal("[10.0.0.1/32] map[org:x-org]", p.ForwardAuth.From, p.ForwardAuth.Params)
	equal("[params route params] [org model] prompt true short_meter meter", team.Key, team.KeyParams, team.Cost, team.Metered, team.Rule.Kind(), team.Flags[0].Rule.Kind())
	equal("[] 503", all.Parts(), all.Status)
	equal("month Asia/Tokyo 31", budget.Period, budget.Period.Zone(), budget.Period.Starts())
	equal("period period 50000000000 true", budget.Rule.Kind(), budget.Flags[0].Rule.Kind(), budget.Limit(), budget.Metered)
	equal("slots 2m0s [account] true", running.Rule.Kind(), running.Window(), running.Key, running.Optional)
	equal("1 true [] all", len(p.Routes), p.Routes[0].Global, p.Routes[0].Buckets, p.Fallback.Buckets[0].Bucket.Name)
	equal("[account params] [org]", p.OperationRules[0].Key, p.OperationRules[0].KeyParams)
	equal("403 X-Left 2/5 88", format.Status, format.Headers[0].Name, rendered(format.Headers[0].Value), rendered(format.RefusalHeaders[0].Value))
	equal(`{"errors":[{"code":88,"id":"88","a\"b":null,"wait":3},"{\"no\"}"],"ok":false,"none":{}}`, rendered(format.Body))
}

func withBucket(fields string) string {
	return "version: 1\nbuckets: {a: {limit: 5, " + fields + "}}\n"
}
func withResponse(fields string) string { return "version: 1\nresponse: {" + fields + "}\n" }
func behindProxy(fields string) string {
	return withBucket(fields) + "routes: {GET /:id: a, PUT /:id: a}\nforward_auth: {from: 10.0.0.1, params: {org: x-org}}"
}

// mistakes are files with one problem each: its severity and line, then a part of its text.
var mistakes = map[string][2]string{
	withBucket("window: 1s, key: org"):                   {"error 2", "route, params.NAME"},
	withBucket("window: 1s, key: [params.a, params.a]"):  {"error 2", "has params.a twice"},
	withBucket("window: 1s, key: [], keyed_by: email"):   {"error 2", "belongs to buckets without a key"},
	withBucket("window: 1s, optional: true"):             {"error 2", "belongs to buckets with a key"},
	withBucket("window: 1s, key: caller, scope: shared"): {"error 2", "counts each caller separately"},
	withBucket("window: 1s, scope: shared"):              {"warning 2", "counts each caller separately"},
	withBucket("window: 1s, key: ip"):                    {"warning 2", "write ip64"},
	withBucket("window: 1s, counts: tokens"):             {"error 2", "or costs.NAME"},
	withBucket("window: 1s, status: 200"):                {"error 2", "from 400 to 599"},
	withBucket("window: 1s, flags: {A: 30_000_000}"):     {"warning 2", "sustains only 29411764"},
	withBucket("window: 1s, period: day"):                {"error 2", "belongs to buckets without a period"},
	withBucket("window: 1s, zone: UTC"):                  {"error 2", "belongs to buckets with a period"},
	withBucket("period: day,\n zone: Mars"):              {"error 3", "unknown time zone"},
	withBucket("period: day, starts: 3"):                 {"error 2", "only a week or a month"},
	withBucket("period: 1w"):                             {"error 2", "is not minute, hour, day, week"},
	withBucket("hold: 1m, counts: cost"):                 {"error 2", "belongs to buckets without hold"},
	withBucket("hold: 1m, flags: {A: 1001}"):             {"error 2", "from 0 to 1000"},

	behindProxy("hold: 1m"): {"warning 3", "cannot release slots"},
	behindProxy("window: 1s, key: [params.id, params.org, params.model]"): {"warning 3", "knows no params.model"},
	behindProxy("window: 1s, key: account, optional: true"):               {"warning 3", "add x-weir-account"},
	behindProxy("window: 1s, key: application"):                           {"warning 3", "add x-weir-application"},
	behindProxy("window: 1s, keyed_by: email"):                            {"warning 3", "knows no e-mail address"},
	behindProxy("window: 1s, counts: costs.a"):                            {"warning 3", "knows no costs"},
	"version: 1\nforward_auth: {params: {org: x-org}}":                    {"error 2", "has no from"},
	"version: 1\nclient_ip: {ipv6_prefix: 128}":                           {"warning 2", "at most 64"},

	withResponse("headers: true"):                                             {"error 2", `write "always"`},
	withResponse("headers: {A: {limit}}"):                                     {"error 2", "placeholders in quotes"},
	withResponse("headers: {A: '{remainig}'}"):                                {"error 2", "did you mean remaining?"},
	withResponse("headers: {A: '{global.limit}'}"):                            {"error 2", `unknown bucket "global"`},
	withResponse("headers: {A: '{limit'}"):                                    {"error 2", "a brace without its partner"},
	withResponse(`headers: {A: "a\r\nB: b"}`):                                 {"error 2", "printable ASCII"},
	withResponse("headers: {A: 1, a: 2}"):                                     {"error 2", "appears twice"},
	withResponse("headers: {A B: 1}"):                                         {"error 2", "malformed name"},
	withResponse("headers: {Retry-After: 1}"):                                 {"error 2", "is set by weir"},
	withResponse("refusal: {headers: {Content-Length: 1}}"):                   {"error 2", "is set by the HTTP server"},
	withResponse("refusal: {body: {error: {message}}}"):                       {"error 2", "placeholders in quotes"},
	withResponse("refusal: {body: 429}"):                                      {"error 2", "response.refusal.body is 429; write JSON"},
	withResponse(`refusal: {body: '{"a": 1}'}`):                               {"error 2", "without quotes around it"},
	withResponse("refusal: {body: wait, headers: {content-type: text/json}}"): {"error 2", "Content-Type must be without JSON"},

	withResponse("headers: {RateLimit: 1}") + "ratelimit_headers: draft-10": {"error 2", "is set by ratelimit_headers"},
	withResponse("refusal: {body: [" + strings.Repeat("a", 9000) + "]}"):    {"error 2", "at most 8192 bytes"},
}

func TestCheckFindsWhatWouldMiscount(t *testing.T) {
	for source, want := range mistakes {
		severity := "warning"
		_, problems, err := file.Parse("p.yaml", []byte(source))
		if err != nil {
			severity, problems = "error", err.(file.Errors)
		}
		if len(problems) != 1 || fmt.Sprint(severity, " ", problems[0].Line) != want[0] || !strings.Contains(problems[0].Text, want[1]) {
			t.Errorf("%.200s\n got %s %v\nwant %s", source, severity, problems, want)
		}
	}
}

func TestWarnsOfSilentDefaults(t *testing.T) {
	for rules, want := range map[string]string{
		"global: {limit: 5, window: 1s}\nbuckets: {b: {limit: 5, window: 1s, keyed_by: email}}":      "global lacks the field effect",
		"buckets: {b: {limit: 5, window: 1s, key: [account, route]}}\nroutes: {'*': [b]}":            `all paths that fall to "*" are one route; only requests that send a route instead of a path count apart`,
		"forward_auth: {}\nbuckets: {b: {limit: 5, window: 1s, counts: cost}}\nroutes: {GET /: [b]}": "knows no costs",
	} {
		if _, warnings := accepted(t, "version: 1\n"+rules); len(warnings) == 0 || !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("%s: got %v, want %s", rules, warnings, want)
		}
	}
}

func TestReportAndNotify(t *testing.T) {
	p, _ := accepted(t, "version: 1\nbuckets: {a: {limit: 5, period: day, report: true, notify: [100%, 80 %, 80%]}, b: {limit: 5, period: day, notify: 50%}}")
	if got := fmt.Sprint(p.Buckets[0].Report, p.Buckets[0].Notify, p.Buckets[1].Report, p.Buckets[1].Notify); got != "true [80 100] false [50]" {
		t.Errorf("got %s", got)
	}
	for fields, want := range map[string]string{
		"window: 1h, report: true":                   "buckets with a period",
		"window: 1h, notify: [80%]":                  "buckets with a period",
		"period: day, notify: [0.8]":                 "a whole percentage from 1% to 1000%",
		"period: day, notify: [0%]":                  "a whole percentage from 1% to 1000%",
		"period: day, report: true, key: [ip64]":     "has ip64 in its key, and weir keeps no readable addresses",
		"period: day, report: true, keyed_by: email": "has email in its key",
	} {
		if _, _, err := file.Parse("p", []byte("version: 1\nbuckets: {b: {limit: 5, "+fields+"}}")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", fields, err, want)
		}
	}
}

func TestSpansThatCannotHoldAreErrors(t *testing.T) {
	const wait = "w: {limit: 1, window: 1s, wait: 9s, key: [params.a]}"
	for rules, want := range map[string]string{
		"buckets: {b: {limit: 5, fixed: 1m, window: 1m}}":                                       "buckets without fixed",
		"buckets: {b: {limit: 5, rolling: 1m, burst: 9}}":                                       "buckets with a window",
		"buckets: {b: {limit: 5, period: day, flags: {A: {limit: 9, window: 1h}}}}":             "flags of buckets with a window",
		"buckets: {b: {limit: 5000, window: 1s, burst: 1}}":                                     "a burst of 1 at 5000 per 1s does not drain in 1ms to 366d",
		"buckets: {b: {limit: 0, window: 1s, burst: 1}}":                                        "needs a limit above 0",
		"buckets: {" + wait + ", b: {limit: 1, window: 1s}}\nroutes: {GET /: [w, b]}":           `could exceed "b" after a wait for "w"`,
		"buckets: {" + wait + ", b: {limit: 1, window: 1s, wait: 1s}}\nroutes: {GET /: [w, b]}": "begin both keys with the same part",
		"global: {limit: 9, window: 1s}\nbuckets: {" + wait + "}\nroutes: {GET /: [w]}":         "exempt_from_global: true",
	} {
		if _, _, err := file.Parse("p", []byte("version: 1\n"+rules)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", rules, err, want)
		}
	}
}

func TestRouteThatWaitsForDifferentKeysGetsAWarning(t *testing.T) {
	const warning = `[p:5: route "GET /" waits for "chat" and "all", whose keys differ, so all who share one count wait behind the ` +
		"busiest of them; give both the same key, or let your application wait for one bucket and then for the other]"
	for fields, want := range map[string]string{
		"key: [params.bot]":                 warning,
		"key: [params.bot, params.user]":    warning,
		"key: [params.bot, account]":        warning,
		"key: [params.bot, params.chat]":    "[]",
		"key: [params.bot], enforce: false": "[]",
	} {
		_, warnings, err := file.Parse("p", []byte(`version: 1
buckets:
  chat: {limit: 1, window: 1s, wait: 1m, key: [params.bot, params.chat]}
  all: {limit: 30, window: 1s, wait: 1m, `+fields+`}
routes: {GET /: [chat, all]}`))
		if got := fmt.Sprint(warnings); err != nil || got != want {
			t.Errorf("%s: got %s and %v, want %s", fields, got, err, want)
		}
	}
}

func TestErrorsAboutABurstAdviseKeepingIt(t *testing.T) {
	const limit = `p:2: the limit of bucket "b" is `
	for fields, want := range map[string]string{
		"limit: 0.2, window: 1s, burst: 10": limit + "0.2; write a whole number for a longer window: limit: 12, window: 1m",
		"limit: 0.001, window: 1s":          limit + "0.001; write a number from 0 to 4294967295, in plain digits",
		"limit: .5, window: 1m":             limit + ".5; write a whole number for a longer window: limit: 30, window: 1h, burst: 1",
		"limit: ten, window: 1s, burst: 10": limit + "ten; write a number from 0 to 4294967295, in plain digits",
		"limit: 5, period: day, burst: 10": `p:2: the burst of bucket "b" belongs to buckets with a window; ` +
			"write window instead of period, or leave it out",
		"limit: 5, window: 1s, flags: {A: {limit: x, burst: 2}}": `p:2: the limit of flag "A" is x; ` +
			"write a number from 0 to 4294967295, in plain digits",
	} {
		if _, _, err := file.Parse("p", []byte("version: 1\nbuckets: {b: {"+fields+"}}")); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", fields, err, want)
		}
	}
}
