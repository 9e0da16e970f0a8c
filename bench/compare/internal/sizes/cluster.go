package sizes

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"weir/bench/compare/internal/process"
)

const zones = 3

// patience is how long a cluster may take to settle, or a node to answer.
var patience = process.Patience(90 * time.Second)

// cluster is real nodes with default timeouts. Node i is in zone i % zones.
type cluster struct {
	binary, directory, policy string
	flags                     []string      // further ones, for each node
	clocksApart               time.Duration // each node's clock is so far ahead of the one before
	addresses                 []process.Addresses
	nodes                     []*process.Process // nil for a node that is down

	balancer sync.RWMutex // held for reading during each call
	shown    []bool       // the nodes that get calls

	misses misses
}

// launch starts the processes of nodes at the same time.
func (c *cluster) launch(nodes ...int) (err error) {
	var seeds []string
	for _, at := range c.addresses {
		seeds = append(seeds, at.Gossip)
	}
	for _, i := range nodes {
		name := fmt.Sprint("node", i+1)
		flags := []string{
			"--policy", c.policy, "--join", strings.Join(seeds, ","),
			"--availability-zone", fmt.Sprint("zone", i%zones), "--snapshot", filepath.Join(c.directory, name),
		}
		ahead := time.Duration(i) * c.clocksApart
		c.nodes[i], err = process.StartNodeAhead(ahead, c.binary, name, c.addresses[i], append(flags, c.flags...)...)
		if err != nil {
			return err
		}
	}
	return nil
}

// start launches nodes, gives each calls once it is ready, and waits until the cluster has settled.
func (c *cluster) start(ctx context.Context, nodes ...int) error {
	if err := c.launch(nodes...); err != nil {
		return err
	}
	for _, i := range nodes {
		if err := c.nodes[i].AwaitReady(patience); err != nil {
			return err
		}
		c.show(i, true)
	}
	return c.settle(ctx)
}

// dryRun starts all nodes, and sends each a request of each ledger.
func (c *cluster) dryRun(ctx context.Context, ledgers ...*ledger) error {
	var all []int
	for i := range c.nodes {
		all = append(all, i)
	}
	if err := c.start(ctx, all...); err != nil {
		return err
	}
	for _, at := range c.addresses {
		for _, l := range ledgers {
			if err := process.Post(ctx, "http://"+at.HTTP+"/v1/decide", l.body("take", 0, 1)); err != nil {
				return err
			}
		}
	}
	return nil
}

// show returns when the calls under way have ended.
func (c *cluster) show(node int, shown bool) {
	c.balancer.Lock()
	defer c.balancer.Unlock()
	c.shown[node] = shown
}

func (c *cluster) stop(node int) {
	c.show(node, false)
	c.nodes[node].Stop(patience)
	c.nodes[node] = nil
}

// kill holds all calls back until the replicas have the last ones, so that the kill may lose nothing.
func (c *cluster) kill(nodes ...int) {
	c.balancer.Lock()
	defer c.balancer.Unlock()
	time.Sleep(300 * time.Millisecond)
	for _, i := range nodes {
		c.nodes[i].Kill()
		c.nodes[i] = nil
		c.shown[i] = false
	}
}

func (c *cluster) running() (nodes []int) {
	for i, p := range c.nodes {
		if p != nil {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

func (c *cluster) cpu() (sum time.Duration, _ error) {
	for _, i := range c.running() {
		used, err := c.nodes[i].CPU()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// settle waits until each node sees all running ones, moves no partition, and has a replica of each that it holds.
func (c *cluster) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	running := c.running()
	wanted := []string{
		fmt.Sprintf(`weir_members{state="active"} %d`, len(running)), `weir_handoff_partitions{state="moving"} 0`, `weir_partitions{role="unreplicated"} 0`,
	}
	for settled, i := 0, 0; settled < len(running); {
		metrics, err := get(ctx, c.addresses[running[i]].Admin, "/metrics")
		if err != nil {
			return fmt.Errorf("waiting for %d nodes to settle: %w", len(running), err)
		}
		if hasLines(metrics, wanted) {
			settled++
			i = (i + 1) % len(running)
			continue
		}
		settled = 0
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func hasLines(text []byte, lines []string) bool {
	for _, line := range lines {
		if !bytes.Contains(text, []byte("\n"+line+"\n")) {
			return false
		}
	}
	return true
}

func get(ctx context.Context, address, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
