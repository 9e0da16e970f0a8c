package holder

import (
	"fmt"
	"slices"

	"weir/internal/invariants"
	"weir/rpc"
)

// role is what a node does for a partition.
type role uint8

const (
	roleNone       role = iota // roleNone has no copy, but may know the holder.
	roleCopy                   // roleCopy has a copy that must not take over: incomplete, revoked or left over.
	roleReplica                // roleReplica has the only copy that may take over.
	roleRecovering             // roleRecovering collects copies before it opens a partition without holder or replica.
	roleGranting               // roleGranting has granted the lease, and waits for the answer.
	roleHolder                 // roleHolder has the lease, and decides.
)

// nextRoles has the legal changes of each role. With [invariants.Enabled], any other change panics.
var nextRoles = [...][]role{
	roleNone: {
		roleNone,       // the holder repeats its order to drop the copy
		roleCopy,       // the holder begins a copy, or the disk has one
		roleRecovering, // a survey has found only copies
		roleHolder,     // a survey has found nothing
	},
	roleCopy: {
		roleNone,       // the holder drops the copy
		roleCopy,       // the holder starts the copy again
		roleReplica,    // the copy is complete, and the old replica is revoked
		roleRecovering, // a survey has found only copies
		roleHolder,     // a survey has found nothing
	},
	roleReplica: {
		roleNone,   // the holder drops the copy
		roleCopy,   // it is revoked, or learns of another holder or replica
		roleHolder, // it accepts a grant, or takes over
	},
	roleRecovering: {
		roleCopy,   // it learns of a better claim
		roleHolder, // the copies have arrived, or time is up
	},
	roleGranting: {
		roleCopy,    // it learns of a better claim
		roleReplica, // the owner has accepted the grant
		roleHolder,  // the owner has refused the grant, or has failed
	},
	roleHolder: {
		roleCopy,     // it learns of a better claim
		roleGranting, // it hands the partition over
	},
}

// become changes the role, and clears the state that the new role must not have. No other function assigns the role.
func (p *Partition) become(next role) {
	if invariants.Enabled && !slices.Contains(nextRoles[p.role], next) {
		panic(fmt.Sprintf("holder: partition %d must not change from role %d to role %d", p.id, p.role, next))
	}
	hadLease := p.hasLease()
	p.role = next
	if hadLease {
		p.grant, p.recovery = grant{}, recovery{}
	}
	if hadLease && !p.hasLease() {
		p.lease, p.inquiry = lease{}, inquiry{}
	}
	if next == roleNone || p.hasLease() {
		p.copy = copyState{}
	}
	if p.canTakeOver() {
		p.canTakeOverSince = p.now
	}
	if next == roleReplica { // The message that makes it the replica may be old, so the role needs a confirmation.
		p.confirmedAtPause, p.inquiry = 0, inquiry{}
	}
}

// becomeHolder gives this node a new lease, but starts none of the holder's work.
func (p *Partition) becomeHolder(epoch uint64) {
	p.become(roleHolder)
	p.resetLease(epoch)
	p.table.ExpectWaiters(p.clock())
}

// resetLease begins a lease without copies in the given epoch, and abandons all open questions about the previous lease.
func (p *Partition) resetLease(epoch uint64) {
	p.epoch, p.holder = epoch, p.peers.self
	p.degradeNext, p.contested = false, false
	p.lease, p.stableSince = lease{obsolete: make(map[rpc.Node]backOff)}, p.now
	p.inquiry, p.survey, p.leaseQuery = inquiry{}, survey{}, 0
}

// demote stops this node's copy from storing the holder's updates. A replica becomes a plain copy, which must not take over.
func (p *Partition) demote() {
	if p.role == roleReplica {
		p.become(roleCopy)
	}
	p.copy.follows = false
}

// hasLease reports whether the lease is at this node, even if it cannot decide at the moment.
func (p *Partition) hasLease() bool { return p.role >= roleRecovering }

// canTakeOver reports whether this node has the copy that replaces a failed holder.
func (p *Partition) canTakeOver() bool { return p.role == roleReplica || p.role == roleGranting }
