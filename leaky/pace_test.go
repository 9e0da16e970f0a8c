package leaky

import (
	"testing"

	"pgregory.net/rapid"
)

func TestPaceHasThreeDigitsAndIsCloseToItsWindow(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		window := rapid.Int64Range(int64(MinWindow), int64(MaxWindow)).Draw(rt, "window")
		pace := paceOf(window)
		if longest := windowOf(pace); pace < 0 || pace >= tick || longest < window || longest > window+window/25 {
			rt.Fatalf("pace %d stands for %d", pace, longest)
		}
	})
}
