package envoy

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/testclock"
)

// shop has each kind of rule. Its quickest limit drains one hit in 14 minutes.
const shop = `
domain: shop
descriptors:
  - {key: tokens, rate_limit: {unit: day, requests_per_unit: 100}}
  - {key: user, rate_limit: {unit: day, requests_per_unit: 10}}
  - {key: user, value: ann, rate_limit: {unit: day, requests_per_unit: 20, name: friend}}
  - {key: user, value: "a*", rate_limit: {unit: day, requests_per_unit: 7}}
  - {key: user, value: "al*", rate_limit: {unit: day, requests_per_unit: 8}}
  - {key: user, value: bob, rate_limit: {unit: day, requests_per_unit: 0}}
  - {key: user, value: ben}
  - key: team
    rate_limit: {unit: day, requests_per_unit: 5}
    shadow_mode: true
    descriptors:
      - {key: user, rate_limit: {unit: day, requests_per_unit: 1}}
      - {key: user, value: "b*", share_threshold: true, rate_limit: {unit: day, requests_per_unit: 3}}
  - {key: team, value: bob, rate_limit: {unlimited: true}}
  - key: team
    value: "a*"
    share_threshold: true
    rate_limit: {unit: day, requests_per_unit: 40}
    descriptors:
      - key: user
        rate_limit: {unit: day, requests_per_unit: 2}
        descriptors: [{key: user, value: "*", rate_limit: {unit: day, requests_per_unit: 1}}]
`

func TestRandomCallsGetEqualAnswers(t *testing.T) {
	p := pair{"shop", startOriginal(t, shop, testclock.New()), startProgram(t, shop)}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	var allowed, refused, withoutLimit int
	for range 1000 {
		call := pick("user=?", "user=?", "user=?", "team=?", "team=?", "team=?,user=?", "team=?,user=?", "team=?,user=?,user=?",
			"user=?,team=?", "other=?", "other=? /4")
		for strings.Contains(call, "?") {
			call = strings.Replace(call, "?", pick("ann", "Ann", "alf", "a", "bob", "ben", "zoë", ""), 1)
		}
		switch answer := p.agree(t, call+pick("", " +1", " *1", " +1 *9")); {
		case strings.HasPrefix(answer, "OVER_LIMIT"):
			refused++
		case strings.Contains(answer, "/DAY"):
			allowed++
		default:
			withoutLimit++
		}
	}
	if min(allowed, refused, withoutLimit) < 200 {
		t.Errorf("the calls are one-sided: %d allowed, %d refused, %d without a limit", allowed, refused, withoutLimit)
	}
}

// Gateways for language models ask with 0 hits before a request, and report its tokens afterwards.
func TestReportedHitsGetEqualAnswers(t *testing.T) {
	p := pair{"shop", startOriginal(t, shop, testclock.New()), startProgram(t, shop)}
	for _, c := range []struct {
		hits int
		code string
		left int
	}{
		{0, "OK", 100}, {40, "OK", 60}, {0, "OK", 60}, {59, "OK", 1}, {0, "OK", 1}, {1, "OK", 0}, {0, "OK", 0},
		{250, "OVER_LIMIT", 0}, {0, "OVER_LIMIT", 0},
	} {
		want := fmt.Sprintf("%s, %[1]s %d of 100/DAY", c.code, c.left)
		if got := p.agree(t, fmt.Sprint("tokens=ann +", c.hits)); got != want {
			t.Errorf("%d hits: got %s, want %s", c.hits, got, want)
		}
	}
}

func TestFixedWindowsGetEqualAnswersAtAnyTime(t *testing.T) {
	const day = 24 * time.Hour
	units := []string{"second", "minute", "hour", "day", "week", "month", "year"}
	yaml := "domain: units\ndescriptors:\n"
	for _, unit := range units {
		yaml += fmt.Sprintf("  - {key: %s, rate_limit: {unit: %[1]s, requests_per_unit: 20}}\n", unit)
	}
	yaml += `  - {key: trial, shadow_mode: true, rate_limit: {unit: hour, requests_per_unit: 9}}
  - {key: usual, rate_limit: {name: usual, unit: minute, requests_per_unit: 4}}
  - {key: vip, rate_limit: {replaces: [{name: usual}], unit: minute, requests_per_unit: 8}}
`
	clock := testclock.New()
	p := pair{"units", startOriginal(t, yaml, clock), startNode(t, yaml, clock)}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for i, length := range []time.Duration{time.Second, time.Minute, time.Hour, day, 7 * day, 30 * day, 365 * day} {
		refused := 0
		for range 100 {
			clock.Advance(time.Duration(random.Int64N(int64(length / 5))))
			call := units[i] + "=x " + pick("+0", "+2", "+5", "+30")
			call += pick("", "", " own=x +3 /10", " trial=x +4", " usual=x +2", " usual=x +2 vip=x +2")
			if strings.HasPrefix(p.agree(t, call), "OVER_LIMIT") {
				refused++
			}
		}
		if refused < 20 || refused > 90 {
			t.Errorf("the calls for the unit %s are one-sided: %d of 100 are refused", units[i], refused)
		}
	}
}

func TestUnknownDomainGetsEqualAnswers(t *testing.T) {
	p, _ := startPair(t, "unknown", shop)
	p.agree(t, "user=bob user=ann /0")
}

func TestEachUnitGetsEqualAnswers(t *testing.T) {
	units := []string{"second", "MINUTE", "Hour", "day", "week", "month", "year"}
	yaml := "domain: units\ndescriptors:\n"
	for _, unit := range units {
		yaml += fmt.Sprintf("  - {key: %s, rate_limit: {unit: %[1]s, requests_per_unit: 1000000}}\n", unit)
	}
	p, _ := startPair(t, "units", yaml)
	for _, unit := range units {
		for _, hits := range []string{"*1", "*999998", "*1", "*1"} {
			p.agree(t, unit+"=x "+hits)
		}
	}
}
