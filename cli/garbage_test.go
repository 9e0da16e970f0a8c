package cli

import (
	"runtime/debug"
	"testing"
)

func TestLargeHeapsGetLessGarbage(t *testing.T) {
	for mib, want := range map[[2]uint64]int{
		{0, 0}: 100, {32, 4}: 100, {40, 4}: 80, {128, 4}: 25, {4096, 4}: 15,
		{200, 60}: 15, {600, 210}: 30, {600, 500}: 50,
	} {
		if got := garbagePercent(mib[0]<<20, mib[1]<<20); got != want {
			t.Errorf("%d MiB, %d of them with pointers: got %d%%, want %d%%", mib[0], mib[1], got, want)
		}
	}
}

func TestNodeLimitsItsHeapUnlessTheOperatorHas(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct {
		variable        string
		available, want int64 // MiB
	}{{"", 1024, 900}, {"", 0, 5000}, {"5000MiB", 1024, 5000}, {"off", 1024, 5000}} {
		t.Setenv("GOMEMLIMIT", c.variable)
		debug.SetMemoryLimit(5000 << 20)
		limitHeap(c.available << 20)
		if got := debug.SetMemoryLimit(-1) >> 20; got != c.want {
			t.Errorf("%+v: got %d MiB", c, got)
		}
	}
}
