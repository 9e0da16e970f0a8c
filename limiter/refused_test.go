package limiter_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"weir/policy"
	"weir/tests/kit/limitertest"
)

// These tests check what a refused request spends if the policy has no mode.

// spentAfter starts three nodes with the policy, sends the request that often, and returns the units in each of its buckets.
func spentAfter(t *testing.T, rules string, times int, request policy.Request) (text string) {
	synctest.Test(t, func(t *testing.T) {
		s := limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, "version: 1\n"+rules)})
		for range times {
			take := request
			if _, err := s.Next().Decide(t.Context(), &take); err != nil {
				t.Fatal(err)
			}
		}
		request.Action = "peek"
		d, _ := s.Next().Decide(t.Context(), &request)
		spent := map[string]int64{}
		for _, r := range d.Results {
			spent[r.Bucket] = limitertest.Spent(r)
		}
		text = fmt.Sprint(spent)
	})
	return text
}

func requestOfAnn(path string, flags ...string) policy.Request {
	caller := policy.Caller{Account: "ann", IP: "192.0.2.1", Application: "app", Flags: flags}
	return policy.Request{Method: "GET", Path: path, Email: "ann@example.com", Caller: caller}
}

func TestRefusalsCountOnlyInTheCallersOwnShortLimits(t *testing.T) {
	const spared, spent = "map[burst:5 first:5]", "map[burst:5 first:50]"
	for fields, want := range map[string]string{
		"window: 1d":                   spared,
		"window: 30d":                  spared,
		"window: 61s":                  spared,
		"period: hour":                 spared,
		"rolling: 2m":                  spared,
		"period: 6h, report: true":     spared,
		"period: minute, report: true": spared,
		"window: 1m, refund_on: 5xx":   spared,
		"window: 1m, burst: 200":       spared,
		"window: 1m, flags: {PRO: {limit: 900, window: 1h}}": spared,
		"window: 1m, key: [application]":                     spared,
		"window: 1m, key: [subnet]":                          spared,
		"window: 1m, key: [email]":                           spared,
		"period: month, block_for: 1h":                       spared,
		"period: month, report: true, enforce: false":        spared,
		"window: 1m, refund_on: 5xx, enforce: false":         spared,

		"window: 1m":                             spent,
		"period: minute":                         spent,
		"fixed: 1m, key: [ip64]":                 spent,
		"window: 1m, key: [params.org, account]": spent,
		"window: 1h, enforce: false":             spent,
		"window: 1d, block_for: 1h":              spent,
	} {
		rules := `buckets: {first: {limit: 100, ` + fields + `}, burst: {limit: 5, window: 1s}}
routes: {"GET /:org": [first, burst]}`
		same(t, fields, spentAfter(t, rules, 50, requestOfAnn("/acme")), want)
	}
}

func TestShadowModeDoesNotChangeHowTheOtherBucketsCount(t *testing.T) {
	const rules = `global: {limit: 500, window: 1s}
buckets:
  minute:  {limit: 100, window: 1m}
  monthly: {limit: 100, period: month, report: true, enforce: false}
  burst:   {limit: 5, window: 1s}
routes: {"GET /": [minute, monthly, burst]}`
	same(t, "spent", spentAfter(t, rules, 50, requestOfAnn("/")), "map[burst:5 global:50 minute:50 monthly:5]")
}

func TestUnlimitedPlanDoesNotChangeHowTheOtherBucketsCount(t *testing.T) {
	for _, window := range []string{"1h", "1m"} {
		rules := `buckets:
  first:   {limit: 100, window: ` + window + `}
  monthly: {limit: 100, period: month, flags: {TOP: unlimited}}
  burst:   {limit: 5, window: 1s}
routes: {"GET /": [first, monthly, burst]}`
		same(t, window+" without a plan", spentAfter(t, rules, 50, requestOfAnn("/")), "map[burst:5 first:5 monthly:5]")
		same(t, window+" with the plan", spentAfter(t, rules, 50, requestOfAnn("/", "TOP")), "map[burst:5 first:5]")
	}
}

func TestPenaltyCountsRefusalsBeforeABucketWithRefundOn(t *testing.T) {
	for _, mode := range []string{"", "mode: in_order\n"} {
		rules := mode + `buckets:
  abuse:   {limit: 30, window: 1h, block_for: 1d}
  monthly: {limit: 100, period: month, refund_on: 5xx}
  user:    {limit: 5, window: 1m}`
		request := policy.Request{Buckets: []string{"abuse", "monthly", "user"}, Caller: policy.Caller{Account: "ann"}}
		same(t, mode, spentAfter(t, rules, 50, request), "map[abuse:30 monthly:5 user:5]")
	}
}

func TestPathWithTwoRoutesEvadesNoPenalty(t *testing.T) {
	const rules = `buckets:
  abuse:  {limit: 30, window: 1h, block_for: 1d}
  tries:  {limit: 5, window: 1m}
  hourly: {limit: 100, window: 1h}
routes: {"GET /:page": [hourly], "GET /a/login": [abuse, tries], "GET /b/:x": [hourly], "GET /:x.php": [abuse, tries]}`
	for _, path := range []string{"/a%2Flogin", "/b%2Flogin.php"} {
		same(t, path, spentAfter(t, rules, 50, requestOfAnn(path)), "map[abuse:30 hourly:5 tries:5]")
	}
}

func TestHourlyGlobalLeavesPenaltiesArmed(t *testing.T) {
	const rules = `global: {limit: 500, window: 1h}
buckets:
  abuse: {limit: 30, window: 1h, block_for: 1d}
  tries: {limit: 5, window: 1m}
routes: {"GET /": [abuse, tries]}`
	same(t, "spent", spentAfter(t, rules, 50, requestOfAnn("/")), "map[abuse:30 global:50 tries:5]")
}
