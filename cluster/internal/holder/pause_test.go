package holder

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/rpc"
	"weir/shard"
)

func TestResumedHolderAsksBeforeItDecides(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 4)
	h.run(100 * time.Millisecond)
	h.nodes["A"].down = true
	h.run(time.Second)
	expect(t, "call at B after its holder failed", h.call("B", Call{Hop: 1, Failed: id("A")}).Action, Decide)
	h.queue = nil
	h.nodes["A"].down = false
	c := &Call{}
	expect(t, "call at A", h.route("A", c).Action, Wait)
	h.deliver()
	expect(t, "the waiting call", h.ready[c], Route{Action: Forward, To: id("B")})
	expect(t, "A is the holder", h.holds("A"), false)
	// If the replica has not taken over, the holder goes on.
	h = newCluster(t, "B", "C")
	h.now += 300 * ms
	expect(t, "call after a short pause", h.call("A", Call{}).Action, Decide)
	h.expectRoles("unchanged", "A", 1, "B")
}

// C is the new replica, but its answer is late, and the holder is paused. The old replica does not
// know that C has taken over, so the holder must ask C.
func TestResumedHolderAsksTheNewReplica(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool {
		return m.Kind == updateReceived && m.from == "C" && h.nodes["C"].p.role == roleReplica
	}
	h.views("A", "C", "B")
	h.run(60 * time.Millisecond)
	h.expectRoles("C is the replica, unknown to A", "A", 1, "C")
	h.failOver("A", "C")
	h.nodes["A"].down = false
	h.queue = nil
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("C")})
	h.expectRoles("C is the only holder", "C", 3, "")
}

// resumedHolder returns a cluster in which A, the holder, has just resumed after a pause of four
// seconds. B has taken over meanwhile. A knows 3 used units, and B 93.
func resumedHolder(t *testing.T, others ...string) *harness {
	h := newCluster(t, append([]string{"B"}, others...)...)
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.failOver("A", "B")
	h.take("B", 1, 90)
	h.run(4 * time.Second)
	h.nodes["A"].down = false
	return h
}

func TestResumedHolderStepsDownBeforeItDecides(t *testing.T) {
	h := resumedHolder(t, "C")
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("B")})
	h.run(time.Second)
	expect(t, "units at A, after it got the partition back", h.units("A", 1), 93)
}

func TestResumedHolderWaitsForAnAnswer(t *testing.T) {
	for _, others := range [][]string{nil, {"C"}} {
		h := resumedHolder(t, others...)
		h.lose = func(m packet) bool { return m.to == "A" }
		c := &Call{}
		expect(t, "call at A", h.route("A", c), Route{Action: Wait})
		h.run(2900 * time.Millisecond)
		_, ready := h.ready[c]
		expect(t, "the call goes on without an answer", ready, false)
		h.lose = nil
		h.run(100 * time.Millisecond) // A repeats its question
		expect(t, "the waiting call", h.ready[c], Route{Action: Forward, To: id("B")})
	}
}

func TestResumedHolderGoesOnIfNoNodeAnswers(t *testing.T) {
	h := resumedHolder(t, "C")
	h.lose = func(m packet) bool { return m.to == "A" }
	began := h.now
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Decide, Degraded: true})
	if waited := time.Duration(h.now - began); waited < 3*time.Second || waited > 3200*time.Millisecond {
		t.Errorf("A decides after %s, want 3 to 3.2 s", waited)
	}
	expect(t, "second call", h.call("A", Call{}), Route{Action: Decide})
}

func TestResumedHolderGoesOnIfAllOthersAreDead(t *testing.T) {
	h := resumedHolder(t, "C")
	h.nodes["B"].down, h.nodes["C"].down = true, true
	h.view("A", "A", "")
	dead := *h.nodes["A"].peers.Placement()
	dead.Others = []Member{{id("B"), Failed}, {id("C"), Failed}}
	h.nodes["A"].peers.SetPlacement(h.now, &dead)
	h.run(100 * time.Millisecond)
	expect(t, "call at A, after the others died", h.call("A", Call{}), Route{Action: Decide, Degraded: true})
	expect(t, "second call", h.call("A", Call{}), Route{Action: Decide})
}

