package limiter_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
	"weir/tests/kit/limitertest"
)

const estimated = `
version: 1
ratelimit_headers: draft-10
global: {limit: 5, window: 2h, effect: revoke_session}
buckets:
  flood:    {limit: 5, window: 2h, key: [params.id], exempt_from_global: true}
  window:   {limit: 5, window: 2h, key: [params.id], exempt_from_global: true, refusal: {status: 402, body: {own: "{retry_after}"}}}
  wait:     {limit: 5, window: 2h, key: [params.id], exempt_from_global: true, wait: 1m}
  period:   {limit: 5, period: month, key: [params.id], exempt_from_global: true, notify: [100%]}
  fixed:    {limit: 5, fixed: 2h, key: [params.id], exempt_from_global: true}
  rolling:  {limit: 5, rolling: 2h, key: [params.id], exempt_from_global: true}
  hold:     {limit: 5, hold: 2h, key: [params.id], exempt_from_global: true}
  block:    {limit: 5, window: 2h, key: [params.id], exempt_from_global: true, block_for: 1h}
  once:     {limit: 1, period: month, key: [params.id], exempt_from_global: true}
  reported: {limit: 1, period: month, key: [params.id], exempt_from_global: true, report: true}
  refunded: {limit: 1, period: month, key: [params.id], exempt_from_global: true, refund_on: [401]}
  prepaid:  {limit: 1, rolling: 30d, key: [params.id], exempt_from_global: true, refund_on: [401]}
  brief:    {limit: 5, rolling: 2h, key: [params.id], exempt_from_global: true, refund_on: [401]}
  any:      {limit: 100, window: 2h}
allowances:
  lockout:  {r: {kind: lockout, key: ip64, limit: 5, window: 2h, cleared_by_succeed: false}}
  bucket:   {r: {kind: bucket, key: ip64, limit: 5, window: 2h}}
  quota:    {r: {kind: quota, key: ip64, limit: 5, window: 2h}}
  resend:   {r: {kind: "cooldown:code", key: ip64, window: 2h}}
  issued:   {r: {kind: after_issue, key: ip64, window: 2h}}
`

// onApproximatingNodes runs a test on one node and on three, under the default of on_full.
func onApproximatingNodes(t *testing.T, test func(*testing.T, *floodedNodes)) {
	const descriptors = "descriptors: [{key: k, rate_limit: {unit: day, requests_per_unit: 5}}]\n"
	rules, _, err := file.ParseDomains(limitertest.Parse(t, estimated), map[string][]byte{
		"fixed.yaml": []byte("domain: fixed\n" + descriptors),
		"leaky.yaml": []byte("domain: leaky\nfixed_windows: false\n" + descriptors),
	})
	same(t, "error", err, nil)
	for _, names := range [][]string{{"a"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(names), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				room := func() *shard.Room { return shard.NewRoom(fullCapacity) }
				config := limitertest.Config{Policy: rules, Names: names, Room: room, Replicas: 1}
				test(t, &floodedNodes{Nodes: limitertest.StartNodes(t, config)})
			})
		})
	}
}

// fill leaves no capacity for any new count, as copies can. Nothing drops these.
func (n *floodedNodes) fill() {
	now := n.Clock.Nanoseconds()
	for _, c := range n.Clusters {
		table := shard.NewTable(c.Room())
		for key := range uint64(fullCapacity) {
			table.Set(2*key+2, leaky.Word(now+int64(24*time.Hour)), now)
		}
	}
}

func (n *floodedNodes) take(bucket, key, more string) limiter.Decision {
	return n.decide(fmt.Sprintf(`"buckets":[%q],"params":{"id":%q}%s`, bucket, key, more))
}

// floodOf makes one request for each of so many new keys, and returns how many were refused.
func (n *floodedNodes) floodOf(bucket string, keys int) (refused int) {
	for i := range keys {
		n.floodedKeys++
		if d := n.take(bucket, fmt.Sprint(n.floodedKeys), ""); !d.Allowed() {
			refused++
		}
		if i%50 == 0 {
			time.Sleep(100 * time.Millisecond) // for copies and drops
		}
	}
	return refused
}

func passesOf(requests int, passes func() bool) (n int) {
	for range requests {
		if passes() {
			n++
		}
	}
	return n
}

func TestFullNodeKeepsTheLimitOfALogin(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		n.flood(50)
		take := func() limiter.Decision { return n.operate("lockout", "take") }
		same(t, "guesses", guess(take, func() { n.operate("lockout", "fail") }), "5 allowed degraded, 45 bucket degraded")
	})
	for _, kind := range countingKinds {
		onSmallNodes(t, "estimate", kind, func(t *testing.T, n *floodedNodes) {
			n.fill()
			same(t, "guesses", guess(n.login, n.chargeWrongPassword), "5 allowed degraded, 45 bucket degraded")
		})
	}
}

