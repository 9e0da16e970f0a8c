package limiter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestRefusalOfABucketBeatsThatOfThePolicyFieldByField(t *testing.T) {
	const rules = `version: 1
buckets:
  plain: {limit: 0, window: 1m}
  status: {limit: 0, window: 1m, refusal: {status: 402}}
  headers: {limit: 0, window: 1m, refusal: {headers: {Own: "{window}"}}}
  json: {limit: 0, window: 1m, refusal: {body: {code: -1003}}}
  html: {limit: 0, window: 1m, refusal: {headers: {content-type: text/html}, body: "<p>{bucket}"}}
response:
  headers: {}
  refusal: {status: 403, headers: {Shared: x, Content-Type: text/plain}, body: "\"{bucket}\"\n"}`
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, rules, "n1")
		for bucket, want := range map[string]string{
			"plain":   `403,"headers":{"Retry-After":"60","Shared":"x","Content-Type":"text/plain"},"body":"\"plain\"\n"`,
			"status":  `402,"headers":{"Retry-After":"60","Shared":"x","Content-Type":"text/plain"},"body":"\"status\"\n"`,
			"headers": `403,"headers":{"Retry-After":"60","Own":"60","Content-Type":"text/plain"},"body":"\"headers\"\n"`,
			"json":    `403,"headers":{"Retry-After":"60","Shared":"x"},"body":{"code":-1003}`,
			"html":    `403,"headers":{"Retry-After":"60","Content-Type":"text/html"},"body":"<p>html"`,
		} {
			d := limitertest.DecideText(t, l, `"buckets":["`+bucket+`"]`)
			_, answer, _ := strings.Cut(string(d.AppendJSON(nil)), `"status":`)
			answer, _, _ = strings.Cut(answer, `,"effects"`)
			same(t, bucket, answer, want)
		}
	})
}

func TestTightestChoosesTheDescribedBucket(t *testing.T) {
	for tightest, want := range map[string]string{"share": "large 100 900 3600", "fewest": "small 9 1 2"} {
		synctest.Test(t, func(t *testing.T) {
			l, _, _ := limitertest.Start(t, `version: 1
buckets: {large: {limit: 1000, period: hour}, small: {limit: 10, window: 1500ms}}
routes: {GET /: [{large: 900}, small]}
response: {headers: {Main: "{bucket} {remaining} {cost} {window}"}, tightest: `+tightest+"}", "n1")
			same(t, tightest, fmt.Sprint(limitertest.DecideText(t, l, `"route":"GET /"`).Headers), "[{Main "+want+"}]")
		})
	}
}

func TestRuleHasARefusalOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, `version: 1
response: {refusal: {status: 402}}
allowances:
  invite:
    team:
      kind: quota
      key: params.team
      limit: 1
      window: 1h
      refusal:
        status: 423
        headers: {X-Team: "{params.team}", X-RateLimit-Scope: team}
        body: {rule: "{bucket}", of: "{params.team}", used: "{used}", limit: "{limit}", wait: "{retry_after}", status: "{status}"}
  resend:
    text: {kind: cooldown, key: params.team, window: 30s, shape: 400_root, code: TOO_SOON, refusal: {body: "Wait {retry_after} s"}}`, "a")
		refuse := func(operation string) string {
			var d limiter.Decision
			for range 2 {
				d, _ = l.Operate(t.Context(), operation, &policy.OperationRequest{Params: &policy.Params{"team": "a\nb"}})
			}
			return fmt.Sprint(d.Status, d.Headers, string(d.Body), d.TextBody)
		}
		same(t, "JSON", refuse("invite"), fmt.Sprintf("423 [{Retry-After 3600} {X-RateLimit-Limit 1} {X-RateLimit-Remaining 0} {X-RateLimit-Reset %d} ", limitertest.Noon.Unix()+3600)+
			`{X-RateLimit-Reset-After 3600} {X-Team a%0Ab} {X-RateLimit-Scope team}]`+
			`{"rule":"invite/team","of":"a\nb","used":1,"limit":1,"wait":3600,"status":423}false`)
		same(t, "text", refuse("resend"), "400 [{Content-Type text/plain; charset=utf-8}]Wait 30 strue")
	})
}

func TestHeadersDescribeTheLongerWaitOfEquallyTightBuckets(t *testing.T) {
	for setting, want := range map[string]limiter.Header{
		"response: {headers: always}":                               {"X-RateLimit-Reset-After", "3600"},
		"response: {headers: {Reset: '{reset}'}}":                   {"Reset", "3600"},
		"response: {headers: {Reset: '{reset}'}, tightest: fewest}": {"Reset", "3600"},
		"ratelimit_headers: draft-06":                               {"RateLimit-Reset", "3600"},
	} {
		for _, buckets := range []string{"second, hour, day", "day, hour, second"} {
			synctest.Test(t, func(t *testing.T) {
				l, _, _ := limitertest.Start(t, `version: 1
buckets: {second: {limit: 1, window: 1s}, hour: {limit: 1, window: 1h}, day: {limit: 2, window: 1d}}
routes: {GET /: [`+buckets+"]}\n"+setting, "n1")
				headers := limitertest.DecideText(t, l, `"route":"GET /","caller":{"account":"ann"}`).Headers
				if !slices.Contains(headers, want) {
					t.Errorf("%s with %s: got %v, want %v", setting, buckets, headers, want)
				}
			})
		}
	}
}
