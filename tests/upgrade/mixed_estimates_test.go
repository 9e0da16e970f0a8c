package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

const mixedEstimatesPolicy = `version: 1
buckets:
  user:    {limit: 8, window: 20h}
  login:   {limit: 5, window: 20h, key: [params.id], refund_on: [handler]}
  coupon:  {limit: 5, period: month, key: [params.id]}
  billed:  {limit: 5, fixed: 30d, key: [params.id], refund_on: [4xx]}
  monthly: {limit: 5, window: 30d, key: [params.id], refund_on: [4xx]}
`

// estimateInMixedCluster has a node of one version ask a full primary of the other, or of the same.
func estimateInMixedCluster(t *testing.T, old, current version) {
	// These are results of takeAndRefund.
	const (
		refunded  = "8 allowed refundable taken"
		estimated = "5 allowed taken, 3 bucket"
		uncounted = "8 allowed"
	)
	for onFullOfHolder, want := range map[string]map[string]string{
		"estimate": {"login": refunded, "coupon": estimated, "billed": uncounted, "monthly": uncounted},
		"admit":    {"login": uncounted, "coupon": uncounted, "billed": uncounted, "monthly": uncounted},
	} {
		for _, pair := range []struct{ asker, holder version }{{current, current}, {current, old}, {old, current}} {
			t.Run(fmt.Sprint(pair.asker.name, " asks ", pair.holder.name, " with ", onFullOfHolder), func(t *testing.T) {
				t.Parallel()
				api := startFullPair(t, pair.asker, pair.holder, onFullOfHolder)
				for bucket, answers := range want {
					same(t, bucket, takeAndRefund(t, api, bucket), answers)
				}
				postFields(t, api, "decide", `"buckets":["coupon"],"params":{"id":"ann"},"action":"reset"`)
				same(t, "after a reset", takeAndRefund(t, api, "coupon"), want["coupon"])
			})
		}
	}
}

// startFullPair starts a primary and a second node, fills them, and returns the address of the second one's API.
func startFullPair(t *testing.T, asker, holder version, onFullOfHolder string) string {
	f := newFleet(t, 0, "--max-buckets", "100")
	f.Args = append(f.Args, "--primary", f.Net.At(1, 7946))
	f.Binary = holder.binary
	f.Start(1, "--policy", tempFile(t, "holder.yaml", mixedEstimatesPolicy+"on_full: "+onFullOfHolder))
	f.Binary = asker.binary
	f.Start(2, "--policy", tempFile(t, "asker.yaml", mixedEstimatesPolicy))
	f.AwaitAgreement(2, 1, 2)
	for i := range 100 {
		postFields(t, f.Net.At(1, 8080), "decide", fmt.Sprintf(`"buckets":["user"],"caller":{"account":"%d"}`, i))
	}
	return f.Net.At(2, 8080)
}

// takeAndRefund sends eight takes as a middleware does, and returns the runs of equal answers.
func takeAndRefund(t *testing.T, api, bucket string) string {
	fields := fmt.Sprintf(`"buckets":[%q],"params":{"id":"ann"}`, bucket)
	var runs []string
	var last string
	var length int
	for range 8 {
		d := nodetest.Parse[nodetest.Decision](t, postFields(t, api, "decide", fields))
		answer := d.Reason
		if d.Allowed {
			answer = "allowed"
		}
		if len(d.Refundable) > 0 {
			answer += " refundable"
			postFields(t, api, "decide", fields+fmt.Sprintf(`,"action":"refund","undo":[%q]`, bucket))
		}
		if d.Taken {
			answer += " taken"
		}
		if !d.Degraded {
			answer += " exactly"
		}
		if answer != last {
			runs = append(runs, "")
			last, length = answer, 0
		}
		length++
		runs[len(runs)-1] = fmt.Sprint(length, " ", answer)
	}
	return strings.Join(runs, ", ")
}
