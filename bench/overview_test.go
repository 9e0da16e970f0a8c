package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/report"
)

func TestOverviewAgreesWithTheTables(t *testing.T) {
	page, err := readResults(filepath.Join("..", resultsPage))
	if err != nil {
		t.Fatal(err)
	}
	if want := withOverview(page); page != want {
		t.Errorf("the overview should be:\n%s", overviewPattern.FindString(want))
	}
}

func TestReadmeAgreesWithTheTables(t *testing.T) {
	t.Chdir("..")
	results, err := readResults(resultsPage)
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile(readmePage)
	if err != nil {
		t.Fatal(err)
	}
	if want := withSpeed(overviewBegins+overviewEnds, results); !strings.Contains(string(readme), want) {
		t.Errorf("the README should have:\n%s", want)
	}
}

func TestUpdateWritesTheTableOfTheReadme(t *testing.T) {
	chdirToPages(t)
	r := report.Report{Rows: []report.Row{
		{Part: "go", What: "Go, 64 concurrent: decisions/s", Value: 0.8, Unit: report.Times, Spread: "0.70–0.90"},
		{Part: "go", What: "primary: Go, 64 concurrent: decisions/s", Value: 1.5, Unit: report.Times, Spread: "1.40–1.60"},
		{Part: "go", What: "Go, 900 decisions/s: p50 (µs)", Value: 1.3, Unit: report.Times, Spread: "1.20–1.40"},
		{Part: "go", What: "primary: Go, 900 decisions/s: p50 (µs)", Value: 1.02, Unit: report.Times, Spread: "0.90–1.10"},
	}}
	if err := updateResults(&r); err != nil {
		t.Fatal(err)
	}
	const want = "before\n<!-- overview -->\n\n" +
		"| peer | throughput, 64 at a time: ring (default) | with `--primary` " +
		"| median latency, light load: ring (default) | with `--primary` |\n" +
		"|---|---|---|---|---|\n" +
		"| Redis with a replica, from Go | 0.8×, **lost** | 1.5×, won | 1.3×, **lost** | 1.02×, tie |\n" +
		"| the same, in single calls | not measured |  |  |  |\n" +
		"| the same, on a slow network |  |  | not measured |  |\n" +
		"| Redis with `INCREX`, from Go | not measured |  | not measured |  |\n" +
		"| Gubernator | not measured |  | not measured |  |\n" +
		"\n<!-- end of overview -->\nafter\n"
	if got, err := os.ReadFile(readmePage); err != nil || string(got) != want {
		t.Errorf("%v: got\n%s\nwant\n%s", err, got, want)
	}
}

func TestOutcomeNeedsTheWholeSpread(t *testing.T) {
	const page = "| a | **1.2×** | 1.01–1.30 |\n| b | **1.2×** | 0.99–1.30 |\n| c | **0.7×** (0.60–0.99) | **2×** (1.90–2.10) |\n"
	for row, want := range map[string]string{"a": "1.2×, above", "b": "1.2×, tie", "c": "0.7×, below", "d": notMeasured} {
		if got := outcomeOf(page, row, "above", "below"); got != want {
			t.Errorf("%s: got %q, want %q", row, got, want)
		}
	}
}
