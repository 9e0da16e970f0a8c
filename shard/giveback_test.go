package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

// refundableKinds are those of limitedKinds whose units a refund returns.
var refundableKinds = []leaky.Kind{leaky.Bucket, leaky.Meter, leaky.ShortMeter, leaky.Quota, leaky.Period, leaky.Fixed, leaky.Rolling}

// resettableKinds are those of limitedKinds that count in the sketch.
var resettableKinds = slices.Concat(refundableKinds, []leaky.Kind{leaky.Lockout})

func correct(t *Table, action leaky.Action, c leaky.Check, now int64) leaky.Result {
	return t.Apply(action, inPeriod(c, now), now, ignoreChange)
}

// rightLogins returns how many of so many requests pass, if each is refunded.
func rightLogins(t *Table, c leaky.Check, requests int, now int64) (n int) {
	for range requests {
		if request(t, c, now).Allowed {
			correct(t, leaky.Refund, c, now)
			n++
		}
	}
	return n
}

func withCost(c leaky.Check, cost int64) leaky.Check {
	c.Cost = cost
	return c
}

// leftOf returns the units that a key has left.
func leftOf(t *Table, c leaky.Check) int64 { return correct(t, leaky.Peek, c, spanStart).Remaining }

func TestRefundedRequestsNeitherCountNorGain(t *testing.T) {
	for _, kind := range refundableKinds {
		for _, limit := range []int64{1, 3, 5, 7} {
			table, c := fullTable(), visitor(kind, limit, 1)
			what := fmt.Sprint(kind, ", limit ", limit)
			for range 3 {
				correct(table, leaky.Refund, c, spanStart) // without a take
			}
			equal(t, what+", right", rightLogins(table, c, 50, spanStart), 50)
			correct(table, leaky.Refund, withCost(c, 3), spanStart)
			guesses := 0
			for range 50 {
				guesses += passes(table, c, 1, spanStart)
				rightLogins(table, c, 3, spanStart)
			}
			equal(t, what+", guesses", guesses, int(limit))
		}
	}
}

// The node fills and drains between any two steps, so that each take and refund meets the sketch or the table.
func TestRefundFindsItsUnitWhereverTheKeyHasMoved(t *testing.T) {
	for _, kind := range refundableKinds {
		for moves := range 1 << 6 {
			table, c := NewTable(NewRoom(smallCapacity)), visitor(kind, 5, 1)
			for step, action := range []leaky.Action{leaky.Take, leaky.Take, leaky.Take, leaky.Refund, leaky.Refund, leaky.Refund} {
				if moves>>step&1 == 0 {
					fill(table)
				} else {
					drain(table)
				}
				correct(table, action, c, spanStart)
				equal(t, fmt.Sprintf("%s, moves %06b, step %d", kind, moves, step), leftOf(table, c), []int64{4, 3, 2, 3, 4, 5}[step])
			}
			equal(t, fmt.Sprintf("%s, moves %06b, guesses", kind, moves), passes(table, c, 9, spanStart), 5)
		}
	}
}

func TestSettlementsSpanTheSketchAndTheTable(t *testing.T) {
	for _, kind := range refundableKinds {
		table, c := fullTable(), visitor(kind, 100, 1)
		correct(table, leaky.Take, withCost(c, 50), spanStart)
		drain(table)
		correct(table, leaky.Take, withCost(c, 50), spanStart)
		correct(table, leaky.Refund, withCost(c, 49), spanStart)
		equal(t, kind.String(), correct(table, leaky.Refund, withCost(c, 49), spanStart).Remaining, 98)
		equal(t, kind.String(), leftOf(table, c), 98)
	}
}

func TestOnlyATakeThatIsCountedIsRefundable(t *testing.T) {
	for _, kind := range append(slices.Clone(refundableKinds), leaky.Slots) {
		table, c := fullTable(), visitor(kind, 5, 1)
		isRefundable := func() bool {
			c.Ticket = leaky.NewTicket()
			return c.Refundable(correct(table, leaky.Take, c, spanStart))
		}
		equal(t, kind.String()+", by an estimate", isRefundable(), true)
		table.room.SetOnFull(Admit)
		equal(t, kind.String()+", admitted", isRefundable(), false)
		table.room.SetOnFull(Approximate)
		c.Billed = true
		equal(t, kind.String()+", a bill", isRefundable(), false)
		c.Billed = false
		drain(table)
		equal(t, kind.String()+", in a count that begins with an estimate", isRefundable(), true)
	}
}

