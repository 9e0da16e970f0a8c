package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

const (
	sketchWindow  = int64(2 * time.Hour) // shorter ones have a reserve
	smallCapacity = 96
)

// visitor returns the check of an invented key. A period is bound to its end by request.
func visitor(kind leaky.Kind, limit int64, key uint64) leaky.Check {
	rule, err := leaky.NewRule(kind, limit, time.Duration(sketchWindow))
	if err != nil {
		panic(err)
	}
	return leaky.Check{Fingerprint: leaky.Derive(1, key), Rule: rule, Cost: 1}
}

func inPeriod(c leaky.Check, now int64) *leaky.Check {
	if c.Rule.Traits().Calendar {
		c.InPeriod(time.Unix(0, (now/sketchWindow+1)*sketchWindow), time.Unix(0, now))
	}
	return &c
}

// request asks as an application would, and returns the verdict. A lockout counts a failure afterwards, and a meter its cost.
func request(t *Table, c leaky.Check, now int64) leaky.Result {
	first := *inPeriod(c, now)
	then := first
	switch c.Rule.Kind() {
	case leaky.Lockout:
		first.PeekOnly = true
		res := t.Peek(&first, now)
		if res.Allowed {
			t.Take(&then, now)
		}
		return res
	case leaky.Meter, leaky.ShortMeter:
		first.Cost, then.Cost = 1, c.Cost-1
		res := t.Take(&first, now)
		if res.Allowed {
			t.Charge(&then, now)
		}
		return res
	}
	return t.Take(&first, now)
}

// passes returns how many of so many requests at one instant pass.
func passes(t *Table, c leaky.Check, requests int, now int64) (n int) {
	for range requests {
		c.Ticket = leaky.NewTicket()
		if request(t, c, now).Allowed {
			n++
		}
	}
	return n
}

// fill gives the table's capacity to copies of invented keys, which stay for a year.
func fill(t *Table) {
	for key := uint64(0); t.room.Held() < t.room.Capacity(); key++ {
		t.Set(leaky.Derive(3, key), leaky.Word(spanStart+int64(leaky.MaxWindow)), spanStart)
	}
}

// drain undoes fill.
func drain(t *Table) {
	for key := range uint64(t.room.Capacity()) {
		t.Set(leaky.Derive(3, key), 0, spanStart)
	}
	t.Compact(spanStart)
}

func fullTable() *Table {
	t := NewTable(NewRoom(smallCapacity))
	fill(t)
	return t
}

// saturate makes every key of the check's rule seem exhausted.
func saturate(t *Table, c leaky.Check, now int64) {
	t.room.sketch.SetSize(0) // so that a grid has few cells
	for key := range uint64(100_000) {
		t.room.sketch.Add(classOf(&c), key, c.Rule.Limit(), now, sketchWindow)
	}
}

// drop drops a count that has so many units of its own, as a flood does.
func drop(t *Table, class Class, c leaky.Check, units, now int64) {
	fingerprint := inPeriod(c, now).Fingerprint
	if !t.KeepInSketch(class, fingerprint, units, now) {
		return
	}
	t.Set(fingerprint, 0, now)
	t.Set(leaky.InheritedOf(fingerprint), 0, now)
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// limitedKinds are those with a limit that may exceed 1.
var limitedKinds = []leaky.Kind{
	leaky.Bucket, leaky.Meter, leaky.ShortMeter, leaky.Quota, leaky.Lockout, leaky.Period, leaky.Slots, leaky.Fixed, leaky.Rolling,
}

// Floods come and go, and counts are dropped, so keys move between the table and the sketch. An unbounded table gets the requests
// that have passed, and must admit them. The spans of some kinds may begin elsewhere there, so for those the test counts.
func TestFullTableAdmitsNoMoreThanAnUnboundedOne(t *testing.T) {
	for _, kind := range append(limitedKinds, leaky.Cooldown) {
		t.Run(kind.String(), rapid.MakeCheck(func(rt *rapid.T) {
			limit := min(rapid.SampledFrom([]int64{1, 2, 3, 5, 15, 16, 40}).Draw(rt, "limit"), kind.Traits().MaxLimit)
			random := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0))
			table, unbounded := NewTable(NewRoom(smallCapacity)), NewTable(NewRoom(0))
			table.room.sketch.SetSize(rapid.SampledFrom([]int64{0, 1 << 14}).Draw(rt, "bytes"))
			passed := make(map[uint64][]int64)
			now, flood := spanStart, 0
			for step := range 200 {
				now += random.Int64N(sketchWindow / 15)
				if step%20 == 0 {
					flood = []int{0, 0, 4, 20}[random.IntN(4)]
				}
				table.Sweep(now)
				table.room.Sketch().Sweep(now)
				for range flood {
					passes(table, visitor(kind, limit, random.Uint64()), 1, now)
				}
				c := visitor(kind, limit, random.Uint64N(4))
				if kind.Traits().OneTally() && random.IntN(4) == 0 && table.hasCount(inPeriod(c, now), now) {
					drop(table, table.room.ClassOf(&c), c, limit, now)
				}
				if kind.Traits().Owes() {
					c.Cost += random.Int64N(3 * limit)
				}
				for range 1 + random.Int64N(limit+1)*random.Int64N(2) {
					c.Ticket = leaky.NewTicket()
					if !request(table, c, now).Allowed {
						break
					}
					passed[c.Fingerprint] = append(passed[c.Fingerprint], now)
					if exceeds(unbounded, c, passed[c.Fingerprint]) {
						rt.Fatalf("step %d: the limit is exceeded", step)
					}
				}
			}
		}))
	}
}

