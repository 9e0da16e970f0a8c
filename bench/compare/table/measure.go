package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"weir/bench/internal/report"
	"weir/leaky"
)

// rounds is how often each side of a comparison is measured.
const rounds = 5

// nanoseconds returns the mean time of a take from one of the keys at random.
func (s state) nanoseconds(keys uint64, takes int) float64 {
	random := rand.New(rand.NewPCG(0, 7))
	c := leaky.Check{Rule: ruleOf(1_000_000, leaky.MaxWindow), Cost: 1}
	began := time.Now()
	for range takes {
		c.Fingerprint = fingerprint(random.Uint64N(keys))
		s.take(&c, begin)
	}
	return float64(time.Since(began).Nanoseconds()) / float64(takes)
}

// memory fills a node and measures its memory.
func memory(of size) []report.Row { return memoryOf(of.keys, ruleOf(1_000_000, leaky.MaxWindow)) }

func memoryOf(keys uint64, rule leaky.Rule) []report.Row {
	n, err := openNode()
	if err != nil {
		panic(err) // the benchmark cannot continue
	}
	runtime.GC()
	before := resident()
	if err := fill(n.Cluster(), keys, rule); err != nil {
		panic(err)
	}
	most := peak() - before
	runtime.GC()
	debug.FreeOSMemory()
	held := resident() - before
	if err := n.Kill(); err != nil {
		panic(err)
	}
	return []report.Row{
		{What: fmt.Sprintf("%s leaky buckets: resident bytes each", report.Count(keys)),
			Value: float64(held) / float64(keys), Unit: "B"},
		{What: fmt.Sprintf("%s leaky buckets: peak bytes each while the tables grow", report.Count(keys)), Value: float64(most) / float64(keys), Unit: "B"},
	}
}

// periods measures the memory of counters of calendar periods.
func periods(of size) []report.Row {
	rule, err := leaky.NewRule(leaky.Period, 1_000_000, 24*time.Hour)
	if err != nil {
		panic(err)
	}
	held := memoryOf(of.keys, rule)[0]
	held.What = fmt.Sprintf("%s counters of a `period`: resident bytes each", report.Count(of.keys))
	return []report.Row{held}
}

// spans measures the memory of fixed counts. A rolling one with one cell in use has the same words.
func spans(of size) []report.Row {
	rule, err := leaky.NewRule(leaky.Fixed, 1_000_000, 24*time.Hour)
	if err != nil {
		panic(err)
	}
	held := memoryOf(of.keys/2, rule)[0]
	held.What = fmt.Sprintf("%s `fixed` spans: resident bytes each", report.Count(of.keys/2))
	return []report.Row{held}
}

func resident() int64 { return status("VmRSS:") }
func peak() int64     { return status("VmHWM:") }

// status returns a value in kilobytes from /proc/self/status.
func status(name string) int64 {
	text, err := os.ReadFile("/proc/self/status")
	if err != nil {
		panic(err) // the benchmark cannot continue
	}
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte(name)); ok {
			n, err := strconv.ParseInt(string(bytes.Fields(rest)[0]), 10, 64)
			if err == nil {
				return n * 1024
			}
		}
	}
	panic("/proc/self/status has no line " + name)
}

// growth compares the longest decisions while the tables grow from a thousand keys, and after they
// have grown. In both cases one goroutine measures takes from a thousand existing keys. Meanwhile
// another one takes from new keys, or for as long from existing ones.
func growth(of size) []report.Row {
	keys := of.keys
	const few = 1000
	var longest, grown, percentile, percentileGrown []float64
	for range rounds {
		table := newTables()
		rule := ruleOf(1_000_000, leaky.MaxWindow)
		table.fill(0, few, rule)
		runtime.GC()
		began := time.Now()
		a := table.timed(few, func() { table.count(few, keys, rule) })
		took := time.Since(began)
		runtime.GC()
		began = time.Now()
		b := table.timed(few, func() {
			for time.Since(began) < took {
				table.count(few, keys, rule)
			}
		})
		longest, grown = append(longest, a.longest()), append(grown, b.longest())
		percentile, percentileGrown = append(percentile, a.at(0.9999)), append(percentileGrown, b.at(0.9999))
	}
	what := fmt.Sprintf("longest decision while the tables grow to %s keys, against grown tables (µs)", report.Count(keys))
	row := report.Ratio(what, report.Mean(longest...), report.Mean(grown...))
	row.Note += "; mean p99.99: " + report.Ratio("", report.Mean(percentile...), report.Mean(percentileGrown...)).Note
	return []report.Row{row}
}

