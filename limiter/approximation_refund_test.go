package limiter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/limiter"
	"weir/policy"
	"weir/shard"
	"weir/tests/kit/limitertest"
)

const refundedOnAFullNode = `
version: 1
global: {limit: 5, window: 15m}
buckets:
  window:    {limit: 5, window: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  meter:     {limit: 5, window: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler], counts: cost}
  burst:     {limit: 10, window: 1h, burst: 5, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  fixed:     {limit: 5, fixed: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  rolling:   {limit: 5, rolling: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  block:     {limit: 5, window: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler], block_for: 1d}
  daily:     {limit: 5, window: 1d, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  day:       {limit: 5, fixed: 1d, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  month:     {limit: 5, period: month, key: [params.id], exempt_from_global: true, refund_on: [handler]}
  hour:      {limit: 5, period: hour, key: [params.id], exempt_from_global: true, refund_on: [5xx]}
  quota:     {limit: 5, period: day, key: [params.id], exempt_from_global: true, refund_on: [5xx]}
  reported:  {limit: 5, period: hour, key: [params.id], exempt_from_global: true, report: true}
  shadow:    {limit: 2, window: 15m, key: [params.id], exempt_from_global: true, refund_on: [handler], enforce: false}
  monthly:   {limit: 20, window: 30d, key: [params.id], exempt_from_global: true, refund_on: [4xx, 5xx]}
  plans:     {limit: 5, window: 2h, key: [params.id], exempt_from_global: true, refund_on: [4xx], flags: {PRO: {limit: 5, window: 1d}}}
  other:     {limit: 2, window: 15m, key: [params.other], exempt_from_global: true}
  generous:  {limit: 1000, window: 15m, key: [params.other], exempt_from_global: true}
  any:       {limit: 1000, window: 15m}
  tokens:    {limit: 1000, window: 1h, key: [params.id], exempt_from_global: true, counts: cost}
  waiting:   {limit: 1000, window: 1h, key: [params.id], exempt_from_global: true, counts: cost, wait: 1s}
  budget:    {limit: 1000, period: day, key: [params.id], exempt_from_global: true, counts: cost}
  large:     {limit: 10000, window: 1h, key: [params.id], exempt_from_global: true, counts: cost}
  watched:   {limit: 600, period: day, key: [params.id], exempt_from_global: true, counts: cost, enforce: false, notify: [100%]}
  tried:     {limit: 1, window: 1h, key: [params.id], exempt_from_global: true, enforce: false}
  dropped:   {limit: 5, fixed: 2d, key: [params.id], exempt_from_global: true, counts: cost}
  coupon:    {limit: 1, period: month, key: [params.id], exempt_from_global: true}
allowances:
  quota:     {r: {kind: quota, key: ip64, limit: 5, window: 15m, cleared_by_succeed: true}}
  bucket:    {r: {kind: bucket, key: ip64, limit: 5, window: 15m, cleared_by_succeed: true}}
  lockout:   {r: {kind: lockout, key: ip64, limit: 5, window: 15m, cleared_by_succeed: true}}
  uncleared:
    kept:    {kind: quota, key: ip64, limit: 5, window: 15m}
    cleared: {kind: quota, key: ip64, limit: 2, window: 15m, cleared_by_succeed: true}
`

// fullNodes are nodes whose capacity the test takes and returns.
type fullNodes struct {
	*floodedNodes
	fillers []*shard.Table
}

// onFullNodes runs a test on one node and on three, which have no capacity for any new count.
func onFullNodes(t *testing.T, onFull string, test func(*testing.T, *fullNodes)) {
	rules := limitertest.Parse(t, refundedOnAFullNode+"on_full: "+onFull)
	for _, names := range [][]string{{"a"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(onFull, names), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				room := func() *shard.Room { return shard.NewRoom(fullCapacity) }
				config := limitertest.Config{Policy: rules, Names: names, Room: room, Replicas: 1}
				n := &fullNodes{floodedNodes: &floodedNodes{Nodes: limitertest.StartNodes(t, config)}}
				n.takeRoom()
				test(t, n)
			})
		})
	}
}

// takeRoom fills the nodes with counts that end within an hour, so that even the reserve for short windows is taken.
func (n *fullNodes) takeRoom() {
	now := n.Clock.Nanoseconds()
	for _, c := range n.Clusters {
		table := shard.NewTable(c.Room())
		for key := range uint64(fullCapacity) {
			table.Set(2*key+2, leaky.Word(now+int64(time.Hour)), now)
		}
		n.fillers = append(n.fillers, table)
	}
}

func (n *fullNodes) returnRoom() {
	for _, table := range n.fillers {
		table.Clear()
	}
	n.fillers = nil
}

