package system

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// namespaces gives each node its own network namespace. A bridge connects them and this process. It
// needs root.
type namespaces struct {
	t  *testing.T
	id string
	a  int
}

// claimBridge adds a bridge with a number that no other test has, in any process.
func claimBridge(t *testing.T) *namespaces {
	t.Helper()
	for _, i := range rand.Perm(250) {
		n := &namespaces{t: t, a: i + 1, id: fmt.Sprintf("w%d", i+1)}
		out, err := exec.Command("ip", "link", "add", n.id, "type", "bridge").CombinedOutput()
		if err == nil {
			return n
		}
		if !strings.Contains(string(out), "File exists") {
			t.Fatalf("cannot add a bridge: %v: %s", err, out)
		}
	}
	t.Fatal("the bridges w1 to w250 all exist")
	return nil
}

func newNamespaces(t *testing.T, nodes int) *namespaces {
	t.Helper()
	n := claimBridge(t)
	t.Cleanup(func() { n.ip("link", "del", n.id) })
	n.ip("addr", "add", fmt.Sprintf("10.213.%d.254/24", n.a), "dev", n.id)
	n.ip("link", "set", n.id, "up")
	for node := 1; node <= nodes; node++ {
		space, outer := n.space(node), fmt.Sprintf("%so%d", n.id, node)
		n.ip("netns", "add", space)
		t.Cleanup(func() { n.ip("netns", "del", space) })
		n.ip("link", "add", outer, "type", "veth", "peer", "name", "eth0", "netns", space)
		t.Cleanup(func() { n.ip("link", "del", outer) }) // sockets can keep the namespace, and so this name, for minutes
		n.ip("link", "set", outer, "master", n.id, "up")
		n.ip("-n", space, "addr", "add", n.host(node)+"/24", "dev", "eth0")
		n.ip("-n", space, "link", "set", "eth0", "up")
		n.ip("-n", space, "link", "set", "lo", "up")
	}
	return n
}

func (n *namespaces) space(node int) string { return fmt.Sprintf("%sn%d", n.id, node) }
func (n *namespaces) host(node int) string  { return fmt.Sprintf("10.213.%d.%d", n.a, node) }

func (n *namespaces) At(node, port int) string { return fmt.Sprintf("%s:%d", n.host(node), port) }

func (n *namespaces) Flags(node int, more ...string) []string {
	return append([]string{
		"--http", n.At(node, 8080), "--admin", n.At(node, 8081), "--gossip", n.At(node, 7946), "--rpc", n.At(node, 7947), "--insecure",
	}, more...)
}

func (n *namespaces) run(command ...string) {
	n.t.Helper()
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		n.t.Errorf("%v: %v: %s", command, err, out)
	}
}

func (n *namespaces) ip(args ...string) { n.t.Helper(); n.run(append([]string{"ip"}, args...)...) }

// drop adds or deletes the rules that drop every packet between a node and the others.
func (n *namespaces) drop(add bool, node int, others ...int) {
	n.t.Helper()
	action := "-D"
	if add {
		action = "-A"
	}
	for _, other := range others {
		n.run("ip", "netns", "exec", n.space(node), "iptables", "-w", action, "INPUT", "-s", n.host(other), "-j", "DROP")
		n.run("ip", "netns", "exec", n.space(node), "iptables", "-w", action, "OUTPUT", "-d", n.host(other), "-j", "DROP")
	}
}

// The network drops all packets between two nodes and the third. When it works again, the nodes form
// one cluster, and no bucket is refilled.
func TestBothSidesOfASplitDecide(t *testing.T) {
	needsNetworks(t)
	needs(t, "ip", "iptables")
	// Not parallel: Chromium aborts its requests when a network interface comes or goes.
	n := newNamespaces(t, 3)
	f := newFleet(t, 0)
	f.Net = n
	f.Where = func(node int) []string { return []string{"ip", "netns", "exec", n.space(node)} }
	for node := 1; node <= 3; node++ {
		f.Start(node)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	const all = 500
	f.Spend(0, all, 3)
	n.drop(true, 3, 1, 2)
	f.AwaitAgreement(2, 1, 2)
	f.AwaitAgreement(1, 3)
	lone := f.Hide(3)
	f.Expect("the larger side", 0, all, fleetLimit-3) // has copies of all buckets
	for item := range 10 {
		if out, err := f.Ask(3, false, all+item); err != nil || !out[0].Allowed {
			t.Errorf("the smaller side answers %+v, %v", out, err)
		}
	}
	n.drop(false, 3, 1, 2)
	f.Show(3, lone)
	f.AwaitAgreement(3, 1, 2, 3)
	eventually(t, "no answer is degraded", func() bool { // gossip can agree before the nodes' calls reach each other again
		degraded := false
		f.Each(0, all, true, func(_ int, d nodetest.Decision) { degraded = degraded || d.Degraded })
		return !degraded
	})
	f.Expect("healed", 0, all, fleetLimit-3)
}
