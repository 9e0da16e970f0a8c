package limiter_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/policy/file"
	"weir/shard"
	"weir/tests/kit/limitertest"
)

const logins = `
version: 1
on_full: %s
buckets:
  bad_logins: {limit: 5, %s, counts: cost, key: [ip64], scope: shared, block_for: [15m, 1h]}
  plain:      {limit: 5, window: 1h, counts: cost, key: [ip64]}
  paid:       {limit: 5, window: 1h, key: [account], refund_on: [5xx]}
  flood:      {limit: 5, window: 2h, key: [params.id]}
  large:      {limit: 1000, window: 2h, key: [params.id]}
  other:      {limit: 1000, window: 2h, key: [params.other]}
routes:
  POST /login: [{bad_logins: 0}]
  POST /plain: [{plain: 0}]
  POST /paid: [{bad_logins: 0}, paid]
allowances:
  lockout: {r: {kind: lockout, key: ip64, limit: 5, window: 2h, cleared_by_succeed: false}}
  start:   {r: {kind: "cooldown_start:code", key: ip64, window: 2h}}
  resend:  {r: {kind: "cooldown:code", key: ip64, window: 2h}}
  issued:  {r: {kind: after_issue, key: ip64, window: 2h}}
  imposed: {r: {kind: imposed, key: ip64}}
  two:
    a: {kind: bucket, key: params.id, limit: 5, window: 2h}
    b: {kind: bucket, key: params.other, limit: 5, window: 2h}
`

const (
	guesser      = "203.0.113.7"
	fullCapacity = 1600
)

// countingKinds are the ways in which bad_logins can count.
var countingKinds = []string{"window: 2h", "period: month", "fixed: 2h", "rolling: 2h"}

// floodedNodes are nodes with a small capacity.
type floodedNodes struct {
	*limitertest.Nodes
	floodedKeys int
}

// onSmallNodes runs a test on one node, and on three with replicas.
func onSmallNodes(t *testing.T, onFull, kind string, test func(*testing.T, *floodedNodes)) {
	const domain = "domain: shop\nfixed_windows: false\ndescriptors: [{key: k, rate_limit: {unit: day, requests_per_unit: 5}}]\n"
	base := limitertest.Parse(t, fmt.Sprintf(logins, onFull, kind))
	rules, _, err := file.ParseDomains(base, map[string][]byte{"shop.yaml": []byte(domain)})
	same(t, "error", err, nil)
	for _, names := range [][]string{{"a"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(onFull, ", ", kind, ", ", names), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				room := func() *shard.Room { return shard.NewRoom(fullCapacity) }
				config := limitertest.Config{Policy: rules, Names: names, Room: room, Replicas: 1}
				test(t, &floodedNodes{Nodes: limitertest.StartNodes(t, config)})
			})
		})
	}
}

func (n *floodedNodes) decide(fields string) limiter.Decision {
	var request policy.Request
	same(n.T, "error", json.Unmarshal([]byte("{"+fields+"}"), &request), nil)
	d, err := n.Next().Decide(n.T.Context(), &request)
	same(n.T, "error", err, nil)
	return d
}

func (n *floodedNodes) operate(operation, action string) limiter.Decision {
	d, err := n.Next().Operate(n.T.Context(), operation, &policy.OperationRequest{Action: action, Subject: policy.Subject{IP: guesser}})
	same(n.T, "error", err, nil)
	return d
}

// flood invents keys until they hold that share of each node. They get no more than 50 %, but their copies do.
func (n *floodedNodes) flood(percent int64) {
	for _, c := range n.Clusters {
		for c.Room().Invented() < fullCapacity*percent/100 {
			for range 10 {
				n.floodedKeys++
				n.decide(fmt.Sprintf(`"buckets":["flood"],"params":{"id":"%d"}`, n.floodedKeys))
			}
			time.Sleep(time.Millisecond) // for the copies
		}
	}
}

// refusals returns the sum of weir_full_total{policy="refuse"}.
func (n *floodedNodes) refusals() (sum int64) {
	for _, c := range n.Clusters {
		_, refused := c.Room().TurnedAway()
		sum += refused
	}
	return sum
}

func (n *floodedNodes) login() limiter.Decision {
	return n.decide(`"route":"POST /login","caller":{"ip":"` + guesser + `"}`)
}