func TestFullNodeKeepsEveryKindOfLimit(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		n.fill()
		for _, bucket := range []string{"window", "wait", "period", "fixed", "rolling", "hold", "block", "brief"} {
			same(t, bucket, passesOf(20, func() bool { return new(n.take(bucket, "new", `,"can_wait":true`)).Allowed() }), 5)
		}
		n.operate("issued", "issue")
		for rule, want := range map[string]int{"bucket": 5, "quota": 5, "resend": 1, "issued": 0} {
			same(t, rule, passesOf(20, func() bool { return new(n.operate(rule, "take")).Allowed() }), want)
		}
		for _, limit := range []policy.Limit{policy.NewLimit("new", 5, "2h"), {Key: "new", Limit: 5, Period: "day", Cost: 1}} {
			same(t, "a check", passesOf(20, func() bool {
				c := limiter.Checks{Limits: []policy.Limit{limit}}
				same(t, "error", n.Next().Check(t.Context(), &c), nil)
				return c.Reason == ""
			}), 5)
		}
		for _, domain := range []string{"fixed", "leaky"} {
			for _, action := range []leaky.Action{leaky.Take, leaky.Charge} {
				d := []policy.Descriptor{{Entries: []policy.Entry{{Key: "k", Value: fmt.Sprint(action)}}, Hits: 1, Action: action}}
				passes := func() bool { return n.Next().DecideDescriptors(t.Context(), domain, d).Allowed }
				same(t, fmt.Sprint(domain, " descriptors, action ", action), passesOf(12, passes), 5)
			}
		}
	})
}

func TestFloodsBetweenTriesLiftNoMonthlyLimit(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		n.floodOf("once", fullCapacity)
		passed := passesOf(5, func() bool {
			d := n.take("once", "coupon", "")
			n.floodOf("once", fullCapacity)
			return d.Allowed()
		})
		same(t, "passed", passed, 1)
		same(t, "counts were dropped", n.Clusters[0].Stats().Dropped.Load() > 0, true)

		n.Clusters[0].Purge(t.Context(), 0, true)
		same(t, "after a dry run", new(n.take("once", "coupon", "")).Allowed(), false)
		n.Clusters[0].Purge(t.Context(), 0, false)
		for _, c := range n.Clusters {
			same(t, "estimates after a purge", c.Room().Sketch().Bytes(), 0)
		}
	})
}

func TestApproximateCountNeverRefusesAPayingCustomer(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		n.fill()
		for _, bucket := range []string{"reported", "refunded", "prepaid"} {
			same(t, bucket, passesOf(20, func() bool { return new(n.take(bucket, "acme", "")).Allowed() }), 20)
		}
		for _, c := range n.Clusters {
			same(t, "estimates", c.Room().Sketch().Bytes(), 0)
		}
	})
}

func headerOf(d limiter.Decision, name string) string {
	if at := slices.IndexFunc(d.Headers, func(h limiter.Header) bool { return h.Name == name }); at >= 0 {
		return d.Headers[at].Value
	}
	return ""
}

func TestRefusalByAnApproximateCountIsThatOfItsBucket(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		n.Notify = func(e limiter.Event) { t.Errorf("a notice: %+v", e) }
		n.fill()
		sixth := func(bucket, more string) (d limiter.Decision) {
			for range 6 {
				d = n.take(bucket, "new", more)
			}
			return d
		}
		d := sixth("window", "") // its grid ends at a multiple of 2^41 ns
		same(t, "window", fmt.Sprint(d.Status, " ", verdictOf(d), " ", string(d.Body)), `402 bucket degraded {"own":8445}`)
		same(t, "its wait", headerOf(d, "Retry-After"), "8445")
		same(t, "its field", headerOf(d, "RateLimit") != "", true)
		found, err := n.Next().Examine(t.Context(), limiter.Question{Subjects: []limiter.Subject{{Param: "id", Value: "new"}}, Bucket: "window"})
		same(t, "error", err, nil)
		same(t, "why", fmt.Sprint(found.Limits[0].Unread, found.Limits[0].Approximate, found.Limits[0].RetryAfter), "false true 8444.209")

		same(t, "period", headerOf(sixth("period", ""), "Retry-After"), fmt.Sprint(31*24*3600))

		d = sixth("any", `,"caller":{"account":"1"}`)
		same(t, "global", fmt.Sprint(verdictOf(d), d.Effects), "global degraded[]")
	})
}

func TestHonestVisitorsGetInDuringAFlood(t *testing.T) {
	onApproximatingNodes(t, func(t *testing.T, n *floodedNodes) {
		same(t, "refused", n.floodOf("flood", 4*fullCapacity/2), 0)
	})
}