// exceeds reports whether the last of a key's requests should not have passed.
func exceeds(unbounded *Table, c leaky.Check, times []int64) bool {
	now, limit := times[len(times)-1], int(c.Rule.Limit())
	moreThan := func(units int, windows int64) bool {
		return len(times) > units && now-times[len(times)-1-units] < windows*sketchWindow-tick
	}
	switch c.Rule.Kind() {
	case leaky.Lockout, leaky.Rolling:
		return moreThan(limit, 1)
	case leaky.Fixed, leaky.Quota:
		exceedsFirstSpan := len(times) > limit && now-times[0] < sketchWindow
		return exceedsFirstSpan || moreThan(2*limit, 1) || moreThan(3*limit, 2)
	}
	return !request(unbounded, c, now).Allowed
}

func TestKeyWithoutCapacityGetsItsLimit(t *testing.T) {
	for _, kind := range limitedKinds {
		for onFull, want := range map[OnFull]int{Approximate: 5, Refuse: 0, Admit: 20} {
			table := fullTable()
			table.room.SetOnFull(onFull)
			equal(t, fmt.Sprint(kind, ", ", onFull), passes(table, visitor(kind, 5, 1), 20, spanStart), want)
			equal(t, fmt.Sprint(kind, ", ", onFull, ": counts"), table.room.Held(), smallCapacity)
		}
	}
}

func TestKeyThatGetsCapacityBeginsWithItsApproximateCount(t *testing.T) {
	for _, kind := range limitedKinds {
		table, c := fullTable(), visitor(kind, 5, 1)
		passes(table, c, 3, spanStart)
		drain(table)
		equal(t, kind.String(), passes(table, c, 20, spanStart), 2)
		equal(t, kind.String()+" has a count", table.Len() > 0, true)
	}
}

func TestApproximateCountStatesTheTrueWait(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout, leaky.Period, leaky.Fixed, leaky.Rolling} {
		table, c := fullTable(), visitor(kind, 5, 1)
		passes(table, c, 2, spanStart)
		now := spanStart + sketchWindow*9/10
		passes(table, c, 3, now)
		free := now + int64(request(table, c, now).RetryAfter)
		equal(t, kind.String()+", just before", passes(table, c, 9, free-1), 0)
		want := 2
		if kind == leaky.Period {
			want = 5
			equal(t, "the end of the period", free, spanStart+sketchWindow)
		}
		equal(t, kind.String(), passes(table, c, 9, free), want)
		equal(t, kind.String()+" waits at most one and a half windows", free <= spanStart+sketchWindow*3/2, true)
	}
}

func TestFloodLeavesCountsAndOtherRulesAlone(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout, leaky.Period, leaky.Fixed, leaky.Rolling} {
		table, c := NewTable(NewRoom(smallCapacity)), visitor(kind, 3, 1)
		passes(table, c, 1, spanStart)
		fill(table)
		saturate(table, c, spanStart)
		account, daily := visitor(kind, 3, 2), visitor(leaky.Bucket, 3, 3)
		account.Fingerprint &^= 1
		daily.Rule, _ = leaky.NewRule(leaky.Bucket, 3, 24*time.Hour)

		equal(t, kind.String()+", a new key", passes(table, visitor(kind, 3, 4), 9, spanStart), 0)
		equal(t, kind.String()+", an account", passes(table, account, 9, spanStart), 3)
		equal(t, kind.String()+", another window", passes(table, daily, 9, spanStart), 3)

		table.approximating.Lock() // these must not wait for it
		equal(t, kind.String()+", a key with a count", passes(table, c, 9, spanStart), 2)
		drain(table)
		equal(t, kind.String()+", a rule without sheets", passes(table, visitor(leaky.Meter, 3, 5), 9, spanStart), 3)
	}
}

