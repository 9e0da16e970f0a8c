package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"weir/bench/compare/internal/flood"
	"weir/bench/compare/internal/process"
	"weir/bench/internal/report"
)

const (
	plannedStop = "stop"
	killing     = "kill"
	vanishing   = "vanish"
)

// quickSentinel names the lines of Redis that the README shows.
const quickSentinel = "Sentinel, 1 s"

// failoverRows are the ways in which the part failover ends a server.
var failoverRows = []flood.Row{
	{Name: plannedStop, End: syscall.SIGTERM},
	{Name: killing, End: syscall.SIGKILL},
	{Name: "hang", End: syscall.SIGSTOP},
	{Name: vanishing, End: syscall.SIGSTOP},
}

// failoverTrial is the argument of the command failover-trial.
type failoverTrial struct {
	trial
	DownAfter time.Duration // of the Sentinels; 0 for weir
}

// failover measures what the end of one server costs an API's workers, with weir and with Redis Sentinel.
func (c *comparison) failover() error {
	if err := (flood.Row{}).Possible(c.ctx); err != nil {
		return err
	}
	if c.floods.NoRedis {
		return c.runFailovers()
	}
	return withRedis((*comparison).runFailovers)(c)
}

func (c *comparison) runFailovers() error {
	if c.dryRun {
		return c.dryRunFailovers()
	}
	var results []*flood.Outage
	table := flood.OutageHeading
	fmt.Fprint(c.progress, table)
	for _, t := range c.failoverTrials() {
		result := new(flood.Outage)
		if err := c.runIsolated("failover-trial", t, result); err != nil {
			return cmp.Or(c.ctx.Err(), fmt.Errorf("%s of %s: %w", t.Row.Name, t.Server, err))
		}
		fmt.Fprint(c.progress, result.Line())
		table += result.Line()
		results = append(results, result)
	}
	c.report.Sections = append(c.report.Sections, report.Section{Part: "failover", Text: table, Results: results})
	return nil
}

// dryRunFailovers starts one trial for each set of flags that the nodes get.
func (c *comparison) dryRunFailovers() error {
	started := make(setUps)
	for _, t := range c.failoverTrials() {
		if isRedis := t.DownAfter != 0; isRedis {
			continue
		}
		if !started.add(t.nodeFlags()...) {
			continue
		}
		if err := c.runIsolated("failover-trial", t, new(flood.Outage)); err != nil {
			return fmt.Errorf("%s of %s: %w", t.Row.Name, t.Server, err)
		}
	}
	return nil
}

// failoverTrials returns a trial for each line of the table.
func (c *comparison) failoverTrials() (trials []failoverTrial) {
	for _, row := range failoverRows {
		if !c.floods.selects(row.Name) {
			continue
		}
		add := func(server string, downAfter time.Duration) {
			t := trial{
				Row: row, Server: server, Seconds: c.failoverSeconds,
				Builds: []string{c.weir}, Redis: c.redis.path, Directory: c.directory, DryRun: c.dryRun,
			}
			if c.floods.Logs != "" {
				t.Logs = filepath.Join(c.floods.Logs, "failover") // the floods have rows of the same names
			}
			trials = append(trials, failoverTrial{t, downAfter})
		}
		add(flood.WeirName, 0)
		add(flood.PrimaryName, 0)
		if c.floods.NoRedis {
			continue
		}
		add(quickSentinel, time.Second)
		if row.Name != plannedStop { // that has no failure to detect
			add("Sentinel, 5 s", 5*time.Second)
		}
	}
	return trials
}

// failoverTrialCommand reads a trial from JSON, and writes its result.
func failoverTrialCommand(ctx context.Context, text string, stdout io.Writer) error {
	var t failoverTrial
	if err := json.Unmarshal([]byte(text), &t); err != nil {
		return err
	}
	network, err := flood.OpenNetwork()
	if err != nil {
		return err
	}
	if t.Directory, err = os.MkdirTemp(t.Directory, ""); err != nil {
		return err
	}
	defer os.RemoveAll(t.Directory)
	run := t.endNode
	if t.DownAfter != 0 {
		run = t.endRedis
	}
	c := &comparison{programs: programs{redis: redisBuild{path: t.Redis}, startNode: t.startNode}, ctx: ctx, directory: t.Directory}
	result, err := run(c, network)
	if err != nil {
		return err
	}
	result.Event = t.Row.Name
	result.Server = t.Server
	return json.NewEncoder(stdout).Encode(result)
}

// endNode ends the last of three nodes, which is the primary if they have one.
func (t *failoverTrial) endNode(c *comparison, network *flood.Network) (*flood.Outage, error) {
	policy, err := c.writePolicy(flood.Policy)
	if err != nil {
		return nil, err
	}
	nodes, err := t.startNodes(c, policy)
	if err != nil {
		return nil, err
	}
	defer nodes.stop()
	if t.DryRun {
		return new(flood.Outage), nil
	}
	file, err := t.createLog("client.log")
	if err != nil {
		return nil, err
	}
	log := slog.New(slog.NewTextHandler(file, nil))
	const last = floodNodes - 1
	play := flood.Failover{
		Duration: time.Duration(t.Seconds) * time.Second,
		Connect:  func() (flood.Client, error) { return flood.Weir(nodes.hosts, t.Directory, log) },
		Event:    func() error { return t.end(c.ctx, network, nodes.processes[last]) },
		Settle: func() error {
			_, err := t.settle(c.ctx, nodes.addresses[:last])
			return err
		},
	}
	return play.Run(c.ctx)
}

// endRedis ends the primary of a group with Sentinels.
func (t *failoverTrial) endRedis(c *comparison, network *flood.Network) (*flood.Outage, error) {
	logging.Disable() // go-redis would bury the trial's error under its failed dials
	var g sentinelGroup
	defer g.stop()
	if err := g.start(c, t.DownAfter); err != nil {
		return nil, err
	}
	log, err := t.createLog(fmt.Sprintf("sentinel-%s.log", t.DownAfter))
	if err != nil {
		return nil, err
	}
	for _, p := range slices.Concat(g.servers.processes, g.sentinels.processes) {
		p.CopyOutput(log)
	}
	play := flood.Failover{
		Duration: time.Duration(t.Seconds) * time.Second,
		Connect:  func() (flood.Client, error) { return flood.Sentinel(g.survivors()), nil },
		Event: func() error {
			if t.Row.Name == plannedStop {
				if err := g.handOver(c.ctx); err != nil {
					return err
				}
			}
			return t.end(c.ctx, network, g.servers.processes[0], g.sentinels.processes[0])
		},
		Settle: func() error { return g.awaitNewPrimary(c.ctx) },
	}
	return play.Run(c.ctx)
}

// end ends a server as the row says. The other processes of its machine are affected only if that vanishes.
func (t *failoverTrial) end(ctx context.Context, network *flood.Network, server *process.Process, others ...*process.Process) error {
	if t.Row.Name == vanishing {
		return network.Vanish(ctx, append(others, server)...)
	}
	return server.Signal(t.Row.End)
}
