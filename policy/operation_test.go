package policy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/leaky"
	"weir/policy"
)

const operationPolicy = `
version: 1
switches: {}
allowances:
  login:
    mail: {kind: bucket, key: email, limit: 5, window: 15m, off_with: disable_rate_limits}
    ip: {kind: bucket, key: ip64, limit: 10, window: 30m, off_with: relax_registration_rate_limits}
  change:
    name: {kind: bucket, key: [guild, account], limit: 5, window: 3h, shape: 400_form, code: TOO_OFTEN, path: name, other_path: tag, wait_unit: minutes, counts: changed}
    maybe: {kind: quota, key: [guild, ticket], limit: 2, window: 1m, optional: true}
  verify:
    code: {kind: "bucket:codes", key: account, limit: 10, window: 15m, cleared_by_succeed: true}
    started: {kind: cooldown_start, key: ticket, window: 30s}
    failures: {kind: lockout, key: ip, limit: 3, window: 1m, cleared_by_succeed: false}
    issued: {kind: after_issue, key: ticket, window: 20s}
    by_account: {kind: imposed, key: account}
    by_phone: {kind: imposed, key: phone, scope: shared}
  other:
    code: {kind: "bucket:codes", key: account, limit: 10, window: 15m}
    net: {kind: bucket, key: subnet, limit: 15, window: 1h}
    reporter: {kind: bucket, key: reporter, limit: 15, window: 1h}
  slow:
    mode: {kind: cooldown, key: [channel, account], window: interval, shape: 400_slowmode, code: SLOW, cleared_by_succeed: true}
`

func planOperation(t *testing.T, p *policy.Policy, operation string, req policy.OperationRequest) (policy.OperationPlan, error) {
	t.Helper()
	o, ok := p.Operation(operation)
	if !ok {
		t.Fatalf("there is no operation %s", operation)
	}
	return p.PlanOperation(testKeys, o, &req)
}

