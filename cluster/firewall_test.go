package cluster

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"weir/ring"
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
					p.note(signs)
				}
				now += int64(oneWayRound)
				w.review(now, member("n1", ring.Active), m)
			}
			return w.self.Load() || w.mute.Load()
		}
		same(t, name+": at first", isAloneAfter(3, working), false)
		same(t, name+": closed", isAloneAfter(oneWayRounds, closed), true)
		same(t, name+": only calls work", isAloneAfter(10, inbound|outbound), true)
		same(t, name+": the first heartbeat", isAloneAfter(1, working), true)
		same(t, name+": a round later", isAloneAfter(1, working), false)
		same(t, name+": closed again", isAloneAfter(oneWayRounds, closed), true)
		m = &members{view: view("n1:active")}
		same(t, name+": the others have left", isAloneAfter(quietRounds, 0), false)
	}
}
