package main

import (
	"os"
	"time"

	"weir/bench/compare/internal/sizes"
	"weir/bench/internal/report"
)

// sizes measures clusters of several sizes, one after the other.
func (c *comparison) sizes() error {
	var results []sizes.Result
	for _, nodes := range c.nodeCounts {
		directory, err := os.MkdirTemp(c.directory, "")
		if err != nil {
			return err
		}
		trial := sizes.Trial{Binary: c.weir, Directory: directory, Nodes: nodes, DryRun: c.dryRun}
		trial.Period, trial.PeriodEnds = periodEnding(time.Now().Add(trial.Lead()))
		result, err := trial.Run(c.ctx)
		if err != nil {
			return err
		}
		c.logf("  %+v", result)
		results = append(results, result)
	}
	c.report.Sections = append(c.report.Sections, report.Section{Part: c.part, Text: sizes.Table(results), Results: results})
	return nil
}
