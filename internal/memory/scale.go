package memory

// This file lowers bounds for a process with little memory.

// Scale returns a bound that suits 1 GiB, lowered in proportion to a smaller memory, but at most to a sixteenth.
// A memory of 0 is unknown, and lowers nothing.
func Scale(bound int, memory int64) int {
	const ample = 1 << 30
	if memory <= 0 || memory >= ample {
		return bound
	}
	return int(int64(bound) * max(memory, ample/16) / ample)
}
