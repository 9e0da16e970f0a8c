package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/bench/compare/internal/features"
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// caseOf returns a case with three equal turns, in which each build has spent so many microseconds on a script for 100 keys.
func caseOf(name string, decisions int, micros ...float64) *featureCase {
	k := &featureCase{feature: features.Feature{Name: name, Decisions: decisions}}
	for _, cpu := range micros {
		turn := &load.Result{Batch: 100, Calls: 10, ServerCPU: cpu, Verified: true}
		k.loads = append(k.loads, &featureLoad{feature: k.feature, results: []*load.Result{turn, turn, turn}})
	}
	return k
}

func TestKindsComparesEachDecisionWithThePlainBucketAndTheBaseline(t *testing.T) {
	group := features.Group{Interface: features.Batches, Nodes: 1}
	plain, pair, recent := caseOf("plain", 1, 200, 250), caseOf("pair", 2, 1200, 800), caseOf("recent", 1, 800, 250)
	recent.baselineLacksIt = true
	pair.loads[1].results[0].Verified = false
	costs := []featureCost{costOf(group, plain, plain), costOf(group, pair, plain), costOf(group, recent, plain)}
	_, got, _ := strings.Cut(kindsSection(costs, true).Text, "\n\n")
	const want = `| interface | feature | µs | ÷ the plain bucket | ÷ the baseline |
|---|---|---|---|---|
| batches, one node | plain | 2.0 |  | **0.80×** (0.80–0.80) |
| batches, one node | pair, **not verified** | 6.0 | **3.00×** (3.00–3.00) | **1.50×** (1.50–1.50) |
| batches, one node | recent | 8.0 | **4.00×** (4.00–4.00) | the baseline lacks it |

The worst ratios against the baseline:

1. **1.50×** (1.50–1.50): pair, **not verified** (batches, one node), 6.0 against 4.0 µs
2. **0.80×** (0.80–0.80): plain (batches, one node), 2.0 against 2.5 µs
`
	if got != want {
		t.Error(got)
	}
	if alone := kindsSection(costs, false).Text; strings.Contains(alone, "baseline") {
		t.Error(alone)
	}
}

func TestWorstRatiosAreTheFiveHighest(t *testing.T) {
	var costs []featureCost
	for _, ratio := range []float64{1.1, 0.5, 3, 1, 0.9, 2, 1.2} {
		costs = append(costs, featureCost{Feature: fmt.Sprint(ratio), OfBaseline: &report.Row{Value: ratio}})
	}
	var got []string
	for _, cost := range worstOf(costs) {
		got = append(got, cost.Feature)
	}
	if want := []string{"3", "2", "1.2", "1.1", "1"}; !slices.Equal(got, want) {
		t.Error(got)
	}
}

func TestBaselineEndsWithEveryFeature(t *testing.T) {
	flags := compareFlags{Baseline: "weir"}
	if got := namesOf(flags.parts()); !slices.Equal(got, []string{"baseline", "baseline-delay", "kinds"}) {
		t.Error(got)
	}
}
