package ring

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"testing"

	"pgregory.net/rapid"

	"weir/tests/kit/effort"
)

func TestSuccessorsAreTheLibrarysOwnersWithoutTheOwner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z0-9:.-]{1,12}`), 2, 16, rapid.ID).Draw(t, "names")
		gone := rapid.IntRange(0, len(names)-1).Draw(t, "gone")
		rest := append(append([]string(nil), names[:gone]...), names[gone+1:]...)
		all, without := newPlacement(names), newPlacement(rest)
		for p, owner := range all.owners {
			if int(owner) == gone && names[all.successors[p]] != rest[without.owners[p]] {
				t.Fatalf("partition %d has the successor %q, want %q", p, names[all.successors[p]], rest[without.owners[p]])
			}
		}
	})
}

// The sums are those of release 0.9, for all owners, replicas and digests with 1 to 100 members in 0 to 3 zones.
func TestPlacementEqualsThatOfEarlierReleases(t *testing.T) {
	effort.Gate(t)
	want := []string{"3d70bb8611f7236f", "4e44f1567c7a5838", "f3976f2abc849046", "7a237c64fae7045e"}
	sums := []hash.Hash{sha256.New(), sha256.New(), sha256.New(), sha256.New()}
	for size := 1; size <= 100; size++ {
		for zones, sum := range sums {
			members := []Member{{Name: "weir-3a", State: Leaving}}
			for i := range size {
				m := Member{Name: fmt.Sprint("weir-", i), Boot: uint64(i), State: Active}
				if zones > 0 && i%7 != 6 {
					m.Zone = fmt.Sprint("zone-", i%zones)
				}
				members = append(members, m)
			}
			v := NewView(members)
			fmt.Fprintln(sum, v.owners, v.replicas, v.digest)
		}
	}
	for zones, sum := range sums {
		if got := fmt.Sprintf("%.8x", sum.Sum(nil)); got != want[zones] {
			t.Errorf("with %d zones: got %s, want %s", zones, got, want[zones])
		}
	}
}
