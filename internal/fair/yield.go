package fair

import "runtime"

// Yield lets other goroutines run after every 64 elements of a list. Loops call it with the index. Otherwise a few callers with
// long lists could delay heartbeats and the calls of other nodes by a tenth of a second, and those nodes would consider this one
// dead.
func Yield(element int) {
	if element > 0 && element%64 == 0 {
		runtime.Gosched()
	}
}
