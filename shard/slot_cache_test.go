package shard_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// The model of each row is a map from ticket to expiry. Two rows grow and shrink in a table that other words make rebuild.
// Now and then the table swaps places with a copy that gets only the reported changes, so both have caches that those outdate.
func TestLongRowsEqualMapsOfTickets(t *testing.T) {
	const limit, hold = 120, time.Second
	rule, _ := leaky.NewRule(leaky.Slots, limit, hold)
	random := rand.New(rand.NewPCG(1, 2))
	table, replica := shard.NewTable(shard.NewRoom(0)), shard.NewTable(shard.NewRoom(0))
	rows := [2]map[uint64]int64{{}, {}}
	now := int64(1e18)
	refusals, mostCached := 0, 0
	for step := range 10_000 {
		now += int64(1+random.IntN(2000)) * int64(time.Microsecond)
		table.Take(&leaky.Check{Fingerprint: random.Uint64(), Rule: otherRule, Cost: 1}, now)
		switch random.IntN(400) {
		case 0:
			table.Sweep(now)
		case 1, 2, 3, 4:
			table, replica = replica, table
		}

		n := random.IntN(len(rows))
		held := rows[n]
		maps.DeleteFunc(held, func(_ uint64, expiry int64) bool { return expiry <= now })
		c := leaky.Check{Fingerprint: uint64(2*n + 2), Rule: rule, Cost: 1, Ticket: 1 + random.Uint64N(1e11)}
		releasesIn100 := [2]int{20, 65}[step/1500%2] // Rows grow and shrink by turns.
		action, allowed := leaky.Take, true
		switch dice := random.IntN(100); {
		case step%2500 == 1000:
			action = leaky.Reset
			clear(held)
		case len(held) > 0 && dice < releasesIn100:
			action = leaky.Release
			c.Ticket = anyTicket(random, held)
			delete(held, c.Ticket)
		case len(held) > 0 && dice >= 90:
			action = []leaky.Action{leaky.Renew, leaky.Take}[dice%2]
			c.Ticket = anyTicket(random, held)
			if action == leaky.Renew {
				held[c.Ticket] = now + int64(hold)
			}
		case len(held) < limit:
			held[c.Ticket] = now + int64(hold)
		default:
			allowed = false
			refusals++
		}

		got := table.Apply(action, &c, now, func(f uint64) { replica.Set(f, table.Get(f), now) })
		expiries := slices.Sorted(maps.Values(held))
		want := leaky.Result{Allowed: allowed, Remaining: int64(limit - len(held))}
		if len(held) > 0 {
			want.ResetAfter = time.Duration(expiries[len(expiries)-1] - now)
		}
		if !allowed {
			want.RetryAfter = time.Duration(expiries[0] - now)
		}
		if got != want {
			t.Fatalf("step %d, action %d: got %+v, want %+v", step, action, got, want)
		}
		mostCached = max(mostCached, table.CachedSlots(c.Fingerprint))
	}
	if refusals == 0 || mostCached != limit {
		t.Errorf("no row was full: %d refusals, and at most %d cached seats", refusals, mostCached)
	}
}

var otherRule, _ = leaky.NewRule(leaky.Bucket, 1, time.Second)

func anyTicket(random *rand.Rand, held map[uint64]int64) uint64 {
	return slices.Sorted(maps.Keys(held))[random.IntN(len(held))]
}

func TestLongRowFollowsAMergeAndAClear(t *testing.T) {
	q, other := newQueueTable(shard.NewRoom(0), 100, 0), newQueueTable(shard.NewRoom(0), 100, 0)
	expectFree := func(what string, want int64) {
		t.Helper()
		if got := q.apply(leaky.Peek, 999, leaky.Queuing{}).Remaining; got != want {
			t.Errorf("%s: %d slots are free, want %d", what, got, want)
		}
	}
	for ticket := range uint64(80) {
		q.take(ticket + 1)
		other.take(ticket + 1)
	}
	expectFree("at first", 20)
	other.now += int64(time.Second)
	other.release(7)
	other.Range(q.now, func(fingerprint uint64, word leaky.Word) bool {
		q.Merge(fingerprint, word, q.now)
		return true
	})
	expectFree("after the merge of a release", 21)
	q.Clear()
	expectFree("after Clear", 100)
}

func TestSweepFreesTheCacheOfALongRow(t *testing.T) {
	q := newQueueTable(shard.NewRoom(0), 100, 0)
	for ticket := range uint64(101) {
		q.take(ticket + 1)
	}
	before := q.CachedSlots(q.count)
	q.Sweep(q.now)
	if after := q.CachedSlots(q.count); before != 100 || after != 0 {
		t.Errorf("%d seats are cached before the sweep and %d after it, want 100 and 0", before, after)
	}
}
