package httpfront

import (
	"strings"
	"testing"
)

func TestAnswersElementsLikeSingleBodies(t *testing.T) {
	n := start(t, setup{Rules: `{version: 1, allowances: {log_in: {address: {kind: bucket, key: email, limit: 5, window: 15m}}}}`})
	allowed := func(remaining, resetAfter string) string {
		return `{"allowed":true,"degraded":false,"checks":[{"allowed":true,"limit":5,"remaining":` + remaining +
			`,"retry_after":0,"reset_after":` + resetAfter + `,"never":false}]}`
	}
	wrong := `{"error":{"type":"about:blank","title":"Bad Request","status":400,"detail":"missing; 1 to 1000 are wanted","field":"checks"}}`
	for _, c := range []struct {
		path, body string
		want       []string
	}{
		{"/v1/check", `[{"checks":[{"key":"a","limit":5,"window":"5s","cost":4}]}, {}, {"checks":[{"key":"b","limit":5,"window":"5s"}]}]`,
			[]string{allowed("1", "4"), wrong, allowed("4", "1")}},
		{"/v1/check", ` [{"action":"refund","checks":[{"key":"a","limit":5,"window":"5s","cost":3}]}]`, []string{allowed("4", "1")}},
		{"/v1/allowances/log_in", `[{"subject":{"email":"ann@example.com"}},{"subject":{"email":7}}]`, []string{
			`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[{"bucket":"log_in/address","allowed":true,"limit":5,"remaining":4,"retry_after":0,"reset_after":180}]}`,
			`{"error":{"type":"about:blank","title":"Bad Request","status":400,"detail":"a string is wanted, not a number","field":"subject.email"}}`}},
		{"/v1/allowances/log_out", `[{}]`, []string{
			`{"error":{"type":"about:blank","title":"Not Found","status":404,"detail":"the policy has no operation \"log_out\""}}`}},
	} {
		r := n.Send("POST", n.API+c.path, c.body)
		same(t, c.path, r.Status, 200)
		same(t, c.path, r.Body, "["+strings.Join(c.want, ",")+"]")
	}
}

func TestLimitsLengthOfArrays(t *testing.T) {
	n := start(t, setup{Rules: noRules})
	r := n.Send("POST", n.API+"/v1/check", "["+strings.Repeat(" ", maxArrayBytes)+"]")
	same(t, "body", r.Body, `{"type":"about:blank","title":"Request Entity Too Large","status":413,"detail":"more than 262144 bytes in one array"}`)
}

// The requests of an array have the same answers as single ones in that order, also if they
// share an e-mail address and their buckets are on different nodes.
func TestArrayTakesEmailBucketsInOrder(t *testing.T) {
	for _, owner := range []string{"n1", "n2"} {
		var requests, answers []string
		virtually(t, func(t *testing.T, w *world) {
			n, _ := w.WithoutReplica(callerAndEmail("deny"))
			near, far, x := n.Account("n1"), n.Account("n2"), emailOwnedBy(n, owner)
			const y = "y@example.org"
			for _, c := range []struct {
				request string
				allowed bool
			}{
				{mailOf(near, x), true},
				{mailOf(far, x), false}, // by the bucket of the address
				{plainOf(near, `,"credential":"bot"`), true},
				{mailOf(near, y), false}, // by the caller's own bucket, so the address is not charged
				{peek(mailOf(far, x)), false},
				{peek(mailOf(far, y)), true},
				{mailOf(far, y), true},
				{mailOf("another", y), false},
			} {
				answer := n.Decide(c.request)
				if allowed := strings.HasPrefix(answer, `{"allowed":true`); allowed != c.allowed {
					t.Errorf("%s: %s", c.request, answer)
				}
				requests, answers = append(requests, c.request), append(answers, answer)
			}
		})
		virtually(t, func(t *testing.T, w *world) {
			n, _ := w.WithoutReplica(callerAndEmail("deny"))
			same(t, "as an array", n.Decide("["+strings.Join(requests, ",")+"]"), "["+strings.Join(answers, ",")+"]")
		})
	}
}
