package holder

import (
	"fmt"
	"maps"
	"slices"

	"weir/leaky"
	"weir/rpc"
)

// check checks the invariants that must hold after each step.
func (w *world) check(n *node) {
	for i, p := range n.parts {
		if p.epoch < n.epochs[i] {
			w.fault("the epoch that %s knows falls from %d to %d for partition %d", n.id.Name, n.epochs[i], p.epoch, i)
		}
		n.epochs[i] = p.epoch
		if p.hasLease() && !p.lineage.Known() {
			w.fault("%s has the lease of partition %d, but no history", n.id.Name, i)
		}
		if p.role != roleHolder {
			continue
		}
		for _, other := range w.nodes {
			if q := other.parts[i]; other != n && other.up && q.role == roleHolder {
				if w.graceful {
					w.fault("%s and %s both hold partition %d", n.id.Name, other.id.Name, i)
				}
			}
		}
	}
	if !w.graceful {
		return
	}
	for i := range n.parts {
		replicas := 0
		for _, other := range w.nodes {
			if q := other.parts[i]; other.up && q.role == roleReplica {
				replicas++
			}
		}
		if replicas > 1 {
			w.fault("partition %d has %d replicas", i, replicas)
		}
	}
}

// checkStamp checks that a holder's message names its lineage. Its receiver relies on that.
func (w *world) checkStamp(from *node, m *rpc.Message) {
	needsLineage := slices.Contains([]rpc.MessageKind{update, grantLease, dropCopy}, m.Kind)
	if needsLineage && m.Stamp.Lineage == 0 {
		w.fault("%s sends %s for partition %d without a history", from.id.Name, messageNames[m.Kind], m.Partition)
	}
}

// checkOpening checks that a partition which a node has opened has no other holder, if only surveys are slow.
func (w *world) checkOpening(n *node, p *Partition) {
	if w.surveys == 0 {
		return
	}
	for _, other := range w.nodes {
		if other != n && other.up && other.parts[p.id].hasLease() {
			w.fault("%s opens partition %d, which %s holds", n.id.Name, p.id, other.id.Name)
		}
	}
}

// settle waits until nothing happens any more, and checks the final state.
func (w *world) settle() {
	w.run(w.now + 2500*ms)
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			if a != b && a.up && b.up {
				for _, name := range slices.Sorted(maps.Keys(a.known)) {
					b.deliver(func() { b.learn(a.known[name]) })
				}
			}
		}
	}
	// An obsolete copy may take five seconds to ask whether it is needed. A quarter of the runs wait
	// longer than necessary, to see that nothing else happens.
	for range 13 {
		w.run(w.now + 500*ms)
		if w.seed%4 != 0 && w.unrest() == "" {
			break
		}
	}
	w.stop = true
	w.run(w.now + 1500*ms)
	if len(w.faults) > 0 {
		return
	}
	if what := w.unrest(); what != "" {
		w.fault("at the end: %s", what)
		return
	}
	for k, limit := range w.limits {
		var word leaky.Word
		for _, n := range w.nodes {
			if p := n.parts[k.partition]; n.up && p.role == roleHolder {
				word = p.table.Get(k.fingerprint)
			}
		}
		for _, n := range w.nodes {
			if p := n.parts[k.partition]; n.up && (p.role == roleCopy || p.role == roleReplica) && p.table.Get(k.fingerprint) != word {
				w.fault("%s's copy of partition %d, key %d differs", n.id.Name, k.partition, k.fingerprint)
			}
		}
		admitted, allowed := w.admitted[k], w.allowance[k]
		if admitted > limit+allowed {
			w.fault("partition %d, key %d: %d admitted of %d, and failures explain %d", k.partition, k.fingerprint, admitted, limit, allowed)
		}
		if known := w.spent(k, word); known < min(admitted-allowed, limit) {
			w.fault("partition %d, key %d: %d admitted but %d known, and failures explain %d", k.partition, k.fingerprint, admitted, known, allowed)
		}
	}
}

// fewCalls is how many calls of a schedule may find no holder although no node fails.
const fewCalls = 3

// checkFailedCall checks a call that has found no holder. Package cluster marks such a call as degraded, and leaves it to
// on_unreachable. Exactness is promised for one move at a time, so that may happen only while several overlap.
func (w *world) checkFailedCall(n *node, k key) {
	switch {
	case !w.graceful:
	case w.moves < 2 || !w.isMoving():
		w.fault("a call to %s for partition %d failed, although no moves overlap", n.id.Name, k.partition)
	case w.failed > fewCalls:
		w.fault("%d of %d calls failed", w.failed, w.calls)
	}
}

// beginMove notes that a node begins to join, leave or restart.
func (w *world) beginMove() {
	if !w.isMoving() {
		w.moves = 0
	}
	w.moves++
}

// isMoving reports whether a node or a partition is not yet where it belongs.
func (w *world) isMoving() bool {
	var owners []rpc.Node
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		own := n.peers.Placement().Owners
		if owners != nil && !slices.Equal(owners, own) {
			return true
		}
		owners = own
	}
	return w.unrest() != ""
}

// unrest describes a partition that is not where the view wants it. It returns "" if there is none.
func (w *world) unrest() string {
	if w.returning > 0 {
		return fmt.Sprintf("%d members are restarting", w.returning)
	}
	alive := 0
	for _, n := range w.nodes {
		switch {
		case n.up && n.leaving:
			return n.id.Name + " is still leaving"
		case n.up:
			alive++
		}
	}
	for i := range uint32(partitions) {
		holders, replicas := 0, 0
		for _, n := range w.nodes {
			if !n.up {
				continue
			}
			p := n.parts[i]
			owner, replica := n.peers.Placement().assigned(i)
			switch {
			case p.role == roleHolder:
				holders++
				if owner != n.id {
					return fmt.Sprintf("%s holds partition %d, but %s is the owner", n.id.Name, i, owner.Name)
				}
			case p.role == roleReplica:
				replicas++
				if replica != n.id {
					return fmt.Sprintf("%s is the replica of partition %d, but %s should be", n.id.Name, i, replica.Name)
				}
			case p.role != roleNone:
				return fmt.Sprintf("%s has role %d for partition %d (merging %v), whose holder is %v", n.id.Name, p.role, i, p.copy.merging.exists(), p.holder)
			}
		}
		if holders != 1 || replicas != min(1, alive-1) {
			return fmt.Sprintf("partition %d has %d holders and %d replicas", i, holders, replicas)
		}
	}
	return ""
}