func TestApproximateCountNeverRefusesABilledQuota(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Period, 3, 1)
	saturate(table, c, spanStart)
	c.Billed = true
	equal(t, "without room", passes(table, c, 9, spanStart), 9)
	admitted, _ := table.room.TurnedAway()
	equal(t, "uncounted", admitted, 9)
	drain(table)
	equal(t, "with room", passes(table, c, 9, spanStart), 3)
}

func TestPeriodKeepsItsApproximateCountOutOfALaterBilledQuota(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Period, 5, 1)
	passes(table, c, 3, spanStart)
	drain(table)
	passes(table, c, 9, spanStart)
	refusal := request(table, c, spanStart)
	equal(t, "the refusal", refusal, leaky.Result{NoCapacity: true, RetryAfter: 2 * time.Hour, ResetAfter: 2 * time.Hour})
	c.Billed = true
	equal(t, "billed", c.Rule.Used(table.Peek(inPeriod(c, spanStart), spanStart)), 2)
}

func TestDroppedCountKeepsItsLimit(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Period, leaky.Fixed} {
		table, c := NewTable(NewRoom(smallCapacity)), visitor(kind, 5, 1)
		passed := passes(table, c, 1, spanStart)
		drop(table, UnknownRule, c, 1, spanStart)
		for range 9 {
			passed += passes(table, c, 1, spanStart)
			drop(table, table.room.ClassOf(&c), c, 1, spanStart)
		}
		equal(t, kind.String(), passed, 5)
	}
}

// Each drop follows a restart, after which the node no longer knows the rule of the count.
func TestCountThatIsDroppedAfterEachRestartKeepsItsLimit(t *testing.T) {
	table, c := NewTable(NewRoom(smallCapacity)), visitor(leaky.Period, 20, 1)
	passed := 0
	for range 30 {
		passed += passes(table, c, 1, spanStart)
		if leaky.TallyUnits(table.Get(inPeriod(c, spanStart).Fingerprint)) == 1 {
			drop(table, UnknownRule, c, 1, spanStart)
		}
	}
	equal(t, "passes", passed, 20)
}

func TestRollingKeyWithoutCapacityForACellKeepsItsLimit(t *testing.T) {
	table, c := NewTable(NewRoom(smallCapacity)), visitor(leaky.Rolling, 5, 1)
	passes(table, c, 2, spanStart)
	fill(table)
	equal(t, "in a later cell", passes(table, c, 9, spanStart+sketchWindow/2), 3)
}

func TestApproximateCountStartsNoPenalty(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Bucket, 5, 1)
	c.Penalty = &leaky.Penalty{Fingerprint: c.Fingerprint, For: []time.Duration{time.Hour}}
	passes(table, c, 5, spanStart)
	drain(table)
	equal(t, "at its limit", passes(table, c, 9, spanStart), 0)
	equal(t, "penalties", table.room.PenaltiesStarted(""), 0)
}

func TestApproximateCountOwesOnlyBeyondTheLimit(t *testing.T) {
	table, c := fullTable(), visitor(leaky.ShortMeter, 5, 1)
	c.Cost = 5
	equal(t, "at the limit", c.Rule.Owes(table.Charge(&c, spanStart)), false)
	c.Cost = 2
	equal(t, "beyond it", table.Charge(&c, spanStart).Remaining, -2)
}

func TestApproximateCountKeepsWaitsThatOtherRulesStart(t *testing.T) {
	table := fullTable()
	start, ask := visitor(leaky.CooldownStart, 1, 1), visitor(leaky.Cooldown, 1, 1)
	ask.Rule, _ = leaky.NewRule(leaky.Cooldown, 1, time.Second)
	ask.PeekOnly = true
	equal(t, "before", table.Peek(&ask, spanStart).Flags, leaky.Flags{Allowed: true})
	equal(t, "starts", passes(table, start, 3, spanStart), 3)
	equal(t, "during the wait", table.Peek(&ask, spanStart+sketchWindow-1).Allowed, false)
	equal(t, "after it", table.Peek(&ask, spanStart+sketchWindow*3/2).Allowed, true)
}

func TestApproximateCountKeepsAPause(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Bucket, 5, 1)
	pause := c
	pause.Until = 9 * time.Hour
	table.Charge(&pause, spanStart)
	equal(t, "during the pause", passes(table, c, 9, spanStart+int64(9*time.Hour)), 0)
}

