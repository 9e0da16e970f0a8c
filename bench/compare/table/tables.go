package main

import (
	"sync"
	"time"

	"weir/leaky"
	"weir/shard"
)

// partitions is the number of tables in a node.
const partitions = 1021

// begin is the time at the start, in Unix nanoseconds.
const begin = 1_700_000_000 * int64(time.Second)

// state holds all partitions of a node.
type state []*shard.Table

func newTables() state {
	room := shard.NewRoom(0)
	s := make(state, partitions)
	for i := range s {
		s[i] = shard.NewTable(room)
	}
	return s
}

func (s state) take(c *leaky.Check, now int64) leaky.Result {
	return s[c.Fingerprint%partitions].Apply(leaky.Take, c, now, func(uint64) {})
}

// fill takes from each key in the range, with two goroutines.
func (s state) fill(from, to uint64, rule leaky.Rule) {
	inParallel(goroutines, func(worker int) {
		c := leaky.Check{Rule: rule, Cost: 1}
		for n := from + uint64(worker); n < to; n += goroutines {
			c.Fingerprint = fingerprint(n)
			s.take(&c, begin)
		}
	})
}

// goroutines is the number of concurrent goroutines.
const goroutines = 2

func inParallel(n int, f func(worker int)) {
	var wg sync.WaitGroup
	for worker := range n {
		wg.Go(func() { f(worker) })
	}
	wg.Wait()
}

// fingerprint maps numbers to scattered but unique fingerprints.
func fingerprint(n uint64) uint64 {
	n++
	n ^= n >> 31
	n *= 0x7FB5D329728EA185
	n ^= n >> 27
	n *= 0x81DADEF4BC2DD44D
	return n ^ n>>33
}

// ruleOf returns a rule. Its window is so long that hardly anything drains during a measurement.
func ruleOf(limit int64, window time.Duration) leaky.Rule {
	rule, err := leaky.NewRule(leaky.Bucket, limit, window)
	if err != nil {
		panic(err) // all callers use valid constants
	}
	return rule
}
