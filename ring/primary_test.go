package ring

import "testing"

func TestPrimaryOwnsAllAndTheRingOfTheOthersHasTheReplicas(t *testing.T) {
	all := NewView([]Member{
		{Name: "a", State: Active}, {Name: "b", State: Active}, {Name: "c", State: Active}, {Name: "d", State: Active}, {Name: "e"},
	})
	with, others := all.WithPrimary("b"), all.Without([]string{"b"})
	if with.Owned("b") != Partitions || with.replicas != others.owners {
		t.Errorf("b owns %d, or the replicas are not the owners without it", with.Owned("b"))
	}
	if with.Digest() == all.Digest() || with.Digest() == all.WithPrimary("a").Digest() {
		t.Error("the digest does not cover the primary")
	}
	for _, name := range []string{"", "e", "unknown"} {
		if all.WithPrimary(name) != all {
			t.Errorf("the primary %q changes the view", name)
		}
	}
	if v := with.Without([]string{"c"}); v.Owned("b") != Partitions || v.ReplicasAt("c") != 0 {
		t.Errorf("without c, b owns %d, and c is the replica of %d", v.Owned("b"), v.ReplicasAt("c"))
	}
	if v := with.Without([]string{"b"}); v.Primary() != "" || v.Digest() != others.Digest() {
		t.Error("without the primary, the view is not the ring of the others")
	}
	if _, ok := with.Without([]string{"a", "c", "d"}).Replica(0); ok {
		t.Error("a single member has a replica")
	}
	zones := map[string]string{"a": "x", "b": "x", "c": "y", "d": "z"}
	zoned := all.WithZones(func(m Member) string { return zones[m.Name] }).WithPrimary("b")
	if outside := zoned.ReplicasAt("c") + zoned.ReplicasAt("d"); outside != Partitions {
		t.Errorf("only %d replicas are outside the primary's zone", outside)
	}
}
