package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"weir/internal/timing"
	"weir/tests/kit/fabric"
)

// queueGauge finds the longest queue in front of a host's narrow link.
type queueGauge struct {
	host string

	mu      sync.Mutex
	rate    int // bits a second; 0 until the link is narrow
	emptyAt time.Time
	longest time.Duration
}

func (g *queueGauge) add(from, _ string, bytes int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if from != g.host || g.rate == 0 {
		return
	}
	queue := max(time.Until(g.emptyAt), 0) + time.Duration(8*bytes)*time.Second/time.Duration(g.rate)
	g.emptyAt = time.Now().Add(queue)
	g.longest = max(g.longest, queue)
}

// setRate returns the longest queue so far.
func (g *queueGauge) setRate(rate int) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rate = rate
	return g.longest
}

// n3 moves partitions to n1. Its batches have a narrow queue of their own, as behind fair queueing, so its grants overtake them.
func TestGrantsThatOvertakeBatchesOverfillNoLink(t *testing.T) {
	const joins, narrowHost, rate = "n1:joining n2:active n3:active", "10.0.1.3", 5_000_000
	long(t, func(t *testing.T, w *world) {
		gauge := &queueGauge{host: narrowHost}
		w.net.Sent = gauge.add
		w.net.Capacity = 4 << 20
		nodes, views := w.nodes(joins, "n1", "n2")
		var dialed sync.Map
		n3, third := w.node("n3", joins, func(c *Config) {
			c.RPC.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if _, again := dialed.LoadOrStore(address, true); again { // the first connection is that for messages
					return w.net.Dialer(hostOf("n3"))(ctx, address)
				}
				return w.net.Dialer(narrowHost)(ctx, address)
			}
		})
		w.settle(nodes[1], n3)
		o := everywhere(t, n3)
		o.grow(40_000, time.Second)
		time.Sleep(time.Second)

		w.net.Narrow(narrowHost, fabric.Port{Out: rate})
		gauge.setRate(rate)
		for _, v := range append(views, third) {
			v.set(view(three))
		}
		o.grow(2500, 2*time.Second)
		same(t, "partitions that n1 has got", nodes[0].Replication().Held, view(three).Owned("n1"))
		if longest, late := gauge.setRate(0), timing.Calm(forwardTimeout).Late; longest >= late {
			t.Errorf("the queue grew to %s, want less than %s", longest, late)
		}
	})
}
