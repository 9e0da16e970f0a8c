package cluster

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// holdUp delays what the nodes read from the connections that they have opened: replies, but no heartbeats. A lost
// packet does the same.
type holdUp struct{ until atomic.Int64 }

type heldConn struct {
	net.Conn
	*holdUp
}

func (c heldConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Until(time.Unix(0, c.until.Load())))
	return n, err
}

// holdReplies returns a function that holds up the replies of n2 to n1.
func (w *world) holdReplies() func(time.Duration) {
	h := new(holdUp)
	w.configure = func(c *Config) {
		dial := c.RPC.Dial
		c.RPC.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(ctx, address)
			if err == nil && c.RPC.Self.Name == "n1" && address == rpcOf("n2") {
				conn = heldConn{conn, h}
			}
			return conn, err
		}
	}
	return func(d time.Duration) { h.until.Store(time.Now().Add(d).UnixNano()) }
}

func takenOver(nodes []*Cluster) (sum int64) {
	for _, n := range nodes {
		sum += n.Stats().TakenOver.Load()
	}
	return sum
}

func TestLateReplyIsAwaited(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		hold := w.holdReplies()
		nodes := w.together(three, "n1", "n2", "n3")
		r := rule(t, 9, 300*time.Hour)
		groups := append(one(check(owned(t, three, "n2 n1"), 1, r)), one(check(owned(t, three, "n3"), 1, r))...)
		for i, late := range []time.Duration{204 * time.Millisecond, 690 * time.Millisecond} {
			hold(late)
			began := time.Now()
			same(t, "results", show(nodes[0].Decide(t.Context(), groups, takeAlone)), fmt.Sprintf("+%d; +%[1]d", 8-i))
			same(t, "time of it", time.Since(began), late)
		}
		hold(204 * time.Millisecond)
		_, err := statusQuery.Ask(t.Context(), nodes[0].SenderTo("n2"), clockOnly)
		same(t, "error of a query", err, nil)
		same(t, "taken over", takenOver(nodes), 0)
	})
}

func TestOnlyTheFirstCallWaitsLongForAPeerThatNeverReplies(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		hold := w.holdReplies()
		nodes := w.together(three, "n1", "n2", "n3")
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		hold(time.Second)
		for _, wait := range []time.Duration{700 * time.Millisecond, 100 * time.Millisecond} {
			began := time.Now()
			same(t, "result", show(nodes[0].Decide(t.Context(), far, peek)), "+9")
			same(t, "time with the detour", time.Since(began), wait+4*hop)
		}
	})
}

// Each node gets its messages only in a quarter of every 100 ms.
func TestBurstsOfMessagesChangeNoCount(t *testing.T) {
	for _, stagger := range []time.Duration{0, 33 * time.Millisecond} {
		virtually(t, func(t *testing.T, w *world) {
			const period, open = 100 * time.Millisecond, 25 * time.Millisecond
			var bursts atomic.Bool
			began := time.Now()
			w.net.Delay = func(_, to string) time.Duration {
				at := (time.Since(began) + time.Duration(to[len(to)-1])*stagger) % period
				if at < open || !bursts.Load() {
					return hop
				}
				return period - at
			}
			nodes := w.together(three, "n1", "n2", "n3")
			far := one(check(owned(t, three, "n2"), 1, rule(t, 1000, 300*time.Hour)))
			bursts.Store(true)
			var calls sync.WaitGroup
			for i := range 200 {
				calls.Go(func() { nodes[i%3].Decide(t.Context(), far, takeAlone) })
				time.Sleep(7 * time.Millisecond)
			}
			calls.Wait()
			same(t, "left", show(nodes[1].Decide(t.Context(), far, peek)), "+800")
			same(t, "taken over", takenOver(nodes), 0)
		})
	}
}

// Nothing that n2 sends arrives for 220 ms.
func TestOverloadedNodeKeepsItsPartitionsThroughAShortSilence(t *testing.T) {
	for overloaded, want := range map[string]string{"n2": "+8, 0 taken over", "none": "+8 degraded, 1 taken over"} {
		virtually(t, func(t *testing.T, w *world) {
			var until atomic.Int64
			w.net.Delay = func(from, _ string) time.Duration {
				if from != hostOf("n2") {
					return hop
				}
				return max(hop, time.Until(time.Unix(0, until.Load())))
			}
			w.configure = func(c *Config) {
				name := c.RPC.Self.Name
				c.Overloaded = func() bool { return name == overloaded }
			}
			nodes := w.together(three, "n1", "n2", "n3")
			stayAwake(t, nodes[0])
			time.Sleep(time.Second)
			until.Store(time.Now().Add(220 * time.Millisecond).UnixNano())
			result := nodes[0].Decide(t.Context(), one(check(owned(t, three, "n2 n1"), 1, rule(t, 9, 300*time.Hour))), takeAlone)
			same(t, overloaded+" is overloaded", fmt.Sprintf("%s, %d taken over", show(result), takenOver(nodes)), want)
		})
	}
}
