package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"weir/internal/testkit/effort"
	"weir/ring"
)

func TestFrontClosesBeforeGossipHasSpreadOnlyIfAllNodesStop(t *testing.T) {
	effort.Long(t)
	for state, want := range map[ring.State]string{ring.Leaving: "true", ring.Active: "false", ring.Joining: "false"} {
		t.Run(fmt.Sprint("the other node is ", state), func(t *testing.T) {
			t.Parallel()
			front := new(lateFront)
			n, err := openAlone(t, Config{Front: func(*Node) Front { return front }})
			if err != nil {
				t.Fatal(err)
			}
			var isEarly bool
			front.decide = sync.OnceFunc(func() { isEarly = n.reloading.Err() == nil }) // reloads end after the wait for gossip
			other, err := openAlone(t, Config{Join: []string{n.Self().Gossip}, JoinTimeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			defer other.Kill()
			other.ring.SetState(state)
			eventually(t, "the node sees the state of the other", func() bool {
				m, ok := n.cluster.View().Member(other.Self().Name)
				return ok && m.State == state
			})
			same(t, "error", fmt.Sprint(n.Close(t.Context())), "<nil>")
			same(t, "the front has closed early", fmt.Sprint(isEarly), want)
		})
	}
}
