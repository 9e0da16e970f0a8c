package envoyfront

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"weir/limiter/customers"
	"weir/policy"
)

const (
	draining     = "\nfixed_windows: false\n"
	fiftyASecond = "- {key: k, rate_limit: {unit: second, requests_per_unit: 50}}"
	costsFive    = "k=1 hits_addend{value:5}"
)

// overload sends 12 requests a second for 8 seconds, and returns how many of them each second has admitted.
func (w *world) overload(descriptors string) (admitted [8]int) {
	for second := range admitted {
		for range 12 {
			if w.send(w.request(descriptors)).OverallCode == rls.RateLimitResponse_OK {
				admitted[second]++
			}
			w.clock.Advance(80 * time.Millisecond)
		}
		w.clock.Advance(40 * time.Millisecond)
	}
	return admitted
}

// warnings returns the warnings that the front logs from now on.
func (w *world) warnings() *strings.Builder {
	log := new(strings.Builder)
	w.front.config.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return log
}

func TestOverloadedLimitKeepsAdmittingInFixedWindows(t *testing.T) {
	for _, descriptor := range []string{costsFive, "own=1 hits_addend{value:5} limit{requests_per_unit:50 unit:SECOND}"} {
		virtually(t, fiftyASecond, func(w *world) {
			log := w.warnings()
			w.same(descriptor, w.overload(descriptor), "[10 10 10 10 10 10 10 10]")
			w.same("warnings", log, "")
		})
	}
}

func TestStarvedLimitIsLoggedOnceWithItsRemedy(t *testing.T) {
	for descriptor, label := range map[string]string{costsFive: "k", costsFive + " limit{requests_per_unit:50 unit:SECOND}": ownLimit} {
		virtually(t, fiftyASecond+draining, func(w *world) {
			log := w.warnings()
			w.same("admitted", w.overload(descriptor), "[12 12 12 12 6 0 0 0]")
			_, line, _ := strings.Cut(log.String(), " level=WARN ")
			w.same("log", line, `msg="a descriptor's own hits count although they are refused, `+
				`so its limit admits nothing while they keep coming" domain=d descriptor=`+label+
				` hint="if the gateway sends these hits before the request, remove fixed_windows: false from the domain's files"`+"\n")
		})
	}
}

func TestLimitsThatDoNotStarveAreNotLogged(t *testing.T) {
	virtually(t, fiftyASecond+`
- {key: tokens, rate_limit: {unit: second, requests_per_unit: 50}}
- {key: trial, shadow_mode: true, rate_limit: {unit: second, requests_per_unit: 50}}
- {key: banned, rate_limit: {unit: second, requests_per_unit: 0}}`+draining, func(w *world) {
		log := w.warnings()
		w.expect("k=1 hits_addend{value:48}", "OK | OK 2/50 960ms")
		w.expect(costsFive, "OVER | OVER 0/50 160ms")
		w.same("after one refusal", log, "")
		w.send(w.request("tokens=1 hits_addend{}"))
		for _, descriptor := range []string{
			"tokens=1 hits_addend{value:9}", "trial=1 hits_addend{value:9}", "banned=1 hits_addend{value:9}",
			"k=2 hits_addend{value:18446744073709551615}", "k=3 | k=3 | k=3 | k=3 | k=3 | k=3",
		} {
			w.overload(descriptor)
			w.same(descriptor, log, "")
		}
	})
}

func TestFixedWindowsForgetHitsAtTheirEnd(t *testing.T) {
	virtually(t, twoRules+"- {key: banned, rate_limit: {unit: minute, requests_per_unit: 0}}", func(w *world) {
		w.clock.Advance(300 * time.Millisecond)
		w.expect("a=1 hits_addend{value:100} | b=1", "OK | OK 0/100 700ms | OK 0/1 59.7s")
		w.expect("a=1 hits_addend{}", "OK | OK 0/100 700ms")
		refusal := w.expect("a=1 hits_addend{value:10}", "OVER | OVER 0/100 700ms")
		w.same("headers", headersOf(refusal), "[Retry-After=1 X-RateLimit-Scope=user "+
			"X-RateLimit-Limit=100 X-RateLimit-Remaining=0 X-RateLimit-Reset=1767225601 X-RateLimit-Reset-After=0.7]")
		w.expect("a=1 hits_addend{}", "OVER | OVER 0/100 700ms")
		w.expect("a=1 hits_addend{value:30} is_negative_hits:true", "OK | OK 20/100 700ms")
		w.expect("a=1 | b=1", "OVER | OK 20/100 700ms | OVER 0/1 59.7s")
		w.expect("a=1 hits_addend{value:18446744073709551615}", "OVER | OVER 0/100 700ms")
		w.expect("banned=1 | banned=2 hits_addend{}", "OVER | OVER 0/0 59.7s | OVER 0/0 59.7s")
		w.clock.Advance(700 * time.Millisecond)
		w.expect("a=1 hits_addend{value:100} is_negative_hits:true", "OK | OK 100/100 1s")
		w.expect("a=1", "OK | OK 99/100 1s")
	})
}

