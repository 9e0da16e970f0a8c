// Package invariants says whether tables and partitions check their invariants while they run. scripts/test turns the checks on:
//
//	go test -ldflags=-X=weir/internal/invariants.checks=on ./shard
//
// The switch is a flag of the linker, because a build tag would compile every package above shard a second time.
package invariants

// checks is set only by the linker.
var checks string

// Enabled is true if a broken invariant must cause a panic.
var Enabled = checks == "on"