func (n *floodedNodes) chargeWrongPassword() {
	n.decide(`"buckets":["bad_logins"],"action":"charge","cost":1,"caller":{"ip":"` + guesser + `"}`)
}

func verdictOf(d limiter.Decision) string {
	verdict := "allowed"
	if !d.Allowed() {
		verdict = string(d.Reason)
	}
	if d.Degraded {
		verdict += " degraded"
	}
	return verdict
}

// guess tries 50 wrong passwords, and returns the runs of equal verdicts, such as "5 allowed, 45 bucket".
func guess(take func() limiter.Decision, fail func()) string {
	var verdicts, runs []string
	for range 50 {
		d := take()
		verdicts = append(verdicts, verdictOf(d))
		if d.Allowed() {
			fail()
		}
	}
	for len(verdicts) > 0 {
		length := slices.IndexFunc(verdicts, func(v string) bool { return v != verdicts[0] })
		if length < 0 {
			length = len(verdicts)
		}
		runs = append(runs, fmt.Sprint(length, " ", verdicts[0]))
		verdicts = verdicts[length:]
	}
	return strings.Join(runs, ", ")
}

var fiftyUncounted = map[string]string{"admit": "50 allowed degraded", "refuse": "50 full degraded"}

func TestLockoutFollowsOnFull(t *testing.T) {
	for onFull, want := range fiftyUncounted {
		onSmallNodes(t, onFull, countingKinds[0], func(t *testing.T, n *floodedNodes) {
			n.flood(50)
			take := func() limiter.Decision { return n.operate("lockout", "take") }
			same(t, "guesses", guess(take, func() { n.operate("lockout", "fail") }), want)
		})
	}
}

func TestLockoutWithCountKeepsItsLimitOnFullNode(t *testing.T) {
	for onFull := range fiftyUncounted {
		onSmallNodes(t, onFull, countingKinds[0], func(t *testing.T, n *floodedNodes) {
			fail := func() { n.operate("lockout", "fail") }
			fail()
			n.flood(50)
			same(t, "guesses", guess(func() limiter.Decision { return n.operate("lockout", "take") }, fail), "4 allowed, 46 bucket")
		})
	}
}

func TestOnlyTakesThatLeadToCountsNeedCapacity(t *testing.T) {
	onSmallNodes(t, "refuse", countingKinds[0], func(t *testing.T, n *floodedNodes) {
		n.flood(50)
		same(t, "cooldown_start", verdictOf(n.operate("start", "take")), "full degraded")
		same(t, "after_issue", verdictOf(n.operate("issued", "take")), "allowed")
		same(t, "imposed", verdictOf(n.operate("imposed", "take")), "allowed")
		same(t, "cost 0 without block_for", verdictOf(n.decide(`"route":"POST /plain","caller":{"ip":"`+guesser+`"}`)), "allowed")
	})
}

func TestTakeOfCostZeroWithPenaltyFollowsOnFull(t *testing.T) {
	for onFull, want := range fiftyUncounted {
		onSmallNodes(t, onFull, countingKinds[0], func(t *testing.T, n *floodedNodes) {
			n.flood(50)
			same(t, "guesses", guess(n.login, n.chargeWrongPassword), want)
		})
	}
}

func TestFullNodeRefusesNoCostOfZeroInShadowMode(t *testing.T) {
	onSmallNodes(t, "refuse", "window: 2h, enforce: false", func(t *testing.T, n *floodedNodes) {
		n.flood(45)
		same(t, "no capacity for the penalty", guess(n.login, n.chargeWrongPassword), "50 allowed")
	})
	onSmallNodes(t, "refuse", "window: 2h, enforce: false", func(t *testing.T, n *floodedNodes) {
		n.flood(50)
		same(t, "no capacity for the count", guess(n.login, n.chargeWrongPassword), "50 allowed degraded")
	})
}

func TestKeyWithoutCapacityForItsPenaltyIsRefusedAtItsLimit(t *testing.T) {
	for onFull := range fiftyUncounted {
		for _, kind := range countingKinds {
			onSmallNodes(t, onFull, kind, func(t *testing.T, n *floodedNodes) {
				n.chargeWrongPassword()
				n.flood(50)
				before := n.refusals()
				same(t, "guesses", guess(n.login, n.chargeWrongPassword), "4 allowed, 46 bucket")
				same(t, "counted refusals", n.refusals() > before, true) // other nodes repeat a refusal for a moment
				same(t, "wait", n.login().Results[0].RetryAfter, 15*time.Minute)
			})
		}
	}
}

