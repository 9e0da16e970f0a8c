package main

import "testing"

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
