package rpc_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/rpc"
	"weir/tests/kit/fabric"
)

// The handshake takes two round trips of 1.8 seconds.
func TestHandshakeGetsMoreTimeAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fabric.New()
		n.Delay = delays(900*time.Millisecond, 900*time.Millisecond)
		MustServe(t, n.Listen("b"), rpc.Config{}, echo)
		var dials atomic.Int32
		client := rpc.NewClient(rpc.Config{Self: nodeA, Dial: func(ctx context.Context, address string) (net.Conn, error) {
			dials.Add(1)
			return n.Dialer("a")(ctx, address)
		}}, nodeB, "b")
		defer client.Close()
		_, err := client.Decide(after(t, time.Minute), request(t, 1))
		wantCode(t, err, rpc.CodeUnavailable)
		time.Sleep(time.Second)
		if _, err := client.Decide(after(t, time.Minute), request(t, 1)); err != nil || dials.Load() != 2 {
			t.Errorf("got %v after %d dials, want an answer after 2", err, dials.Load())
		}
	})
}

func TestOnlyAStalledConnectionDiscardsWhatIsUnsent(t *testing.T) {
	for name, c := range map[string]struct {
		end     func(*testing.T, *rpc.Client)
		arrives int32
	}{
		"Close": {func(_ *testing.T, c *rpc.Client) { c.Close() }, 1},
		"Abort": {func(_ *testing.T, c *rpc.Client) { c.Abort() }, 0},
		"a stall": {func(t *testing.T, c *rpc.Client) {
			_, err := c.Decide(after(t, 3*time.Second), request(t, 3))
			wantCode(t, err, rpc.CodeTimeout)
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := fabric.New()
			var arrived atomic.Int32
			MustServe(t, n.Listen("b"), rpc.Config{}, handlerFunc(func(ctx context.Context, peer rpc.Node, req *rpc.DecideRequest, reply *rpc.DecideReply) error {
				arrived.Add(1)
				return echo(ctx, peer, req, reply)
			}))
			client := NewClient(t, n, rpc.Config{})
			wantEcho(t, client, 1)
			arrived.Store(0)

			n.Cut("a", "b")
			_, err := client.Decide(after(t, 100*time.Millisecond), request(t, 2))
			wantCode(t, err, rpc.CodeTimeout)
			c.end(t, client)
			n.Heal("a", "b")
			time.Sleep(time.Second)
			if got := arrived.Load(); got != c.arrives {
				t.Errorf("after %s, %d requests arrive, want %d", name, got, c.arrives)
			}
		})
	}
}
