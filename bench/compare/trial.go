package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"weir/bench/compare/internal/flood"
	"weir/bench/compare/internal/process"
)

// trial is the argument of the command trial, which starts servers and plays one row of the part flood against them.
type trial struct {
	Row       flood.Row
	Server    string
	Seconds   int
	Builds    []string // Builds has the paths of the binaries of weir, which the nodes use in turn.
	Redis     string
	Directory string
	Logs      string // "": none are kept
	DryRun    bool   // DryRun says that the trial ends once its nodes answer.
}

// trialCommand reads a trial from JSON, and writes its result.
func trialCommand(ctx context.Context, text string, stdout io.Writer) error {
	var t trial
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
	against := t.againstWeir
	if t.Server == flood.RedisName {
		against = t.againstRedis
	}
	c := &comparison{programs: programs{redis: redisBuild{path: t.Redis}, startNode: t.startNode}, ctx: ctx, directory: t.Directory}
	result, err := against(c, flood.Trial{Row: t.Row, Seconds: t.Seconds, Network: network})
	if err != nil {
		return err
	}
	result.Server = t.Server
	return json.NewEncoder(stdout).Encode(result)
}

func (t *trial) againstWeir(c *comparison, play flood.Trial) (*flood.Result, error) {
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
		return new(flood.Result), nil
	}
	log, err := t.createLog("client.log")
	if err != nil {
		return nil, err
	}
	if play.Server, err = flood.Weir(nodes.hosts, t.Directory, slog.New(slog.NewTextHandler(log, nil))); err != nil {
		return nil, err
	}
	play.Hosts, play.Processes = nodes.hosts, nodes.processes
	if t.Server == flood.PrimaryName && t.Row.End == 0 { // otherwise the flood must outlast the primary
		play.Target = nodes.hosts[t.primary()]
	}
	play.Settle = func(n int) (int, error) { return t.settle(c.ctx, nodes.addresses[:n]) }
	return play.Run(c.ctx)
}

// primary returns the index of the node that the row ends or stalls.
func (t *trial) primary() int {
	if t.Row.End != 0 {
		return floodNodes - 1
	}
	return 0
}

// nodeFlags returns the flags of the nodes that depend on the trial.
func (t *trial) nodeFlags() []string {
	flags := []string{"--log-level", "info", "--snapshot", filepath.Join(t.Directory, nodeName)}
	if t.Server == flood.PrimaryName {
		flags = append(flags, "--primary", fmt.Sprint("node", 1+t.primary()))
	}
	return flags
}

func (t *trial) startNodes(c *comparison, policy string) (*target, error) {
	nodes, err := c.startWeir(c.ctx, floodNodes, policy, t.nodeFlags()...)
	if err != nil {
		return nil, err
	}
	if t.Server != flood.PrimaryName {
		return nodes, nil
	}
	if err := awaitPrimary(c.ctx, nodes.admin(t.primary())); err != nil {
		nodes.stop()
		return nil, err
	}
	return nodes, nil
}

// startNode starts a node whose API listens on all addresses of the trial's network namespace, without tokens.
func (t *trial) startNode(i int, name string, at process.Addresses, args ...string) (*process.Process, error) {
	log, err := t.createLog(name + ".log")
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(at.HTTP)
	at.HTTP = net.JoinHostPort("0.0.0.0", port)
	node, err := process.StartNode(t.Builds[i%len(t.Builds)], name, at, append(args, "--advertise", host, "--insecure")...)
	if err != nil {
		return nil, err
	}
	node.CopyOutput(log)
	return node, nil
}

// settle waits until the nodes are at rest, saves their metrics, and returns their take-overs.
func (t *trial) settle(ctx context.Context, nodes []process.Addresses) (int, error) {
	for i, at := range nodes {
		if err := awaitSettled(ctx, adminPort{address: at.Admin}, len(nodes)); err != nil {
			return 0, err
		}
		metrics, err := adminPort{address: at.Admin}.get(ctx, "/metrics")
		if err != nil {
			return 0, err
		}
		file, err := t.createLog(fmt.Sprintf("node%d.metrics", i+1))
		if err != nil {
			return 0, err
		}
		if _, err := file.Write(metrics); err != nil {
			return 0, err
		}
	}
	return takeOvers(ctx, nodes)
}

func (t *trial) createLog(name string) (io.Writer, error) {
	if t.Server == flood.PrimaryName {
		return createLog(t.Logs, t.Row.Name+"-primary", name)
	}
	return createLog(t.Logs, t.Row.Name, name)
}

// createLog creates a file in a folder of the logs, if they are kept. The file stays open until the process ends.
func createLog(logs, folder, name string) (io.Writer, error) {
	if logs == "" {
		return io.Discard, nil
	}
	directory := filepath.Join(logs, folder)
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return nil, err
	}
	return os.Create(filepath.Join(directory, name))
}

func (t *trial) againstRedis(c *comparison, play flood.Trial) (*flood.Result, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	redis, err := c.startRedis(false)
	if err != nil {
		return nil, err
	}
	defer redis.stop()
	if play.Server, err = flood.Redis(redis.hosts[0], self, "flood-redis"); err != nil {
		return nil, err
	}
	play.Hosts, play.Processes = redis.hosts, redis.processes
	play.Settle = func(int) (int, error) { return 0, nil }
	return play.Run(c.ctx)
}

// floodRedisCommand reads a sender from JSON, and writes its answers. It has its own process, as wrk has, so that
// the bystander does not wait behind its goroutines.
func floodRedisCommand(ctx context.Context, text string, stdout io.Writer) error {
	var sender flood.Sender
	if err := json.Unmarshal([]byte(text), &sender); err != nil {
		return err
	}
	return json.NewEncoder(stdout).Encode(sender.FloodRedis(ctx))
}
