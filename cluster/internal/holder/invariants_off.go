//go:build !invariants

package holder

// invariants makes a partition check each change of its role. The build tag of that name turns it on.
const invariants = false
