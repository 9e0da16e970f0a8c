package holder

import (
	"testing"
	"time"

	"weir/leaky"
	"weir/rpc"
)

func TestIncompleteCopyDoesNotTakeOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool { return m.Kind == revokeReplica }
	h.views("A", "C", "B")
	h.run(60 * time.Millisecond)
	h.expectRoles("C is incomplete", "A", 1, "B")
	expect(t, "call at C", h.call("C", Call{Hop: 1, Failed: id("A")}), Route{Action: Forward, To: id("A")})
	h.expectRoles("unchanged", "A", 1, "B")
}

// The holder fails after the old replica was revoked and before the new one was complete.
func TestRecoveryMergesTheRemainingCopies(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 5)
	h.run(100 * time.Millisecond)
	lost := revokeReplica // so B is the replica at first, and C gets only the first update
	h.lose = func(m packet) bool {
		return m.Kind == lost || m.Kind == update && m.to == "C" && m.Flags&flagNewCopy == 0
	}
	h.views("A", "C", "B")
	h.run(60 * time.Millisecond)
	h.take("A", 2, 3)
	h.run(100 * time.Millisecond)
	h.expectRoles("B is still the replica", "A", 1, "B")
	expect(t, "no replica", h.nodes["A"].p.Status(h.now).Unreplicated, false)
	lost = 0
	h.run(200 * time.Millisecond)
	expect(t, "units of key 2 at B", h.units("B", 2), 3)
	expect(t, "units of key 2 at C", h.units("C", 2), 0)
	h.expectRoles("no replica", "A", 1, "")
	expect(t, "no replica, after the revocation", h.nodes["A"].p.Status(h.now).Unreplicated, true)
	h.nodes["A"].down = true
	h.lose = nil
	h.view("B", "C", "B")
	h.view("C", "C", "B")
	h.run(time.Second)
	h.expectRoles("C has recovered the partition", "C", 2, "B")
	expect(t, "units known", h.units("C", 1), 5)
	expect(t, "units that only B knew", h.units("C", 2), 3)
}

func TestRefundReachesTheReplica(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 9)
	h.run(100 * time.Millisecond)
	expect(t, "units at B", h.units("B", 1), 9)
	a := h.nodes["A"].p
	a.Apply(leaky.Refund, checkOf(1, 9), h.now)
	expect(t, "the replica has the refund", a.ReplicaHas(1), false)
	h.step("A", func(n *member, out *Out) { n.p.Flush(h.now, out) })
	h.deliver()
	expect(t, "the replica has the refund", a.ReplicaHas(1), true)
	h.nodes["A"].down = true
	h.run(150 * time.Millisecond)
	h.call("B", Call{Hop: 1, Failed: id("A")})
	expect(t, "units at the new holder", h.units("B", 1), 0)
}

func TestRefundNeedsTheAnswerOfTheReplica(t *testing.T) {
	h := newCluster(t, "B", "C")
	a := h.nodes["A"].p
	h.take("A", 1, 9)
	h.run(100 * time.Millisecond)
	h.lose = func(m packet) bool { return m.Kind == updateReceived }
	a.Apply(leaky.Refund, checkOf(1, 9), h.now)
	h.run(time.Second)
	expect(t, "the replica has the refund", a.ReplicaHas(1), false)
	expect(t, "units at B", h.units("B", 1), 0) // only the answer is missing
	h.lose = nil
	h.run(time.Second)
	expect(t, "the replica has the refund", a.ReplicaHas(1), true)
}

// A firewall blocks messages to the replica but not gossip. The holder must not collect changes for
// it for ever.
func TestUnreachableReplicaIsReplaced(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	h.lose = func(m packet) bool { return m.from == "A" && m.to == "B" }
	h.take("A", 2, 5)
	h.run(2900 * time.Millisecond)
	expect(t, "changes that A keeps for B", h.nodes["A"].p.lease.replica.dirty.count(), 1)
	h.run(500 * time.Millisecond)
	expect(t, "replica of A", h.nodes["A"].p.lease.replica.to, id("C"))
	expect(t, "changes that A keeps for C", h.nodes["A"].p.lease.replica.dirty.count(), 0)
	expect(t, "units at C", h.units("C", 1)+h.units("C", 2), 8)
	h.lose = nil
	h.run(time.Second)
	h.expectRoles("B is reachable again", "A", 1, "B")
	expect(t, "units at B", h.units("B", 1)+h.units("B", 2), 8)
	expect(t, "role of C", h.nodes["C"].p.role, roleNone)
}

// Of two nodes, none can replace the replica.
func TestHolderCollectsNothingForAnUnreachableReplica(t *testing.T) {
	h := newCluster(t, "B")
	h.lose = func(m packet) bool { return m.to == "B" }
	h.run(3200 * time.Millisecond)
	h.take("A", 1, 5)
	expect(t, "changes that A keeps for B", h.nodes["A"].p.lease.replica.dirty.count(), 0)
	expect(t, "no replica", h.nodes["A"].p.Status(h.now).Unreplicated, true)
	h.lose = nil
	h.run(time.Second)
	h.expectRoles("B is reachable again", "A", 1, "B")
	expect(t, "units at B", h.units("B", 1), 5)
}

