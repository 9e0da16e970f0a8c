package node

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"weir/cluster"
	"weir/internal/records"
)

// BenchmarkRecords writes n overrides of 150 bytes and n names of 50 bytes to two nodes with disks. Then a
// third node joins, and restarts. Run it with -benchtime 1x.
func BenchmarkRecords(b *testing.B) {
	for _, n := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				benchmarkRecords(b, n)
			}
		})
	}
}

func benchmarkRecords(b *testing.B, n int) {
	dir := b.TempDir()
	var seeds []string
	open := func(name string) *Node {
		node, err := Open(b.Context(), Config{Name: name, Join: seeds, Snapshot: filepath.Join(dir, name), FailAfter: time.Minute})
		if err != nil {
			b.Fatal(err)
		}
		return node
	}
	timed := func(unit string, f func()) {
		start := time.Now()
		f()
		b.ReportMetric(time.Since(start).Seconds(), unit)
	}
	first := open("first")
	defer first.Kill()
	seeds = []string{first.Self().Gossip}
	second := open("second")
	defer second.Kill()

	empty := liveHeap()
	batch, value := make([]records.Record, 0, 2*n), strings.Repeat("v", 130)
	for i := range n {
		key := fmt.Sprintf("customer-%011d", i)
		batch = append(batch, records.Record{Key: key, Value: value},
			records.Record{Table: records.Names, Key: key, Value: value[:30], Expires: time.Now().Add(time.Hour)})
	}
	timed("s/write", func() {
		if written, err := first.cluster.RecordSync().Write(b.Context(), batch); written.Storage != cluster.Durable {
			b.Fatal(written, err)
		}
	})
	b.ReportMetric(float64(liveHeap()-empty)/2e6, "MB/node")

	for _, unit := range []string{"s/join", "s/load"} {
		var third *Node
		timed(unit, func() { third = open("third") })
		if third.cluster.Records().Digest() != first.cluster.Records().Digest() {
			b.Error("the third node is ready without all records")
		}
		if err := third.Close(b.Context()); err != nil {
			b.Fatal(err)
		}
		seeds = nil // the next start has only the file
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
