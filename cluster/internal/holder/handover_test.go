package holder

import (
	"testing"
	"time"

	"weir/rpc"
)

func TestHolderKeepsThePartitionOfAnUnreachableOwner(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.lose = func(m packet) bool { return m.to == "B" && m.from == "A" }
	h.views("B", "A", "C")
	h.take("A", 1, 5)
	h.run(3500 * time.Millisecond)
	expect(t, "A is the holder", h.holds("A"), true)
	expect(t, "replica of A", h.nodes["A"].p.lease.replica.to, id("C"))
	h.lose = nil
	h.run(time.Second)
	expect(t, "B is the holder", h.holds("B"), true)
	expect(t, "units at B", h.units("B", 1), 5)
}

func TestLateGrantMakesNoSecondHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool { return m.Kind == grantLease }
	h.views("B", "A", "C")
	h.run(200 * time.Millisecond)
	expect(t, "A is the holder", h.holds("A"), false)
	expect(t, "B is the holder", h.holds("B"), false)
	expect(t, "call at A after B failed", h.call("A", Call{Hop: 1, Failed: id("B"), tried: true, sentAt: h.now}).Action, Decide)
	h.expectRoles("A has taken the lease back", "A", 4, "") // B offers its copy first
	h.hold = func(m packet) bool { return m.Kind == grantLease && m.Epoch == 2 }
	h.run(3 * time.Second)
	h.deliverHeld()
	holders := 0
	for _, name := range h.order {
		if h.holds(name) && h.nodes[name].p.confirmedAtPause == h.nodes[name].peers.CountPauses(h.now) {
			holders++
		}
	}
	expect(t, "nodes that decide", holders, 1)
	h.run(time.Second)
	expect(t, "B is the holder in the end", h.holds("B"), true)
}

// The grant is the first message that reaches B for a long time, and A has taken the lease back
// since.
func TestNewHolderConfirmsAnOldGrant(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 1)
	h.hold = func(m packet) bool { return m.Kind == grantLease }
	h.views("B", "A", "C")
	h.waitFor("the grant is sent", func() bool { return len(h.held) > 0 })
	late := h.held[0]
	h.hold, h.held = nil, nil
	h.lose = func(m packet) bool { return m.from == "A" && m.to == "B" || m.Kind == grantLease }
	h.run(400 * time.Millisecond)
	expect(t, "call at A", h.call("A", Call{Hop: 1, Failed: id("B"), tried: true, sentAt: h.now}).Action, Decide)
	h.take("A", 1, 5)
	h.run(2600 * time.Millisecond)
	expect(t, "A is the holder", h.holds("A"), true)
	expect(t, "epoch", h.nodes["A"].p.epoch, 4)
	h.queue = nil
	h.step("B", func(n *member, out *Out) {
		n.peers.NoteAlive(h.now, id("A"))
		n.p.Receive(h.now, id("A"), &late.Message, out)
	})
	expect(t, "B is the holder", h.holds("B"), true)
	c := &Call{}
	expect(t, "call at B", h.route("B", c), Route{Action: Wait})
	h.lose = nil
	h.deliver()
	expect(t, "the waiting call", h.ready[c], Route{Action: Forward, To: id("A")})
	expect(t, "B is the holder", h.holds("B"), false)
	expect(t, "epoch known to B", h.nodes["B"].p.epoch, 4)
	expect(t, "units at A", h.units("A", 1), 6)
}

// The partition moves from A to J, K and back. No view of K's shows that J was the owner.
func TestLeaseFollowsTheOwner(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.add("J")
	h.views("J", "A", "B", "C")
	h.run(300 * time.Millisecond)
	h.expectRoles("J is the holder", "J", 2, "A")
	h.take("J", 1, 2)
	h.nodes["C"].down = true // it has left
	h.views("J", "A", "B")
	h.run(time.Second)
	h.add("K")
	h.view("K", "K", "B", "A", "J")
	expect(t, "role of B", h.nodes["B"].p.role, roleNone)
	expect(t, "call at K", h.call("K", Call{}), Route{Action: Forward, To: id("J")})
	h.expectRoles("unchanged", "J", 2, "A")
	h.views("K", "B", "A", "J")
	h.run(500 * time.Millisecond)
	h.expectRoles("K is the holder", "K", 3, "B")
	expect(t, "units known", h.units("K", 1), 5)
	h.views("A", "J", "B", "K") // as when the load is balanced
	h.run(time.Second)
	h.expectRoles("A is the holder", "A", 4, "J")
	expect(t, "units known", h.units("A", 1), 5)
	for _, name := range []string{"B", "K"} {
		expect(t, name+": role", h.nodes[name].p.role, roleNone)
	}
	expect(t, "grants", h.sum.HandedOver, 3)
	expect(t, "takeovers", len(h.sum.TakenFrom), 0)
	expect(t, "partitions opened", h.sum.Opened, 1)
}

