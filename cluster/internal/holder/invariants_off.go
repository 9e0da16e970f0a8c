//go:build !invariants

package holder

// invariants says whether a partition checks each change of its role.
const invariants = false