// ruleChecks returns the checks of a plan as "label kind limit/window xcost", with ? after a peek.
func ruleChecks(plan policy.OperationPlan) string {
	var all []string
	for _, s := range plan.Checks {
		r := s.Check.Rule
		text := fmt.Sprintf("%s %s %d/%s x%d", s.Rule.Label, r.Kind(), r.Limit(), r.Window(), s.Check.Cost)
		if s.Check.PeekOnly {
			text += "?"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestPlanOperation(t *testing.T) {
	everything := policy.Subject{Email: "A@b.c", IP: "192.0.2.1", Account: "1", Ticket: "t", Channel: "2", Guild: "3", Reporter: "1", Phone: "+1", Interval: new(int64(30))}
	with := func(f func(*policy.Subject)) policy.Subject {
		s := everything
		f(&s)
		return s
	}
	const (
		mail, ip   = "login/mail bucket 5/15m0s x1", "login/ip bucket 10/30m0s x1"
		name       = "change/name bucket 5/3h0m0s x1"
		maybe      = "change/maybe quota 2/1m0s x1"
		year       = "1/8784h0m0s"
		verifyTake = "verify/code bucket 10/15m0s x1, verify/started cooldown_start 1/30s x1, verify/failures lockout 3/1m0s x1?, " +
			"verify/issued cooldown 1/20s x1?, verify/by_account cooldown " + year + " x1?, verify/by_phone cooldown " + year + " x1?"
		slow = "slow/mode cooldown 1/30s x1"
	)
	relaxed := strings.Replace(operationPolicy, "switches: {}", "switches: {relax_registration_rate_limits: true}", 1)
	disabled := strings.Replace(operationPolicy, "switches: {}", "switches: {disable_rate_limits: true}", 1)
	tested := strings.Replace(operationPolicy, "switches: {}", "test_mode: true", 1)
	for _, c := range []struct {
		name, rules, operation string
		request                policy.OperationRequest
		want                   string
	}{
		{"take", operationPolicy, "login", policy.OperationRequest{Subject: everything}, mail + ", " + ip},
		{"peek", operationPolicy, "login", policy.OperationRequest{Action: "peek", Subject: everything}, mail + ", " + ip},
		{"reset of what is given", operationPolicy, "login", policy.OperationRequest{Action: "reset", Subject: policy.Subject{IP: "::1"}}, "login/ip bucket 10/30m0s x1"},
		{"relaxed", relaxed, "login", policy.OperationRequest{Subject: everything}, mail},
		{"relaxed, reset", relaxed, "login", policy.OperationRequest{Action: "reset", Subject: everything}, "login/mail bucket 5/15m0s x1, login/ip bucket 10/30m0s x1"},
		{"disabled", disabled, "login", policy.OperationRequest{Subject: everything}, ip},
		{"test mode", tested, "login", policy.OperationRequest{Subject: everything}, ip},
		{"test mode in earnest", tested, "login", policy.OperationRequest{Subject: everything, Test: &policy.Test{Enforce: true, GlobalLimit: new(int64(1))}}, mail + ", " + ip},
		{"all", operationPolicy, "change", policy.OperationRequest{Subject: everything}, name + ", " + maybe},
		{"optional", operationPolicy, "change", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Ticket = "" })}, name},
		{"unchanged", operationPolicy, "change", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Changed = new(false) })}, maybe},
		{"changed", operationPolicy, "change", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Changed = new(true) })}, name + ", " + maybe},
		{"rules that take only peeks at", operationPolicy, "verify", policy.OperationRequest{Action: "take", Subject: everything}, verifyTake},
		{"succeed", operationPolicy, "verify", policy.OperationRequest{Action: "succeed", Subject: policy.Subject{Account: "1"}}, "verify/code bucket 10/15m0s x1"},
		{"fail", operationPolicy, "verify", policy.OperationRequest{Action: "fail", Subject: policy.Subject{IP: "::1"}}, "verify/failures lockout 3/1m0s x1"},
		{"issue", operationPolicy, "verify", policy.OperationRequest{Action: "issue", Subject: policy.Subject{Ticket: "t"}}, "verify/issued cooldown_start 1/20s x1"},
		{"impose on one", operationPolicy, "verify", policy.OperationRequest{Action: "impose", Delay: "1d", Subject: policy.Subject{Phone: "+1"}}, "verify/by_phone cooldown_start 1/24h0m0s x1"},
		{"impose on both", operationPolicy, "verify", policy.OperationRequest{Action: "impose", Delay: "1ms", Subject: everything}, "verify/by_account cooldown_start 1/1ms x1, verify/by_phone cooldown_start 1/1ms x1"},
		{"slow mode", operationPolicy, "slow", policy.OperationRequest{Subject: everything}, slow},
		{"slow mode off", operationPolicy, "slow", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Interval = new(int64(0)) })}, ""},
		{"slow mode of a bot", operationPolicy, "slow", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Bot = true })}, ""},
		{"slow mode bypassed", operationPolicy, "slow", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.Bypass, s.Interval = true, nil })}, ""},
		{"slow mode of no guild", operationPolicy, "slow", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.GuildChannel = new(false) })}, ""},
		{"slow mode of a guild", operationPolicy, "slow", policy.OperationRequest{Subject: with(func(s *policy.Subject) { s.GuildChannel = new(true) })}, slow},
		{"slow mode reset", operationPolicy, "slow", policy.OperationRequest{Action: "reset", Subject: everything}, "slow/mode cooldown 1/30s x1"},
		{"slow mode after success", operationPolicy, "slow", policy.OperationRequest{Action: "succeed", Subject: everything}, "slow/mode cooldown 1/30s x1"},
		{"reset of a whole channel", operationPolicy, "slow", policy.OperationRequest{Action: "reset", Subject: policy.Subject{Channel: "1"}}, ""},
		{"slow mode off, reset", operationPolicy, "slow", policy.OperationRequest{Action: "reset", Subject: with(func(s *policy.Subject) { s.Interval = new(int64(0)) })}, ""},
		{"slow mode bypassed, after success", operationPolicy, "slow", policy.OperationRequest{Action: "succeed", Subject: with(func(s *policy.Subject) { s.Bypass, s.Interval = true, nil })}, ""},
	} {
		plan, err := planOperation(t, mustParse(t, c.rules), c.operation, c.request)
		if got := ruleChecks(plan); err != nil || got != c.want {
			t.Errorf("%s: error %v\n got %s\nwant %s", c.name, err, got, c.want)
		}
	}
}

