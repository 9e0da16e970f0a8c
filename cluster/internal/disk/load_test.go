package disk

import (
	"path/filepath"
	"testing"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/internal/membership"
	"weir/cluster/internal/merge"
	"weir/internal/records/blocks"
	"weir/internal/storage/roster"
	"weir/leaky"
	"weir/ring"
	"weir/rpc"
	"weir/shard"
	"weir/tests/kit/testclock"
)

// idleNode has partitions, but no peers and no requests.
type idleNode []*holder.Partition

func (n idleNode) With(partition uint32, f func(*holder.Partition)) { f(n[partition]) }
func (idleNode) MemberIDs() []uint32                                { return nil }
func (idleNode) Resume([]uint32, time.Duration)                     {}
func (idleNode) Requests() int64                                    { return 0 }
func (idleNode) SinceCleared() time.Duration                        { return time.Hour }

func newIdleDisk(clock *testclock.Clock) (*Disk, idleNode) {
	peers, room := holder.NewPeers(rpc.Node{Name: "n1"}, 1, holder.SilenceLimit, 1), shard.NewRoom(0)
	var n idleNode
	for i := range uint32(ring.Partitions) {
		n = append(n, holder.New(i, peers, clock.Nanoseconds, room))
	}
	local := membership.Local{Clock: clock.Nanoseconds, Wall: clock.Now, Blocks: new(blocks.Set)}
	return New(local, n, roster.New("n1")), n
}

// Files have words in the order of a table, which would pile up in a growing one, see [shard.Table.Reserve].
func TestTablesDoNotGrowWhileTheyLoad(t *testing.T) {
	clock := testclock.New()
	at := clock.Nanoseconds()
	words := func(n int) (words []merge.Word) {
		for i := range n {
			words = append(words, merge.Word{Fingerprint: uint64(i + 1), Word: leaky.Word(at + int64(time.Hour))})
		}
		return words
	}
	replaying := func(r merge.Delta) func() int {
		return func() int {
			_, n := newIdleDisk(clock)
			n[7].Replay(&r, at)
			tables := n[7].Tables()
			return tables[len(tables)-1].Len()
		}
	}
	for name, prepare := range map[string]func(n int) (load func() (words int)){
		"a snapshot": func(n int) func() int {
			path := filepath.Join(t.TempDir(), "snapshot")
			d, saved := newIdleDisk(clock)
			saved[7].Replay(&merge.Delta{Words: words(n)}, at)
			if _, err := d.Save(path, ""); err != nil {
				t.Fatal(err)
			}
			return func() int {
				d, _ := newIdleDisk(clock)
				info, _ := d.Load(path)
				return info.Words
			}
		},
		"a whole partition in the change log": func(n int) func() int {
			return replaying(merge.Delta{Replaces: true, Words: words(n)})
		},
		"decisions that were made alone": func(n int) func() int {
			return replaying(merge.Delta{Alone: true, Lineage: merge.Lineage{Parts: []merge.Part{{Words: words(n)}}}})
		},
	} {
		allocations := func(n int) float64 {
			load := prepare(n)
			return testing.AllocsPerRun(5, func() {
				if got := load(); got != n {
					t.Fatalf("%s: loaded %d words, want %d", name, got, n)
				}
			})
		}
		// Growing from the first size to the second takes more than 30 allocations. Those of the runtime vary a little.
		if few, many := allocations(10), allocations(20_000); many-few > 10 {
			t.Errorf("%s: %v allocations for few words, and %v for many", name, few, many)
		}
	}
}