// count takes from each key once.
func (s state) count(from, to uint64, rule leaky.Rule) {
	c := leaky.Check{Rule: rule, Cost: 1}
	for n := from; n < to; n++ {
		c.Fingerprint = fingerprint(n)
		s.take(&c, begin)
	}
}

// times counts durations by their length in tenths of a microsecond, and keeps the
// longest.
type times struct {
	counts [100_000]int
	total  int
	most   time.Duration
}

func (t *times) add(d time.Duration) {
	t.counts[min(int(d/(100*time.Nanosecond)), len(t.counts)-1)]++
	t.total++
	t.most = max(t.most, d)
}

func (t *times) longest() float64 { return float64(t.most.Nanoseconds()) / 1000 }

// at returns a quantile in microseconds.
func (t *times) at(part float64) float64 {
	seen := 0
	for i, n := range t.counts {
		if seen += n; float64(seen) >= part*float64(t.total) {
			return float64(i+1) / 10
		}
	}
	return t.longest()
}

// timed measures takes from the first keys while the other function runs.
func (s state) timed(keys uint64, meanwhile func()) *times {
	var over atomic.Bool
	t := new(times)
	inParallel(2, func(worker int) {
		if worker == 0 {
			meanwhile()
			over.Store(true)
			return
		}
		random := rand.New(rand.NewPCG(1, 2))
		c := leaky.Check{Rule: ruleOf(1_000_000, leaky.MaxWindow), Cost: 1}
		for !over.Load() {
			c.Fingerprint = fingerprint(random.Uint64N(keys))
			began := time.Now()
			s.take(&c, begin)
			t.add(time.Since(began))
		}
	})
	return t
}

// draining lets all keys drain and measures how much memory returns within a minute. It sweeps a
// tenth of the tables each second, as a node does.
func draining(of size) []report.Row {
	keys := max(of.keys, 4_000_000) // with fewer, memory below the threshold of a collection would matter
	const parts = 10
	table := newTables()
	debug.FreeOSMemory()
	before := resident()
	table.fill(0, keys, ruleOf(1, time.Second))
	runtime.GC()
	added := resident() - before
	drained := begin + int64(2*time.Second)
	began := time.Now()
	freed := 0
	left := added
	for second := range int(of.drain / time.Second) {
		for i := second % parts; i < partitions; i += parts {
			freed += table[i].Sweep(drained)
		}
		if freed >= 8<<20 { // as in cluster/sweep.go
			freed = 0
			runtime.GC()
		}
		time.Sleep(time.Until(began.Add(time.Duration(second+1) * time.Second)))
		if left = resident() - before; left <= added/20 {
			break
		}
	}
	return []report.Row{{
		What:  fmt.Sprintf("memory given back within %.0f s after %s keys have drained", of.drain.Seconds(), report.Count(keys)),
		Value: 100 * float64(added-left) / float64(added), Unit: "%",
		Note: fmt.Sprintf("%d MB added, %d MB left after %s", added>>20, left>>20, time.Since(began).Round(time.Second)),
	}}
}

// sizes measures the time of a decision for several numbers of keys.
func sizes(of size) (figures []report.Row) {
	keys := of.keys
	for _, n := range []uint64{10_000, 1_000_000, keys} {
		table := newTables()
		table.fill(0, n, ruleOf(1_000_000, leaky.MaxWindow))
		runtime.GC()
		var took []float64
		for range rounds {
			took = append(took, table.nanoseconds(n, int(min(keys, 2_000_000))))
		}
		figures = append(figures, report.Absolute(fmt.Sprintf("one decision among %s keys", report.Count(n)), "ns", report.Mean(took...)))
	}
	return figures
}