// A is the replica of J, which is not in A's view yet. A's view makes A the owner.
func TestReplicaFollowsAnUnseenHolder(t *testing.T) {
	h := newHarness(t, "B")
	h.views("B", "")
	h.run(50 * time.Millisecond)
	h.add("A")
	h.views("B", "A")
	h.run(300 * time.Millisecond)
	h.expectRoles("B is the holder", "B", 1, "A")
	h.add("J")
	h.view("B", "J", "A", "B")
	h.view("J", "J", "A", "B")
	h.run(500 * time.Millisecond)
	h.expectRoles("J is the holder", "J", 2, "A")
	h.take("J", 1, 6)
	h.nodes["B"].down = true // it has left, and A knows
	h.view("A", "A", "")
	h.view("J", "J", "A")
	h.run(5 * time.Second)
	h.expectRoles("J is still the holder", "J", 2, "A")
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("J")})
	// If J fails unseen, it counts as gone after three seconds.
	h.nodes["J"].down = true
	h.run(2900 * time.Millisecond)
	expect(t, "A is the holder after 2.9 s", h.holds("A"), false)
	h.run(200 * time.Millisecond)
	h.expectRoles("A has taken over", "A", 4, "")
	expect(t, "units known", h.units("A", 1), 6)
}

// decider follows a call and returns the node that decides it, or "" after two redirects.
func (h *harness) decider(at string) string {
	for hop := range uint8(3) {
		switch v := h.call(at, Call{Hop: hop}); v.Action {
		case Decide:
			return at
		case Forward:
			at = v.To.Name
		default:
			return ""
		}
	}
	return ""
}

func TestHandoverBackMakesNoForwardingLoop(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("J")
	h.views("J", "A", "B", "C")
	h.run(300 * time.Millisecond)
	h.expectRoles("J is the holder", "J", 2, "A")
	steps := 0
	follow := func(d time.Duration) {
		for end := h.now + int64(d); h.now < end; steps++ {
			h.run(10 * time.Millisecond)
			for _, at := range []string{"A", "B", "C", "J"} {
				if h.decider(at) == "" {
					t.Fatalf("step %d: a call to %s is not decided", steps, at)
				}
			}
		}
	}
	h.view("A", "A", "B", "C", "J") // the views of the others are old
	follow(400 * time.Millisecond)
	h.expectRoles("J is the holder until its view changes", "J", 2, "A")
	expect(t, "grants", h.sum.HandedOver, 1)
	h.view("J", "A", "B", "C", "J")
	follow(200 * time.Millisecond)
	h.expectRoles("A is the holder", "A", 3, "B")
	h.view("B", "A", "B", "C", "J")
	h.view("C", "A", "B", "C", "J")
	follow(200 * time.Millisecond)
	h.expectRoles("A is the holder", "A", 3, "B")
	expect(t, "grants", h.sum.HandedOver, 2)
	expect(t, "role of J", h.nodes["J"].p.role, roleNone)
}

func TestLeavingNodeRefusesTheGrant(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 2)
	h.hold = func(m packet) bool { return m.Kind == grantLease }
	h.views("B", "A", "C")
	h.run(50 * time.Millisecond)
	expect(t, "the grant is in flight", len(h.held) > 0, true)
	h.leave("B")
	h.deliverHeld()
	h.expectRoles("A is the holder", "A", 3, "B")
	expect(t, "call at A", h.call("A", Call{}).Action, Decide)
	h.views("A", "C", "B")
	h.leave("B")
	h.run(300 * time.Millisecond)
	h.expectRoles("B left", "A", 3, "C")
	expect(t, "role of B", h.nodes["B"].p.role, roleNone)
	expect(t, "accepted grants", h.sum.HandedOver, 0)
	// Old views that make B the owner change nothing.
	h.view("A", "B", "C", "A")
	h.view("C", "B", "C", "A")
	h.run(time.Second)
	h.expectRoles("A is still the holder", "A", 3, "C")
	expect(t, "call at B", h.call("B", Call{}), Route{Action: Forward, To: id("A")})
}

// A node that leaves waits until the new holder has another replica, and no longer.
func TestLeavingNodeIsSoonEmpty(t *testing.T) {
	for _, lost := range []rpc.MessageKind{0, dropCopy, copyDropped} {
		h := newCluster(t, "B", "C")
		n := 0
		h.lose = func(m packet) bool { // loses the first two
			if m.Kind != lost {
				return false
			}
			n++
			return n <= 2
		}
		began := h.now
		h.views("B", "C", "A")
		h.leave("A")
		for h.nodes["A"].p.role != roleNone && h.now < began+20_000*ms {
			h.run(10 * time.Millisecond)
		}
		took := time.Duration(h.now - began)
		want := map[rpc.MessageKind]time.Duration{0: 20 * time.Millisecond, dropCopy: 320 * time.Millisecond, copyDropped: 20 * time.Millisecond}[lost]
		what := messageNames[lost] + " is lost"
		expect(t, what+": time until A is empty", took, want)
		h.run(time.Second)
		h.expectRoles(what, "B", 2, "C")
	}
}

