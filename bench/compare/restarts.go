package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// restarts measures the memory and the files of a node that is killed soon after each start.
func (c *comparison) restarts() error {
	policy, err := c.writePolicy(monthPolicy)
	if err != nil {
		return err
	}
	snapshot := filepath.Join(c.directory, "restarts")
	for restart := range 4 {
		weir, err := programs{weir: c.weir}.startWeir(c.ctx, 1, policy, "--snapshot", snapshot)
		if err != nil {
			return err
		}
		if c.dryRun {
			defer weir.stop()
			return c.askForMonth(weir)
		}
		what := fmt.Sprint("restart ", restart)
		if restart == 0 {
			what = report.Count(c.inTable/2) + " monthly counts"
			err = c.fillMonths(weir, c.inTable/2)
		}
		if err == nil {
			err = c.measureStart(what, weir, snapshot)
		}
		weir.stop()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) fillMonths(weir *target, counts uint64) error {
	format, err := formatOf(sessions, period)
	if err != nil {
		return err
	}
	_, err = c.run(overHTTP(weir, format, 100, func(config *load.Config) {
		config.Keys = counts
		config.First = 0
		config.Fill = true
		config.Connections = 3
	}))
	return err
}

// askForMonth sends the request of [comparison.fillMonths] once.
func (c *comparison) askForMonth(weir *target) error {
	format, err := formatOf(sessions, period)
	if err != nil {
		return err
	}
	return weir.askOnce(c.ctx, format)
}

// measureStart lets a node run for a moment, and adds its rows.
func (c *comparison) measureStart(what string, weir *target, snapshot string) error {
	if err := sleep(c.ctx, 5*time.Second); err != nil {
		return err
	}
	peak, peakErr := weir.processes[0].Memory("VmHWM")
	whole, wholeErr := os.Stat(snapshot)
	changes, changesErr := os.Stat(snapshot + ".changes")
	if err := errors.Join(peakErr, wholeErr, changesErr); err != nil {
		return err
	}
	c.row(report.Row{What: what + ": peak memory", Value: float64(peak) / 1e6, Unit: "MB"})
	c.row(report.Row{What: what + ": files", Value: float64(whole.Size()+changes.Size()) / 1e6, Unit: "MB"})
	return nil
}
