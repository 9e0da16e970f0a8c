package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"weir/bench/compare/internal/flood"
	"weir/bench/compare/internal/proxies"
	"weir/bench/internal/report"
)

// floodFlags are the flags of the parts flood, failover, tenant and proxies.
type floodFlags struct {
	Rows    string   `help:"Run only the rows whose names match, such as 'calm|^loss' or 'nginx/'." placeholder:"REGEXP"`
	NoRedis bool     `help:"Leave Redis out."`
	Node    []string `help:"Another build of weir, also for the other parts. Or three, for the nodes of a flood: the first stops for 400 ms; the last is killed or hangs." placeholder:"PATH"`
	Logs    string   `help:"Keep the logs of nodes and client, and the nodes' last metrics, in this directory." placeholder:"DIR"`
	Seconds uint16   `help:"Length of a row, instead of 7 s (failover: 17; --quick: 2). It only shortens those of proxies." placeholder:"N"`
}

const floodNodes = 3

// changes returns the given flags that change what is measured.
func (f *floodFlags) changes() (flags string) {
	if f.Rows != "" {
		flags += fmt.Sprintf(" --rows '%s'", f.Rows)
	}
	if f.NoRedis {
		flags += " --no-redis"
	}
	if f.Seconds != 0 {
		flags += fmt.Sprint(" --seconds ", f.Seconds)
	}
	return flags + strings.Repeat(" --node PATH", len(f.Node))
}

func (f *floodFlags) check() error {
	if !slices.Contains([]int{0, 1, floodNodes}, len(f.Node)) {
		return errors.New("--node: give one build, or three")
	}
	for _, build := range f.Node {
		if _, err := exec.LookPath(build); err != nil {
			return fmt.Errorf("--node: %w", err)
		}
	}
	return f.checkRows()
}

func (f *floodFlags) checkRows() error {
	if _, err := regexp.Compile(f.Rows); err != nil {
		return fmt.Errorf("--rows: %w", err)
	}
	var names []string
	for _, row := range slices.Concat(flood.Rows(), failoverRows) {
		names = append(names, row.Name)
	}
	for _, row := range proxies.Rows() {
		names = append(names, row.Title())
	}
	names = append(names, proxies.CostsTitle)
	for _, t := range tenantTrials(tenantCounts...) {
		names = append(names, t.Title())
	}
	if !slices.ContainsFunc(names, f.selects) {
		return fmt.Errorf("--rows: %q matches none of %s", f.Rows, strings.Join(names, ", "))
	}
	return nil
}

// selects reports whether a row is chosen. The flags must have passed check.
func (f *floodFlags) selects(row string) bool { return regexp.MustCompile(f.Rows).MatchString(row) }

// servers returns the servers that play a row.
func (f *floodFlags) servers(row flood.Row) []string {
	servers := []string{flood.WeirName}
	if row.TriesPrimary() {
		servers = append(servers, flood.PrimaryName)
	}
	if !f.NoRedis && !row.NeedsCluster() {
		servers = append(servers, flood.RedisName)
	}
	return servers
}

// flood measures what floods, lost packets and stalls cost a bystander.
func (c *comparison) flood() error {
	if c.floods.NoRedis {
		return c.floodRows()
	}
	return withRedis((*comparison).floodRows)(c)
}

func (c *comparison) floodRows() error {
	rows := slices.DeleteFunc(flood.Rows(), func(row flood.Row) bool { return !c.floods.selects(row.Name) })
	if len(rows) == 0 {
		return nil
	}
	if c.dryRun {
		return c.dryRunFloods(rows)
	}
	var results []*flood.Result
	var notes string
	note := func(text string) {
		fmt.Fprintln(c.progress, text)
		notes += "\n" + text + "\n"
	}
	table := flood.Heading()
	fmt.Fprint(c.progress, table)
	for _, row := range rows {
		if err := row.Possible(c.ctx); err != nil {
			note(fmt.Sprintf("Skipped %s: %v.", row.Name, err))
			continue
		}
		for _, server := range c.floods.servers(row) {
			result, err := c.runTrial(row, server)
			if c.ctx.Err() != nil {
				return c.ctx.Err()
			}
			if err != nil {
				fault := fmt.Sprintf("No result for %s of %s: %v.", row.Name, server, err)
				note(fault)
				c.report.Faults = append(c.report.Faults, fault)
				continue
			}
			fmt.Fprint(c.progress, result.Line())
			table += result.Line()
			results = append(results, result)
		}
	}
	c.report.Sections = append(c.report.Sections, floodSection(results, table, notes))
	return c.ctx.Err()
}

// floodSection begins with the findings. Notes on missing runs follow these, because the findings cannot speak for them.
func floodSection(results []*flood.Result, table, notes string) report.Section {
	return report.Section{
		Part: "flood", Findings: flood.Findings(results) + notes, Text: report.Fold("All runs", table),
		Chart: flood.Chart(results), Results: results,
	}
}

// dryRunFloods starts one trial for each set of flags that the nodes of the rows get.
func (c *comparison) dryRunFloods(rows []flood.Row) error {
	started := make(setUps)
	for _, row := range rows {
		for _, server := range c.floods.servers(row) {
			if server == flood.RedisName {
				continue
			}
			if t := c.newTrial(row, server); !started.add(t.nodeFlags()...) {
				continue
			}
			if _, err := c.runTrial(row, server); err != nil {
				return fmt.Errorf("%s of %s: %w", row.Name, server, err)
			}
		}
	}
	return nil
}

func (c *comparison) newTrial(row flood.Row, server string) trial {
	t := trial{
		Row: row, Server: server, Seconds: int(c.floods.Seconds),
		Builds: c.floods.Node, Redis: c.redis.path, Directory: c.directory, Logs: c.floods.Logs, DryRun: c.dryRun,
	}
	if len(t.Builds) == 0 {
		t.Builds = []string{c.weir}
	}
	return t
}

// runTrial plays a row in a process and a network of its own.
func (c *comparison) runTrial(row flood.Row, server string) (*flood.Result, error) {
	result := new(flood.Result)
	return result, c.runIsolated("trial", c.newTrial(row, server), result)
}

// runIsolated runs a command of this program in a new network namespace. Argument and result travel as JSON.
func (c *comparison) runIsolated(name string, argument, result any) error {
	text, err := json.Marshal(argument)
	if err != nil {
		return err
	}
	command := flood.Isolated(c.ctx, c.self, name, string(text))
	var diagnosis bytes.Buffer
	command.Stderr = &diagnosis
	out, err := command.Output()
	if err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(diagnosis.Bytes()))
	}
	return json.Unmarshal(out, result)
}
