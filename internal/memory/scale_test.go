package memory

import "testing"

func TestBoundsShrinkWithTheMemory(t *testing.T) {
	for mib, want := range map[int64]int{0: 16384, 1: 1024, 128: 2048, 300: 4800, 1024: 16384, 65536: 16384} {
		if got := Scale(16384, mib<<20); got != want {
			t.Errorf("%d MiB: got %d, want %d", mib, got, want)
		}
	}
}