// The whole key determines the bucket, and its first part the partition.
func TestOperationKeys(t *testing.T) {
	p := mustParse(t, operationPolicy)
	check := func(operation, rule string, s policy.Subject) leaky.Check {
		t.Helper()
		plan, err := planOperation(t, p, operation, policy.OperationRequest{Subject: s})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range plan.Checks {
			if c.Rule.Name == rule {
				return c.Check
			}
		}
		t.Fatalf("no rule %s", rule)
		return leaky.Check{}
	}
	other := func(ip, reporter string) policy.Subject {
		return policy.Subject{Account: "1", IP: ip, Reporter: reporter}
	}
	login := func(email, ip string) policy.Subject { return policy.Subject{Email: email, IP: ip} }
	verify := policy.Subject{Account: "1", Ticket: "t", IP: "192.0.2.1", Phone: "+1"}
	exact := func(ip string) policy.Subject {
		s := verify
		s.IP = ip
		return s
	}
	change := func(guild, account string) policy.Subject { return policy.Subject{Guild: guild, Account: account} }
	slow := func(channel, account string, interval int64) policy.Subject {
		return policy.Subject{Channel: channel, Account: account, Interval: new(interval)}
	}
	for _, c := range []struct {
		name        string
		a, b        leaky.Check
		same, place bool // the same bucket; the same partition
	}{
		{"letter case and spaces", check("login", "mail", login("A@b.c", "::1")), check("login", "mail", login(" a@B.c\t", "::1")), true, true},
		{"another address", check("login", "mail", login("a@b.c", "::1")), check("login", "mail", login("ab@.c", "::1")), false, false},
		{"ip64 of one /64", check("login", "ip", login("a", "2001:db8::1")), check("login", "ip", login("a", "[2001:DB8::ffff]")), true, true},
		{"ip64 of another", check("login", "ip", login("a", "2001:db8::1")), check("login", "ip", login("a", "2001:db8:0:1::1")), false, false},
		{"ip64 mapped", check("login", "ip", login("a", "::ffff:192.0.2.1")), check("login", "ip", login("a", "192.0.2.1")), true, true},
		{"exact of one /64", check("verify", "failures", exact("2001:db8::1")), check("verify", "failures", exact("2001:db8::2")), false, false},
		{"exact written otherwise", check("verify", "failures", exact("2001:DB8:0::1%eth0")), check("verify", "failures", exact("2001:db8::1")), true, true},
		{"/24", check("other", "net", other("192.0.2.1", "1")), check("other", "net", other("::ffff:192.0.2.254", "1")), true, true},
		{"another /24", check("other", "net", other("192.0.2.1", "1")), check("other", "net", other("192.0.3.1", "1")), false, false},
		{"/48", check("other", "net", other("2001:db8:1:1::1", "1")), check("other", "net", other("2001:db8:1:ffff::1", "1")), true, true},
		{"another /48", check("other", "net", other("2001:db8:1::1", "1")), check("other", "net", other("2001:db8:2::1", "1")), false, false},
		{"reporters by e-mail", check("other", "reporter", other("::1", "A@b.c")), check("other", "reporter", other("::1", " a@b.c")), true, true},
		{"reporters by account", check("other", "reporter", other("::1", "a")), check("other", "reporter", other("::1", "A")), false, false},
		{"a shared counter", check("verify", "code", verify), check("other", "code", other("::1", "1")), true, true},
		{"rules of one account", check("verify", "code", verify), check("verify", "by_account", verify), false, true},
		{"parts that run together", check("change", "name", change("1", "23")), check("change", "name", change("12", "3")), false, false},
		{"accounts of one guild", check("change", "name", change("1", "2")), check("change", "name", change("1", "3")), false, true},
		{"intervals", check("slow", "mode", slow("1", "2", 30)), check("slow", "mode", slow("1", "2", 10)), false, true},
		{"channels", check("slow", "mode", slow("1", "2", 30)), check("slow", "mode", slow("2", "2", 30)), false, false},
	} {
		if same := c.a.Fingerprint == c.b.Fingerprint; same != c.same {
			t.Errorf("%s: the same bucket: %t", c.name, same)
		}
		if place := c.a.Partition == c.b.Partition; place != c.place {
			t.Errorf("%s: the same partition: %t", c.name, place)
		}
	}
	reset, err := planOperation(t, p, "slow", policy.OperationRequest{Action: "reset", Subject: slow("1", "2", 30)})
	if taken := check("slow", "mode", slow("1", "2", 30)); err != nil || reset.Checks[0].Check.Fingerprint != taken.Fingerprint || reset.Checks[0].Check.Partition != taken.Partition {
		t.Errorf("a reset and a take have different buckets: %+v, %v", reset, err)
	}
}