// B's own view still makes it the replica.
func TestRevokedReplicaForwardsToTheNewOne(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 4)
	h.view("A", "A", "C", "B")
	h.run(300 * time.Millisecond)
	h.expectRoles("C is the new replica", "A", 1, "C")
	expect(t, "replica in B's view", h.nodes["B"].peers.Placement().Replicas[0], id("B"))
	expect(t, "replica in C's view", h.nodes["C"].peers.Placement().Replicas[0], id("B"))
	h.nodes["A"].down = true
	h.run(150 * time.Millisecond)
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Forward, To: id("C")})
	expect(t, "call forwarded to C", h.call("C", Call{Hop: 2, Failed: id("A")}).Action, Decide)
	h.expectRoles("C has taken over", "C", 3, "")
	expect(t, "units known", h.units("C", 1), 4)
	expect(t, "partitions opened", h.sum.Opened, 1) // by A, at the start
}

// A hands over to J and fails before B, its old replica, drops its copy.
func TestRevokedReplicaDoesNotTakeOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 8)
	h.add("J")
	h.lose = func(m packet) bool { return m.Kind == dropCopy }
	h.views("J", "C", "A", "B")
	h.waitFor("J is the holder", func() bool { return h.holds("J") })
	h.nodes["A"].down = true
	expect(t, "role of B", h.nodes["B"].p.role, roleCopy)
	expect(t, "holder known to B", h.nodes["B"].p.holder, id("A"))
	h.run(150 * time.Millisecond)
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Forward, To: id("J")})
	for _, name := range []string{"B", "C", "J"} {
		h.view(name, "J", "C", "B")
	}
	h.lose = nil
	h.run(2 * time.Second)
	h.expectRoles("J is the only holder", "J", 2, "C")
	expect(t, "takeovers", len(h.sum.TakenFrom), 0)
	expect(t, "role of B", h.nodes["B"].p.role, roleNone)
	expect(t, "units known", h.units("J", 1), 8)
}

// In a cluster without replicas the old holder has a copy after a handover. The holder forgets that
// copy only when it cannot take over any more.
func TestUnwantedReplicaIsRevoked(t *testing.T) {
	h := newCluster(t, "B", "C")
	for _, n := range h.nodes {
		n.peers.replicas = 0
	}
	h.lose = func(m packet) bool { return m.Kind == revokeReplica }
	h.run(300 * time.Millisecond)
	expect(t, "replica of A", h.nodes["A"].p.lease.replica.to, id("B"))
	h.expectRoles("B is not revoked yet", "A", 1, "B")
	h.lose = nil
	h.run(300 * time.Millisecond)
	expect(t, "replica of A", h.nodes["A"].p.lease.replica.to, rpc.Node{})
	h.expectRoles("B is revoked", "A", 1, "")
	expect(t, "B has no data", h.nodes["B"].p.Status(h.now).Empty, true)
}

// The new holder fails before it has built a replica. The old holder still has the copy.
func TestOldHolderIsTheReplicaAtFirst(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 7)
	h.add("J")
	h.hold = func(m packet) bool { return m.from == "J" && m.to == "C" } // J cannot build its replica
	h.views("J", "C", "A", "B")
	h.run(500 * time.Millisecond)
	h.expectRoles("J is the holder", "J", 2, "A")
	h.take("J", 1, 2)
	h.run(100 * time.Millisecond)
	h.nodes["J"].down = true
	h.held = nil
	for _, name := range []string{"A", "B", "C"} {
		h.view(name, "C", "A", "B")
	}
	h.run(time.Second)
	h.expectRoles("A has taken over and handed over", "C", 5, "A")
	expect(t, "units known", h.units("C", 1), 9)
}

// Otherwise it could take over although there is a new holder.
func TestOldReplicaIsRevokedBeforeTheGrant(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("J")
	var wasReplica []bool
	h.lose = func(m packet) bool {
		if m.Kind == grantLease {
			wasReplica = append(wasReplica, h.nodes["B"].p.role == roleReplica)
		}
		return false
	}
	h.views("J", "C", "A", "B")
	h.run(500 * time.Millisecond)
	expect(t, "grants", len(wasReplica), 1)
	expect(t, "B is the replica at the grant", wasReplica[0], false)
	h.expectRoles("J is the holder", "J", 2, "C")
}

// A copy that the holder has forgotten asks whether it is still needed.
func TestForgottenCopyIsDropped(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.lose = func(m packet) bool { return m.Kind == dropCopy }
	h.views("A", "C", "B")
	h.run(500 * time.Millisecond)
	h.expectRoles("C is the replica", "A", 1, "C")
	expect(t, "role of B", h.nodes["B"].p.role, roleCopy)
	h.nodes["A"].p.lease.obsolete = map[rpc.Node]backOff{} // A forgets the copy
	h.lose = nil
	h.run(800 * time.Millisecond)
	expect(t, "role of B", h.nodes["B"].p.role, roleNone)
}
