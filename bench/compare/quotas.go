package main

import (
	"fmt"
	"time"

	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// quotaWrites measures what three nodes write while one in a hundred of their counters changes each second.
func (c *comparison) quotaWrites() error {
	const batch = 100
	counters := c.inTable / 50 // a node's snapshot stays below 3 MB, so it is written every 30 seconds
	policy, err := c.writePolicy(monthPolicy)
	if err != nil {
		return err
	}
	weir, err := c.startWithDisks(c.weir, 3, policy)
	if err != nil {
		return err
	}
	defer weir.stop()
	format, err := formatOf(sessions, period)
	if err != nil {
		return err
	}
	if c.dryRun {
		return weir.askOnce(c.ctx, format)
	}
	run := func(fill bool, duration time.Duration) (*load.Result, error) {
		return c.run(overHTTP(weir, format, batch, func(config *load.Config) {
			config.Keys, config.First, config.Fill, config.Warmup, config.Duration = counters, 0, fill, 0, duration
			config.Connections, config.Rate = 3, float64(counters)/100/batch
		}))
	}
	if _, err := run(true, 5*c.duration); err != nil {
		return err
	}
	before, err := weir.written()
	if err != nil {
		return err
	}
	began := time.Now()
	if _, err := run(false, 30*c.duration); err != nil { // includes one snapshot of each node
		return err
	}
	after, err := weir.written()
	if err != nil {
		return err
	}
	c.row(report.Row{
		What:  fmt.Sprintf("%s monthly counters, %s changes a second: disk writes of three nodes", report.Count(counters), report.Count(counters/100)),
		Value: float64(after-before) / 1e6 / time.Since(began).Seconds(), Unit: "MB/s",
	})
	return nil
}