func TestRefusesBadOperationRequests(t *testing.T) {
	p := mustParse(t, operationPolicy)
	tested := mustParse(t, strings.Replace(operationPolicy, "switches: {}", "test_mode: true", 1))
	good := policy.Subject{Email: "a@b.c", IP: "::1", Account: "1", Ticket: "t", Channel: "2", Guild: "3", Reporter: "1", Phone: "+1", Interval: new(int64(30))}
	with := func(f func(*policy.Subject)) policy.OperationRequest {
		s := good
		f(&s)
		return policy.OperationRequest{Subject: s}
	}
	for _, c := range []struct {
		policy    *policy.Policy
		operation string
		request   policy.OperationRequest
		want      string
	}{
		{p, "login", policy.OperationRequest{Action: "Take", Subject: good}, `action: unknown action "Take"; use one of take, peek, succeed, fail, issue, impose, reset`},
		{p, "login", policy.OperationRequest{Action: "succeed", Subject: good}, "action: no rule of login has the action succeed"},
		{p, "login", policy.OperationRequest{Action: "fail", Subject: good}, "action: no rule of login has the action fail"},
		{p, "login", policy.OperationRequest{Action: "issue", Subject: good}, "action: no rule of login has the action issue"},
		{p, "login", policy.OperationRequest{Action: "impose", Delay: "1s", Subject: good}, "action: no rule of login has the action impose"},
		{p, "login", policy.OperationRequest{Test: &policy.Test{}, Subject: good}, "test: the policy is not in test mode"},
		{tested, "login", policy.OperationRequest{Test: &policy.Test{GlobalLimit: new(int64(0))}, Subject: good}, "test.global_limit: 0 is below 1"},
		{p, "verify", policy.OperationRequest{Action: "impose", Subject: good}, "delay: missing; the action impose needs one, such as 45s"},
		{p, "verify", policy.OperationRequest{Action: "take", Delay: "45s", Subject: good}, "delay: only the action impose has a delay"},
		{p, "verify", policy.OperationRequest{Action: "impose", Delay: "367d", Subject: good}, `delay: "367d" is no duration between 1ms and 366d, such as 45s`},
		{p, "verify", policy.OperationRequest{Action: "impose", Delay: "0s", Subject: good}, `delay: "0s" is no duration between 1ms and 366d, such as 45s`},
		{p, "verify", policy.OperationRequest{Action: "impose", Delay: "-1s", Subject: good}, `delay: "-1s" is no duration between 1ms and 366d, such as 45s`},
		{p, "verify", policy.OperationRequest{Action: "impose", Delay: "1s", Subject: policy.Subject{Ticket: "t"}}, "subject: it has the key of no rule; give account or phone"},
		{p, "slow", policy.OperationRequest{Action: "reset", Subject: policy.Subject{Account: "1"}}, "subject.channel: the rule slow/mode needs subject.channel"},
		{p, "slow", policy.OperationRequest{Subject: policy.Subject{Channel: "1"}}, "subject.account: the rule slow/mode needs subject.account"},
		{p, "slow", policy.OperationRequest{Action: "reset", Subject: policy.Subject{Channel: "1", Account: "1"}}, "subject.interval: missing; give the seconds of the channel's slow mode, 0 if it has none"},
		{p, "login", with(func(s *policy.Subject) { s.Email = "" }), "subject.email: the rule login/mail needs subject.email"},
		{p, "login", with(func(s *policy.Subject) { s.Email = " \t" }), "subject.email: the rule login/mail needs subject.email"},
		{p, "login", with(func(s *policy.Subject) { s.IP = "" }), "subject.ip: the rule login/ip needs subject.ip"},
		{p, "login", with(func(s *policy.Subject) { s.IP = "192.0.2.256" }), "subject.ip: not an IP address"},
		{p, "other", with(func(s *policy.Subject) { s.IP = "localhost" }), "subject.ip: not an IP address"},
		{p, "verify", with(func(s *policy.Subject) { s.IP = "[::1" }), "subject.ip: not an IP address"},
		{p, "login", with(func(s *policy.Subject) { s.Email = strings.Repeat("x", 4097) }), "subject.email: 4097 bytes, at most 4096"},
		{p, "change", with(func(s *policy.Subject) { s.Account = "" }), "subject.account: the rule change/name needs subject.account"},
		{p, "change", with(func(s *policy.Subject) { s.Guild = "" }), "subject.guild: the rule change/name needs subject.guild"},
		{p, "change", with(func(s *policy.Subject) { s.Changed, s.Guild = new(false), "" }), "subject.guild: the rule change/name needs subject.guild"},
		{p, "change", with(func(s *policy.Subject) { s.Account = strings.Repeat("x", 257) }), "subject.account: 257 bytes, at most 256"},
		{p, "change", with(func(s *policy.Subject) { s.Path = "bio" }), `subject.path: "bio" is no form field of change; use name or tag`},
		{p, "other", with(func(s *policy.Subject) { s.Reporter = strings.Repeat("x", 257) }), "subject.reporter: 257 bytes, at most 256"},
		{p, "other", with(func(s *policy.Subject) { s.Reporter = "@" + strings.Repeat("x", 4096) }), "subject.reporter: 4097 bytes, at most 4096"},
		{p, "verify", with(func(s *policy.Subject) { s.Ticket = strings.Repeat("x", 4097) }), "subject.ticket: 4097 bytes, at most 4096"},
		{p, "slow", with(func(s *policy.Subject) { s.Interval = nil }), "subject.interval: missing; give the seconds of the channel's slow mode, 0 if it has none"},
		{p, "slow", with(func(s *policy.Subject) { s.Interval = new(int64(-1)) }), "subject.interval: -1 is not between 0 and 31622400 seconds"},
		{p, "slow", with(func(s *policy.Subject) { s.Interval, s.Bot = new(int64(31622401)), true }), "subject.interval: 31622401 is not between 0 and 31622400 seconds"},
		{p, "slow", with(func(s *policy.Subject) { s.Channel, s.Bypass = "", true }), "subject.channel: the rule slow/mode needs subject.channel"},
	} {
		_, err := planOperation(t, c.policy, c.operation, c.request)
		var field *policy.FieldError
		if !errors.As(err, &field) || err.Error() != c.want {
			t.Errorf("%s %+v:\n got %v\nwant %s", c.operation, c.request, err, c.want)
		}
	}
}

func TestAcceptsLongestSubjects(t *testing.T) {
	p := mustParse(t, operationPolicy)
	for operation, subject := range map[string]policy.Subject{
		"login":  {Email: strings.Repeat("x", 4096), IP: "::1"},
		"change": {Guild: strings.Repeat("x", 256), Account: strings.Repeat("y", 256), Ticket: strings.Repeat("z", 4096), Path: "tag"},
		"other":  {Account: "1", IP: "::1", Reporter: "@" + strings.Repeat("x", 4095)},
		"slow":   {Account: "1", Channel: "1", Interval: new(int64(31622400))},
	} {
		if _, err := planOperation(t, p, operation, policy.OperationRequest{Subject: subject}); err != nil {
			t.Errorf("%s: %v", operation, err)
		}
	}
}
