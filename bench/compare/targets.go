package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/bench/compare/internal/credentials"
	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/relay"
)

// patience is how long a target may take to become ready.
var patience = process.Patience(30 * time.Second)

// target is a server of one or several processes.
type target struct {
	name      string
	kind      string // the name of its client
	processes []*process.Process
	hosts     []string
	addresses []process.Addresses // of weir's nodes, or Gubernator's
	access    credentials.Set

	// counted returns the sum of the monthly counts of the README's request.
	counted func(context.Context) (int64, error)
}

// cpu returns the processor time of all processes.
func (t *target) cpu() (time.Duration, error) {
	var sum time.Duration
	for _, p := range t.processes {
		used, err := p.CPU()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// written returns the bytes that all processes have written to disks.
func (t *target) written() (sum int64, err error) {
	for _, p := range t.processes {
		n, err := p.Written()
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// stop kills all processes.
func (t *target) stop() {
	for _, p := range t.processes {
		p.Kill()
	}
}

// programs are the paths of the programs to measure.
type programs struct {
	weir, gubernator, table, self, baseline string
	redis                                   redisBuild

	network *relay.Network  // between their hosts; nil for plain loopback
	access  credentials.Set // of nodes and Redis

	// startNode, if set, starts the nodes in another way.
	startNode func(i int, name string, at process.Addresses, args ...string) (*process.Process, error)
}

// node starts node i of a cluster.
func (p programs) node(i int, name string, at process.Addresses, args ...string) (*process.Process, error) {
	if p.startNode != nil {
		return p.startNode(i, name, at, args...)
	}
	return process.StartNode(p.weir, name, at, args...)
}

// nodeName stands for the name of each node in the arguments of startWeir.
const nodeName = "{node}"

// startWeir starts a cluster and waits until all partitions have their replicas.
func (p programs) startWeir(ctx context.Context, nodes int, policy string, args ...string) (*target, error) {
	t := &target{name: fmt.Sprintf("weir, %d nodes", nodes), kind: "weir", access: p.access}
	if nodes == 1 {
		t.name = "weir"
	}
	at, err := process.FreeAddresses(nodes)
	if err != nil {
		return nil, err
	}
	t.addresses = at
	t.counted = func(ctx context.Context) (int64, error) { return sumUsage(ctx, t.admin(0)) }
	var seeds, placing []string
	t.hosts = make([]string, nodes)
	for i := range at {
		if t.hosts[i], placing, err = p.place(&at[i]); err != nil {
			return nil, err
		}
		seeds = append(seeds, at[i].Gossip)
	}
	for i, a := range at {
		name, own := fmt.Sprintf("node%d", i+1), []string{"--policy", policy, "--join", strings.Join(seeds, ",")}
		for _, arg := range slices.Concat(placing, p.access.NodeFlags(), args) {
			own = append(own, strings.ReplaceAll(arg, nodeName, name))
		}
		node, err := p.node(i, name, a, own...)
		if err != nil {
			t.stop()
			return nil, err
		}
		t.processes = append(t.processes, node)
	}
	for i, node := range t.processes {
		err := node.AwaitReady(patience)
		if err == nil {
			err = awaitSettled(ctx, t.admin(i), nodes)
		}
		if err == nil {
			err = t.awaitAPI(ctx, i)
		}
		if err != nil {
			t.stop()
			return nil, err
		}
	}
	return t, nil
}

// awaitAPI waits until node i says that it is ready, at the address that its clients use.
func (t *target) awaitAPI(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	api := adminPort{t.hosts[i], t.access} // both ports serve /readyz
	for {
		text, err := api.get(ctx, "/readyz")
		if err != nil || string(text) == "ready\n" {
			return err
		}
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("node%d is not ready: %s: %w", i+1, text, err)
		}
	}
}

// startWithDisks starts a cluster of a build with --snapshot.
func (c *comparison) startWithDisks(build string, nodes int, policy string, args ...string) (*target, error) {
	directory, err := os.MkdirTemp(c.directory, "")
	if err != nil {
		return nil, err
	}
	p := programs{weir: build, network: c.network, access: c.access}
	return p.startWeir(c.ctx, nodes, policy, append(args, "--snapshot", filepath.Join(directory, nodeName))...)
}

// awaitPrimary waits until one of three nodes has all partitions, so that a ring is never measured in its name.
func awaitPrimary(ctx context.Context, admin adminPort) error {
	return awaitSettled(ctx, admin, 3, `weir_partitions{role="owner"} 1021`)
}

// awaitSettled waits until a node sees all members, no partition moves, and its metrics have the further lines.
func awaitSettled(ctx context.Context, admin adminPort, nodes int, further ...string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	wanted := []string{fmt.Sprintf(`weir_members{state="active"} %d`, nodes), `weir_handoff_partitions{state="moving"} 0`}
	wanted = append(wanted, further...)
	if nodes > 1 {
		wanted = append(wanted, `weir_partitions{role="unreplicated"} 0`)
	}
	for {
		text, err := admin.get(ctx, "/metrics")
		if err != nil {
			return err
		}
		settled := true
		for _, line := range wanted {
			settled = settled && bytes.Contains(text, []byte("\n"+line+"\n"))
		}
		if settled {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("the cluster has not settled in %s", patience)
		}
	}
}

// sleep waits for a while, or until the context ends.
func sleep(ctx context.Context, while time.Duration) error {
	select {
	case <-time.After(while):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// find sets the paths of the programs, and checks that the needed ones exist.
func (p *programs) find(directory string, needed []string) (err error) {
	p.weir = filepath.Join(directory, "weir")
	p.table = filepath.Join(directory, "table")
	p.gubernator = filepath.Join(directory, "gubernator")
	for _, name := range needed {
		if _, err := os.Stat(filepath.Join(directory, name)); err != nil {
			return errors.Join(err, errors.New("bench/run builds what is compared"))
		}
	}
	p.self, err = os.Executable()
	return err
}
