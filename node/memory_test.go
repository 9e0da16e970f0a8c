package node

import "testing"

func TestBucketsFillHalfOfTheMemory(t *testing.T) {
	for memory, want := range map[int64]int64{0: 0, 186: 1, 16 << 30: 92364888} {
		if got := countsOf(memory); got != want {
			t.Errorf("%d bytes: %d buckets, want %d", memory, got, want)
		}
	}
}