func TestOverflowSlotsHoldSlotsExactly(t *testing.T) {
	table, c := fullTable(), visitor(leaky.Slots, 2, 1)
	apply := func(action leaky.Action, ticket uint64, now int64) bool {
		c.Ticket = ticket
		return table.Apply(action, &c, now, ignoreChange).Allowed
	}
	take := func(ticket uint64, now int64) bool { return apply(leaky.Take, ticket, now) }
	equal(t, "takes", fmt.Sprint(take(1, spanStart), take(1, spanStart), take(2, spanStart), take(3, spanStart)), "true true true false")
	apply(leaky.Release, 1, spanStart)
	equal(t, "after a release", fmt.Sprint(take(3, spanStart), take(4, spanStart)), "true false")
	equal(t, "a renewal", apply(leaky.Renew, 2, spanStart+sketchWindow/2), true)
	later := spanStart + sketchWindow
	equal(t, "after one has expired", fmt.Sprint(take(5, later), take(6, later)), "true false")
	table.Sweep(later + sketchWindow)
	equal(t, "guests", table.room.overflowSlots.Load(), 0)
}

func TestOverflowSlotsHaveABound(t *testing.T) {
	table, passed := fullTable(), 0
	for key := range uint64(5000) {
		passed += passes(table, visitor(leaky.Slots, 2, key), 1, spanStart)
	}
	equal(t, "guests", passed, 4096)
	equal(t, "the share that is refused", table.room.SketchErrors(spanStart), SketchErrors{Inflated: 1, Exhausted: 1})
	table.Clear()
	equal(t, "after a hand-over", table.room.overflowSlots.Load(), 0)
}

func TestConcurrentApproximateCountsAdmitTheLimit(t *testing.T) {
	table := fullTable()
	table.room.sketch.SetSize(1 << 28) // so that even in a small grid no key shares all its cells
	var passed [200]atomic.Int64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for key := range passed {
				passed[key].Add(int64(passes(table, visitor(leaky.Bucket, 5, uint64(key)), 2, spanStart)))
			}
		})
	}
	all.Wait()
	for key := range passed {
		equal(t, "passes", passed[key].Load(), 5)
	}
}

func TestPurgeForgetsOnlyLongApproximateCounts(t *testing.T) {
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Lockout, leaky.Cooldown, leaky.Fixed} {
		table, short, daily := fullTable(), visitor(kind, 1, 1), visitor(kind, 1, 2)
		daily.Rule, _ = leaky.NewRule(kind, 1, 24*time.Hour)
		both := func() string {
			return fmt.Sprint(passes(table, short, 2, spanStart), passes(table, daily, 2, spanStart))
		}
		equal(t, kind.String()+", before", both(), "1 1")
		table.room.Sketch().Purge()
		equal(t, kind.String()+", after", both(), "0 1")
	}
}

func TestFloodOfHighCostsLeavesLowerLimitsAlone(t *testing.T) {
	table := fullTable()
	saturate(table, visitor(leaky.Period, 50_000, 1), spanStart)
	equal(t, "a lower limit", request(table, visitor(leaky.Period, 5000, 2), spanStart).Remaining, 4999)
	equal(t, "a similar limit has no debt", request(table, visitor(leaky.Period, 40_000, 3), spanStart).Remaining, 0)
}

func TestApproximateCountsEndWithTheirPeriod(t *testing.T) {
	table := fullTable()
	passes(table, visitor(leaky.Period, 5, 1), 1, spanStart)
	table.room.Sketch().Sweep(spanStart + sketchWindow + int64(time.Minute))
	equal(t, "bytes", table.room.Sketch().Bytes(), 0)
}

func TestDecodedApproximateCountsFollowTheClock(t *testing.T) {
	const shift = int64(time.Hour + 1)
	before, after, c := fullTable(), fullTable(), visitor(leaky.Bucket, 5, 1)
	passes(before, c, 3, spanStart)
	var saved bytes.Buffer
	equal(t, "encoding", before.room.Sketch().Encode(&saved), nil)
	equal(t, "decoding", after.room.Sketch().Decode(&saved, int64(saved.Len()), shift), nil)
	equal(t, "passes", passes(after, c, 9, spanStart+shift), 2)
	equal(t, "the sheet goes on", after.room.Sketch().Bytes(), before.room.Sketch().Bytes())
	passes(before, c, 9, spanStart)
	equal(t, "the refusal", request(after, c, spanStart+shift), request(before, c, spanStart))
}
