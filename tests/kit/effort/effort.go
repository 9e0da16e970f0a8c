// Package effort says which tests run, and with how many cases. go test -short leaves out the long tests.
// $WEIR_TEST_EFFORT says the rest, also to the tests of the clients for JavaScript and Python. Each value adds to the one above it:
//
//	unset  the usual tests, as in scripts/test
//	gate   those that call [Gate], as in scripts/test --gate
//	full   the repetitions, as in scripts/test --all
//	soak   more cases, as in scripts/soak
package effort

import (
	"os"
	"slices"
	"testing"
	"time"
)

// Variable is the name of the environment variable.
const Variable = "WEIR_TEST_EFFORT"

// SkippedRepetition is the reason with which [Repetition] skips a test. The gate accepts no other.
const SkippedRepetition = "repeats another test with further cases; " + Variable + "=full runs it"

var levels = []string{"", "gate", "full", "soak"}

// atLeast reports whether the variable has that level or a higher one.
func atLeast(level string) bool {
	index := slices.Index(levels, os.Getenv(Variable))
	if index < 0 {
		panic("$" + Variable + " must be gate, full, soak or unset")
	}
	return index >= slices.Index(levels, level)
}

// Long marks a test that takes seconds. go test -short skips it.
func Long(t testing.TB) {
	t.Helper()
	os.Getenv(Variable) // go test's cache notices only what a test reads, and TestMain or a flag may have called Rounds
	if testing.Short() {
		t.Skip("takes long; go test without -short runs it")
	}
}

// Gate marks a long test that each change must pass before it lands, but that costs too much for each commit.
// Such a test installs packages, builds a release, or starts large programs.
func Gate(t testing.TB) {
	t.Helper()
	Long(t)
	if !Gating() {
		t.Skip("belongs to the gate; " + Variable + "=gate runs it")
	}
}

// Gating reports whether the tests of the gate run.
func Gating() bool { return atLeast("gate") }

// Patience returns how long a test waits for something that must happen. The bound only ends a hang, so no slow machine may
// reach it. The gate needs more, because it runs eight tests at once whose programs, such as a JVM, each keep a core busy.
func Patience() time.Duration {
	if Gating() {
		return 10 * time.Minute
	}
	return 3 * time.Minute
}

// Repetition marks a long test or case that repeats the subject of another, as with a further size, seed or release.
func Repetition(t testing.TB) {
	t.Helper()
	Long(t)
	if !Repeating() {
		t.Skip(SkippedRepetition)
	}
}

// Repeating reports whether the repetitions run.
func Repeating() bool { return atLeast("full") }

// Rounds returns how many of n random rounds to run: all if the repetitions run, and otherwise a quarter.
func Rounds(n int) int {
	if Repeating() {
		return n
	}
	return (n + 3) / 4
}

// Soaking reports whether tests should take all their cases.
func Soaking() bool { return atLeast("soak") }

// Size returns the usual size of a test, or its size in a soak.
func Size(usual, soak int) int {
	if Soaking() {
		return soak
	}
	return usual
}

// Sample returns the first n cases, or all of them in a soak.
func Sample[T any](n int, cases ...T) []T { return cases[:Size(n, len(cases))] }