func TestRefundShowsTheApproximateCountThatStays(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Bucket, 5, 1)
	passes(table, c, 4, spanStart)
	res := correct(table, leaky.Refund, c, spanStart)
	equal(t, "flags", res.Flags, leaky.Flags{Allowed: true, NoCapacity: true})
	equal(t, "remaining", res.Remaining, 2)
	equal(t, "the rest", correct(table, leaky.Refund, withCost(c, 3), spanStart), leaky.Result{Allowed: true, Remaining: 5})
}

func TestResetEmptiesAnApproximateCountEvenIfItIsFalse(t *testing.T) {
	for _, kind := range resettableKinds {
		table, c := fullTable(), visitor(kind, 5, 1)
		saturate(table, c, spanStart)
		for round := range 4 {
			res := correct(table, leaky.Reset, c, spanStart)
			equal(t, kind.String(), fmt.Sprint(res.Flags == leaky.Flags{Allowed: true}, res.Remaining), "true 5")
			equal(t, kind.String(), passes(table, c, 2, spanStart), 2)
			if round == 2 {
				drain(table) // so the last reset meets a count that has begun with an approximate count
			}
			equal(t, kind.String(), passes(table, c, 9, spanStart), 3)
		}
	}
}

func TestResetEndsWaitsAndDroppedCounts(t *testing.T) {
	table := fullTable()
	start, ask := visitor(leaky.CooldownStart, 1, 1), visitor(leaky.Cooldown, 1, 1)
	passes(table, start, 1, spanStart)
	correct(table, leaky.Refund, ask, spanStart)
	equal(t, "a wait after a refund", leftOf(table, ask), 0)
	correct(table, leaky.Reset, ask, spanStart)
	equal(t, "a wait after a reset", leftOf(table, ask), 1)

	drain(table)
	coupon := visitor(leaky.Period, 1, 2)
	passes(table, coupon, 1, spanStart)
	drop(table, UnknownRule, coupon, 1, spanStart)
	correct(table, leaky.Reset, coupon, spanStart)
	equal(t, "a count that was dropped after a restart", passes(table, coupon, 9, spanStart), 1)
}

func TestResetNeedsNotTheLimitOfTheTakes(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Bucket, 100, 1)
	passes(table, c, 100, spanStart)
	correct(table, leaky.Reset, visitor(leaky.Bucket, 5, 1), spanStart)
	equal(t, "left", leftOf(table, c), 100)
}

func TestFixedApproximateCountIsFoundWithoutItsSpan(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Fixed, 5, 1)
	spanless := c
	spanless.Rule, _ = leaky.NewRule(leaky.Fixed, 5, time.Second)
	passes(table, c, 4, spanStart)
	correct(table, leaky.Refund, spanless, spanStart)
	equal(t, "after a refund", leftOf(table, c), 2)
	correct(table, leaky.Reset, spanless, spanStart)
	equal(t, "after a reset", leftOf(table, c), 5)
}

func TestGivingBackLeavesOtherKeysAlone(t *testing.T) {
	table, guesser := fullTable(), visitor(leaky.Bucket, 5, 0)
	saturate(table, guesser, spanStart)
	for key := range uint64(20_000) {
		correct(table, []leaky.Action{leaky.Refund, leaky.Reset}[key%2], visitor(leaky.Bucket, 5, key+1), spanStart)
	}
	equal(t, "guesses", passes(table, guesser, 9, spanStart), 0)
}

func TestRefundKeepsWhatAGridHasClipped(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Period, 5, 1)
	correct(table, leaky.Charge, withCost(c, 100), spanStart)
	correct(table, leaky.Refund, withCost(c, 7), spanStart)
	equal(t, "passes", passes(table, c, 9, spanStart), 0)
}

