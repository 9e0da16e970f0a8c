package envoyfront

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"weir/policy"
)

const twoRules = `
- {key: a, rate_limit: {unit: second, requests_per_unit: 100}}
- {key: b, rate_limit: {unit: minute, requests_per_unit: 1}}
`

func TestMostSpecificRuleOfTheSameDepthApplies(t *testing.T) {
	virtually(t, `
- {key: k, rate_limit: {unit: second, requests_per_unit: 1}}
- {key: k, value: "a*", rate_limit: {unit: second, requests_per_unit: 2}}
- {key: k, value: ab, rate_limit: {unit: second, requests_per_unit: 4}}
- {key: k, value: "x*y*yz", rate_limit: {unit: second, requests_per_unit: 5}}
- {key: k, value: "s*", share_threshold: true, descriptors: [{key: u, rate_limit: {unit: second, requests_per_unit: 10}}]}
- {key: k, value: free, rate_limit: {unlimited: true}}
- {key: k, value: banned, rate_limit: {unit: second, requests_per_unit: 0}}
`+draining, func(w *world) {
		w.expect("k=other | k=a1 | k=a2 | k=ab", "OK | OK 0/1 1s | OK 1/2 500ms | OK 1/2 500ms | OK 3/4 250ms")
		w.expect("k=xyyz | k=x1y2yz | k=xyz | k=xyyz1", "OK | OK 4/5 200ms | OK 4/5 200ms | OK 0/1 1s | OK 0/1 1s")
		w.expect("k=s1,u=1 | k=s2,u=1 | k=s2,u=2", "OK | OK 9/10 100ms | OK 8/10 200ms | OK 9/10 100ms")
		w.expect("k=s1 | k=ab,u=1 | unknown=1 | k=free", "OK | OK 0 | OK 0 | OK 0 | OK 4294967295")
		w.expect("k=banned | k=banned hits_addend{}", "OVER | OVER 0/0 1s | OVER 0/0 1s")
	})
}

func TestEveryUnitAndLimitIsReported(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		for unit, want := range map[string]string{
			"SECOND": "1ns", "MINUTE": "15ns", "HOUR": "900ns", "DAY": "21.6µs", "WEEK": "151.2µs", "MONTH": "648µs", "YEAR": "7.884ms",
		} {
			w.limiter.SetPolicy(w.parse(policy.Policy{}, "- {key: k, rate_limit: {name: big, requests_per_unit: 4000000000, unit: "+unit+"}}"+draining))
			limit := w.expect("k="+unit, "OK | OK 3999999999/4000000000 "+want).Statuses[0].CurrentLimit
			w.same("name and unit", limit.Name+" "+limit.Unit.String(), "big "+unit)
		}
	})
}

func TestOwnHitsAreChargedUpToOneFurtherWindow(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		w.expect("a=1 hits_addend{}", "OK | OK 100/100 0s")
		w.expect("a=1 hits_addend{value:100}", "OK | OK 0/100 1s")
		w.expect("a=1 hits_addend{value:1}", "OVER | OVER 0/100 10ms")
		w.expect("a=1 hits_addend{}", "OK | OK 0/100 1s")
		w.expect("a=1 hits_addend{value:18446744073709551615}", "OVER | OVER 0/100 1.01s")
		w.expect("a=1 hits_addend{}", "OVER | OVER 0/100 1.01s")
		w.expect("a=1 hits_addend{value:10}", "OVER | OVER 0/100 1.1s")
		w.clock.Advance(1100 * time.Millisecond)
		w.expect("a=1 hits_addend{value:10}", "OK | OK 0/100 1s")
		w.expect("a=1 is_negative_hits:true", "OK | OK 1/100 990ms")
		w.expect("a=1 is_negative_hits:true hits_addend{value:500}", "OK | OK 100/100 0s")
	})
}

func TestRefusedRequestSpendsOnlyItsCharges(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		w.expect("a=1 | b=1", "OK | OK 99/100 10ms | OK 0/1 1m0s")
		w.expect("a=1 | b=1 | a=2 hits_addend{value:7}", "OVER | OK 99/100 10ms | OVER 0/1 1m0s | OK 93/100 70ms")
		w.expect("a=1 | b=2 hits_addend{value:2}", "OVER | OK 99/100 10ms | OVER 0/1 2m0s")
		w.expect("a=1 | b=3 | b=3", "OVER | OK 99/100 10ms | OK 1/1 0s | OVER 0/1 1m0s")
		request := w.request("a=1")
		for i, want := range []string{"OVER | OVER 0/100 1s", "OVER | OVER 0/100 10ms", "OK | OK 0/100 1s"} {
			request.HitsAddend = uint32(101 - i)
			w.same(fmt.Sprint(request.HitsAddend, " hits"), outline(w.send(request)), want)
		}
	})
}

