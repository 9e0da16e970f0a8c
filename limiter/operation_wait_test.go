package limiter_test

import (
	"cmp"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

// builtInMarks makes a policy a copy of the built-in one.
const builtInMarks = "global: {limit: 50, window: 1s, effect: none}\nbuckets: {mail: {limit: 1, window: 1h, keyed_by: email}}\n"

// codeNodes asks about the operation send_code for one subject.
type codeNodes struct{ *limitertest.Nodes }

// withRules gives the operation send_code these rules. head has further sections of the policy.
func withRules(t *testing.T, head, rules string, f func(*testing.T, codeNodes)) {
	synctest.Test(t, func(t *testing.T) {
		text := "version: 1\n" + head + "allowances: {send_code: {" + rules + "}}"
		f(t, codeNodes{limitertest.StartNodes(t, limitertest.Config{Policy: limitertest.Parse(t, text)})})
	})
}

// minuteAndDay returns two rules that admit one request each, with further fields. The shorter one is first.
func minuteAndDay(ofMinute, ofDay string) string {
	return "minute: {kind: cooldown, window: 1m, key: account, " + ofMinute + "}, " +
		"day: {kind: quota, limit: 1, window: 1d, key: phone, " + ofDay + "}"
}

func codeRequest(action string) *policy.OperationRequest {
	return &policy.OperationRequest{Action: action, Subject: policy.Subject{Account: "ann", Phone: "+12025550100"}}
}

func (s codeNodes) operate(request *policy.OperationRequest) limiter.Decision {
	d, err := s.Next().Operate(s.T.Context(), "send_code", request)
	same(s.T, request.Action, err, nil)
	return d
}

func (s codeNodes) send(action string) limiter.Decision { return s.operate(codeRequest(action)) }

// answer returns the status, the wait and the effects of a decision.
func (s codeNodes) answer(action string) string {
	d := s.send(action)
	return fmt.Sprintf("%d %s %v", d.Status, cmp.Or(headerOf(d, "Retry-After"), "-"), d.Effects)
}

func TestOperationAnswersWithItsLongestWait(t *testing.T) {
	const body = `{"code":"RATE_LIMITED","message":"You have reached your limit. Please try again later.",` +
		`"global":false,"retry_after":86340}`
	for key, wantPartitions := range map[string]int{"account": 1, "phone": 2} {
		rules := "minute: {kind: cooldown, key: account, window: 1m}, day: {kind: quota, key: " + key + ", limit: 2, window: 1d}"
		withRules(t, "", rules, func(t *testing.T, s codeNodes) {
			partitions := map[uint32]bool{}
			_, err := s.Next().PeekOperation(t.Context(), "send_code", codeRequest(""), func(_ string, c *leaky.Check) {
				partitions[c.Partition] = true
			})
			same(t, "error", err, nil)
			same(t, "partitions", len(partitions), wantPartitions)

			same(t, "the first code", s.answer("take"), "0 - []")
			same(t, "while only the minute refuses", s.answer("take"), "429 60 []")
			s.Clock.Advance(time.Minute)
			same(t, "the second code", s.answer("take"), "0 - []")
			for _, action := range []string{"peek", "take", "take", "take"} { // Each of the three nodes answers a take.
				d := s.send(action)
				same(t, action, fmt.Sprint(d.Headers), "[{Retry-After 86340} {X-RateLimit-Scope user} {X-RateLimit-Limit 2} "+
					"{X-RateLimit-Remaining 0} {X-RateLimit-Reset 1767312000} {X-RateLimit-Reset-After 86340}]")
				same(t, action, string(d.Body), body)
				last := d.Results[len(d.Results)-1]
				same(t, "the last result", fmt.Sprint(last.Bucket, " ", last.RetryAfter), "send_code/day 23h59m0s")
			}
			s.Clock.Advance(86340 * time.Second)
			same(t, "after that wait", s.answer("take"), "0 - []")
		})
	}
}

func TestLongerWaitChangesNothingElseInTheRefusalOfAnOperation(t *testing.T) {
	const (
		own  = `refusal: {status: 403, body: {wait: "{retry_after}"}}`
		form = "shape: 400_form, code: NO, "
	)
	for _, c := range []struct{ name, minute, day, want string }{
		{"equal codes and effects", "code: NO, effect: warn", "code: NO, effect: warn", "429 86400 [warn] day"},
		{"equal refusals", own, own, "403 86400 [] day"},
		{"equal forms", form + "path: a, wait_unit: minutes", form + "path: a, wait_unit: minutes", "400 - [] day"},
		{"another code", "", "code: NO", "429 60 [] minute"},
		{"another scope", "", "scope: shared", "429 60 [] minute"},
		{"another shape", "code: NO", "code: NO, shape: 403_root", "429 60 [] minute"},
		{"an effect of the first rule", "effect: warn", "", "429 60 [warn] minute"},
		{"an effect of the second rule", "", "effect: warn", "429 60 [] minute"},
		{"one refusal", "", own, "429 60 [] minute"},
		{"another refusal", own, "refusal: {status: 403, body: {wait: long}}", "403 60 [] minute"},
		{"another path", form + "path: a, wait_unit: minutes", form + "path: b, wait_unit: minutes", "400 - [] minute"},
		{"a further path", form + "path: a, wait_unit: none", form + "path: a, other_path: b, wait_unit: none", "400 - [] minute"},
		{"a hidden wait", form + "path: a, wait_unit: none", form + "path: a, wait_unit: minutes", "400 - [] minute"},
	} {
		withRules(t, "", minuteAndDay(c.minute, c.day), func(t *testing.T, s codeNodes) {
			s.send("take")
			results := s.send("take").Results
			same(t, c.name, s.answer("take")+" "+results[len(results)-1].Bucket[len("send_code/"):], c.want)
		})
	}
}

func TestCopyOfTheBuiltInPolicyAnswersWithItsFirstRefusingRule(t *testing.T) {
	withRules(t, builtInMarks, minuteAndDay("", ""), func(t *testing.T, s codeNodes) {
		s.send("take")
		same(t, "a take", s.answer("take"), "429 60 []")
		same(t, "a peek", s.answer("peek"), "429 60 []")
	})
}

func TestImposedDelayYieldsToALongerWait(t *testing.T) {
	const rules = "provider: {kind: imposed, key: phone}, day: {kind: quota, key: phone, limit: 1, window: 1d}"
	for head, want := range map[string]string{"": "429 86400 []", builtInMarks: "429 90 []"} {
		withRules(t, head, rules, func(t *testing.T, s codeNodes) {
			s.send("take")
			impose := codeRequest("impose")
			impose.Delay = "90s"
			s.operate(impose)
			same(t, "a take", s.answer("take"), want)
		})
	}
}

// A lockout that refuses only by its tries has no effect, so its longer wait must not replace a refusal that has one.
func TestLongerWaitOfTriesDropsNoEffect(t *testing.T) {
	const rules = "pause: {kind: cooldown, key: account, window: 1s, effect: warn}, " +
		"failures: {kind: lockout, key: account, limit: 1, window: 15m, effect: warn, cleared_by_succeed: true}"
	withRules(t, "", rules, func(t *testing.T, s codeNodes) {
		s.send("take")
		same(t, "before the failure", s.answer("take"), "429 1 [warn]")
		s.send("fail")
		same(t, "after it", s.answer("take"), "429 900 [warn]")
	})
}

func TestWhyNamesTheRuleWithTheLongestWaitFirst(t *testing.T) {
	const rules = "minute: {kind: cooldown, key: account, window: 1m}, day: {kind: quota, key: account, limit: 1, window: 1d}"
	withRules(t, "", rules, func(t *testing.T, s codeNodes) {
		s.send("take")
		found, err := s.Next().Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Value: "ann"}}})
		same(t, "error", err, nil)
		var causes []string
		for _, limit := range customers.Judge(false, found.Limits, nil).Limits {
			causes = append(causes, fmt.Sprint(limit.Bucket, " ", limit.RetryAfter))
		}
		same(t, "causes", fmt.Sprint(causes), "[send_code/day 86400 send_code/minute 60]")
	})
}
