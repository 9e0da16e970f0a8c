package customers_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestVerdictIsThatOfTheNextOperation(t *testing.T) {
	const rules = `
version: 1
allowances:
  log_in:
    failures: {kind: lockout, key: account, limit: 2, window: 1s, cleared_by_succeed: false}
    tries:    {kind: quota, key: [account, params.org], limit: 4, window: 2s}
    pause:    {kind: cooldown, key: params.org, window: 100ms}`
	steps := rapid.SliceOfN(rapid.SampledFrom([]string{"fail", "take", "take", "wait", "wait"}), 40, 40)
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, rules, "one")
		for seed := range 20 {
			id := fmt.Sprint("c", seed)
			operate := func(action string) bool {
				request := policy.OperationRequest{Action: action, Subject: policy.Subject{Account: id}, Params: &policy.Params{"org": id}}
				d, err := l.Operate(t.Context(), "log_in", &request)
				same(t, "error", err, nil)
				return d.Status == 0
			}
			for _, step := range steps.Example(seed) {
				found, _ := l.Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Value: id}, {Param: "org", Value: id}}})
				switch step {
				case "wait":
					time.Sleep(300 * time.Millisecond)
				case "fail":
					operate(step)
				default:
					same(t, "that "+id+" is free", customers.Judge(false, found.Limits, nil).State == customers.NotLimited, operate(step))
				}
			}
		}
	})
}

func TestRulesCountTowardsTheMostLimits(t *testing.T) {
	rules := "version: 1\n" +
		"allowances: {log_in: {tries: {kind: lockout, key: account, limit: 1, window: 1h, cleared_by_succeed: false}}}\nbuckets:\n"
	for i := range 200 {
		rules += fmt.Sprintf("  b%d: {limit: 0, window: 1h, key: [account]}\n", i)
	}
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := limitertest.Start(t, rules, "one")
		_, err := l.Operate(t.Context(), "log_in", &policy.OperationRequest{Action: "fail", Subject: policy.Subject{Account: "k"}})
		same(t, "error", err, nil)
		found, _ := l.Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Value: "k"}}})
		same(t, "limits", fmt.Sprintf("%d, %d omitted, first %s", len(found.Limits), found.Omitted, found.Limits[0].Bucket), "200, 1 omitted, first log_in/tries")
	})
}
