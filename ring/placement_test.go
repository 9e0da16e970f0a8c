package ring

import (
	"fmt"
	"testing"
)

func TestRecentPlacementsAreReusedAndBounded(t *testing.T) {
	cache := placementCache{byNames: map[string]*placement{}}
	first := cache.of([]string{"a b", "c"})
	if cache.of([]string{"a b", "c"}) != first {
		t.Error("the same names were placed twice")
	}
	if cache.of([]string{"a", "b c"}) == first {
		t.Error("other names got the same placement")
	}
	for i := range maxRecentPlacements {
		cache.of([]string{fmt.Sprint(i)})
	}
	if got := len(cache.byNames); got != 2 {
		t.Errorf("the cache has %d placements, want the 2 since it was full", got)
	}
}
