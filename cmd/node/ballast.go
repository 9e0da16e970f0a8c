package main

import (
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// newBallast returns memory that the garbage collector counts, but whose pages nothing touches. It allows as
// much further garbage between two collections. A node with few buckets has a heap of 5 MB, and Envoy's calls
// would make it collect several times a second.
//
// There is none if the operator has set GOGC, or if memory is scarce.
func newBallast() []byte {
	const size, scarce = 16 << 20, 256 << 20
	group, err := memlimit.FromCgroup()
	if os.Getenv("GOGC") != "" || debug.SetMemoryLimit(-1) < scarce || err == nil && group < scarce {
		return nil
	}
	return make([]byte, size)
}
