package main

// This file has the tables of the part kinds.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/bench/compare/internal/features"
	"weir/bench/internal/report"
)

// worstShown is the length of the list of the worst ratios.
const worstShown = 5

// featureCost is what one case costs in the servers' CPU time for each decision.
type featureCost struct {
	Group    string  `json:"group"`
	Feature  string  `json:"feature"`
	Micros   float64 `json:"cpu_us"`
	Verified bool    `json:"verified"`
	// OfPlain is the ratio to the plain leaky bucket of the group. It is nil for that bucket itself.
	OfPlain *report.Row `json:"of_plain,omitempty"`
	// OfBaseline is the ratio to the baseline. It is nil if there is none, or if it lacks the feature.
	OfBaseline *report.Row `json:"of_baseline,omitempty"`
}

func costOf(group features.Group, k, plain *featureCase) featureCost {
	own := k.loads[0].cpuPerDecision()
	cost := featureCost{Group: group.String(), Feature: k.feature.Name, Micros: own.Value(), Verified: k.isVerified()}
	if k != plain {
		cost.OfPlain = new(report.Ratio("", own, plain.loads[0].cpuPerDecision()))
	}
	if len(k.loads) > 1 && !k.baselineLacksIt {
		cost.OfBaseline = new(report.Ratio("", own, k.loads[1].cpuPerDecision()))
	}
	return cost
}

// kindsSection returns the table of all cases. With a baseline, it ends with the worst ratios against that.
func kindsSection(costs []featureCost, hasBaseline bool) report.Section {
	var text strings.Builder
	text.WriteString("The figures are the servers' CPU time for each decision, with 95 % intervals in parentheses.\n\n")
	columns := []string{"interface", "feature", "µs", "÷ the plain bucket"}
	if hasBaseline {
		columns = append(columns, "÷ the baseline")
	}
	writeCells(&text, columns)
	text.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
	for _, cost := range costs {
		cells := []string{cost.Group, cost.title(), report.Figure(cost.Micros), ratioCell(cost.OfPlain), ratioCell(cost.OfBaseline)}
		if cost.OfBaseline == nil {
			cells[len(cells)-1] = "the baseline lacks it"
		}
		writeCells(&text, cells[:len(columns)])
	}
	if hasBaseline {
		text.WriteString("\nThe worst ratios against the baseline:\n\n")
		for i, cost := range worstOf(costs) {
			fmt.Fprintf(&text, "%d. %s: %s (%s), %s µs\n", i+1, ratioCell(cost.OfBaseline), cost.title(), cost.Group, cost.OfBaseline.Note)
		}
	}
	return report.Section{Part: "kinds", Text: text.String(), Results: costs}
}

func (c featureCost) title() string {
	if !c.Verified {
		return c.Feature + ", **not verified**"
	}
	return c.Feature
}

// worstOf returns the cases with the highest ratios against the baseline, the highest first.
func worstOf(costs []featureCost) []featureCost {
	compared := slices.DeleteFunc(slices.Clone(costs), func(c featureCost) bool { return c.OfBaseline == nil })
	slices.SortStableFunc(compared, func(a, b featureCost) int { return cmp.Compare(b.OfBaseline.Value, a.OfBaseline.Value) })
	return compared[:min(worstShown, len(compared))]
}

// ratioCell formats a ratio in hundredths, because two digits would not show whether it exceeds 1.2.
func ratioCell(ratio *report.Row) string {
	if ratio == nil {
		return ""
	}
	return fmt.Sprintf("**%.2f%s**%s", ratio.Value, report.Times, ratio.Aside())
}

func writeCells(text *strings.Builder, cells []string) {
	text.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}
