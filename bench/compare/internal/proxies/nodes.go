package proxies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"

	"github.com/valyala/fasthttp"

	"weir/bench/compare/internal/process"
)

// The same limits for forward-auth and for Envoy's protocol. No unit drains during a trial.
const (
	policy = `version: 1
buckets:
  address: {limit: %[1]d, window: 365d, exempt_from_global: true}
  key: {limit: %[1]d, window: 365d, exempt_from_global: true, key: [params.key]}
  ample: {limit: 50000, window: 365d, exempt_from_global: true}
routes:
  GET /address: [address]
  GET /honest: [ample]
  GET /bystander: [ample]
  GET /:key: [key]
  "*": []
`
	domain = `domain: shop
descriptors:
  - {key: remote_address, value: %[2]s, rate_limit: {unit: year, requests_per_unit: %[1]d}}
  - {key: remote_address, rate_limit: {unit: year, requests_per_unit: 50000}}
  - {key: api_key, value: key, rate_limit: {unit: year, requests_per_unit: %[1]d}}
`
)

func nodeHost(i int) string { return fmt.Sprint("127.0.0.", i+1) }

func nodeAddresses(i int) process.Addresses {
	host := nodeHost(i)
	return process.Addresses{HTTP: host + ":8080", Admin: host + ":8081", Gossip: host + ":7946", RPC: host + ":7947"}
}

// cluster is the nodes of a trial.
type cluster struct {
	trial *Trial
	nodes map[int]*process.Process
}

func (c *cluster) path(name string) string { return filepath.Join(c.trial.Directory, name) }

func (c *cluster) start() error {
	err := errors.Join(
		os.WriteFile(c.path("policy.yaml"), fmt.Appendf(nil, policy, limit), 0o600),
		os.Mkdir(c.path("domains"), 0o700),
		os.WriteFile(c.path("domains/shop.yaml"), fmt.Appendf(nil, domain, limit, byAddress.source(0)), 0o600),
	)
	if err != nil {
		return err
	}
	for i := range c.trial.Row.Nodes {
		if err := c.startNode(i); err != nil {
			return err
		}
	}
	for i := range c.nodes {
		if err := c.trial.Settle(nodeAddresses(i).Admin); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) startNode(i int) error {
	flags := []string{"--policy", c.path("policy.yaml"), "--forward-auth", "--envoy", nodeHost(i) + ":8082", "--envoy-config", c.path("domains")}
	for other := range c.nodes {
		flags = append(flags, "--join", nodeAddresses(other).Gossip)
	}
	node, err := process.StartNode(c.trial.Weir, fmt.Sprint("node", i+1), nodeAddresses(i), flags...)
	if err != nil {
		return err
	}
	node.CopyOutput(c.trial.Log)
	c.nodes[i] = node
	return node.AwaitReady(patience)
}

func (c *cluster) undergo(e event) error {
	switch e {
	case kill:
		c.nodes[0].Kill()
	case hang:
		return c.nodes[0].Signal(syscall.SIGSTOP)
	case restart:
		for i := range len(c.nodes) {
			c.nodes[i].Stop(patience)
			delete(c.nodes, i)
			if err := c.startNode(i); err != nil {
				return err
			}
		}
	}
	return nil
}

var degradedMetric = regexp.MustCompile(`(?m)^weir_degraded_total\S* (\d+)$`)

// degraded returns the number of degraded decisions of all nodes.
func (c *cluster) degraded() (sum int, _ error) {
	for i := range c.nodes {
		_, text, err := fasthttp.GetTimeout(nil, "http://"+nodeAddresses(i).Admin+"/metrics", patience)
		if err != nil {
			return 0, err
		}
		for _, match := range degradedMetric.FindAllSubmatch(text, -1) {
			n, _ := strconv.Atoi(string(match[1])) // only digits match
			sum += n
		}
	}
	return sum, nil
}

func (c *cluster) stop() {
	for _, node := range c.nodes {
		node.Kill()
	}
}
