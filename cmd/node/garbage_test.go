package main

import "testing"

func TestLargeHeapsGetLessGarbage(t *testing.T) {
	for mib, want := range map[uint64]int{0: 100, 32: 100, 40: 80, 63: 50, 128: 25, 200: 15, 4096: 15} {
		if got := garbagePercent(mib << 20); got != want {
			t.Errorf("%d MiB: got %d%%, want %d%%", mib, got, want)
		}
	}
}
