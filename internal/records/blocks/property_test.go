package blocks_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/internal/records/blocks"
)

// entries draws entries about a few callers, as several nodes could have them. Two copies
// of one change have the same reason, but their ends may differ a little.
func entries(t *rapid.T, now int64) []blocks.Entry {
	reasons := map[[3]uint64]string{}
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) blocks.Entry {
		e := blocks.Entry{
			Caller:    rapid.Uint64Range(1, 4).Draw(t, "caller"),
			Change:    blocks.Change{At: rapid.Int64Range(1, 5).Draw(t, "at"), By: rapid.Uint64Range(0, 2).Draw(t, "by")},
			Until:     rapid.OneOf(rapid.Just(int64(0)), rapid.Int64Range(now-5, now+5)).Draw(t, "ends"),
			KeepUntil: rapid.Int64Range(now-5, now+9).Draw(t, "kept"),
		}
		key := [3]uint64{e.Caller, uint64(e.Change.At), e.Change.By}
		if _, drawn := reasons[key]; !drawn {
			reasons[key] = strings.ReplaceAll(rapid.StringN(-1, -1, blocks.MaxNote).Draw(t, "reason"), "\x00", "")
		}
		e.Reason = reasons[key]
		return e
	}), 0, 12).Draw(t, "entries")
}

// The result must not depend on the order, the repetition or the grouping of entries. It
// has the latest change about each caller.
func TestMergeInAnyOrderGivesTheSameSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const now = 1_000
		all := entries(t, now)
		last := map[uint64]blocks.Change{}
		for _, e := range all {
			if old := last[e.Caller]; e.KeepUntil > now && (e.Change.At > old.At || e.Change.At == old.At && e.Change.By > old.By) {
				last[e.Caller] = e.Change
			}
		}
		var a, b, part blocks.Set
		a.Merge(all, now)
		shuffled := rapid.Permutation(append(slices.Clone(all), all[:len(all)/2]...)).Draw(t, "order")
		cut := rapid.IntRange(0, len(shuffled)).Draw(t, "cut")
		part.Merge(shuffled[:cut], now)
		for _, e := range shuffled[cut:] {
			b.Merge([]blocks.Entry{e}, now)
		}
		b.Merge(part.Entries(), now)
		if !slices.Equal(a.Entries(), b.Entries()) || a.Digest(now) != b.Digest(now) {
			t.Fatalf("%+v\n%+v", a.Entries(), b.Entries())
		}
		got := map[uint64]blocks.Change{}
		for _, e := range a.Entries() {
			got[e.Caller] = e.Change
		}
		if !maps.Equal(got, last) {
			t.Fatalf("holds %v, want %v", got, last)
		}
		if missing := a.Merge(b.Entries(), now); missing != nil {
			t.Fatalf("the sets are equal, but one lacks %+v", missing)
		}
	})
}

// node is a node with its own clock.
type node struct {
	blocks.Set
	ahead int64
	away  bool
}

// meet exchanges the entries of two nodes, like the cluster.
func meet(a, b *node, now int64) {
	_, sent, err := blocks.Decode(a.Encode(a.Entries(), now+a.ahead), now+b.ahead)
	if err != nil {
		panic(err)
	}
	missing := b.Merge(sent, now+b.ahead)
	_, back, err := blocks.Decode(b.Encode(missing, now+b.ahead), now+a.ahead)
	if err != nil {
		panic(err)
	}
	a.Merge(back, now+a.ahead)
}

// Callers are blocked and unblocked while nodes with different clocks leave and return. All
// present nodes must enforce the latest change, and no returning node may undo it.
func TestLatestChangeIsInForceOnAllNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := make([]*node, 3)
		for i := range nodes {
			nodes[i] = &node{ahead: rapid.Int64Range(-3, 3).Draw(t, "ahead") * int64(time.Hour)}
		}
		now := int64(1_700_000_000) * int64(time.Second)
		ends := map[uint64]int64{}
		someone := rapid.SampledFrom(nodes)
		present := func() *node { return someone.Filter(func(n *node) bool { return !n.away }).Draw(t, "node") }
		spread := func(from *node) {
			for _, n := range nodes {
				if n != from && !n.away {
					meet(from, n, now)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"time passes": func(t *rapid.T) { now += rapid.Int64Range(1, int64(100*time.Hour)).Draw(t, "passed") },
			"block": func(t *rapid.T) {
				n, caller := present(), rapid.Uint64Range(1, 3).Draw(t, "caller")
				lasts := time.Duration(rapid.Int64Range(1, int64(blocks.MaxDuration)).Draw(t, "lasts"))
				if _, err := n.Block(caller, now+n.ahead, 1, lasts, "x", "y"); err != nil {
					t.Fatal(err)
				}
				ends[caller] = now + int64(lasts)
				spread(n)
			},
			"lift": func(t *rapid.T) {
				n, caller := present(), rapid.Uint64Range(1, 3).Draw(t, "caller")
				if _, blocked := n.Unblock(caller, now+n.ahead, 1); blocked != (ends[caller] > now) {
					t.Fatalf("lifted: %t, ends %d at %d", blocked, ends[caller], now)
				}
				delete(ends, caller)
				spread(n)
			},
			"go or come": func(t *rapid.T) {
				n := someone.Draw(t, "who")
				there := 0
				for _, n := range nodes {
					if !n.away {
						there++
					}
				}
				if n.away {
					n.away = false
					spread(n)
				} else if there > 1 {
					n.away = true
				}
			},
			"": func(t *rapid.T) {
				for i, n := range nodes {
					if n.away {
						continue
					}
					got := map[uint64]int64{}
					for caller, until := range n.Blocked(now + n.ahead) {
						got[caller] = until - n.ahead
					}
					want := maps.Clone(ends)
					maps.DeleteFunc(want, func(_ uint64, until int64) bool { return until <= now })
					if !maps.Equal(got, want) {
						t.Fatalf("node %d at %d: blocked until %v, want %v", i, now, got, want)
					}
				}
			},
		})
	})
}
