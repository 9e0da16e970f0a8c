package admin

import (
	"testing"

	"weir/cluster"
)

// A slow node also finds the others slow, so its word alone counts only for what it shows itself.
func TestNodeIsSlowIfMostOthersSaySo(t *testing.T) {
	slow := func(names ...string) cluster.MemberStatus { return cluster.MemberStatus{Slow: names} }
	two := map[string]cluster.MemberStatus{"one": slow("two"), "two": slow("one", "three"), "three": slow("two")}
	for _, tt := range []struct {
		name, self string
		want       bool
	}{{"two", "one", true}, {"one", "one", false}, {"three", "one", false}, {"two", "two", true}, {"three", "three", false}} {
		if got := isSlow(tt.name, tt.self, two); got != tt.want {
			t.Errorf("%s shows %s as slow: %t, want %t", tt.self, tt.name, got, tt.want)
		}
	}
	if isSlow("one", "one", map[string]cluster.MemberStatus{"one": {}}) {
		t.Error("a single node is slow")
	}
}
