package cli

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// garbageLimit keeps a large heap from doubling between two collections. Even a node that allocates nothing for its decisions
// fills that space in the end, because gossip makes garbage. percent is the collector's percentage in force.
type garbageLimit struct{ percent int }

// adjust sets the collector's percentage for the present heap, unless the operator has set GOGC.
func (g *garbageLimit) adjust() {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)
	if percent := garbagePercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()); percent != g.percent && os.Getenv("GOGC") == "" {
		g.percent = percent
		debug.SetGCPercent(percent)
	}
}

// adjustUntil follows the heap of a running node until the context ends.
func (g *garbageLimit) adjustUntil(ctx context.Context) {
	seconds := time.NewTicker(time.Second)
	defer seconds.Stop()
	for ctx.Err() == nil {
		select {
		case <-seconds.C:
			g.adjust()
		case <-ctx.Done():
		}
	}
}

// adjustOften follows a heap that grows quickly, as while a node loads its snapshot, until stop is called.
func (g *garbageLimit) adjustOften() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(50 * time.Millisecond):
				g.adjust()
			case <-stopped:
				return
			}
		}
	}()
	return func() { stopped <- struct{}{} }
}

// garbagePercent returns the collector's percentage for a live heap. A heap may have as much garbage as its own size up to 32
// MiB, and beyond that 32 MiB or 15 %. A collection takes time only for the part with pointers. So if that part exceeds 64 MiB,
// its excess is allowed as further garbage, up to half of the heap in all. The result is a multiple of five, because each change
// stops the world.
func garbagePercent(live, withPointers uint64) int {
	const ample = 32 << 20
	excess := max(withPointers, 2*ample) - 2*ample
	garbage := max(ample, min(ample+excess, live/2))
	return 5 * int(min(max((20*garbage+live/2)/max(live, 1), 3), 20))
}

// limitHeap makes Go collect garbage before the available memory runs out, unless the operator has set GOMEMLIMIT. It leaves
// about an eighth of the memory to the binary and the kernel.
//
// Go counts buffers even if nothing has touched them, so thousands of idle connections can keep the collector running.
// A node must accept that, because their next calls touch the buffers. A proxy sets no limit.
func limitHeap(available int64) {
	if available > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(available / 1024 * 900)
	}
}
