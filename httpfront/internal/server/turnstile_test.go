package server

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnstileHoldsUpOnlyCrowds(t *testing.T) {
	for name, c := range map[string]struct {
		weight int
		apart  time.Duration
		want   string // how many have waited for how long
	}{
		"crowd":      {1, 0, "map[0s:4 1ms:4 2ms:2]"},
		"handshakes": {2, 0, "map[0s:2 1ms:2 2ms:2 3ms:2 4ms:2]"},
		"trickle":    {1, 20 * time.Millisecond, "map[0s:10]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			stile := newTurnstile()
			stile.group = 4
			waits := map[time.Duration]int{}
			var mu sync.Mutex
			var crowd sync.WaitGroup
			for range 10 {
				time.Sleep(c.apart)
				crowd.Go(func() {
					began := time.Now()
					stile.pass("a", c.weight)
					mu.Lock()
					defer mu.Unlock()
					waits[time.Since(began)]++
				})
			}
			crowd.Wait()
			if got := fmt.Sprint(waits); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestAnotherHostDoesNotWaitBehindACrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stile := newTurnstile()
		stile.group = 4
		var crowd sync.WaitGroup
		defer crowd.Wait()
		for range 100 {
			crowd.Go(func() { stile.pass("a", 1) })
		}
		synctest.Wait()
		began := time.Now()
		stile.pass("b", 1)
		if waited := time.Since(began); waited != groupPause {
			t.Errorf("it has waited %v, want %v", waited, groupPause)
		}
	})
}
