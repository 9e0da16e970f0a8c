package main

import (
	"fmt"

	"weir/bench/compare/internal/sizes"
	"weir/bench/internal/report"
)

// tenantTrials returns the clusters of the part tenant.
func tenantTrials(counts ...int) (trials []sizes.Tenant) {
	for _, n := range counts {
		for _, kind := range []string{"period", "fixed", "rolling", "window"} {
			trials = append(trials, sizes.Tenant{Kind: kind, Counts: n})
		}
		trials = append(trials, sizes.Tenant{Kind: "fixed", Counts: n, Primary: true})
	}
	return trials
}

// tenantCounts are the sizes of the large tenant. --quick takes only the first.
var tenantCounts = []int{100_000, 1_000_000}

// tenant measures what the failures of a large tenant's holder cost the other tenants.
func (c *comparison) tenant() error {
	var results []sizes.Aftermath
	table := sizes.TenantHeading
	fmt.Fprint(c.progress, table)
	for _, t := range tenantTrials(c.tenantCounts...) {
		if !c.floods.selects(t.Title()) {
			continue
		}
		t.Binary, t.Directory = c.weir, c.directory
		err := t.Run(c.ctx, func(a sizes.Aftermath) {
			fmt.Fprint(c.progress, a.Line())
			table += a.Line()
			results = append(results, a)
		})
		if err != nil {
			return err
		}
	}
	c.report.Sections = append(c.report.Sections, report.Section{Part: c.part, Text: table, Results: results})
	return nil
}
