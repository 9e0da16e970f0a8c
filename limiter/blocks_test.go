package limiter

import (
	"fmt"
	"testing"
	"testing/synctest"

	"weir/policy"
)

func TestWhyExplainsBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := start(t, `version: 1
buckets:
  search: {limit: 1, window: 1s, block_for: 2m}
  minute: {limit: 1, period: minute, block_for: 1h, report: true}
  plain:  {limit: 1, window: 1m}`, "a", "b")
		for _, bucket := range []string{"search", "minute", "plain"} {
			decideText(t, l, `"buckets":["`+bucket+`"]`)
			decideText(t, l, `"buckets":["`+bucket+`"]`)
		}
		want := map[string]string{"search": "120 2m0s", "minute": "3600 1h0m0s", "plain": "60 not blocked"}
		describe := func(retryAfter float64, r Refusal) string {
			if r.BlockedUntil.IsZero() {
				return fmt.Sprint(retryAfter, " not blocked")
			}
			return fmt.Sprint(retryAfter, " ", r.BlockedUntil.Sub(noon))
		}
		refusals := l.Refusals(t.Context(), l.Owner(&policy.Caller{Account: "1"}))
		same(t, "refusals", len(refusals), 3)
		for _, r := range refusals {
			same(t, "the refusal by "+r.Bucket, describe(r.RetryAfter, r), want[r.Bucket])
		}
		standings, err := l.Standings(t.Context(), Subject{Value: "1"})
		same(t, "error", err, nil)
		same(t, "limits", len(standings), 3)
		for _, s := range standings {
			same(t, "the limit of "+s.Bucket, describe(s.RetryAfter, Refusal{BlockedUntil: s.BlockedUntil}), want[s.Bucket])
			same(t, "used of "+s.Bucket, s.Used, 1)
		}
	})
}

func TestRuleHasARefusalOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, _ := start(t, `version: 1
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
			var d Decision
			for range 2 {
				d, _ = l.Operate(t.Context(), operation, &policy.OperationRequest{Params: &policy.Params{"team": "a\nb"}})
			}
			return fmt.Sprint(d.Status, d.Headers, string(d.Body), d.TextBody)
		}
		same(t, "JSON", refuse("invite"), fmt.Sprintf("423 [{Retry-After 3600} {X-RateLimit-Limit 1} {X-RateLimit-Remaining 0} {X-RateLimit-Reset %d} ", noon.Unix()+3600)+
			`{X-RateLimit-Reset-After 3600} {X-Team a%0Ab} {X-RateLimit-Scope team}]`+
			`{"rule":"invite/team","of":"a\nb","used":1,"limit":1,"wait":3600,"status":423}false`)
		same(t, "text", refuse("resend"), "400 [{Content-Type text/plain; charset=utf-8}]Wait 30 strue")
	})
}
