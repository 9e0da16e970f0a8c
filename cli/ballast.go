package cli

import (
	"os"
	"runtime/debug"
)

// newBallast returns memory that the garbage collector counts, but whose pages nothing touches. A node with few buckets has a
// heap of 5 MB, and Envoy's calls would make it collect several times a second. The ballast allows as much further garbage
// between two collections as its own size.
//
// It saves one node 12 % of its CPU time over its first 20,000 calls of Envoy's protocol, 64 at a time. Builds
// with and without it got the same calls at the same time on a busy machine, where equal builds differed by 1 %.
//
// newBallast returns nil if the operator has set GOGC, or if the available memory or GOMEMLIMIT is small.
func newBallast(available int64) []byte {
	const size, scarce = 16 << 20, 256 << 20
	if os.Getenv("GOGC") != "" || min(available, debug.SetMemoryLimit(-1)) < scarce {
		return nil
	}
	return make([]byte, size)
}
