package cluster

import (
	"testing"
	"time"

	"weir/shard"
)

func TestSweepKeepsUpWithShortLivedInventedKeys(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		room := shard.NewRoom(400)
		n, _ := w.node("n1", "n1:active", func(c *Config) { c.Room = room })
		w.settle(n)
		brief := rule(t, 1e6, 2*time.Hour) // a unit returns within 10 ms
		for p := range uint32(400) {
			n.Decide(t.Context(), one(check(p, 1, brief)), take)
			time.Sleep(10 * time.Millisecond)
		}
		uncounted, _ := room.TurnedAway()
		same(t, "uncounted requests", uncounted, int64(0))
	})
}
