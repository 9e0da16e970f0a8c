package shard_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"weir/leaky"
	"weir/shard"
)

// partitions is the number of tables in a benchmark, as in a node.
const partitions = 1021

// taker is a table, or its twin.
type taker interface {
	Take(c *leaky.Check, now int64) leaky.Result
}

func tables() []taker {
	room := shard.NewRoom(0)
	all := make([]taker, partitions)
	for i := range all {
		all[i] = shard.NewTable(room)
	}
	return all
}

func twins() []taker {
	all := make([]taker, partitions)
	for i := range all {
		all[i] = newTwin()
	}
	return all
}

// scattered returns a fingerprint for the nth key, like a hash.
func scattered(n uint64) uint64 {
	n ^= n >> 31
	n *= 0x7FB5D329728EA185
	n ^= n >> 27
	n *= 0x81DADEF4BC2DD44D
	return n ^ n>>33
}

// BenchmarkTake takes from random existing counts.
func BenchmarkTake(b *testing.B) {
	for name, build := range map[string]func() []taker{"table": tables, "twin": twins} {
		for _, keys := range []uint64{10_000, 1_000_000} {
			b.Run(fmt.Sprintf("%s/keys=%d", name, keys), func(b *testing.B) {
				all, r := build(), longWindow(b, 1_000_000)
				for n := range keys {
					f := scattered(n)
					all[f%partitions].Take(&leaky.Check{Fingerprint: f, Rule: r, Cost: 1}, t0)
				}
				b.ReportAllocs()
				b.ResetTimer()
				b.RunParallel(func(pb *testing.PB) {
					random := rand.New(rand.NewPCG(1, rand.Uint64()))
					c := leaky.Check{Rule: r, Cost: 1}
					for pb.Next() {
						c.Fingerprint = scattered(random.Uint64N(keys))
						all[c.Fingerprint%partitions].Take(&c, t0)
					}
				})
			})
		}
	}
}

// BenchmarkRefuse takes from one exhausted count.
func BenchmarkRefuse(b *testing.B) {
	for name, build := range map[string]func() []taker{"table": tables, "twin": twins} {
		b.Run(name, func(b *testing.B) {
			table, r := build()[0], longWindow(b, 1)
			table.Take(&leaky.Check{Fingerprint: 7, Rule: r, Cost: 1}, t0)
			b.ReportAllocs()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				c := leaky.Check{Fingerprint: 7, Rule: r, Cost: 1}
				for pb.Next() {
					table.Take(&c, t0)
				}
			})
		})
	}
}

// BenchmarkInsert takes from a new count each time, so the tables grow all the time.
func BenchmarkInsert(b *testing.B) {
	for name, build := range map[string]func() []taker{"table": tables, "twin": twins} {
		b.Run(name, func(b *testing.B) {
			all, r := build(), longWindow(b, 1)
			var keys atomic.Uint64
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				c := leaky.Check{Rule: r, Cost: 1}
				for pb.Next() {
					c.Fingerprint = scattered(keys.Add(1))
					all[c.Fingerprint%partitions].Take(&c, t0)
				}
			})
		})
	}
}
