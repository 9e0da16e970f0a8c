package replay

import (
	"fmt"
	"testing"
)

func TestSuggestedLimitOfASpanIsTheLowestThatRefusesNobody(t *testing.T) {
	log := lines("::1", "/", 0, 58, 59, 64, 65, 66)
	for kind, c := range map[string]struct{ limit, below int }{"fixed": {3, 2}, "rolling": {5, 4}} {
		under := func(limit int) *Report {
			return replay(t, oneBucket(t, fmt.Sprintf("limit: %d, %s: 1m", limit, kind)), log)
		}
		same(t, under(1).Buckets[0].Suggested, fmt.Sprintf("{%[1]d %[1]d %[1]d}", c.limit))
		same(t, under(c.limit).Refused, "0")
		same(t, under(c.below).Refused > 0, "true")
	}
}