func TestResumedSingleNodeGoesOnAtOnce(t *testing.T) {
	h := newHarness(t, "A")
	h.views("A", "")
	h.run(50 * time.Millisecond)
	h.now += int64(4 * time.Second)
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Decide})
}

// B took over while A was paused, and has failed since. Its replica C has newer counts than A.
func TestResumedHolderStepsDownForANewerReplica(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.failOver("A", "B")
	h.view("B", "B", "C")
	h.view("C", "B", "C")
	h.take("B", 1, 90)
	h.run(4 * time.Second)
	h.expectRoles("C is the replica of B", "B", 3, "C")
	h.nodes["B"].down = true
	h.nodes["A"].down = false
	h.view("A", "A", "C")
	h.view("C", "A", "C")
	h.lose = func(m packet) bool { return m.Kind == notHolder || m.Kind == mergeReceived } // so that A must ask
	h.run(150 * time.Millisecond)                                                          // B is gone
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("C")})
	h.lose = nil
	h.run(time.Second)
	h.expectRoles("A is the holder again", "A", 6, "C")
	expect(t, "units at A", h.units("A", 1), 93)
}

// The replica B is paused. The holder A replaces it, hands over to C and leaves. When B resumes, its
// holder is gone, but its copy is old.
func TestOutdatedReplicaDoesNotTakeOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.nodes["B"].down = true
	h.view("A", "C", "A")
	h.view("C", "C", "A")
	h.run(time.Second)
	expect(t, "C is the holder", h.holds("C"), true)
	h.take("C", 1, 90)
	h.run(time.Second)
	h.nodes["A"].down = true
	h.run(time.Second)
	h.nodes["B"].down = false
	h.view("B", "B", "C")
	h.view("C", "B", "C")
	h.run(200 * time.Millisecond)
	expect(t, "takeovers", len(h.sum.TakenFrom), 0)
	h.run(time.Second)
	expect(t, "B is the holder", h.holds("B"), true)
	expect(t, "units at B", h.units("B", 1), 93)
}

// between selects the messages between two nodes.
func between(a, b string) func(packet) bool {
	return func(m packet) bool { return m.from == a && m.to == b || m.from == b && m.to == a }
}

// A cannot reach its replica B for three seconds, so C becomes the replica. Then A fails.
func TestReplacedReplicaDoesNotTakeOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.lose = between("A", "B")
	h.run(3500 * time.Millisecond)
	h.take("A", 1, 90)
	h.run(time.Second)
	expect(t, "replica of A", h.nodes["A"].p.lease.replica.to, id("C"))
	h.nodes["A"].down = true
	h.run(150 * time.Millisecond)
	h.view("C", "B", "C")
	h.view("B", "B", "C")
	for range 100 {
		h.run(10 * time.Millisecond)
		if h.nodes["B"].p.Decides(h.now) && h.units("B", 1) < 93 {
			t.Fatalf("B decides, but knows only %d of 93 used units", h.units("B", 1))
		}
	}
	expect(t, "B is the holder in the end", h.holds("B"), true)
	expect(t, "takeovers", len(h.sum.TakenFrom), 1)
}

// The holder lives, but its first answers are late.
func TestResumedReplicaWaitsForItsHolder(t *testing.T) {
	h := newCluster(t, "B")
	h.nodes["B"].down = true
	h.run(4 * time.Second)
	h.nodes["B"].down = false
	h.lose = func(m packet) bool { return m.to == "B" }
	h.run(200 * time.Millisecond)
	expect(t, "call at B after A failed", h.call("B", Call{Hop: 1, Failed: id("A")}).Action, Fail)
	expect(t, "takeovers", len(h.sum.TakenFrom), 0)
}