func TestSettlementsBeyondTheLimitAreExact(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Period, leaky.Fixed, leaky.Rolling} {
		table, c := fullTable(), visitor(kind, 1000, 1)
		table.room.sketch.SetSize(1 << 26) // so that the parts of the count share no cells
		passes(table, withCost(c, 400), 2, spanStart)
		equal(t, kind.String()+", settled at 700", correct(table, leaky.Charge, withCost(c, 300), spanStart).Remaining, -100)
		reload(t, table.room.Sketch())
		equal(t, kind.String()+", settled at 10", correct(table, leaky.Refund, withCost(c, 390), spanStart).Remaining, 290)
		correct(table, leaky.Charge, withCost(c, 7000), spanStart)
		correct(table, leaky.Refund, withCost(c, 6000), spanStart)
		equal(t, kind.String()+", in debt", leftOf(table, c), 0)
		correct(table, leaky.Refund, withCost(c, 1000), spanStart)
		equal(t, kind.String()+", passes", passes(table, withCost(c, 10), 99, spanStart), 29)
	}
}

func TestChargeOfAnotherKeyCostsNoRefund(t *testing.T) {
	for _, kind := range refundableKinds {
		for _, limit := range []int{1, 3, 7, 15} {
			table, c := fullTable(), visitor(kind, int64(limit), 1)
			table.room.sketch.SetSize(1 << 26) // so that the two keys share no cells
			correct(table, leaky.Charge, withCost(visitor(kind, int64(limit), 2), 1000), spanStart)
			passes(table, c, limit-1, spanStart)
			what := fmt.Sprint(kind, ", limit ", limit)
			equal(t, what+", right logins", rightLogins(table, c, 9, spanStart), 9)
			equal(t, what+", guesses", passes(table, c, 9, spanStart), 1)
		}
	}
}

func TestRefundFindsAUnitThatWasDroppedAfterARestart(t *testing.T) {
	table, c := NewTable(NewRoom(smallCapacity)), visitor(leaky.Period, 1, 1)
	passes(table, c, 1, spanStart)
	drop(table, UnknownRule, c, 1, spanStart)
	correct(table, leaky.Refund, withCost(c, 5), spanStart)
	equal(t, "passes", passes(table, c, 9, spanStart), 1)
}

// loginsAtCapacity is the number of keys whose refunds docs/full-node.md promises to remember.
const loginsAtCapacity = floodedCapacity / 100

// Each key logs in all the time, so it needs a credit in every grid.
func TestNodeRemembersTheRefundsThatTheManualPromises(t *testing.T) {
	for _, window := range []time.Duration{2 * time.Hour, 146 * time.Minute, 24 * time.Hour} { // 146 minutes have the most grids
		r, refused := newFloodedRoom(), 0
		rule, _ := leaky.NewRule(leaky.Bucket, 5, window)
		for range 60 {
			for key := range uint64(loginsAtCapacity) {
				refused += 1 - rightLogins(r.Table, leaky.Check{Fingerprint: leaky.Derive(1, key), Rule: rule, Cost: 1}, 1, r.now)
			}
			equal(t, "forgotten refunds", r.room.SketchErrors(r.now).ForgottenRefunds, 0)
			r.now += int64(window / 20)
			r.room.Sketch().Sweep(r.now)
		}
		equal(t, "the logins are estimated", r.room.Approximated(), 60*loginsAtCapacity)
		equal(t, "refused logins", refused, 0)
	}
}

func TestRefundsSurviveARestart(t *testing.T) {
	before, after, c := fullTable(), fullTable(), visitor(leaky.Bucket, 5, 1)
	now := spanStart
	for range 60 {
		now += sketchWindow / 20
		rightLogins(before, c, 1, now)
	}
	passes(before, c, 2, now)
	var saved bytes.Buffer
	equal(t, "encoding", before.room.Sketch().Encode(&saved), nil)
	equal(t, "decoding", after.room.Sketch().Decode(&saved, int64(saved.Len()), 0), nil)
	equal(t, "passes", passes(after, c, 9, now), 3)
}