// Penalties get the share of long windows, which is 7/16.
func TestNewKeyIsRefusedAtItsLimitWhileOnlyPenaltiesLackCapacity(t *testing.T) {
	for onFull := range fiftyUncounted {
		onSmallNodes(t, onFull, countingKinds[0], func(t *testing.T, n *floodedNodes) {
			n.flood(45)
			same(t, "guesses", guess(n.login, n.chargeWrongPassword), "5 allowed, 45 bucket")
		})
	}
}

func TestExamineShowsRefusalButNoPenaltyThatFullNodeCouldNotStart(t *testing.T) {
	onSmallNodes(t, "admit", countingKinds[0], func(t *testing.T, n *floodedNodes) {
		n.chargeWrongPassword()
		n.flood(50)
		guess(n.login, n.chargeWrongPassword)
		found, err := n.Next().Examine(t.Context(), limiter.Question{IP: guesser, Bucket: "bad_logins"})
		same(t, "error", err, nil)
		same(t, "used", found.Limits[0].Used, 5)
		same(t, "penalty", found.Limits[0].BlockedUntil, time.Time{})
		same(t, "wait", found.Limits[0].RetryAfter, 900)
	})
}

func TestLookAtAKeyWithoutCapacityForItsPenaltyIsNoSignOfAFullNode(t *testing.T) {
	onSmallNodes(t, "admit", countingKinds[0], func(t *testing.T, n *floodedNodes) {
		n.flood(45)
		for range 5 {
			n.chargeWrongPassword()
		}
		before := n.refusals()
		found, err := n.Next().Examine(t.Context(), limiter.Question{IP: guesser, Bucket: "bad_logins"})
		same(t, "error", err, nil)
		same(t, "wait", found.Limits[0].RetryAfter, 900)
		same(t, "counted refusals", n.refusals(), before)
	})
}

func TestCostOfZeroWithoutCapacityKeepsOtherRefunds(t *testing.T) {
	onSmallNodes(t, "admit", countingKinds[0], func(t *testing.T, n *floodedNodes) {
		n.flood(50)
		d := n.decide(`"route":"POST /paid","caller":{"account":"1","ip":"` + guesser + `"}`)
		same(t, "verdict", verdictOf(d), "allowed degraded")
		same(t, "taken", d.Taken, true)
		same(t, "refundable buckets", len(d.Refundable), 1)
	})
}

// Such a take ends at its peek. Each of its two buckets counts.
func TestFullNodeCountsRefusedTakesOfSeveralBuckets(t *testing.T) {
	onSmallNodes(t, "refuse", countingKinds[0], func(t *testing.T, n *floodedNodes) {
		n.flood(50)
		ways := map[string]func(key string) (allowed bool){
			"mode all": func(key string) bool {
				d := n.decide(`"buckets":["flood","other"],"mode":"all","params":{"id":"` + key + `","other":"` + key + `"}`)
				return d.Allowed()
			},
			"mode all with large limits": func(key string) bool {
				d := n.decide(`"buckets":["large","other"],"mode":"all","params":{"id":"` + key + `","other":"` + key + `"}`)
				return d.Allowed()
			},
			"checks": func(key string) bool {
				c := limiter.Checks{Limits: []policy.Limit{policy.NewLimit("a"+key, 5, "2h"), policy.NewLimit("b"+key, 5, "2h")}}
				same(t, "error", n.Next().Check(t.Context(), &c), nil)
				return c.Reason == ""
			},
			"rules": func(key string) bool {
				d, err := n.Next().Operate(t.Context(), "two", &policy.OperationRequest{Params: &policy.Params{"id": key, "other": key}})
				same(t, "error", err, nil)
				return d.Allowed()
			},
			"descriptors": func(key string) bool {
				a := policy.Descriptor{Entries: []policy.Entry{{Key: "k", Value: "a" + key}}, Hits: 1}
				b := policy.Descriptor{Entries: []policy.Entry{{Key: "k", Value: "b" + key}}, Hits: 1}
				return n.Next().DecideDescriptors(t.Context(), "shop", []policy.Descriptor{a, b}).Allowed
			},
		}
		for way, take := range ways {
			before := n.refusals()
			for i := range 10 {
				same(t, way+": allowed", take(fmt.Sprint("new", i)), false)
			}
			same(t, way+": counted", n.refusals()-before, 20)
		}
	})
}
