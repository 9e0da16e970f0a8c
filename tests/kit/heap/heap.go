// Package heap sets the garbage collector for test binaries that start many nodes.
package heap

import (
	"runtime/debug"

	"weir/tests/kit/effort"
)

// CollectSeldom saves the CPU time of frequent collections, and keeps the heap near 1,280 MiB at most.
//
// The percentage alone would let the heap grow to gigabytes: a sync.Pool keeps its closed node alive for two collections, so each
// collection finds more live memory, and postpones the next one further.
func CollectSeldom() {
	debug.SetGCPercent(300)
	if !effort.Soaking() { // The clusters of a soak need more memory than that.
		debug.SetMemoryLimit(1280 << 20)
	}
}
