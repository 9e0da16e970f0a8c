package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/bench/compare/internal/process"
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

// tenantFlags are the flags of the part tenant.
type tenantFlags struct {
	Clocks []time.Duration `help:"Let the clocks of the nodes differ by each of these times, instead of 2ms." placeholder:"TIME"`
	Events []string        `help:"What happens to the holder, instead of leave,join,hang,hang,kill." placeholder:"EVENT"`
	Source string          `help:"Build the nodes from this other checkout, such as that of a release." placeholder:"DIR"`
}

// changes returns the given flags that change what is measured.
func (f *tenantFlags) changes() (flags string) {
	var clocks []string
	for _, apart := range f.Clocks {
		clocks = append(clocks, apart.String())
	}
	if len(clocks) > 0 {
		flags += " --clocks " + strings.Join(clocks, ",")
	}
	if len(f.Events) > 0 {
		flags += " --events " + strings.Join(f.Events, ",")
	}
	if f.Source != "" {
		flags += " --source DIR"
	}
	return flags
}

func (f *tenantFlags) check(hasBinary bool) error {
	needsSource := len(f.Clocks) > 0 || f.Source != ""
	if hasBinary && needsSource {
		return errors.New("--node: the nodes of a binary share one clock; give --source instead")
	}
	if err := sizes.CheckEvents(f.Events); err != nil {
		return fmt.Errorf("--events: %w", err)
	}
	return nil
}

func (f *tenantFlags) events() []string {
	if len(f.Events) > 0 {
		return f.Events
	}
	return []string{"leave", "join", "hang", "hang", "kill"}
}

// tenantNodes returns the binary of the nodes, and how far their clocks are apart in each trial.
func (c *comparison) tenantNodes() (binary string, clocks []time.Duration, err error) {
	if len(c.floods.Node) > 0 {
		return c.weir, []time.Duration{0}, nil
	}
	clocks = c.tenants.Clocks
	if len(clocks) == 0 {
		clocks = []time.Duration{2 * time.Millisecond}
	}
	binary, err = process.BuildWithClock(c.ctx, cmp.Or(c.tenants.Source, "."), c.directory)
	return binary, clocks, err
}

// tenant measures what the failures of a large tenant's holder cost the other tenants.
func (c *comparison) tenant() error {
	binary, clocks, err := c.tenantNodes()
	if err != nil {
		return err
	}
	var results []sizes.Aftermath
	table := sizes.TenantHeading
	note := func(a sizes.Aftermath) {
		fmt.Fprint(c.progress, a.Line())
		table += a.Line()
		results = append(results, a)
	}
	fmt.Fprint(c.progress, table)
	for _, t := range tenantTrials(c.tenantCounts...) {
		if !c.floods.selects(t.Title()) {
			continue
		}
		t.Binary, t.Directory = binary, c.directory
		t.DryRun = c.dryRun
		for _, apart := range clocks {
			t.ClocksApart = apart
			if err := t.Run(c.ctx, c.tenants.events(), note); err != nil {
				return err
			}
		}
	}
	c.report.Sections = append(c.report.Sections, report.Section{Part: c.part, Text: table, Results: results})
	return nil
}
