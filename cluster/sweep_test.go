package cluster

import (
	"testing"
	"time"

	"weir/shard"
)

func TestRoomIsCrowdedFromFourFifths(t *testing.T) {
	for _, c := range []struct {
		held, capacity int64
		want           bool
	}{{0, 100, false}, {79, 100, false}, {80, 100, true}, {100, 100, true}, {1 << 40, 0, false}, {0, 0, false}, {1, 1, true}} {
		if got := crowded(c.held, c.capacity); got != c.want {
			t.Errorf("%d of %d: %t, want %t", c.held, c.capacity, got, c.want)
		}
	}
}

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
