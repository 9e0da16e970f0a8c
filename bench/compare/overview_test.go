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

func TestSummaryRepeatsTheFindingsOfFloods(t *testing.T) {
	const (
		page   = "<!-- floods --><!-- end of floods -->\n<!-- proxies --><!-- end of proxies -->\n"
		floods = "<!-- measured: flood -->\n\nA legend.\n\n- 5 lost\n- 7 failed\n\n| a table |\n<!-- end -->\n\n- a note\n" +
			"<!-- measured: proxies -->\n<!-- end -->\n\n- another note\n"
		want = "<!-- floods -->\n\n- 5 lost\n- 7 failed\n\n<!-- end of floods -->\n" +
			"<!-- proxies -->\n\nnot measured\n\n<!-- end of proxies -->\n"
	)
	if got := withSummary(page, "", "", floods); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
