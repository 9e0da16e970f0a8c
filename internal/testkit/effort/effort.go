// Package effort says how much time tests may take. A plain go test leaves out the longest tests, and scripts/test
// only repetitions and slow tests. scripts/test --all runs all, and scripts/soak gives them more cases. The scripts say so
// with -short, and in $WEIR_TEST_EFFORT: once, full or soak.
package effort

import (
	"flag"
	"os"
	"testing"
)

const variable = "WEIR_TEST_EFFORT"

// Long marks a test that takes seconds. It runs only by a script, or if -run selects it.
func Long(t testing.TB) {
	t.Helper()
	selected := flag.Lookup("test.run").Value.String() != ""
	if !selected && os.Getenv(variable) == "" {
		t.Skip("takes long; scripts/test runs it, and so does go test -run .")
	}
}

// Slow marks a slow test of real processes that scripts/steady must repeat, because they race each other.
// scripts/test without options skips it. The other slow tests are in files with the constraint !noslow.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("is slow; scripts/test --slow runs it")
	}
}

// Repetition marks a long test or case that repeats the subject of another, as with a further size, seed or release.
// scripts/test runs it only with --all.
func Repetition(t testing.TB) {
	t.Helper()
	Long(t)
	if os.Getenv(variable) == "once" {
		t.Skip("repeats another test with further cases")
	}
}

// Rounds returns how many of n random rounds to run: a quarter in scripts/test without --all, and otherwise all.
func Rounds(n int) int {
	if os.Getenv(variable) == "once" {
		return (n + 3) / 4
	}
	return n
}

// Soaking reports whether tests should take all their cases.
func Soaking() bool { return os.Getenv(variable) == "soak" }

// Size returns the usual size of a test, or its size in a soak.
func Size(usual, soak int) int {
	if Soaking() {
		return soak
	}
	return usual
}

// Sample returns the first n cases, or all of them in a soak.
func Sample[T any](n int, cases ...T) []T { return cases[:Size(n, len(cases))] }
