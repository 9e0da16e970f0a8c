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
	n.check = leaky.Check{Fingerprint: key | 1, Rule: rule.EndingIn(month - time.Duration(n.now-start)), Cost: 1}
	return n.tables[key%ring.Partitions].Apply(leaky.Take, &n.check, n.now, func(uint64) {}).Allowed
}

func (n *node) sweep() {
	n.room.Sketch().Sweep(n.now)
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

// otherLimits are the twelve further limits of a large policy. No two of them share a sheet.
var otherLimits = []limit{
	{kind: leaky.Bucket, limit: 10, window: time.Second},
	{kind: leaky.Bucket, limit: 600, window: time.Minute},
	{kind: leaky.Bucket, limit: 30, window: 10 * time.Minute},
	{kind: leaky.Bucket, limit: 50, window: time.Hour},
	{kind: leaky.Bucket, limit: 1000, window: 24 * time.Hour},
	{kind: leaky.Meter, limit: 100_000, window: time.Hour},
	{kind: leaky.Quota, limit: 3, window: time.Hour},
	{kind: leaky.Quota, limit: 10, window: 24 * time.Hour},
	{kind: leaky.Cooldown, limit: 1, window: 30 * time.Second},
	{kind: leaky.Fixed, limit: 20, window: 15 * time.Minute},
	{kind: leaky.Rolling, limit: 100, window: 6 * time.Hour},
	{kind: leaky.Period, limit: 5000, window: month},
}

// traffic is what a node gets in each window of the flooded limit, beside the honest visitors of that limit.
type traffic struct {
	keys     int // the number of keys in the flood
	requests int // the number of requests for each of these keys
	others   int // the number of new visitors under each of otherLimits
}

// harm is what a flood does to honest visitors in the last window.
type harm struct {
	refused  float64 // the share of the visitors that is refused
	inflated float64 // the highest value of the metric weir_estimate_inflated_ratio
}

// flood sends a node the traffic for three windows, or for one period.
func (l limit) flood(in traffic) (h harm) {
	const steps, visitorsInStep = 20, 250
	windows := 3
	if l.kind == leaky.Period {
		windows = 1
	}
	n, rule := newNode(shard.Approximate), l.rule()
	for step := range windows * steps {
		for range in.keys / steps {
			key := rand.Uint64()
			for range in.requests {
				n.take(rule, key)
			}
		}
		for _, other := range otherLimits {
			for range in.others / steps {
				n.admits(other.rule(), 1)
			}
		}
		isMeasured := step >= (windows-1)*steps
		for range visitorsInStep {
			if !n.admits(rule, l.requests) && isMeasured {
				h.refused += 1.0 / (steps * visitorsInStep)
			}
		}
		if isMeasured {
			h.inflated = max(h.inflated, n.room.SketchErrors(n.now).Inflated)
		}
		n.now += int64(l.window) / steps
		n.sweep()
	}
	return h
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

// row writes the first columns of a row, and then a share for each size of the flood.
func row(b *strings.Builder, columns string, share func(requests int) float64) {
	b.WriteString("| " + columns + " |")
	for times := 2; times <= 16; times *= 2 {
		fmt.Fprintf(b, " %.1f %% |", 100*share(times*capacity/2))
	}
	b.WriteString("\n")
}

const sizesOfFloods = "2 × | 4 × | 8 × | 16 × |\n|---|---|---|---|---|---|\n"

func shares(b *strings.Builder) {
	b.WriteString("| limit | requests of each invented key | " + sizesOfFloods)
	for _, l := range limits {
		for _, each := range slices.Compact([]int{1, int(min(l.limit, 5))}) {
			row(b, fmt.Sprint(l.name, " | ", each), func(requests int) float64 {
				return l.flood(traffic{keys: requests / each, requests: each}).refused
			})
		}
	}
}

func sharesBesideOthers(b *strings.Builder) {
	b.WriteString("| limit | new visitors of each other limit | " + sizesOfFloods)
	for _, l := range limits[:2] {
		for _, others := range []int{0, 20, 200, 2000} {
			row(b, fmt.Sprint(l.name, " | ", others), func(requests int) float64 {
				return l.flood(traffic{keys: requests, requests: 1, others: others}).refused
			})
		}
	}
}

func alerts(b *strings.Builder) {
	b.WriteString("| limit | requests of each invented key | " + sizesOfFloods)
	for _, each := range []int{1, 5} {
		row(b, fmt.Sprint("a lockout of 5 | ", each), func(requests int) float64 {
			return limits[0].flood(traffic{keys: requests / each, requests: each}).inflated
		})
	}
}

// timeOf returns the median time of a take, in a node that has got so many keys. A key is one of the first 10,000, or new.
func timeOf(onFull shard.OnFull, keys int, isNew bool) time.Duration {
	const rounds, takes, known = 1500, 1000, 10_000 // so short a round is seldom interrupted, even on a busy machine
	n, rule := newNode(onFull), limit{kind: leaky.Bucket, limit: 1000, window: 2 * time.Hour}.rule()
	keyOf := func(i int) uint64 { return leaky.Derive(1, uint64(i)) }
	for i := range keys {
		n.take(rule, keyOf(i))
	}
	var times []time.Duration
	for round := range rounds {
		began := time.Now()
		for i := range takes {
			if isNew {
				keys++
				n.take(rule, keyOf(keys))
			} else {
				n.take(rule, keyOf((round*takes+i)%known))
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
		fmt.Fprintf(b, "| %s | %s | %s |\n", c.name, timeOf(shard.Admit, c.keys, c.isNew), timeOf(shard.Approximate, c.keys, c.isNew))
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
	b.WriteString(`
## A policy with 13 limits

The flood is the same, with one request for each key. Twelve other limits, with windows from a second to a month, each get so many
new visitors in every 15 minutes. With 2,000, those alone are three quarters of what fills the node.

`)
	sharesBesideOthers(&b)
	b.WriteString("\n## The alert\n\nEach figure is the highest `weir_estimate_inflated_ratio` in the third window, with one limit. " +
		"The alert fires at 1 %.\n\n")
	alerts(&b)
	b.WriteString("\n## Time of a take in the table\n\nEach figure is the median of 1,500 rounds of 1,000 takes, on one core.\n\n")
	costs(&b)
	if _, err := os.Stdout.WriteString(b.String()); err != nil {
		os.Exit(1)
	}
}
