package ring

import (
	"fmt"
	"hash/fnv"
	"testing"

	"weir/tests/kit/pin"
)

// TestMetadataIsStable pins the rest of what gossip carries.
func TestGossipNeverChanges(t *testing.T) {
	pin.Equal(t, "the message of an unfinished leave", unfinishedMessage(Member{Name: "n1", Boot: 17}), "unfinished 17 n1")
}

// Nodes of different releases must agree on the placement, and on its digest, which GET /v1/cluster shows as the epoch.
// TestPlacementIsStable pins the plain ring.
func TestDerivedViewsNeverChange(t *testing.T) {
	var members []Member
	for i, name := range []string{"a1", "a2", "b1", "b2", "c1"} {
		members = append(members, Member{Name: name, Boot: uint64(i + 1), State: Active})
	}
	describe := func(v *View) string {
		placement := fnv.New64a()
		for p := range uint32(Partitions) {
			owner, _ := v.Owner(p)
			replica, _ := v.Replica(p)
			fmt.Fprintln(placement, owner, replica)
		}
		return fmt.Sprintf("digest %016x, placement %016x", v.Digest(), placement.Sum64())
	}
	zoned := NewView(members).WithZones(func(m Member) string { return m.Name[:1] })
	pin.Equal(t, "the view with zones", describe(zoned), "digest d2b6c32fa47c73f6, placement 9a65c609b55e7a5d")
	pin.Equal(t, "the view with a primary", describe(zoned.WithPrimary("b1")), "digest 3c5d65d49a0a005a, placement a6d8acb7894ad264")
	pin.Equal(t, "the view without a2", describe(zoned.Without([]string{"a2"})), "digest 3fc7c6488f3fab5e, placement 7b0628172910254e")
}
