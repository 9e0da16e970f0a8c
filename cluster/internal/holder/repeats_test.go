package holder

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/rpc"
	"weir/shard"
)

func TestRestartRestoresTheInstantsOfEveryPart(t *testing.T) {
	const now = int64(time.Hour)
	start := func() *Partition {
		peers := NewPeers(rpc.Node{Name: "a", Boot: 1}, 1, SilenceLimit, now)
		return New(0, peers, func() int64 { return now }, shard.NewRoom(0))
	}
	before := start()
	for i := range uint64(10) {
		before.Restore(100+i, leaky.Word(2*now), now)
	}
	for id := range uint64(4) {
		before.lineage.Fork(1+id, before.table, []uint32{1, 2}, now)
	}
	stored, _ := before.Whole(now)
	after := start()
	after.Replay(&stored, now)
	got := [3]int{before.lineage.Words(), stored.Lineage.Words(), after.lineage.Words()}
	if want := [3]int{30, 12, 30}; got != want {
		t.Errorf("words before, on the disk, and after: got %v, want %v", got, want)
	}
}
