// Command full measures what the estimates of a full node cost: in honest visitors, and in time. It prints data/full-node.md:
//
//	go -C bench run ./full > bench/data/full-node.md
package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/shard"
)

const (
	capacity = 65_536 // the least whose estimates get no more than their usual share of memory
	start    = int64(1767225600 * time.Second)
	month    = 31 * 24 * time.Hour
)

// node is the tables of one node, on a virtual clock.
type node struct {
	room   *shard.Room
	tables [ring.Partitions]*shard.Table
	now    int64
	check  leaky.Check // of the latest take, so that none is allocated
}

func newNode(onFull shard.OnFull) *node {
	n := &node{room: shard.NewRoom(capacity), now: start}
	n.room.SetOnFull(onFull)
	for i := range n.tables {
		n.tables[i] = shard.NewTable(n.room)
	}
	return n
}

// take takes a unit for an invented key, and reports whether it was allowed.
func (n *node) take(rule leaky.Rule, key uint64) bool {
	n.check = leaky.Check{Fingerprint: key | 1, Rule: rule.EndingIn(month - time.Duration(n.now-start)), Cost: 1, Unbilled: true}
	return n.tables[key%ring.Partitions].Apply(leaky.Take, &n.check, n.now, func(uint64) {}).Allowed
}

func (n *node) sweep() {
	n.room.Estimates().Sweep(n.now)
	for _, table := range n.tables {
		table.Sweep(n.now)
	}
}

// limit is a rule, and how many requests an honest new visitor makes under it.
type limit struct {
	name     string
	kind     leaky.Kind
	limit    int64
	window   time.Duration
	requests int
}

var limits = []limit{
	{"a lockout of 5, first try", leaky.Lockout, 5, 15 * time.Minute, 1},
	{"a lockout of 5, third try", leaky.Lockout, 5, 15 * time.Minute, 3},
	{"100 a minute, tenth request", leaky.Bucket, 100, time.Minute, 10},
	{"1 a month", leaky.Period, 1, month, 1},
}

func (l limit) rule() leaky.Rule {
	rule, err := leaky.NewRule(l.kind, l.limit, l.window)
	if err != nil {
		panic(err)
	}
	return rule
}

// refusedShare floods a node with so many keys in each window, and returns the share of honest visitors that it refuses in
// the last window. Each key of the flood makes that many requests.
func (l limit) refusedShare(keys, requests int) float64 {
	const steps, visitorsInStep = 20, 250
	windows := 3
	if l.kind == leaky.Period {
		windows = 1
	}
	n, rule, refused := newNode(shard.Estimate), l.rule(), 0
	for step := range windows * steps {
		for range keys / steps {
			key := rand.Uint64()
			for range requests {
				n.take(rule, key)
			}
		}
		for range visitorsInStep {
			if isMeasured := step >= (windows-1)*steps; !n.admits(rule, l.requests) && isMeasured {
				refused++
			}
		}
		n.now += int64(l.window) / steps
		n.sweep()
	}
	return float64(refused) / (steps * visitorsInStep)
}

// admits reports whether all requests of a new visitor pass.
func (n *node) admits(rule leaky.Rule, requests int) bool {
	key := rand.Uint64()
	for range requests {
		if !n.take(rule, key) {
			return false
		}
	}
	return true
}

func shares(b *strings.Builder) {
	b.WriteString("| limit | requests of each invented key | 2 × | 4 × | 8 × | 16 × |\n|---|---|---|---|---|---|\n")
	for _, l := range limits {
		for _, requests := range slices.Compact([]int{1, int(min(l.limit, 5))}) {
			fmt.Fprintf(b, "| %s | %d |", l.name, requests)
			for times := 2; times <= 16; times *= 2 {
				fmt.Fprintf(b, " %.1f %% |", 100*l.refusedShare(times*capacity/2/requests, requests))
			}
			b.WriteString("\n")
		}
	}
}

// timeOf returns the median time of a take, in a node that has got so many keys. A key is one of the first 10,000, or new.
func timeOf(onFull shard.OnFull, keys int, isNew bool) time.Duration {
	const rounds, takes, known = 15, 100_000, 10_000
	n, rule := newNode(onFull), limit{kind: leaky.Bucket, limit: 1000, window: 2 * time.Hour}.rule()
	keyOf := func(i int) uint64 { return leaky.Derive(1, uint64(i)) }
	for i := range keys {
		n.take(rule, keyOf(i))
	}
	var times []time.Duration
	for range rounds {
		began := time.Now()
		for i := range takes {
			if isNew {
				keys++
				n.take(rule, keyOf(keys))
			} else {
				n.take(rule, keyOf(i%known))
			}
		}
		times = append(times, time.Since(began)/takes)
	}
	slices.Sort(times)
	return times[rounds/2]
}

func costs(b *strings.Builder) {
	b.WriteString("| node | key | `admit` | `estimate` |\n|---|---|---|---|\n")
	for _, c := range []struct {
		name  string
		keys  int
		isNew bool
	}{
		{"not full | with a count", capacity / 4, false},
		{"full | with a count", capacity, false},
		{"full | new", capacity, true},
	} {
		fmt.Fprintf(b, "| %s | %s | %s |\n", c.name, timeOf(shard.Admit, c.keys, c.isNew), timeOf(shard.Estimate, c.keys, c.isNew))
	}
}

func main() {
	var b strings.Builder
	b.WriteString(`# A full node

[The program](../full/main.go) drives the tables of one node with a capacity of 65,536 counts, without a network.

## Honest new visitors who are refused

32,768 requests with invented keys fill such a node. In each window, a flood brings so many times that number. Time is virtual.
Each figure is the share of 5,000 visitors in the third window, or in the whole month, during which no count is dropped.

`)
	shares(&b)
	b.WriteString("\n## Time of a take in the table\n\nEach figure is the median of 15 rounds of 100,000 takes, on one core.\n\n")
	costs(&b)
	if _, err := os.Stdout.WriteString(b.String()); err != nil {
		os.Exit(1)
	}
}
