//go:build !unix

package socket

import "math"

func hungUp(uintptr) bool { return false }

func readable(uintptr) bool { return true }

// MaxFiles returns how many files and sockets this process may have open.
func MaxFiles() int { return math.MaxInt32 }
