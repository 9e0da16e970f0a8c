package main

import "testing"

func TestOutcomeNeedsTheWholeInterval(t *testing.T) {
	const page = "| a | **1.2×** | 1.01–1.30 |\n| b | **1.2×** | 0.99–1.30 |\n| c | **0.7×** (0.60–0.99) | **2×** (1.90–2.10) |\n"
	for row, want := range map[string]string{"a": "1.2×, above", "b": "1.2×, tie", "c": "0.7×, below", "d": notMeasured} {
		if got := outcomeOf(page, row, "above", "below"); got != want {
			t.Errorf("%s: got %q, want %q", row, got, want)
		}
	}
}