// request sends a request with these fields as a middleware does. If the request deserves a refund, it refunds what the answer
// lists. No answer lists the global limit, so an application refunds that by itself.
func (n *fullNodes) request(fields string, isRefunded bool) (passed bool) {
	d := n.decide(fields)
	if !isRefunded {
		return d.Allowed()
	}
	if strings.Contains(fields, `"account"`) && d.Allowed() && (!d.Degraded || d.Taken) {
		n.decide(fields + `,"action":"refund"`)
	}
	for _, r := range d.Refundable {
		n.decide(fmt.Sprintf(`%s,"action":"refund","undo":[%q],"receipts":[%q]`, fields, r.Bucket, r.Receipt))
	}
	return d.Allowed()
}

// loginFields returns the fields of a visitor's requests, for each way in which a login can be limited to 5.
func loginFields(id string) []string {
	var all []string
	for _, buckets := range []string{`"window"`, `"meter"`, `"burst"`, `"fixed"`, `"rolling"`, `"block"`, `"daily"`,
		`"day"`, `"month"`, `"hour"`} {
		all = append(all, fmt.Sprintf(`"buckets":[%s],"cost":1,"params":{"id":%q}`, buckets, id))
	}
	return append(all,
		fmt.Sprintf(`"buckets":["shadow","window"],"params":{"id":"shadow-%s"}`, id),
		fmt.Sprintf(`"buckets":["window","generous"],"mode":"all","params":{"id":"all-%s","other":%[1]q}`, id),
		fmt.Sprintf(`"buckets":["any"],"caller":{"account":%q}`, id))
}

func TestRightLoginsLockNobodyOutOfAFullNode(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		for way := range loginFields("") {
			lockedOut := 0
			for visitor := range 100 {
				fields := loginFields(fmt.Sprint(visitor))[way]
				if passesOf(8, func() bool { return n.request(fields, true) }) < 8 {
					lockedOut++
				}
			}
			same(t, loginFields("")[way], lockedOut, 0)
		}
	})
}

func TestGuesserGetsFiveTriesBetweenRightLogins(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		for _, roomAt := range []int{-1, 0, 1, 3} { // the guess after which the nodes have capacity for a while
			for _, fields := range loginFields(fmt.Sprint("guesser", roomAt)) {
				n.decide(fields + `,"action":"refund"`) // without a take
				guesses := 0
				for i := range 20 {
					guesses += passesOf(1, func() bool { return n.request(fields, false) })
					if i == roomAt {
						n.returnRoom()
					}
					n.request(fields, true)
					if i == roomAt {
						n.takeRoom()
					}
				}
				same(t, fields, guesses, 5)
			}
		}
	})
}

func TestApproximatedTakeIsListedAsRefundableAndTaken(t *testing.T) {
	describe := func(d limiter.Decision) string {
		text := fmt.Sprint(verdictOf(d), ", taken: ", d.Taken)
		for _, r := range d.Refundable {
			text += fmt.Sprint(", ", r.Bucket, " within ", r.Within)
		}
		return text
	}
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		same(t, "an estimate", describe(n.take("window", "new", "")), "allowed degraded, taken: true, window within 15m0s")
		same(t, "a bill", describe(n.take("monthly", "new", "")), "allowed degraded, taken: false")
		same(t, "a day with a status", describe(n.take("quota", "new", "")), "allowed degraded, taken: false")
		same(t, "a reported hour", describe(n.take("reported", "new", "")), "allowed degraded, taken: false")
		same(t, "a short plan", describe(n.take("plans", "new", "")), "allowed degraded, taken: true, plans within 2h0m0s")
		same(t, "a long plan", describe(n.take("plans", "pro", ","+limitertest.AsPro)), "allowed degraded, taken: false")
		n.take("shadow", "new", "")
		same(t, "shadow mode", describe(n.take("shadow", "new", "")), "allowed degraded, taken: true, shadow within 15m0s")
		same(t, "shadow mode beyond its limit", len(n.take("shadow", "new", "").Refundable), 0)

		c := limiter.Checks{Limits: []policy.Limit{policy.NewLimit("new", 5, "2h")}}
		same(t, "error", n.Next().Check(t.Context(), &c), nil)
		same(t, "a check is degraded and taken", fmt.Sprint(c.Degraded, c.Taken), "true true")
	})
	onFullNodes(t, "admit", func(t *testing.T, n *fullNodes) {
		same(t, "uncounted", describe(n.take("window", "new", "")), "allowed degraded, taken: false")
	})
}

func TestRefusalInModeAllSpendsNoApproximateCount(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		both := `"buckets":["window","other"],"mode":"all","params":{"id":"new","other":"new"}`
		same(t, "both buckets", passesOf(9, func() bool { return n.request(both, false) }), 2)
		same(t, "the first alone", passesOf(9, func() bool { return new(n.take("window", "new", "")).Allowed() }), 3)
	})
}

func (n *fullNodes) operateAs(visitor int, operation, action string) bool {
	request := &policy.OperationRequest{Action: action, Subject: policy.Subject{IP: fmt.Sprint("198.51.100.", visitor)}}
	d, err := n.Next().Operate(n.T.Context(), operation, request)
	same(n.T, "error", err, nil)
	return d.Allowed()
}

