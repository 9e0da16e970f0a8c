package cluster

import (
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
)

var takeCached = withCache(atHolder(leaky.Take))

// caller is a node, with a partition that another node holds.
type caller struct {
	*Cluster
	t         *testing.T
	partition uint32
	owner     *Cluster
}

func withCaller(t *testing.T, test func(*testing.T, caller)) {
	virtually(t, func(t *testing.T, w *world) {
		const both = "n1:active n2:active"
		nodes := w.together(both, "n1", "n2")
		test(t, caller{nodes[0], t, owned(t, both, "n2"), nodes[1]})
	})
}

// expect decides the checks, and compares the results and the number of calls to the owner.
func (a caller) expect(what, want string, calls uint64, round txn.Round, checks ...leaky.Check) leaky.Result {
	a.t.Helper()
	var out txn.Reply
	got := answered(a.Cluster, func() { out = a.Decide(a.t.Context(), one(checks...), round)[0] })
	same(a.t, what, show([]txn.Reply{out}), want)
	same(a.t, what+": calls", got, calls)
	if len(out.Results) == 0 {
		return leaky.Result{}
	}
	return out.Results[len(out.Results)-1]
}

// The second refusal in a row is cached for 100 ms, and its delays shrink with time.
func TestSecondRefusalIsCached(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		c := check(a.partition, 8, rule(t, 1, time.Minute))
		a.expect("the only unit", "+0", 1, takeCached, c)
		a.expect("the first refusal", "-0", 1, takeCached, c)
		second := a.expect("the second", "-0", 1, takeCached, c)
		same(t, "its wait", second.RetryAfter, time.Minute-4*hop) // the owner has taken the unit 4 hops earlier
		time.Sleep(50 * time.Millisecond)
		cached := a.expect("cached", "-0", 0, takeCached, c)
		same(t, "its wait", cached.RetryAfter, second.RetryAfter-50*time.Millisecond)
		same(t, "its rest", cached.ResetAfter, second.ResetAfter-50*time.Millisecond)
		same(t, "counted", a.Stats().Cached.Load(), 1)
		a.expect("without the option", "-0", 1, take, c)
		a.expect("peeked", "-0", 1, withCache(atHolder(leaky.Peek)), c)
		a.expect("after a check that is charged", "+8 -0", 1, takeCached, check(a.partition, 10, rule(t, 9, time.Minute)), c)
		two := c
		two.Cost = 2
		a.expect("another cost", "-0", 1, takeCached, two)
		time.Sleep(50 * time.Millisecond)
		a.expect("after 100 ms", "-0", 1, takeCached, c)
		a.expect("cached again", "-0", 0, takeCached, c)
		a.expect("another group", "+0", 1, takeCached, check(a.partition, 12, rule(t, 1, time.Minute)))
	})
}

func TestWaitOfCachedRefusalIsLongEnough(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		c := check(a.partition, 8, rule(t, 1, 50*time.Millisecond))
		a.expect("the only unit", "+0", 1, takeCached, c)
		a.expect("the first refusal", "-0", 1, takeCached, c)
		a.expect("the second", "-0", 1, takeCached, c)
		wait := a.expect("cached", "-0", 0, takeCached, c).RetryAfter
		time.Sleep(wait)
		a.expect("after its wait", "+0", 1, takeCached, c)
	})
}

// The cache must not refuse after events that let a count admit early: a refund, another rule, or
// ForgetRefusals.
func TestCacheForgetsRefusals(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		c := check(a.partition, 8, rule(t, 1, time.Minute))
		a.expect("the only unit", "+0", 1, takeCached, c)
		a.expect("the first refusal", "-0", 1, takeCached, c)
		a.expect("the second", "-0", 1, takeCached, c)
		a.expect("cached", "-0", 0, takeCached, c)
		a.expect("refunded", "+1", 1, atHolder(leaky.Refund), c)
		a.expect("the only unit", "+0", 1, takeCached, c)
		a.expect("refused again", "-0", 1, takeCached, c)
		a.expect("cached", "-0", 0, takeCached, c)
		a.ForgetRefusals()
		a.expect("forgotten", "-0", 1, takeCached, c)
		a.expect("cached", "-0", 0, takeCached, c)
		raised := c
		raised.Rule = rule(t, 1, time.Second)
		a.expect("with a shorter window", "-0", 1, takeCached, raised)
		raised.Rule = rule(t, 1_000_000, 2*time.Minute)
		// The unit was taken 8 ms ago, and drains within a minute. Of the two minutes that leaves
		// 60.008 s. With a unit every 120 µs these are 500,066 units, and this call takes one.
		a.expect("with a higher limit", "+500065", 1, takeCached, raised)
	})
}

func TestRefundLeavesTheCachedRefusalsOfOthers(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		abuser := check(a.partition, 8, rule(t, 1, time.Minute))
		a.expect("the only unit", "+0", 1, takeCached, abuser)
		a.expect("the first refusal", "-0", 1, takeCached, abuser)
		a.expect("the second", "-0", 1, takeCached, abuser)
		a.expect("another's refund", "+1", 1, atHolder(leaky.Refund), check(a.partition, 10, rule(t, 1, time.Minute)))
		a.expect("still cached", "-0", 0, takeCached, abuser)
	})
}

// ForgetRefusals also applies to refusals whose answer has not arrived yet.
func TestCacheForgetsRefusalOnItsWay(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		c := check(a.partition, 8, rule(t, 1, time.Minute))
		a.expect("the only unit", "+0", 1, takeCached, c)
		a.expect("the first refusal", "-0", 1, takeCached, c)
		done := make(chan struct{})
		go func() {
			defer close(done)
			a.Decide(t.Context(), one(c), takeCached)
		}()
		time.Sleep(hop + hop/2) // the answer is on its way
		a.ForgetRefusals()
		<-done
		a.expect("after that", "-0", 1, takeCached, c)
	})
}

// A lockout counts every failure, so every call must reach the owner.
func TestLockoutsAreNotCached(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		r, err := leaky.NewRule(leaky.Lockout, 1, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		c := check(a.partition, 8, r)
		a.expect("a failure", "+0", 1, takeCached, c)
		for range 3 {
			a.expect("another failure", "-0", 1, takeCached, c)
		}
	})
}

func TestRefusalsSharingASlotAreKeptApart(t *testing.T) {
	withCaller(t, func(t *testing.T, a caller) {
		r := rule(t, 1, time.Minute)
		first, second := check(a.partition, 8, r), check(a.partition, 8+2*refusalSlots, r)
		for _, c := range []leaky.Check{first, second} {
			a.expect("the only unit", "+0", 1, takeCached, c)
			a.expect("the first refusal", "-0", 1, takeCached, c)
			a.expect("the second", "-0", 1, takeCached, c)
			a.expect("cached", "-0", 0, takeCached, c)
		}
		a.expect("the first bucket again", "-0", 1, takeCached, first)
	})
}
