package engine

import (
	"context"
	"slices"
	"testing"
)

func TestBatchesStopWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var sizes []int
	for batch := range batches(ctx, slices.Values(make([]int, 5*batchSize))) {
		sizes = append(sizes, len(batch))
		if len(sizes) == 2 {
			cancel()
		}
	}
	if !slices.Equal(sizes, []int{batchSize, batchSize}) {
		t.Errorf("read batches of %v, want two full ones", sizes)
	}
}
