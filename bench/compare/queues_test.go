package main

import (
	"testing"
	"time"
)

func TestJobIsEarlyOnlyIfItPassesAsManyAsThereAreSlots(t *testing.T) {
	for _, c := range []struct {
		order []int
		want  int
	}{
		{[]int{0, 1, 2, 3}, 0},
		{[]int{1, 0, 3, 2}, 0},
		{[]int{2, 0, 1, 3}, 1},
		{[]int{3, 2, 1, 0}, 2},
	} {
		if got := countEarly(c.order, 2); got != c.want {
			t.Errorf("%v has %d early jobs, want %d", c.order, got, c.want)
		}
	}
}

func TestUsedShareCountsOnlyTheWorkWithinTheSpan(t *testing.T) {
	at := func(millis int64) time.Time { return time.UnixMilli(millis) }
	w := workshop{slots: 2, length: time.Second, starts: []time.Time{at(0), at(1500), at(2500), at(3750), at(5000)}}
	if got := w.usedShare(at(2000), at(4000)); got != 1.75/4 {
		t.Errorf("the share is %v, want %v", got, 1.75/4)
	}
}