func TestFixedWindowsKeepShadowQuotaAndReplacedRules(t *testing.T) {
	virtually(t, `
- {key: usual, rate_limit: {name: usual, unit: second, requests_per_unit: 1}}
- {key: vip, rate_limit: {replaces: [{name: usual}], unit: second, requests_per_unit: 10}}
- {key: trial, shadow_mode: true, rate_limit: {unit: second, requests_per_unit: 4}}
- {key: model, quota_mode: true, rate_limit: {unit: minute, requests_per_unit: 5}}
- {key: free, rate_limit: {unlimited: true}}`, func(w *world) {
		w.expect("usual=1 hits_addend{value:5} | vip=1 hits_addend{value:5} | free=1", "OK | OK 0 | OK 5/10 1s | OK 4294967295")
		w.expect("usual=1 | trial=1 hits_addend{value:5}", "OK | OK 0/1 1s | OK 0/4 1s")
		w.expect("trial=1", "OK | OK 0/4 1s")
		w.expect("model=a hits_addend{value:6} | model=b hits_addend{value:4}", "OK | OVER 0/5 1m0s | OK 1/5 1m0s")
		w.expect("model=a | model=b", "OK | OVER 0/5 1m0s | OK 0/5 1m0s")
		w.expect("model=a | model=b", "OVER | OVER 0/5 1m0s | OVER 0/5 1m0s")
		w.clock.Advance(time.Minute)
		w.expect("model=a | trial=1", "OK | OK 4/5 1m0s | OK 3/4 1s")
	})
}

func TestReloadsOfFixedWindowsKeepTheCountUnlessTheySaySo(t *testing.T) {
	const rule = "- {key: k, rate_limit: {unit: %s, requests_per_unit: %d}}\nfixed_windows: %t"
	virtually(t, fmt.Sprintf(rule, "minute", 10, false), func(w *world) {
		const first = "[{d k its kind has changed from descriptor"
		search := customers.Search{Values: []uint64{w.limiter.CustomerService().Value("k", "1")}}
		w.expect("k=1 hits_addend{value:11}", "OVER | OVER 0/10 12s")
		for _, c := range []struct {
			unit         string
			limit        int
			fixed        bool
			anew, answer string
			wait         string // of the refusals so far, before that answer
		}{
			{"minute", 10, true, first + " to descriptor in fixed windows of 1m0s}]", "OK | OK 4/10 1m0s", "0"},
			{"minute", 11, true, "[]", "OVER | OVER 0/11 1m0s", "0"},
			{"minute", 12, true, "[]", "OVER | OVER 0/12 1m0s", "60"},
			{"hour", 12, true, first + " in fixed windows of 1m0s to descriptor in fixed windows of 1h0m0s}]", "OK | OK 6/12 1h0m0s", "0"},
			{"day", 12, false, first + " in fixed windows of 1h0m0s to descriptor}]", "OK | OK 6/12 12h0m0s", "0"},
		} {
			next := w.parse(policy.Policy{}, fmt.Sprintf(rule, c.unit, c.limit, c.fixed))
			w.same("preview", w.limiter.CustomerService().Previewer.OfPolicy(w.t.Context(), next).Refills, c.anew)
			w.limiter.SetPolicy(next)
			w.same("refills", w.limiter.Policy().Refills(), c.anew)
			var longest float64
			for _, refusal := range w.limiter.CustomerService().Search(w.t.Context(), search) {
				longest = max(longest, refusal.RetryAfter)
			}
			w.same("the wait of earlier refusals", longest, c.wait)
			w.expect("k=1 hits_addend{value:6}", c.answer)
		}
	})
}

func TestOwnLimitSharesAFixedWindowWithItsRule(t *testing.T) {
	virtually(t, twoRules, func(w *world) {
		w.expect("a=1 hits_addend{value:50}", "OK | OK 50/100 1s")
		w.expect("a=1 limit{requests_per_unit:60 unit:SECOND}", "OK | OK 9/60 1s")
		w.limiter.SetPolicy(w.parse(policy.Policy{}, strings.Replace(twoRules, "second", "minute", 1)))
		w.expect("a=1", "OK | OK 99/100 1m0s")
		w.expect("a=1 limit{requests_per_unit:60 unit:SECOND}", "OK | OK 8/60 1s")
	})
}

func TestRefusalsInManySecondsAreOneRecord(t *testing.T) {
	virtually(t, fiftyASecond, func(w *world) {
		w.overload(costsFive)
		var counts []any
		for _, refusal := range w.limiter.CustomerService().Search(w.t.Context(), customers.Search{Values: []uint64{w.limiter.CustomerService().Value("k", "1")}}) {
			counts = append(counts, refusal.Count)
		}
		w.same("refusals", counts, "[16]")
	})
}
