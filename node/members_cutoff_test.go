package node

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster"
	"weir/internal/faults"
	"weir/ring"
	"weir/rpc"
	"weir/tests/kit/fabric"
)

// joinInMemory starts the ring and the cluster of a node, which is all that checkMembers needs.
func joinInMemory(t *testing.T, network *fabric.Network, name, host string, seeds ...string) *Node {
	t.Helper()
	r, err := ring.New(ring.Config{
		Self: ring.Member{Name: name, Boot: 1, RPC: host + ":7947"}, Label: "test", Seeds: seeds,
		Bind: host + ":7946", JoinTimeout: time.Second, Transport: network.Transport(host + ":7946"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	if err := r.Join(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := cluster.New(cluster.Config{
		RPC:     rpc.Config{Self: rpc.Node{Name: name, Boot: 1}, Clock: decidingClock(time.Now), Dial: network.Dialer(host)},
		Members: r,
	})
	c.Open(network.Listen(host + ":7947"))
	t.Cleanup(func() { c.Close() })
	r.SetState(ring.Active)
	return &Node{config: Config{Log: slog.New(slog.DiscardHandler), Now: time.Now}, ring: r, cluster: c, self: r.Self()}
}

func TestFaultOfNodeThatCanCallNoneNamesPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Second) }) // a probe of gossip may outlast its node
		network := fabric.New()
		network.Delay = func(string, string) time.Duration { return time.Millisecond }
		a := joinInMemory(t, network, "a", "10.0.0.1")
		joinInMemory(t, network, "b", "10.0.0.2", "10.0.0.1:7946")
		faultAfter := func(d time.Duration) string {
			time.Sleep(d)
			a.checkMembers()
			return a.cluster.Faults().Text(faults.Alone)
		}
		same(t, "at first", faultAfter(2*time.Second), "")
		network.Block(fabric.Anyone, "10.0.0.1:7947")
		network.Block(fabric.Anyone, "10.0.0.2:7947")
		same(t, "closed", faultAfter(7*time.Second), "finds other members but can call none, so limits may be too high. "+
			"A firewall probably blocks the --rpc port. Open 10.0.0.1:7947 to all nodes, and let it reach b at 10.0.0.2:7947")
		network.Unblock()
		same(t, "repaired", faultAfter(4*time.Second), "")
	})
}