// Nodes see the new view up to 300 ms after each other.
func TestOneGrantForEachMove(t *testing.T) {
	h := newCluster(t, "B", "C")
	orders := []string{"ABC", "BCA", "CAB", "CBA"}
	owners := []string{"B", "A"}
	replica := map[string]string{"A": "B", "B": "A"}
	epoch := uint64(1)
	for i, order := range orders {
		owner := owners[i%2]
		for _, name := range order {
			h.view(string(name), owner, replica[owner], "C")
			h.run(150 * time.Millisecond)
		}
		h.run(300 * time.Millisecond)
		epoch++
		h.expectRoles("after the handover", owner, epoch, replica[owner])
		expect(t, "grants", h.sum.HandedOver, i+1)
	}
	expect(t, "takeovers", len(h.sum.TakenFrom), 0)
}

// B failed a call before it became the holder. That is no reason for A to take the lease back.
func TestOldHolderIgnoresEarlierFailures(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool { return m.Kind == grantAccepted || m.Kind == askStillHolder }
	h.views("B", "A", "C")
	h.waitFor("B has accepted the grant", func() bool { return len(h.held) == 2 })
	c := &Call{Hop: 2, Failed: id("B"), tried: true, sentAt: h.now}
	expect(t, "call at A", h.route("A", c).Action, Wait)
	h.hold = nil
	h.deliverHeld()
	expect(t, "the waiting call", h.ready[c], Route{Action: Forward, To: id("B")})
	h.run(time.Second)
	h.expectRoles("B is the holder", "B", 2, "A")
}

// A leaves, and B does not know yet that it is the owner. A decides until B's own view agrees.
func TestHandoverWaitsForTheOwnersView(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.view("A", "B", "C", "A")
	h.leave("A")
	h.run(2 * time.Second)
	h.expectRoles("B's view is old", "A", 1, "B")
	expect(t, "grants", h.sent[grantLease], 0)
	expect(t, "call at A", h.call("A", Call{}).Action, Decide)
	h.view("B", "B", "C", "A")
	h.view("C", "B", "C", "A")
	h.run(500 * time.Millisecond)
	h.expectRoles("B's view is new", "B", 2, "C")
	expect(t, "role of A", h.nodes["A"].p.role, roleNone)
	expect(t, "call at A", h.call("A", Call{}), Route{Action: Forward, To: id("B")})
}

// J has just joined, and its view makes it the owner. The others do not know J yet.
func TestNewNodeFindsTheHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("J")
	h.view("J", "J", "B", "C", "A") // the views of the others are old
	expect(t, "call at J", h.call("J", Call{}), Route{Action: Forward, To: id("A")})
	h.expectRoles("unchanged", "A", 1, "B")
}

// An update is in flight when the lease is granted. The grant has its changes too, and the update
// does nothing when it arrives.
func TestGrantIncludesUpdatesInFlight(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.hold = func(m packet) bool { return m.Kind == update && m.to == "B" && m.Flags == 0 }
	h.run(60 * time.Millisecond)
	expect(t, "delayed updates", len(h.held), 1)
	expect(t, "units at B", h.units("B", 1), 0)
	h.views("B", "C", "A")
	h.run(80 * time.Millisecond)
	expect(t, "B is the holder", h.holds("B"), true)
	expect(t, "units at B", h.units("B", 1), 3)
	h.take("B", 1, 4)
	h.deliverHeld()
	expect(t, "units at B after the late update", h.units("B", 1), 7)
}

// The views of other nodes may still assign partitions to a node that leaves.
func TestLeavingNodeGetsNoLease(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.leave("B")
	h.view("A", "B", "C")
	h.view("C", "B", "C", "A")
	h.run(2 * time.Second)
	expect(t, "B is the holder", h.holds("B"), false)
	expect(t, "A is the holder", h.holds("A"), true)
	expect(t, "grants", h.sent[grantLease], 0)
}

func TestNodeWithoutViewOpensNothing(t *testing.T) {
	h := newHarness(t, "A")
	expect(t, "call", h.call("A", Call{}).Action, Fail)
	h.run(time.Second)
	expect(t, "it is the holder", h.holds("A"), false)
}

func TestLeaseStaysWhileViewsDiffer(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.view("A", "B", "A", "C")
	h.view("B", "A", "B", "C")
	h.run(time.Second)
	expect(t, "grants", h.sent[grantLease], 0)
	h.view("B", "B", "A", "C")
	h.run(300 * time.Millisecond)
	expect(t, "grants", h.sent[grantLease], 1)
	h.expectRoles("B is the holder", "B", 2, "A")
}
