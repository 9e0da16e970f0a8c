//go:build !race

package ring_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weir/ring"
)

// numbered returns the view of the active members n1 to n<count>, except those that are gone.
func numbered(count int, gone ...string) *ring.View {
	var all []string
	for i := range count {
		if name := fmt.Sprint("n", i+1); !slices.Contains(gone, name) {
			all = append(all, name)
		}
	}
	return ring.NewView(active(all...))
}

// inZones puts the member n<i> into the zone that the i-th letter names. A dash means no zone.
func inZones(v *ring.View, letters string) *ring.View {
	return v.WithZones(func(m ring.Member) string { return strings.Trim(string(letters[m.Name[1]-'1']), "-") })
}

func TestZonesMoveOnlyReplicasInTheOwnersZone(t *testing.T) {
	views := map[int]*ring.View{} // they take long to make
	rapid.Check(t, func(t *rapid.T) {
		letters := rapid.StringMatching(`[abc-]{1,9}`).Draw(t, "zones")
		if views[len(letters)] == nil {
			views[len(letters)] = numbered(len(letters))
		}
		plain := views[len(letters)]
		zoned := inZones(plain, letters)
		zoneOf := func(name string) byte { return letters[name[1]-'1'] }
		before, after := holders(plain), holders(zoned)
		for p := range before {
			owner, replica := before[p][0], before[p][1]
			zone := zoneOf(owner)
			stays := zone == '-' || strings.Trim(letters, string(zone)) == "" || zoneOf(replica) != zone
			if after[p][0] != owner || stays && after[p][1] != replica || !stays && zoneOf(after[p][1]) == zone {
				t.Fatalf("partition %d is at %v without zones, and at %v with them", p, before[p], after[p])
			}
		}
		if got, want := zoned.Digest() == plain.Digest(), strings.Trim(letters, "-") == ""; got != want {
			t.Fatalf("the digest stays: %t, want %t", got, want)
		}
		if back := inZones(zoned, "---------"); holders(back) != before || back.Digest() != plain.Digest() {
			t.Fatal("the view differs after the zones are removed")
		}
	})
}

func TestZonesSpreadReplicas(t *testing.T) {
	for letters, want := range map[string]string{
		"------":    "[138 192 183 183 158 167]",
		"aabbcc":    "[148 198 165 166 153 191]",
		"aaabbb":    "[145 182 215 166 156 157]",
		"aaaaab":    "[21 47 43 33 33 844]",
		"abcabcabc": "[91 136 101 146 104 93 110 112 128]",
	} {
		v := inZones(numbered(len(letters)), letters)
		var replicated []int
		for _, m := range v.Members() {
			replicated = append(replicated, v.ReplicasAt(m.Name))
		}
		if got := fmt.Sprint(replicated); got != want {
			t.Errorf("%s: the members are the replicas of %s partitions, want %s", letters, got, want)
		}
		if w := ring.NewView(v.Members()); holders(w) != holders(v) || w.Digest() != v.Digest() {
			t.Errorf("%s: NewView and WithZones differ", letters)
		}
	}
}

func TestZonesMoveLittleWhenMembersChange(t *testing.T) {
	const letters = "aabbcca"
	plain, six := holders(numbered(6)), holders(inZones(numbered(6), letters))
	joined, lost := holders(inZones(numbered(7), letters)), holders(inZones(numbered(6, "n1", "n2"), letters))
	var moved, inherited, needless int
	for p := range six {
		if six[p] != plain[p] && six[p][0] <= "n2" {
			moved++
			if lost[p][0] == six[p][1] {
				inherited++
			}
		}
		if joined[p] != six[p] && !slices.Contains(joined[p][:], "n7") {
			needless++
		}
	}
	if moved != 58 || inherited != 58 {
		t.Errorf("of %d moved replicas, %d own their partition after the loss of zone a; want 58 of 58", moved, inherited)
	}
	if needless != 0 {
		t.Errorf("a join moves %d partitions or replicas between other members", needless)
	}
}

func TestOnlyActiveMembersHaveReplicasForOtherZones(t *testing.T) {
	members := inZones(numbered(5), "aabbb").Members()
	members[2].State, members[3].State = ring.Failed, ring.Joining
	v := ring.NewView(members).Without([]string{"n5"})
	if holders(v) != holders(numbered(2)) {
		t.Error("members that own nothing change the replicas")
	}
}

func TestCheckZone(t *testing.T) {
	for name, valid := range map[string]bool{
		"": true, "1": true, "eu-west-1a": true, "Rack_7.b": true, strings.Repeat("a", 63): true,
		strings.Repeat("a", 64): false, "a ": false, "a\n": false, "$(ZONE)": false, "zürich": false, "\xff": false,
	} {
		if err := ring.CheckZone(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func BenchmarkWithZones(b *testing.B) {
	v := ring.NewView(active(names(100)...))
	for b.Loop() {
		v.WithZones(func(m ring.Member) string { return fmt.Sprint(m.Name[len(m.Name)-6] % 3) })
	}
}