func TestRefundSettlesATurnButKeepsAPause(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Bucket, 5, 1)
	c.Wait = time.Second
	passes(table, c, 4, spanStart)
	correct(table, leaky.Refund, withCost(c, 3), spanStart)
	equal(t, "after a settlement", leftOf(table, c), 4)
	pause := withCost(c, 0)
	pause.Until = 9 * time.Hour
	correct(table, leaky.Charge, withCost(pause, 1), spanStart)
	correct(table, leaky.Refund, withCost(c, 5), spanStart)
	equal(t, "during the pause", passes(table, c, 9, spanStart), 0)
}

// This is [TestFullTableAdmitsNoMoreThanAnUnboundedOne], but both tables also get refunds and resets, even late ones and those without
// a take. The full node restarts now and then. Its flood is refunded in part, so that credits get lost.
func TestGivingBackAdmitsNoMoreThanAnUnboundedTable(t *testing.T) {
	for _, kind := range append(slices.Clone(resettableKinds), leaky.Cooldown) {
		t.Run(kind.String(), rapid.MakeCheck(func(rt *rapid.T) {
			limit := min(rapid.SampledFrom([]int64{1, 2, 3, 5, 15, 16}).Draw(rt, "limit"), kind.Traits().MaxLimit)
			random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
			table, unbounded := NewTable(NewRoom(smallCapacity)), NewTable(NewRoom(0))
			table.room.sketch.SetSize(rapid.SampledFrom([]int64{0, 1 << 14, 9 << 15}).Draw(rt, "bytes"))
			passed := make(map[uint64][]int64)
			now, flood := spanStart, 0
			for step := range 200 {
				now += random.Int64N(sketchWindow / 15)
				if step%20 == 0 {
					flood = []int{0, 4, 20, 20}[random.IntN(4)]
				}
				if random.IntN(50) == 0 {
					reload(rt, table.room.Sketch())
				}
				table.Sweep(now)
				table.room.Sketch().Sweep(now)
				for range flood {
					stranger := visitor(kind, limit, random.Uint64())
					rightLogins(table, stranger, random.IntN(2), now)
					passes(table, stranger, min(random.IntN(4), 1), now)
				}
				c := visitor(kind, limit, random.Uint64N(3))
				if kind.Traits().OneTally() && random.IntN(4) == 0 && table.hasCount(inPeriod(c, now), now) {
					drop(table, table.room.ClassOf(&c), c, limit, now)
				}
				for range 1 + random.Int64N(2*limit+1) {
					own := passed[c.Fingerprint]
					if kind.Traits().Owes() {
						c.Cost = 1 + random.Int64N(2)*random.Int64N(3*limit)
					}
					switch n := random.IntN(40); {
					case n == 0:
						correct(table, leaky.Reset, c, now)
						correct(unbounded, leaky.Reset, c, now)
						delete(passed, c.Fingerprint)
					case n < 10 && !kind.Traits().NoRefund:
						correct(table, leaky.Refund, c, now)
						correct(unbounded, leaky.Refund, c, now)
						passed[c.Fingerprint] = withoutLast(own)
					case request(table, c, now).Allowed:
						passed[c.Fingerprint] = append(own, now)
						if exceeds(unbounded, c, passed[c.Fingerprint]) {
							rt.Fatalf("step %d: the limit is exceeded", step)
						}
					}
				}
			}
		}))
	}
}

// withoutLast returns the times of a key's requests after a refund. If none is left, it returns one of long ago: false units may
// keep a span open, so the key's next request need not begin one.
func withoutLast(times []int64) []int64 {
	if len(times) <= 1 {
		return []int64{0}
	}
	return times[:len(times)-1]
}

// reload saves the approximate counts, and replaces them by what it has saved.
func reload(t rapid.TB, e Sketch) {
	var saved bytes.Buffer
	if err := e.Encode(&saved); err != nil {
		t.Fatal(err)
	}
	if err := e.Decode(&saved, int64(saved.Len()), 0); err != nil {
		t.Fatal(err)
	}
}
