package node

import "weir/shard"

// bytesPerCount is the most memory that a count takes while its table grows. It includes the count's part of the sketch, in which
// a full node keeps approximate counts and their credits.
const bytesPerCount = 75 + shard.SketchBytes

// countsOf returns how many counts fit into half of the memory. The other half is for
// everything else.
func countsOf(memory int64) int64 {
	return memory / 2 / bytesPerCount
}
