package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"weir/bench/compare/internal/flood"
	"weir/bench/compare/internal/proxies"
	"weir/bench/internal/report"
)

// proxies measures weir proxy and the files of docs/proxies under floods and failures of nodes, and what they cost.
func (c *comparison) proxies() error {
	if err := (flood.Row{}).Possible(c.ctx); err != nil {
		return err
	}
	weir, err := filepath.Abs(c.weir)
	if err != nil {
		return err
	}
	if c.dryRun {
		return c.dryRunProxies(weir)
	}
	var results []*proxies.Result
	var faults string
	table := proxies.Heading
	fmt.Fprint(c.progress, table)
	for _, row := range proxies.Rows() {
		if !c.floods.selects(row.Title()) {
			continue
		}
		result, err := c.runProxyTrial(weir, row)
		if err != nil {
			return err
		}
		fmt.Fprint(c.progress, result.Line())
		table += result.Line()
		results = append(results, result)
		if err := result.Check(); err != nil {
			fault := fmt.Sprintf("In `%s`, %v.", row.Title(), err)
			faults += "\n" + fault + "\n"
			c.report.Faults = append(c.report.Faults, fault)
		}
	}
	section := proxiesSection(results, table, faults)
	if c.floods.selects(proxies.CostsTitle) && !c.floods.NoRedis {
		if table, err = c.costsOfProxies(weir); err != nil {
			return err
		}
		fmt.Fprint(c.progress, table)
		section.Text += "\n" + table
	}
	c.report.Sections = append(c.report.Sections, section)
	return nil
}

// runProxyTrial plays a row in a process and a network of its own.
func (c *comparison) runProxyTrial(weir string, row proxies.Row) (*proxies.Result, error) {
	row.Seconds = min(row.Seconds, int(c.floods.Seconds))
	t := proxyTrial{proxies.Trial{Row: row, Weir: weir, Files: "docs/proxies", Directory: c.directory, DryRun: c.dryRun}, c.floods.Logs}
	result := new(proxies.Result)
	if err := c.runIsolated("proxy-trial", t, result); err != nil {
		return nil, cmp.Or(c.ctx.Err(), fmt.Errorf("%s: %w", row.Title(), err))
	}
	return result, nil
}

// dryRunProxies starts the nodes and weir proxy, both for the rows and for the table of costs.
func (c *comparison) dryRunProxies(weir string) error {
	for _, row := range proxies.DryRunRows() {
		if _, err := c.runProxyTrial(weir, row); err != nil {
			return err
		}
	}
	_, err := c.costsOfProxies(weir)
	return err
}

// proxiesSection begins with the findings and the faults.
func proxiesSection(results []*proxies.Result, table, faults string) report.Section {
	return report.Section{
		Part: "proxies", Findings: proxies.Findings(results) + faults, Text: report.Fold("All rows", table), Results: results,
	}
}

// costsOfProxies returns the table of [proxies.Costs].
func (c *comparison) costsOfProxies(weir string) (string, error) {
	if err := c.needRedis(); err != nil {
		return "", err
	}
	c.report.AddPeer(c.part, c.redis.version)
	redis, err := c.redisWithReplica()
	if err != nil {
		return "", err
	}
	defer redis.stop()
	policy, err := c.writePolicy([]byte(proxies.CostsPolicy))
	if err != nil {
		return "", err
	}
	nodes, err := c.startWithDisks(weir, 3, policy, "--forward-auth")
	if err != nil {
		return "", err
	}
	defer nodes.stop()
	costs := proxies.Costs{
		Weir: weir, Files: "docs/proxies", Directory: c.directory, Schedule: c.usual, DryRun: c.dryRun,
		Nodes: proxies.Servers{Hosts: nodes.hosts, CPU: nodes.cpu},
		Redis: proxies.Servers{Hosts: redis.hosts, CPU: redis.cpu},
	}
	costs.Schedule.Length *= 2 // as for applications
	return costs.Run(c.ctx)
}

// proxyTrial is the argument of the command proxy-trial.
type proxyTrial struct {
	proxies.Trial
	Logs string // "": none are kept
}

// proxyTrialCommand reads a trial from JSON, and writes its result.
func proxyTrialCommand(ctx context.Context, text string, stdout io.Writer) (err error) {
	var t proxyTrial
	if err := json.Unmarshal([]byte(text), &t); err != nil {
		return err
	}
	if _, err := flood.OpenNetwork(); err != nil {
		return err
	}
	if t.Directory, err = os.MkdirTemp(t.Directory, ""); err != nil {
		return err
	}
	defer os.RemoveAll(t.Directory)
	if t.Log, err = createLog(t.Logs, t.Row.Proxy, t.Row.Name+".log"); err != nil {
		return err
	}
	t.Settle = func(admin string) error { return awaitSettled(ctx, adminPort{address: admin}, t.Row.Nodes) }
	result, err := t.Run(ctx)
	if err != nil {
		return err
	}
	return json.NewEncoder(stdout).Encode(result)
}
