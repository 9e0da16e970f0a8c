package memory

// Scale lowers a bound for a process with little memory. The given bound suits 1 GiB. With less memory it shrinks in proportion,
// down to a sixteenth. A memory of 0 means unknown, and lowers nothing.
func Scale(bound int, memory int64) int {
	const ample = 1 << 30
	if memory <= 0 || memory >= ample {
		return bound
	}
	return int(int64(bound) * max(memory, ample/16) / ample)
}
