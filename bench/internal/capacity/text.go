package capacity

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"weir/internal/english"
)

// maxListed bounds the lists in texts. The JSON has all entries.
const maxListed = 10

// describe says what the traffic is, and what it leaves in the cluster.
func (t *traffic) describe(c *Config) string {
	var reported, notifying, shared []string
	var rows int64
	for _, count := range t.counts {
		if count.bucket.Report {
			reported = insert(reported, count.bucket.Name)
			rows++
		}
		if count.bucket.Notify != nil {
			notifying = insert(notifying, count.bucket.Name)
		}
		if count.isShared {
			shared = insert(shared, count.bucket.Name)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Testing %s with %s in %s, named %s*, from 2001:db8::/32. They use %s.\n", english.Plural(int64(len(t.routes)), "route"),
		english.Plural(int64(c.Orgs*c.CallersPerOrg), "caller"), english.Plural(int64(c.Orgs), "organisation"), Prefix, english.Plural(int64(len(t.counts)), "count"))
	if c.LimitedOrgs < c.Orgs {
		fmt.Fprintf(&b, "The policy's limits apply to %s. The others bring high limits, so that their requests are allowed.\n", english.Plural(int64(c.LimitedOrgs), "organisation"))
	}
	if rows > 0 {
		fmt.Fprintf(&b, "They leave up to %s in weir usage, until the next period ends: %s.\n", english.Plural(rows, "row"), listed(reported))
	} else {
		b.WriteString("They leave nothing in weir usage.\n")
	}
	if len(notifying) > 0 {
		fmt.Fprintf(&b, "Nodes with a webhook will send notices when they reach a threshold of %s.\n", listed(notifying))
	} else {
		b.WriteString("No notices will be sent.\n")
	}
	if len(shared) > 0 {
		fmt.Fprintf(&b, "Real callers may be refused, because the test spends their count in %s.\n", listed(shared))
	}
	if len(t.leftOut) > 0 {
		fmt.Fprintf(&b, "Left out:%s\n", indented(t.leftOut))
	}
	return b.String()
}

var bottlenecks = map[string]struct{ cause, remedy string }{
	"cpu":         {"the generator used all its CPUs", "Run it on a larger host."},
	"scheduling":  {"the generator was late", "Run it on an idle host without a node."},
	"connections": {"all connections were busy", "If the nodes had idle CPUs, raise --connections; otherwise they are at their limit."},
}

// Text returns the report for people.
func (r *Report) Text() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "CALLS/S\tALLOWED\tREFUSED\tDEGRADED\tFAILED\tP50 MS\tP99 MS\tMAX MS\t")
	failures := make(map[string]int64)
	var missed *Step // the lowest rate above the highest that was kept
	for _, s := range r.Steps {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%.2f\t%.2f\t%.2f\t\n", number(s.Rate), english.Number(s.Allowed), english.Number(s.Refused),
			english.Number(s.Degraded), english.Number(s.Failed+s.Unsent), s.Latency.P50/1000, s.Latency.P99/1000, s.Latency.Max/1000)
		for cause, n := range s.Errors {
			failures[cause] += n
		}
		if s.Unsent > 0 {
			failures["not sent, because no connection was free"] += s.Unsent
		}
		if s.Rate > r.HighestRate {
			missed = &s
		}
	}
	table.Flush()
	if r.warmup > 0 {
		fmt.Fprintf(&b, "The counts of each row include a warm-up of %s; the latencies do not.\n", r.warmup)
	}
	b.WriteString("\n" + r.describeRate(missed))
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(failures)) {
		causes = append(causes, fmt.Sprintf("%s: %q", english.Plural(failures[cause], "call"), cause))
	}
	if len(causes) > 0 {
		fmt.Fprintf(&b, "Failed:%s\n", indented(causes))
	}
	return b.String() + r.Verification.describe(len(r.Steps))
}

// describeRate returns the verdict. missed is nil if the highest rate was kept.
func (r *Report) describeRate(missed *Step) string {
	goal := fmt.Sprintf("a p99 of %g ms without failed or degraded calls", r.P99/1000)
	rate := number(r.HighestRate) + " calls/s"
	if r.Batch > 1 {
		rate += " (" + number(r.HighestRate*float64(r.Batch)) + " requests/s)"
	}
	kept := "The cluster kept " + goal + " at " + rate + "."
	switch {
	case missed == nil && r.isSearch:
		return kept + " No higher rate was tried; see --max-rate.\n"
	case missed == nil:
		return kept + "\n"
	case missed.isInconclusive() && r.HighestRate == 0:
		return missed.describeBottleneck()
	case missed.isInconclusive():
		return kept + "\n" + missed.describeBottleneck()
	case r.HighestRate == 0:
		return "The cluster did not keep " + goal + "." + missed.describeHost() + "\n"
	}
	return "Highest rate that keeps " + goal + ": " + rate + "." + missed.describeHost() + "\n"
}

func (s *Step) describeBottleneck() string {
	calls := "no call failed"
	if s.Unsent > 0 {
		calls = "some calls were not sent"
	}
	b := bottlenecks[s.Bottleneck]
	return fmt.Sprintf("Inconclusive at %s calls/s: %s; %s. %s\n", number(s.Rate), b.cause, calls, b.remedy)
}

// describeHost returns a sentence if the test's host was busy during a step that the cluster has missed.
func (s *Step) describeHost() string {
	if s.Bottleneck == "cpu" || s.Bottleneck == "scheduling" {
		return " This host was busy, which also slows any node on it."
	}
	return ""
}

func (v *Verification) describe(steps int) (text string) {
	if len(v.Faults) > 0 {
		return "Wrong answers:" + indented(v.Faults) + "\n"
	}
	add := func(label string, names []string) {
		if len(names) > 0 {
			text += label + ": " + listed(names) + "\n"
		}
	}
	add("Verified against the limits", v.Limits)
	add("Verified against the cluster's counts", v.Counts)
	add("Verified that all slots are free again", v.Released)
	byReason := make(map[string][]string)
	for _, name := range v.NotCompared {
		byReason[v.Reasons[name]] = append(byReason[v.Reasons[name]], name)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		text += "Not compared: " + listed(byReason[reason]) + " (" + reason + ")\n"
	}
	if v.Steps < steps {
		text += fmt.Sprintf("Nothing was compared from step %d on, because calls failed or were degraded.\n", v.Steps+1)
	}
	return text
}

func number(rate float64) string {
	if rate < 1000 {
		return fmt.Sprint(rate)
	}
	return english.Number(int64(rate))
}

func listed(names []string) string { return strings.Join(shortened(names), ", ") }

func indented(lines []string) (text string) {
	for _, line := range shortened(lines) {
		text += "\n  " + line
	}
	return text
}

func shortened(list []string) []string {
	if len(list) <= maxListed {
		return list
	}
	return append(list[:maxListed:maxListed], fmt.Sprintf("and %d more", len(list)-maxListed))
}
