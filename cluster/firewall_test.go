package cluster

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/tests/kit/fabric"
)

const pair = "n1:active n2:active"

// backOff imitates TCP after a long loss of packets: old connections send nothing, although new ones work.
type backOff struct{ generation atomic.Int32 }

// begin stops the connections that are open now.
func (b *backOff) begin() { b.generation.Add(1) }

func (b *backOff) configure(c *Config) {
	dial := c.RPC.Dial
	c.RPC.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		nc, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &backOffConn{Conn: nc, backOff: b, opened: b.generation.Load()}, nil
	}
}

type backOffConn struct {
	net.Conn
	*backOff
	opened int32
}

func (c *backOffConn) Write(p []byte) (int, error) {
	if c.opened != c.generation.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// closeRPC drops all connections to and from the rpc port of a node.
func (w *world) closeRPC(name string, others ...string) {
	w.net.Block(fabric.Anyone, rpcOf(name))
	for _, other := range others {
		w.net.Block(hostOf(name), rpcOf(other))
	}
}

func TestStuckConnectionForHeartbeatsIsReplaced(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var tcp backOff
		w.configure = tcp.configure
		nodes := w.together(pair, "n1", "n2")
		tcp.begin()
		time.Sleep(6 * time.Second)
		for _, n := range nodes {
			for name, p := range n.members.Load().byName {
				if waits := n.peers.Health(n.now(), p.node).Unanswered; waits >= time.Second {
					t.Errorf("%s has answered no heartbeat of %s for %s", name, n.Self(), waits)
				}
			}
		}
	})
}

// Each connection returns at its own time, so calls may succeed well before heartbeats do.
func TestCutOffNodeStaysAloneUntilHeartbeatsAreAnswered(t *testing.T) {
	const working = inbound | outbound | heartbeat
	for name, closed := range map[string]uint32{"both directions": 0, "inbound": outbound} {
		m := &members{view: view(three), byName: map[string]*peer{"n2": {}, "n3": {}}}
		m.byName["n2"].node.Name = "n2"
		var w oneWay
		var now int64
		isAloneAfter := func(rounds int, signs uint32) bool {
			for range rounds {
				for _, p := range m.byName {
					p.note(signs & outbound) // a reply comes first
					p.note(signs &^ inbound)
					p.note(signs & inbound)
				}
				now += int64(oneWayRound)
				w.review(now, member("n1", ring.Active), m)
			}
			return w.isolation() != connected
		}
		same(t, name+": at first", isAloneAfter(3, working), false)
		same(t, name+": closed", isAloneAfter(oneWayRounds, closed), true)
		same(t, name+": only calls work", isAloneAfter(10, inbound|outbound), true)
		same(t, name+": the first heartbeat", isAloneAfter(1, working), true)
		same(t, name+": a round later", isAloneAfter(1, working), false)
		same(t, name+": closed again", isAloneAfter(oneWayRounds, closed), true)
		m.view = view("n1:active n2:leaving n3:leaving")
		same(t, name+": the others are leaving", isAloneAfter(2*quietRounds, closed), true)
		m = &members{view: view("n1:active")}
		same(t, name+": the others have left", isAloneAfter(quietRounds, 0), false)
	}
}

func TestTwoNodesWithClosedRPCPortMarkTheirAnswers(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(pair, "n1", "n2")
		c := one(check(owned(t, pair, "n1 n2"), 1, rule(t, 1, time.Hour)))
		w.closeRPC("n1", "n2")
		time.Sleep(7 * time.Second) // the fault follows within three more
		for _, n := range nodes {
			same(t, n.Self()+" is alone", n.Alone(), true)
			same(t, n.Self()+" marks its answer", n.Decide(t.Context(), c, take)[0].Degraded, true)
		}
		w.net.Unblock()
		time.Sleep(4 * time.Second)
		for _, n := range nodes {
			same(t, n.Self()+" after the repair", show(n.Decide(t.Context(), c, take)), "-0")
		}
	})
}

func TestHungPeerIsNotTakenForClosedPort(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1 := w.start("n1", 1)
		w.awaitAll(2, n1, w.start("n2", 1, "n1"))
		w.net.Isolate(hostOf("n2"))
		for range 16 {
			time.Sleep(oneWayRound / 2)
			same(t, "n1 blames its port", n1.oneWay.isolation() != connected, false)
		}
	})
}

// A firewall closes the port for calls between two nodes, but gossip passes. For three seconds
// both may decide a partition that one owns and the other replicates. Then a third node becomes the
// replica, only one of the two decides, and the other one reaches it through the third.
func TestClosedPortBetweenTwoNodes(t *testing.T) {
	const limit = 9
	long(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		p := owned(t, three, "n1 n2")
		admitted := func(fingerprint uint64) (sum int) {
			for range 2 * limit {
				for _, n := range nodes {
					out := n.Decide(t.Context(), one(check(p, fingerprint, rule(t, limit, leaky.MaxWindow))), take)[0]
					if len(out.Results) != 1 {
						t.Fatalf("%s has returned no result", n.self.Name)
					}
					if out.Results[0].Allowed {
						sum++
					}
				}
			}
			return sum
		}
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		if got := admitted(1); got > 2*limit {
			t.Errorf("at first: admitted %d, at most %d", got, 2*limit)
		}
		time.Sleep(4 * time.Second)
		same(t, "admitted once a third node has the copy", admitted(2), limit)
		time.Sleep(4 * time.Second)
		w.net.Heal(hostOf("n1"), hostOf("n2"))
		w.settle(nodes...)
		same(t, "admitted afterwards", admitted(1)+admitted(2), 0)
	})
}