// The replica is paused and the holder fails meanwhile. A fourth node is unreachable.
func TestResumedReplicaDoesNotWaitForAnUnreachableNode(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("D")
	h.views("A", "B", "C", "D")
	h.run(500 * time.Millisecond)
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.lose = func(m packet) bool { return m.to == "D" || m.from == "D" }
	h.run(4 * time.Second)
	h.nodes["B"].down = true
	h.run(130 * time.Millisecond)
	h.nodes["A"].down = true
	h.run(10 * time.Millisecond)
	h.nodes["B"].down = false
	h.view("B", "B", "C", "D")
	h.view("C", "B", "C", "D")
	h.run(3200 * time.Millisecond) // until D counts as unreachable
	expect(t, "B is the holder", h.holds("B"), true)
	expect(t, "units at B", h.units("B", 1), 3)
	expect(t, "call at B", h.call("B", Call{}), Route{Action: Decide}) // not degraded, because no call has waited for the takeover
}

// A grants the lease to B and is paused. B accepts, hands over to C and leaves.
func TestNodePausedDuringAGrantFindsTheHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("D")
	h.views("A", "B", "C", "D")
	h.run(500 * time.Millisecond)
	h.hold = func(m packet) bool { return m.Kind == grantLease }
	h.views("B", "C", "D", "A")
	h.waitFor("A has granted", func() bool { return h.nodes["A"].p.role == roleGranting })
	h.nodes["A"].down = true
	h.deliverHeld()
	for _, owner := range []string{"B", "C"} {
		for _, name := range []string{"B", "C", "D"} {
			h.view(name, owner, "D", "B", "C")
		}
		h.waitFor(owner+" is the holder", func() bool { return h.nodes[owner].p.Decides(h.now) })
	}
	h.run(time.Second)
	h.nodes["B"].down = true
	h.nodes["A"].down = false
	h.views("C", "D", "A")
	h.run(time.Second)
	expect(t, "role of A", h.nodes["A"].p.role, roleNone)
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("C")})
	for _, name := range []string{"A", "C", "D"} {
		expect(t, name+" is busy", h.nodes[name].p.Busy(), false)
	}
}

// Holder and replica are paused together, and C opens the partition. The two must not confirm each
// other.
func TestResumedHolderAndReplicaAskAThirdNode(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.nodes["A"].down, h.nodes["B"].down = true, true
	h.run(150 * time.Millisecond)
	h.nodes["C"].peers.SetPlacement(h.now, &Placement{
		Owners: []rpc.Node{id("C")}, Replicas: []rpc.Node{{}}, Others: []Member{{id("A"), Failed}, {id("B"), Failed}},
	})
	h.run(4 * time.Second)
	expect(t, "C is the holder", h.holds("C"), true)
	h.nodes["A"].down, h.nodes["B"].down = false, false
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("C")})
}

// Many goroutines notice the pause at the same time. None of them may decide.
func TestNoDecisionAfterAPause(t *testing.T) {
	for round := range 3000 {
		peers := NewPeers(id("self"), 1, SilenceLimit, firstTime)
		for i := range 8 {
			peers.NoteAlive(firstTime, id(fmt.Sprint(i)))
		}
		p := New(0, peers, func() int64 { return firstTime }, shard.NewRoom(0))
		p.role, p.confirmedAtPause = roleHolder, peers.CountPauses(firstTime)
		var stale atomic.Int64
		var asking sync.WaitGroup
		begin := make(chan struct{})
		for range 8 {
			asking.Go(func() {
				<-begin
				if p.Decides(firstTime + 5000*ms) {
					stale.Add(1)
				}
			})
		}
		close(begin)
		asking.Wait()
		if stale.Load() > 0 {
			t.Fatalf("round %d: %d goroutines would decide", round, stale.Load())
		}
	}
}
