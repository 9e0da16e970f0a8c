package server

import (
	"testing"
	"testing/synctest"
	"time"
)

// The bubble fails if a worker outlives the work.
func TestWorkersAreUsedAgainAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p workers
		go p.do(func() { time.Sleep(time.Second) })
		synctest.Wait()
		calls := 0
		for range 10 {
			p.do(func() { calls++ })
		}
		p.mu.Lock()
		if calls != 10 || len(p.idle) != 1 {
			t.Errorf("%d calls on %d workers, want 10 on 1", calls, len(p.idle))
		}
		p.mu.Unlock()
		time.Sleep(2 * time.Second)
	})
}