func TestOtherLimitsAndUnitsKeepTheSpentShare(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		w.expect("a=1 hits_addend{value:50}", "OK | OK 50/100 500ms")
		w.expect("a=1 limit{requests_per_unit:10 unit:SECOND}", "OK | OK 4/10 600ms")
		w.expect("unknown=1 limit{requests_per_unit:6 unit:MINUTE}", "OK | OK 5/6 10s")
		w.limiter.SetPolicy(w.parse(policy.Policy{}, strings.Replace(twoRules, "second", "minute", 1)+draining))
		w.expect("a=1", "OK | OK 39/100 36.6s")
		w.expect("a=2 limit{requests_per_unit:1 unit:SECOND}", "OK | OK 0/1 1s")
		w.expect("a=2", "OK | OK 99/100 600ms")
		w.expect("a=2 limit{requests_per_unit:1 unit:SECOND}", "OVER | OVER 0/1 1s")
	})
}

func TestReplacedAndShadowRulesRefuseNothing(t *testing.T) {
	virtually(t, `
- {key: usual, rate_limit: {name: usual, unit: second, requests_per_unit: 1}}
- {key: vip, rate_limit: {replaces: [{name: usual}], unit: second, requests_per_unit: 10}}
- {key: trial, shadow_mode: true, rate_limit: {unit: second, requests_per_unit: 1}}
`+draining, func(w *world) {
		w.expect("usual=1 | vip=1 | trial=1", "OK | OK 0 | OK 9/10 100ms | OK 0/1 1s")
		w.expect("usual=1 | trial=1", "OK | OK 0/1 1s | OK 0/1 1s")
		w.expect("trial=1 hits_addend{value:5}", "OK | OK 0/1 2s")
	})
}

func TestQuotasRefuseTogetherAndShowInMetadata(t *testing.T) {
	virtually(t, twoRules+`
- {key: m, value: big, quota_mode: true, metadata: {route: {to: big, gpu: true}}, rate_limit: {unit: minute, requests_per_unit: 1}}
- {key: m, value: small, quota_mode: true, metadata: {route: {to: small, weight: 2}}, rate_limit: {unit: minute, requests_per_unit: 2}}
`+draining, func(w *world) {
		const request = `{"descriptors":[{"entries":["m=big"]},{"entries":["m=small"]},{"entries":["a=1"]}],"domain":"d",`
		for _, want := range []struct{ outline, metadata string }{
			{"OK | OK 0/1 1m0s | OK 1/2 30s | OK 99/100 10ms", `"metadata":{"route":{"gpu":true,"to":"big","weight":2}}}`},
			{"OK | OVER 0/1 1m0s | OK 0/2 1m0s | OK 98/100 20ms", `"metadata":{"route":{"to":"small","weight":2}},"quotaModeViolations":[0]}`},
			{"OVER | OVER 0/1 1m0s | OVER 0/2 30s | OK 98/100 20ms", `"quotaModeViolations":[0,1]}`},
		} {
			metadata, err := json.Marshal(w.expect("m=big | m=small | a=1", want.outline).DynamicMetadata.AsMap())
			w.must(err)
			w.same("metadata", string(metadata), request+want.metadata)
		}
		w.same("the first quota with room", headersOf(w.send(w.request("m=big | m=small")))[0], "Retry-After=30")
	})
}

func headersOf(response *rls.RateLimitResponse) (headers []string) {
	for _, h := range response.ResponseHeadersToAdd {
		headers = append(headers, h.Key+"="+h.Value)
	}
	return headers
}

func TestHeadersDescribeLongestWaitOrScarcestLimit(t *testing.T) {
	virtually(t, twoRules+draining, func(w *world) {
		const state = "X-RateLimit-Limit=1 X-RateLimit-Remaining=0 X-RateLimit-Reset=1767225660 X-RateLimit-Reset-After=60]"
		w.same("allowed", headersOf(w.send(w.request("a=1 | b=1"))), "["+state)
		w.same("refused", headersOf(w.send(w.request("a=1 hits_addend{value:100} | b=1"))), "[Retry-After=60 X-RateLimit-Scope=user "+state)
		w.same("no limit", headersOf(w.send(w.request("c=1"))), "[]")
		w.same("both just spent", headersOf(w.send(w.request("a=2 hits_addend{value:100} | b=2"))), "["+state)
	})
}
