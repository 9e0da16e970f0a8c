package node

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/ring"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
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
			other, err := openAlone(t, Config{Join: []string{n.Self().Gossip}, JoinTimeout: time.Hour})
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

func TestAnnouncementHoldsNoNodeThatAllOthersHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Second) }) // a probe of gossip may outlast its node
		network := fabric.New()
		network.Delay = func(string, string) time.Duration { return time.Millisecond }
		last := joinInMemory(t, network, "a", "10.0.0.1")
		other := joinInMemory(t, network, "b", "10.0.0.2", "10.0.0.1:7946")
		time.Sleep(2 * time.Second)
		other.ring.SetState(ring.Leaving)

		var running sync.WaitGroup
		var aloneAt time.Time
		running.Go(func() { other.leave(t.Context()) })
		running.Go(func() {
			_ = last.cluster.Await(t.Context(), func(v *ring.View) bool { return len(v.Members()) == 1 })
			aloneAt = time.Now()
		})
		last.announceLeaving(t.Context(), &running)
		returnedAt := time.Now()
		running.Wait()
		same(t, "time after the other has left", fmt.Sprint(max(0, returnedAt.Sub(aloneAt))), "0s")
	})
}
