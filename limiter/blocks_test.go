package limiter_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"weir/cluster"
	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/limitertest"
)

func TestBlockedParamSpendsNothing(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Minute)})
		request := &policy.Request{Route: "GET /", Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "ann"}}
		d, _ := s.Next().Decide(t.Context(), request)
		same(t, "refusal", fmt.Sprint(d.Reason, d.Headers[0]), "blocked{Retry-After 60}")
		s.Clock.Advance(time.Minute)
		d, _ = s.Next().Decide(t.Context(), request)
		same(t, "left afterwards", fmt.Sprint(d.Results[0].Remaining, d.Results[1].Remaining), "1 99")
	})
}

func TestBlockedParamIsStillChargedAndRefunded(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Ask("plain", "acme", `"cost":50`)
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		same(t, "refund", s.Ask("plain", "acme", `"action":"refund","cost":20`), "30/100 until 02-01 00:00")
		same(t, "charge", s.Ask("plain", "acme", `"action":"charge","cost":5`), "35/100 until 02-01 00:00")
		same(t, "take", s.Ask("plain", "acme", ""), "blocked")
	})
}

func TestBlockBeatsALaterLimitOfAnotherSubject(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		s.Clock.Advance(time.Minute)
		s.Set(limiter.Override{Subject: limiter.Subject{Value: "ann"}, Limits: amounts{"seats": 7}})
		same(t, "peek", s.Ask("seats", "acme", `"action":"peek","caller":{"account":"ann"}`), "blocked 0/0 until 02-01 00:00")
	})
}

func TestBlockedParamIsRefusedInAnExemptNetwork(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(posts("limit: 10, window: 1d") + "\nclient_ip: {exempt: [10.0.0.0/8]}")
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		const inside = `"caller":{"ip":"10.0.0.1"}`
		same(t, "acme", s.Ask("posts", "acme", inside), "blocked")
		same(t, "another", s.Ask("posts", "globex", inside), "")
		same(t, "without the param", s.Ask("posts", "", inside), "")
	})
}

func TestBlockedPeekShowsNoWaitInABucketThatAdmitsIt(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit(`
version: 1
buckets:
  line:  {limit: 1, window: 1s, wait: 1m, key: [account]}
  posts: {limit: 100, period: day, key: [params.org], exempt: [10.0.0.0/8]}`)
		const request = `"buckets":["line","posts"],"caller":{"account":"ann","ip":"10.0.0.1"},"can_wait":true`
		list(s, request)
		s.Set(limiter.Override{Name: limiter.BlockName, Blocked: true, Until: s.Clock.Now().Add(time.Hour)})
		_, decisions := list(s, request+`,"action":"peek"`)
		d := decisions[0]
		same(t, "peek", fmt.Sprint(d.Reason, " ", d.Delay, d.Results[0].Allowed, d.Results[0].RetryAfter), "blocked 0s true 0s")
	})
}

func TestBlockedAddressCannotGuessPasswords(t *testing.T) {
	limitertest.WithPlans(t, 0, func(t *testing.T, s *limitertest.Nodes) {
		s.Edit("version: 1\n" +
			"allowances: {log_in: {failures: {kind: lockout, key: email, limit: 2, window: 15m, cleared_by_succeed: false}}}")
		ask := func(action string, subject policy.Subject) string {
			d, err := s.Next().Operate(t.Context(), "log_in", &policy.OperationRequest{Action: action, Subject: subject})
			return fmt.Sprintf("%d %s %v %v", d.Status, d.Reason, d.Headers[:min(len(d.Headers), 1)], err)
		}
		engine := s.Next().Engine()
		address, err := engine.Policy().Caller(engine.Keys, &policy.Caller{IP: "192.0.2.1"})
		if err != nil {
			t.Fatal(err)
		}
		for _, hash := range []uint64{address, engine.Keys.Subnet(netip.MustParseAddr("203.0.113.0"))} {
			if _, err := engine.Cluster.Block(t.Context(), cluster.Block{Caller: hash, Rest: time.Minute}); err != nil {
				t.Fatal(err)
			}
		}
		const blocked, allowed = "429 blocked [{Retry-After 60}] <nil>", "0  [] <nil>"
		same(t, "a take", ask("take", policy.Subject{Email: "a@example.com", IP: "192.0.2.1"}), blocked)
		same(t, "a peek", ask("peek", policy.Subject{Email: "a@example.com", IP: "::ffff:192.0.2.1"}), blocked)
		same(t, "the network", ask("take", policy.Subject{Email: "a@example.com", IP: "203.0.113.9"}), blocked)
		same(t, "a neighbour", ask("take", policy.Subject{Email: "b@example.com", IP: "192.0.2.2"}), allowed)
		same(t, "an account", ask("take", policy.Subject{Email: "c@example.com", IP: "192.0.2.1", Account: "cid"}), allowed)
		same(t, "no address", ask("take", policy.Subject{Email: "d@example.com"}), allowed)
		for range 2 {
			same(t, "a failure", ask("fail", policy.Subject{Email: "a@example.com", IP: "192.0.2.1"}), allowed)
		}
		same(t, "after two failures", ask("take", policy.Subject{Email: "a@example.com"}), "429 bucket [{Retry-After 900}] <nil>")
	})
}
