package shard_test

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

// busyCounts is the number of counts that a benchmark uses in turn. With one, the processor would learn all its probes.
const busyCounts = 20

// occupiedTables returns tables whose only count has so many occupied slots, and a check of each count.
func occupiedTables(limit, occupied, now int64) (tables [busyCounts]*shard.Table, checks [busyCounts]leaky.Check) {
	rule, _ := leaky.NewRule(leaky.Slots, limit, time.Hour)
	for i := range tables {
		tables[i] = shard.NewTable(shard.NewRoom(0))
		checks[i] = leaky.Check{Fingerprint: scattered(uint64(i + 1)), Rule: rule, Cost: 1}
		for range occupied {
			checks[i].Ticket = leaky.NewTicket()
			tables[i].Apply(leaky.Take, &checks[i], now, func(uint64) {})
		}
	}
	return tables, checks
}

// BenchmarkTakeAndRelease takes and releases one slot beside those that stay occupied.
func BenchmarkTakeAndRelease(b *testing.B) {
	for _, occupied := range []int64{1, 50, 700} {
		b.Run(fmt.Sprint("occupied=", occupied), func(b *testing.B) {
			now := int64(1e18)
			tables, checks := occupiedTables(leaky.MaxSlots, occupied, now)
			for n := 0; b.Loop(); n++ {
				table, c := tables[n%busyCounts], &checks[n%busyCounts]
				now += int64(time.Microsecond)
				c.Ticket = leaky.NewTicket()
				table.Apply(leaky.Take, c, now, func(uint64) {})
				if res := table.Apply(leaky.Release, c, now, func(uint64) {}); res.Remaining != leaky.MaxSlots-occupied {
					b.Fatalf("after the release: %+v", res)
				}
			}
		})
	}
}

// BenchmarkAskOfAWaiter lets the waiters for 100 occupied slots ask in turn, so often that no place lapses.
func BenchmarkAskOfAWaiter(b *testing.B) {
	for _, waiters := range []int{10, 5000} {
		b.Run(fmt.Sprint("waiters=", waiters), func(b *testing.B) {
			const began, step = int64(1e18), time.Microsecond
			tables, checks := occupiedTables(100, 100, began)
			ask := func(n int) {
				table, c := tables[n%busyCounts], &checks[n%busyCounts]
				firstAsk := n % (busyCounts * waiters)
				c.Ticket = scattered(uint64(firstAsk + 1))
				c.Queuing = leaky.Queuing{Waited: time.Duration(n-firstAsk) * step, Length: leaky.MaxQueue, KeepsPlace: true}
				if res := table.Apply(leaky.Peek, c, began+int64(n)*int64(step), func(uint64) {}); res.Remedy != leaky.Queued {
					b.Fatalf("ask %d: %+v", n, res)
				}
			}
			n := 0
			for ; n < busyCounts*waiters; n++ {
				ask(n)
			}
			for ; b.Loop(); n++ {
				ask(n)
			}
		})
	}
}
