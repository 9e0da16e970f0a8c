package ring

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// A member changes twice in a row, and the second time together with the others.
func TestChangesOfSeveralMembersAtOnceAllSpread(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var rings []*Ring
		for node := 1; node <= 3; node++ {
			rings = append(rings, w.start(node))
			time.Sleep(gossipInterval / 3) // so that they gossip in turn
		}
		for round := range 30 {
			time.Sleep(time.Second + 7*time.Millisecond)
			var changes sync.WaitGroup
			changes.Go(func() { rings[round%3].SetPolicy("first") })
			time.Sleep(2 * gossipInterval)
			policy := fmt.Sprint(1000 + round)
			for _, r := range rings {
				changes.Go(func() { r.SetPolicy(policy) })
			}
			changes.Wait()
			time.Sleep(2 * settle)
			for _, r := range rings {
				for _, m := range r.View().Members() {
					if m.Policy != policy {
						t.Fatalf("round %d: %s has not heard of the change of %s", round, r.Self().Name, m.Name)
					}
				}
			}
		}
	})
}
