package cluster

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
)

func TestPartitionIsLargeBeyondBothBounds(t *testing.T) {
	for _, c := range []struct {
		sizes []int
		want  int
	}{
		{nil, 0},
		{[]int{100_000, 0, 0}, 0},
		{[]int{0, 100_001, 0}, 100_001},
		{[]int{100_001}, 100_001},
		{[]int{10_000, 30_000, 200_000}, 0},
		{[]int{10_000, 30_000, 200_001}, 200_001},
	} {
		same(t, fmt.Sprint(c.sizes), outlier(c.sizes), c.want)
	}
}

// largeWarnings counts the lines of a log about a large partition.
type largeWarnings struct{ atomic.Int64 }

func (l *largeWarnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "counts=100001") {
		l.Add(1)
	}
	return len(line), nil
}

func TestOnlyTheHolderNotesALargePartition(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		const sees = "n1:active n2:active"
		var nodes []*Cluster
		var logs [2]largeWarnings
		for i, name := range []string{"n1", "n2"} {
			n, _ := w.node(name, sees, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&logs[i], nil)) })
			nodes = append(nodes, n)
		}
		w.settle(nodes...)
		partition := owned(t, sees, "n1")
		for _, n := range nodes {
			for i := range uint64(100_001) {
				n.partitions[partition].Table().Set(i+1, leaky.Word(n.clock()+int64(time.Minute)), n.clock())
			}
		}
		time.Sleep(5 * time.Second)
		same(t, "the holder's warnings", logs[0].Load(), 1)
		same(t, "the replica's warnings", logs[1].Load(), 0)
		same(t, "the holder's note", strings.HasPrefix(nodes[0].Status().LargePartition, "holds 100,001 counts in one partition"), true)
		same(t, "the holder's faults", len(nodes[0].Status().Faults), 0)
		same(t, "the replica's note", nodes[1].Status().LargePartition, "")

		time.Sleep(2 * time.Minute)
		same(t, "the note when the counts have expired", nodes[0].Status().LargePartition, "")
	})
}
