package holder

import (
	"time"

	"weir/rpc"
)

// recoveryTimeout is how long a recovering node waits for the copies of others.
const recoveryTimeout = time.Second

// recovery is what a node keeps while it collects the remaining copies of a partition whose
// holder and replica are lost.
type recovery struct {
	awaited map[rpc.Node]bool // awaited has the nodes that have not sent their whole copy yet.
	// startedAt is when the recovery began, on the steady clock. After recoveryTimeout, the partition opens without the missing
	// copies.
	startedAt int64
	asking    backOff // asking paces the requests for the copies.
}

// recoverFrom begins a recovery in the given epoch, and asks all nodes that have reported a copy to send it.
func (p *Partition) recoverFrom(found map[rpc.Node]finding, epoch uint64) {
	p.fork()
	p.become(roleRecovering)
	p.resetLease(epoch)
	p.recovery = recovery{awaited: make(map[rpc.Node]bool), startedAt: p.now, asking: firstTry(p.now)}
	for n, f := range found {
		if f.role == roleCopy {
			p.recovery.awaited[n] = true
		}
	}
	p.askForCounts()
}

func (p *Partition) askForCounts() {
	for _, n := range inOrder(p.recovery.awaited) {
		p.send(n, askCounts, 0)
	}
}

// maintainRecovery opens the partition when all copies have arrived or time is up.
func (p *Partition) maintainRecovery() {
	r := &p.recovery
	for n := range r.awaited {
		if p.gone(n) {
			delete(r.awaited, n)
		}
	}
	switch {
	case len(r.awaited) == 0 || p.now-r.startedAt >= int64(recoveryTimeout):
		p.open(p.epoch)
	case r.asking.try(p.now):
		p.askForCounts()
	}
}

// onAskCounts offers this node's copy to a recovering node, or answers that it has none. A node with the lease, or the replica of
// a living holder, ignores the request.
func (p *Partition) onAskCounts(from rpc.Node, m *rpc.Message) {
	switch {
	case p.hasLease() || p.role == roleReplica && !p.gone(p.holder):
	case m.Epoch < p.epoch && p.holder != from && !p.gone(p.holder):
		p.nameHolder(from, notHolder)
	case p.copy.merging.to == from:
	case p.role != roleNone:
		p.mergeInto(claim{m.Epoch, from})
	default:
		p.sendMessage(from, rpc.Message{Kind: mergeCounts, Epoch: m.Epoch, Number: p.nextNumber(), Flags: flagLast})
	}
}
