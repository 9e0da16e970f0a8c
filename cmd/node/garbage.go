package main

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
)

// garbageLimit keeps a large heap from doubling between two collections. Even a node that allocates nothing for its
// decisions fills that space in the end, because gossip makes garbage.
type garbageLimit struct{ percent int }

// adjust sets the collector's percentage for the present heap, unless the operator has set GOGC.
func (g *garbageLimit) adjust() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if percent := garbagePercent(live[0].Value.Uint64()); percent != g.percent && os.Getenv("GOGC") == "" {
		g.percent = percent
		debug.SetGCPercent(percent)
	}
}

// garbagePercent returns how much garbage a live heap may have: as much as itself up to 32 MiB, and beyond that 32 MiB
// or 15 % of itself, whichever is more. It has steps of five, because each change stops the world.
func garbagePercent(live uint64) int {
	const ample = 32 << 20
	return 5 * int(min(max((20*ample+live/2)/max(live, 1), 3), 20))
}