func TestSucceedClearsAnApproximateCount(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		same(t, "a rule that succeed does not clear", passesOf(20, func() bool {
			return n.operateAs(1, "uncleared", "take") && n.operateAs(1, "uncleared", "succeed")
		}), 5)
		for _, operation := range []string{"quota", "bucket", "lockout"} {
			try := func(visitor int, isRight bool) bool {
				switch {
				case !n.operateAs(visitor, operation, "take"):
					return false
				case isRight:
					n.operateAs(visitor, operation, "succeed")
				case operation == "lockout":
					n.operateAs(visitor, operation, "fail")
				}
				return true
			}
			try(200, true)
			same(t, operation+", guesses after a success", passesOf(20, func() bool { return try(200, false) }), 5)
			refused := 0
			for visitor := range 100 {
				if passesOf(8, func() bool { return try(visitor, false) && try(visitor, true) }) < 8 { // one typo before each login
					refused++
				}
			}
			same(t, operation+", honest callers who are refused", refused, 0)
			same(t, operation+", the guesser after their successes", try(200, false), false)
		}
	})
}

// reserve reserves 500 units as a client does, and settles at 10.
func (n *fullNodes) reserve(buckets []string, id string) bool {
	fields := fmt.Sprintf(`"buckets":["%s"],"mode":"all","can_wait":true,"params":{"id":%q}`, strings.Join(buckets, `","`), id)
	d := n.decide(fields + `,"cost":500`)
	if d.Allowed() && (!d.Degraded || d.Taken) {
		n.decide(fields + `,"cost":490,"action":"refund"`)
	}
	return d.Allowed()
}

func TestReservationsSettleOnAFullNode(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		for _, buckets := range [][]string{{"tokens"}, {"waiting"}, {"budget"}, {"tried", "tokens"}, {"watched", "budget"}} {
			same(t, fmt.Sprint(buckets, ", reservations"), passesOf(60, func() bool { return n.reserve(buckets, fmt.Sprint(buckets)) }), 51)
		}
		refused := 0
		for caller := range 100 {
			if passesOf(22, func() bool { return n.reserve([]string{"large"}, fmt.Sprint(caller)) }) < 22 {
				refused++
			}
		}
		same(t, "callers who are refused", refused, 0)
	})
}

// An outsider could also displace the credits, so such a window gets no approximate count at all.
func TestStrangerLocksNoCustomerOutOfALongWindow(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		refused := 0
		for customer := range 100 {
			fields := fmt.Sprintf(`"buckets":["monthly"],"params":{"id":"%d"}`, customer)
			passesOf(20, func() bool { return n.request(fields, true) })
			if !n.request(fields, false) {
				refused++
			}
		}
		same(t, "customers who are refused", refused, 0)
		for _, c := range n.Clusters {
			same(t, "bytes of estimates", c.Room().Sketch().Bytes(), 0)
		}
		n.returnRoom()
		same(t, "with room", passesOf(30, func() bool { return new(n.take("monthly", "1", "")).Allowed() }), 20)
	})
}

func TestResetEmptiesAnApproximateCount(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		passesOf(9, func() bool { return new(n.take("window", "new", "")).Allowed() })
		d := n.take("window", "new", `,"action":"reset"`)
		same(t, "the answer", fmt.Sprint(verdictOf(d), " ", d.Results[0].Remaining, " ", d.Warning.Detail), "allowed 5 ")
		same(t, "afterwards", passesOf(9, func() bool { return new(n.take("window", "new", "")).Allowed() }), 5)
	})
}

func TestApproximateCountBlocksNoAddressForADay(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		for range 3 { // these stand for the units that a flood leaves in the key's cells
			n.take("block", "honest", "")
		}
		n.returnRoom()
		var waits []string
		for range 4 {
			waits = append(waits, headerOf(n.take("block", "honest", ""), "Retry-After"))
		}
		same(t, "waits", fmt.Sprintf("%q", slices.Compact(waits)), `["" "180"]`)
	})
}

// The count begins with an approximate count of 3, which the refund takes out of the sketch. So a drop must put all its units there.
func TestDroppedCountKeepsTheUnitsThatFollowARefund(t *testing.T) {
	onFullNodes(t, "estimate", func(t *testing.T, n *fullNodes) {
		n.take("dropped", "victim", `,"cost":3`)
		n.returnRoom()
		for _, c := range n.Clusters {
			for !c.Room().Filling() { // only then does a node watch new counts
				n.floodOf("coupon", 50)
			}
		}
		n.take("dropped", "victim", `,"cost":1`)
		n.take("dropped", "victim", `,"cost":3,"action":"refund"`)
		n.take("dropped", "victim", `,"cost":3`)
		n.floodOf("coupon", 2*fullCapacity)
		same(t, "the count is dropped", n.take("dropped", "victim", `,"action":"peek"`).Degraded, true)
		same(t, "a sixth unit passes", new(n.take("dropped", "victim", `,"cost":2`)).Allowed(), false)
	})
}
